package zookeeper

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/plantest"
	"github.com/clusterform/clusterform/steps"
)

func TestNoSecondServerOnAPort(t *testing.T) {
	for _, c := range []struct {
		name, runs, mode, unit string
		refused                bool
	}{
		{"another service has the port", "zk", "follower", "inactive", true},
		{"a neighbour on another port", "zk", "-", "inactive", false},
		{"a neighbour beside the running server", "zk", "follower", "active", false},
		{"its own service is starting", "zookeeper", "follower", "activating", false},
	} {
		e, service := ensembleOf(1), &plan.Resource{}
		e.guardService(service, e.servers[0])
		f := answers(e, c.mode)
		f[askProcesses.Key()] = steps.OutputFact{Stdout: []byte(c.runs + "|root|/opt/zk/zoo.cfg\n")}
		f[e.asksService().Key()] = steps.ServiceFact{Active: c.unit}
		if why := plantest.Guarded(service, map[string]plan.Facts{"s0": f}); (why != nil) != c.refused {
			t.Errorf("%s: refused with %v", c.name, why)
		}
	}
}
