package mesos

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/mesos/workload"
)

func TestReservedResourcesAreOnlyForTheirRole(t *testing.T) {
	agent := asListed(map[string]string{"resources": "cpus:3"}, reservations{"shop": {"cpus": 2}})
	declared := DeclaredAgents{Hosts: []string{"a1"}, Runtimes: workload.Commands,
		Groups: []DeclaredGroup{{Hostnames: []string{"a1"}, Runtimes: workload.Commands, Agent: agent}}}
	for role, want := range map[string]string{"shop": "", "*": "has 1 that its role may use"} {
		shape := workload.Shape{Role: role, Amounts: map[string]float64{"cpus": 3}, Runtime: workload.Commands}
		got := ""
		for _, e := range MisfitEffects("the app /web", declared.Misfit(shape, 1, nil)) {
			got += e.Detail
		}
		if !strings.HasSuffix(got, want) || want == "" && got != "" {
			t.Errorf("role %s: %q, want %q", role, got, want)
		}
	}
}
