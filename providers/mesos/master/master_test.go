package master

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// Masters that don't answer, or give an unreadable answer, don't count as down: masters that are
// down are started all at once.
func TestMasterThatDoesNotAnswer(t *testing.T) {
	metrics := steps.HTTP{URL: "http://x" + operator.MetricsPath}
	d := process.Daemon{Service: linux.Service{Name: process.MasterService, Running: linux.On()}, Want: map[string]string{"quorum": "2", "cluster": "new"},
		Role: State{WorkDir: "/w", Quorum: 2, Metrics: metrics}}
	s := daemon.Service{Service: d.Service, Role: d}
	f := plan.Facts{
		d.Process().Key(): steps.ProcessFact{PID: 4711, Args: []string{"/usr/sbin/mesos-master", "--quorum=2", "--cluster=old"}},
		steps.Service{Name: process.MasterService}.Key(): steps.ServiceFact{Loaded: true, Active: "active", Sub: "running", MainPID: 4711},
	}
	there := []steps.HTTPFact{{Error: "no answer", Late: true}, {Error: "connection reset", Taken: true}, {Status: 503}}
	for _, a := range append(there, steps.HTTPFact{Error: "connection refused"}) {
		f[metrics.Key()] = a
		c := s.Diff(plan.Input{Facts: f, Owned: &plan.Claim{}})
		if !c.IsChange() || c.Unsafe() != (a.Error != "connection refused") {
			t.Errorf("%+v: %+v", a, c)
		}
	}
	// A master whose flags can't be read is running too.
	f[d.Process().Key()] = steps.ProcessFact{PID: 4711, Args: []string{"/bin/sh", "/srv/start-master"}}
	f[metrics.Key()] = there[0]
	if c := s.Diff(plan.Input{Facts: f, Owned: &plan.Claim{}, Changed: []string{"x"}}); !c.IsChange() || !c.Unsafe() {
		t.Errorf("in a wrapper: %+v", c)
	}
}
