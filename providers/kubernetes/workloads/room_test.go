package workloads

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

func TestJobThatNoNodeTakes(t *testing.T) {
	podWith := func(cpu, restart string) object {
		pod := kube.Ref{Name: "p"}.New()
		pod.Set("spec.restartPolicy", restart)
		pod.Add("spec.containers", object{"resources": object{"requests": object{"cpu": cpu}}})
		return pod.Clone()
	}
	node := kube.Ref{Name: "w1"}.New()
	node.Set("status.allocatable.cpu", "2")
	for _, c := range []struct{ cpu, otherRestarts, disk, want string }{
		{"1", "Always", "", ""},
		{"1100m", "Always", "", "no node has enough"},
		{"2", "Never", "", ""},
		{"1", "Always", "ssd", "a constraint keeps them"},
	} {
		run, other := podWith(c.cpu, "Never"), podWith("1", c.otherRestarts)
		other.Set("spec.nodeName", "w1")
		if c.disk != "" {
			run.Set("spec.nodeSelector.disk", c.disk)
		}
		facts := plan.Facts{allNodes.Key(): listOf(node), allPods.Key(): listOf(other)}
		got := pendingRuns{run, true}.Effects(&plan.Inquiry{Known: map[string]plan.Facts{"k": facts}}, "k")
		if (got == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
