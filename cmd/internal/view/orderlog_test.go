package view

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// logged is a watched apply without a terminal, with one master and two agents.
func logged(t *testing.T) *watched {
	w := watch(t, 200, 2, 1)
	w.Out.TTY = false
	v := w.plan.Overview
	v.Steps = []planfile.Step{{Name: "file.motd", Host: "m1", Verbs: []string{"change", "check"}, Items: []int{0},
		AwaitsCheck: true}}
	for i, host := range v.Order[1].Hosts {
		items := v.Order[1].Items[2*i : 2*i+2]
		w.plan.Items[items[1]].Checks = []string{"it serves", "", "a test task ran"}
		v.Steps = append(v.Steps, planfile.Step{N: 2, Name: "mesos.prod.agents", Host: host,
			Verbs: []string{"restart", "test"}, Items: items})
	}
	return w.approve(PlanOptions{})
}

func aboutGate(typ plan.EventType, host, line string) plan.Event {
	return plan.Event{Type: typ, Lane: host, Addr: gate, Key: plan.Key(gate, host), OpN: 3, Op: "a test task", Line: line}
}

func TestLogHasALineForEachStep(t *testing.T) {
	w := logged(t)
	w.writeFile()
	w.restart(0, 5, "a1")
	w.Event(plan.Event{Type: plan.Checked, Lane: "m1"})
	w.tell(plan.ApplyStart, gate, "a2")
	w.Event(aboutGate(plan.Waiting, "a2", "no offer yet"))
	w.shows(16,
		"  2  mesos.prod.agents on a1: restart, test; checked: it serves, a test task ran (5.0 s)",
		"     file.motd on m1: change, check; checked: nothing is worse than before",
		"... a2: mesos.prod.agents (11 s), waiting for a test task: no offer yet")
}

func TestLogClaimsNoCheckThatDidNotPass(t *testing.T) {
	w := logged(t)
	w.writeFile()
	w.Event(aboutGate(plan.Waiting, "a1", plan.NotTested+"the agent is full"))
	skipped := aboutGate(plan.ApplyLine, "a2", "skipped a test task")
	skipped.Warning = true
	w.Event(skipped)
	w.restart(0, 0, "a1", "a2")
	w.progress.end(true)
	w.shows(0,
		"!   mesos.prod.gate: skipped a test task",
		"  2  mesos.prod.agents on a1: restart, test; checked: it serves; not tested: the agent is full",
		"  2  mesos.prod.agents on a2: restart, test; checked: it serves",
		"     file.motd on m1: change, check")
}

func TestLogAfterAFailure(t *testing.T) {
	w := logged(t)
	w.tell(plan.ApplyStart, service, "a1")
	w.tell(plan.ApplyStart, service, "a2")
	w.tell(plan.ApplyError, gate, "a1")
	w.progress.end(true)
	w.shows(0,
		"!   mesos.prod.gate on a1 failed",
		"  2  mesos.prod.agents on a1: failed",
		"  2  mesos.prod.agents on a2: not finished")
}
