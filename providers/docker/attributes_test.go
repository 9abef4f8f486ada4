package docker

import (
	"testing"

	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
)

func TestPlansNameEveryAttribute(t *testing.T) {
	hosts := conformance.Hosts{"m1": conformance.NewHost()}
	withEngine(hosts)
	s := schemawalk.OnHosts(t, all(), hosts)
	s.Apply(s.Samples().Start)
	hosts["m1"].Offers = map[string][]string{debianPackage: {"26.1.5", "20.10.24"}, "docker-ce": {"20.10.24"}}
	s.Walk()
}
