package agent

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// stopping is the removal of a service.
type stopping struct{ risk plan.Level }

func (stopping) Queries() []plan.Query { return nil }
func (stopping) Claim() plan.Claim     { return plan.Claim{} }
func (s stopping) Diff(plan.Input) plan.Change {
	return plan.Change{Action: plan.Delete, Risk: plan.Risk{Level: s.risk}, Ops: []plan.Operation{steps.ServiceDo{Name: process.AgentService, Verb: steps.Stop}}}
}

// An agent that is removed is drained first, its tasks are killed only if the block agrees, and its
// machine doesn't stay in the maintenance schedule.
func TestDeparture(t *testing.T) {
	const leave, left, mark, schedule, move, executors, end, forget = "make the agent unregister from its masters", "end the remaining processes of its tasks", "note that the agent leaves service", "schedule maintenance of a1", "frameworks to move their tasks from a1", "executors on a1 to end", "end the maintenance of a1", "remove the note that it was drained"
	for _, c := range []struct {
		name, marker string
		risk         plan.Level
		mayKill      bool
		want         []string
	}{
		{"it runs", "", plan.Restart, false, []string{mark, schedule, move, executors, leave, "", left, "", end, forget}},
		{"its tasks may end", "", plan.Restart, true, []string{mark, schedule, move, executors, leave, "", left, "", end, forget}},
		{"a run was killed when it had ended", "vacating a1 10.0.0.21", plan.Safe, false, []string{"", end, forget}},
		{"it was stopped by hand", "", plan.Safe, false, []string{""}},
	} {
		l := Departure{Off: stopping{c.risk}, Window: &Window{Marker: MarkerOf("x"), Host: "a1"}, MayKill: c.mayKill, Machine: Machine{Hostname: "a1", IP: "10.0.0.21"},
			Latest: steps.File{Path: "/w/meta/slaves/latest"}, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
		got := l.Diff(plan.Input{Facts: plan.Facts{
			l.Latest.Key():        steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
			l.Metrics.Key():       steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":2}`)},
			l.Window.Marker.Key(): steps.FileFact{Kind: steps.Regular, Content: []byte(c.marker)},
		}})
		var ops []string
		for _, o := range got.Ops {
			switch o := o.(type) {
			case steps.Command:
				ops = append(ops, o.Label)
			case steps.Call:
				ops = append(ops, o.What)
			case steps.WaitFor:
				ops = append(ops, o.What)
				if o.What != move {
					continue
				}
				for body, left := range map[string]string{`{"slave/tasks_running":0,"slave/tasks_killing":2}`: "two tasks left", "": "its metrics are unreadable", `{"slave/tasks_running":0}`: ""} {
					if ok, last := o.Until(plan.Facts{l.Metrics.Key(): steps.HTTPFact{Status: 200, Body: []byte(body)}}); ok != (left == "") || !ok && last != left {
						t.Errorf("%s: %q: no task is left: %v %q", c.name, body, ok, last)
					}
				}
				if o.Anyway != c.mayKill {
					t.Errorf("%s: it goes on with tasks left: %v", c.name, o.Anyway)
				}
			default:
				ops = append(ops, "")
			}
		}
		if !slices.Equal(ops, c.want) {
			t.Errorf("%s: %q, want %q", c.name, ops, c.want)
		}
	}
}

// An agent ends when its executors have, which may take executor_shutdown_grace_period.
func TestEndAgentWaitsForExecutors(t *testing.T) {
	process := exec.Command("sh", "-c", "trap '' USR1; while :; do /bin/sleep 0.05; done")
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { defer close(ended); _ = process.Wait() }()
	// Time passes at once, and the executors take 90 s.
	script := exec.Command("sh", "-c", fmt.Sprintf("pidof() { echo %[1]d; }; sleep() { [ $n -lt 900 ] || { kill -9 %[1]d; command sleep 0.1; }; }\n", process.Process.Pid)+endAgent)
	if out, err := script.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	_ = process.Process.Kill() // it has ended where all is well
	<-ended
}

// Where nobody moves the tasks of an agent, the plan says that they are lost.
func TestNobodyMovesTasks(t *testing.T) {
	l := Departure{Off: stopping{plan.Restart}, Latest: steps.File{Path: "/w/meta/slaves/latest"}, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
	got := l.Diff(plan.Input{Facts: plan.Facts{
		l.Latest.Key():  steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
		l.Metrics.Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":2}`)},
	}})
	if got.Risk != (plan.Risk{Level: plan.Kills, Tasks: 2}) || got.Agreed || len(got.Ops) != 4 {
		t.Errorf("%+v", got)
	}
}
