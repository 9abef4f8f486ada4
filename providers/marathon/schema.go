package marathon

import (
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/framework"
)

// Provider returns the provider of the marathon block.
func Provider() providers.Provider {
	block := providers.Define("marathon", "Marathon, the framework that keeps services running on Mesos", false, expand).Exporting(framework.Exports).Recognised(software.Recognise(own))
	return providers.Provider{Name: "marathon", Blocks: []providers.Block{block}, Orphans: software.Orphans(), Settle: software.Settle}
}

// Block is the schema of marathon.
type Block struct {
	framework.Block
	FormerRole   providers.Attr[string] `cf:"former_role" doc:"the previous role; set it to confirm a change of role: all apps outside of groups get the new role in one deployment, which replaces their tasks"`
	LoggingLevel providers.Attr[string] `cf:"logging_level" sets:"logging_level" doc:"off, error, warn, info, debug, trace or all"`

	Auth *authBlock `cf:"login,block" feeds:"http_credentials" was:"basic_auth" doc:"basic auth credentials that the API requires"`
}

type authBlock struct {
	Range    diag.Range                  `cf:",range"`
	User     providers.Attr[string]      `cf:"user,required" doc:"name of the user, without a colon"`
	Password providers.Attr[secret.Text] `cf:"password,required" doc:"password of the user, without a colon"`
}
