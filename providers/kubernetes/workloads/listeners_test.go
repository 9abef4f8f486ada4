package workloads

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

func TestHostPortOfAnotherProgramNeedsConsent(t *testing.T) {
	node := object{"metadata": object{"name": "k1", "labels": object{hostnameLabel: "k1"}}}.Clone()
	q := &plan.Inquiry{Hosts: []string{"k1"}, Missing: map[string][]plan.Query{}, Known: map[string]plan.Facts{
		"k":  {allNodes.Key(): listOf(node)},
		"k1": {daemon.Listeners("").Key(): steps.OutputFact{Stdout: []byte("00000000:1F90\n")}},
	}}
	for port, want := range map[int]int{8080: 1, 8081: 0} {
		w := workload{hosts: map[string]*providers.Host{"k1": {Name: "k1"}}}
		got := newHostPorts{workload: w, next: podWithHostPort(port)}.Effects(q, "k")
		if len(got) != want || want > 0 && got[0].Needs != plan.AllowInUse {
			t.Errorf("port %d: got %v", port, got)
		}
	}
}
