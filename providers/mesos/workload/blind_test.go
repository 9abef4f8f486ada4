package workload

import "testing"

func TestCensusNeedsTheListsOfTheMasters(t *testing.T) {
	before := &census{index: map[appKey]int{}}
	for list, now := range map[string]*census{"agents": {noAgents: "timeout"}, "tasks": {noTasks: "timeout"}} {
		if why := now.blind(before, nil); why != "the masters don't list their "+list+": timeout" {
			t.Errorf("without %s, the reason to wait is %q", list, why)
		}
	}
}
