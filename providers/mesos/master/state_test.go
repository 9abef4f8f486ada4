package master

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

func TestQuorumIsNotRolledBack(t *testing.T) {
	for was, refused := range map[string]bool{"2": true, "3": false, "": false} {
		_, why := State{}.Return(plan.Snapshot{}, map[string]string{"quorum": was}, map[string]string{"quorum": "3"})
		if strings.Contains(why, "changed the quorum") != refused {
			t.Errorf("back to the quorum %q: %q", was, why)
		}
	}
}

func TestInterruptedRebuildNamesTheOldRegistry(t *testing.T) {
	m := State{WorkDir: "/work", Rebuild: &SoleRegistry{Marker: steps.File{Path: "/work/rebuild"}}}
	facts := plan.Facts{m.Rebuild.Marker.Key(): steps.FileFact{Kind: steps.Regular},
		m.Log().Key(): steps.FileFact{Kind: steps.Dir}}
	var c plan.Change
	m.rebuild(process.Daemon{}, &c, process.Running{}, facts)
	if len(c.Effects) != 1 || c.Effects[0].Name() != "deletes /work/replicated_log" || c.Effects[0].Needs != "" {
		t.Errorf("%+v", c.Effects)
	}
}

func TestSilentMasterRestartsOnlyIfItHangs(t *testing.T) {
	m := State{Metrics: steps.HTTP{URL: "http://m1:5050/metrics/snapshot"}}
	facts := plan.Facts{m.Metrics.Key(): steps.HTTPFact{Late: true, Taken: true, Error: "no answer"}}
	for hung, refused := range map[string]bool{"": true, process.MasterService: false} {
		c := plan.Change{Action: plan.Update}
		m.Weigh(process.Daemon{}, &c, process.Running{PID: 1}, plan.Input{Facts: facts, Hung: hung})
		if (c.Refusal != nil) != refused {
			t.Errorf("with the hung service %q: %+v", hung, c.Refusal)
		}
	}
}
