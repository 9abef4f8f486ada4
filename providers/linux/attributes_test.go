package linux_test

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
	"github.com/clusterform/clusterform/steps"
)

func TestPlansNameEveryAttribute(t *testing.T) {
	h := conformance.NewHost()
	h.Offers = map[string][]string{"htop": {"3.3.0", "3.2.2"}, "btop": {"3.3.0", "3.2.2"}, "tree": {"3.2.2"}}
	h.Archives[strings.Repeat("1", 64)] = []string{"www/index.html"}
	for _, name := range []string{"shop", "store"} {
		h.Services[name] = conformance.Service{Active: "inactive", Enabled: "disabled"}
	}
	h.Outputs["test -e /srv/cache"] = func(*conformance.Host) steps.OutputFact { return steps.OutputFact{} }
	schemawalk.OnHosts(t, []providers.Provider{linux.Provider(), daemon.Provider()}, conformance.Hosts{"m1": h}).Walk()
}
