//go:build acceptance

package rollouts

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/workload"
)

// kinds are frameworks by name, whose tasks a rollout may treat differently.
type kinds map[string]*workload.Workload

// TestAcceptanceFourKinds changes three masters and three agents under frameworks that
// checkpoint or not, and are connected or not. It compares the history of every task with the
// plan: tasks may only end if the plan announced it.
func TestAcceptanceFourKinds(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	masters, agents := []string{"m1", "m2", "m3"}, []string{"a1", "a2", "a3"}
	s := suite.NewLab(t, "accfour", suite.JavaBase, slices.Concat(masters, agents)...)
	f := newFleet(t, s, mesostest.Version, masters, agents)
	f.rollout = "    max_unavailable = 1\n    drain = \"needed\""
	f.write()
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	all := kinds{}
	for name, c := range map[string]workload.Config{"keeps": {Tasks: 3}, "forgets": {Tasks: 2, Forgetful: true}, "keeps-away": {Tasks: 1}, "forgets-away": {Tasks: 1, Forgetful: true}} {
		c.Name, c.Dial = name, eitherWay
		for _, h := range masters {
			c.Masters = append(c.Masters, "http://"+suite.Address(t, s, h)+":5050")
		}
		w := workload.Start(c)
		t.Cleanup(func() {
			if err := w.Stop(); err != nil {
				t.Error(err)
			}
		})
		all[name] = w
	}
	all.run(t)

	// The agents restart in place. Frameworks that checkpoint don't notice.
	f.flags = `executor_registration_timeout = "4mins"`
	f.write()
	all.apply(t, f, "restart in place")

	// Disconnected frameworks don't hear that their tasks end.
	for _, name := range []string{"keeps-away", "forgets-away"} {
		all[name].Disconnect()
	}
	suite.Eventually(t, "two frameworks to be disconnected", func() bool {
		m, err := mesostest.Metrics(suite.Address(t, s, mesostest.Leader(t, s, masters...)))
		return err == nil && m["master/frameworks_disconnected"] == 2
	})
	f.flags = `executor_registration_timeout = "3mins"`
	f.write()
	suite.Want(t, suite.Must(t, f.dir, 7, "apply", "-auto-approve").Stderr, `the framework "forgets-away" is disconnected`)
	all.apply(t, f, "restart with frameworks away", "-allow=kills")

	// The masters restart under all four frameworks.
	suite.Edit(t, f.dir, "main.cf.hcl", "  masters {\n", "  masters {\n    flags = { agent_ping_timeout = \"20secs\" }\n")
	all.apply(t, f, "masters restart")

	// The agents register with new ids, so all tasks move.
	f.rack = "r2"
	f.write()
	all.apply(t, f, "attributes")
}

// apply applies the current configuration, and compares what happened to the tasks with the
// plan.
func (k kinds) apply(t *testing.T, f *fleet, what string, more ...string) {
	t.Helper()
	since := map[string]int{}
	for name, w := range k {
		since[name] = len(w.Records())
	}
	said := announcedIn(t, suite.Must(t, f.dir, 0, append([]string{"plan", "-json"}, more...)...).Stdout)
	changes, moves := map[string]bool{}, said.moves()
	for _, c := range said.changes {
		changes[c.Resource.Host] = changes[c.Resource.Host] || strings.Contains(c.Resource.Addr, ".agent[") && c.Action != "noop"
	}
	suite.Must(t, f.dir, 0, append([]string{"apply", "-auto-approve"}, more...)...)
	for _, w := range k {
		w.Reconnect()
	}
	k.run(t)
	for name, w := range k {
		for _, r := range w.Records()[since[name]:] {
			t.Logf("%s: %s: %s", what, name, r)
			host, killed := f.name(r.Host), r.Ran && r.State == "TASK_KILLED"
			switch {
			case !killed && !r.Lost():
			case !changes[host]:
				t.Errorf("%s: nothing changes on %s, and a task of %s ended: %s", what, host, name, r)
			case len(more) > 0 && strings.HasSuffix(name, "-away"): // -allow=kills permits it, and the framework didn't hear how the task ended
			case !killed:
				t.Errorf("%s: a task of %s was lost: %s", what, name, r)
			// Only the first attempt of a task counts: the agent that gets the next one may
			// change later.
			case moves[host] == 0 && strings.HasSuffix(r.Task, "-1"):
				t.Errorf("%s: the plan moves nothing on %s, and a task of %s ended: %s", what, host, name, r)
			}
		}
	}
	suite.Must(t, f.dir, 0, "plan", "-detailed-exitcode")
	f.wantInService()
}

// run waits until all tasks run.
func (k kinds) run(t *testing.T) {
	t.Helper()
	for name, w := range k {
		if err := w.Wait(time.Minute); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
}
