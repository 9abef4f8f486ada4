package tls

import (
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
)

func TestPlansNameEveryAttribute(t *testing.T) {
	all := []providers.Provider{Provider(), linux.Provider()}
	schemawalk.OnHosts(t, all, conformance.Hosts{"m1": conformance.NewHost()}).Walk()
}
