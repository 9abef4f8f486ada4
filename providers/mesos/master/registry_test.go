package master

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/state"
	"github.com/clusterform/clusterform/steps"
)

func TestUnreadRegistryIsNotRebuilt(t *testing.T) {
	s := SoleRegistry{Unit: "mesos-master", Master: State{Quorum: 2}}
	facts := plan.Facts{
		s.Marker.Key():                       steps.FileFact{Kind: steps.Absent},
		s.Master.Log().Key():                 steps.FileFact{Kind: steps.Dir},
		steps.Process{Service: s.Unit}.Key(): steps.ProcessFact{PID: 7, Args: []string{"mesos-master", "--quorum=1"}},
	}
	for _, q := range state.AskRoles(s.Masters) {
		facts[q.Key()] = steps.HTTPFact{Status: 503}
	}
	if c := s.Diff(plan.Input{Facts: facts, Changed: []string{"quorum"}}); !c.Unsafe() {
		t.Errorf("the change is %+v", c)
	}
}

func TestDamagedCopyOfTheRegistryStays(t *testing.T) {
	var s SoleRegistry
	facts := plan.Facts{s.Marker.Key(): steps.FileFact{Kind: steps.Regular, Content: []byte(`{"windows": [`)}}
	if c := s.Diff(plan.Input{Facts: facts}); c.Refusal == nil || c.Ops != nil {
		t.Errorf("the change is %+v", c)
	}
}
