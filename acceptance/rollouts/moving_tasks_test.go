//go:build acceptance

package rollouts

import (
	"fmt"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceMovingTasks changes agents whose tasks end with the agent. A rollout moves the
// tasks to agents that change later, and must not lose any. A plan that was saved before the
// tasks started is rejected.
func TestAcceptanceMovingTasks(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	agents := []string{"a1", "a2", "a3"}
	s := suite.NewLab(t, "accmove", suite.JavaBase, append([]string{"m1", "a4"}, agents...)...)
	f := newFleet(t, s, "1.11.0", []string{"m1"}, agents)
	f.rollout, f.forgetful = "    max_unavailable = 1\n    drain = \"needed\"", true
	f.write()
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")

	f.flags = `executor_registration_timeout = "4mins"`
	f.write()
	r := suite.Must(t, f.dir, 0, "plan", "-out=saved")
	suite.Want(t, r.Stdout, `highest risk: restart`)
	f.use(1, false)
	r = suite.Must(t, f.dir, 6, "apply", "saved")
	suite.Want(t, r.Stderr, `drains 1 task`)

	// Labels set the order here: agents with tasks change first, so their tasks move to agents
	// that change later.
	busy := func(a, b string) int {
		return f.tasks.On()[suite.Address(t, s, b)] - f.tasks.On()[suite.Address(t, s, a)]
	}
	slices.SortStableFunc(f.agents, busy)
	for n, h := range append(slices.Clone(f.agents), "a4") {
		at := fmt.Sprintf("  address = %q\n", suite.Address(t, s, h))
		suite.Edit(t, f.dir, "hosts.cf.hcl", at, at+fmt.Sprintf("  labels = { turn = \"%d\" }\n", n))
	}
	usual := f.rollout
	f.rollout += "\n    order_by = \"turn\""
	rolled := f.roll("restart where no task is lost")
	f.rollout = usual
	moves := 0
	for _, k := range rolled.records {
		if k.Ran && k.State == "TASK_KILLED" {
			moves++
		}
	}
	if moves < 2 {
		t.Errorf("the task moved %d times: no agent got it after the plan was made", moves)
	}
	f.wantInService()

	// One agent leaves and another one joins while the others change.
	goes := f.agents[2]
	f.agents = append(slices.Clone(f.agents[:2]), "a4")
	f.flags = `executor_registration_timeout = "3mins"`
	rolled = f.roll("one leaves")
	for _, k := range rolled.records {
		if f.name(k.Host) == goes && k.State == "TASK_RUNNING" {
			t.Errorf("a task was moved to the agent that leaves: %s", k)
		}
	}
	f.wantInService()
}
