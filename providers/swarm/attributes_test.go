package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
)

func TestPlansNameEveryAttribute(tt *testing.T) {
	t := newTrial(tt)
	s := schemawalk.System{T: tt, Providers: testProviders, Lanes: t.model, Hosts: map[string]string{}, Dir: t.dir}
	for name := range t.hosts {
		s.Hosts[name] = address(t.machine(name))
	}
	s.Apply(s.Samples().Start)
	for _, h := range t.hosts {
		h.Offers = map[string][]string{"docker.io": {"26.1", "20.10"}, "docker-ce": {"20.10"}}
	}
	s.Walk()
}
