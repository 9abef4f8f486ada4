//go:build acceptance

package rollouts

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
)

// TestAcceptanceRollout upgrades a small cluster that runs tasks, and causes faults during further rollouts. No task
// may be lost without need, and the next run must finish the rollout.
func TestAcceptanceRollout(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	masters, agents := []string{"m1", "m2", "m3"}, []string{"a1", "a2"}
	s := suite.NewLab(t, "accbrief", suite.JavaBase, append(masters, agents...)...)
	f := newFleet(t, s, "1.10.0", masters, agents)
	f.rollout = "    max_unavailable = 1"
	f.write()
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.lookedAfter()
	f.use(5, true)
	type step struct {
		name string
		run  func(*fleet)
	}
	steps := []step{
		{"upgrade", func(f *fleet) {
			mesostest.PackageOf(f.t, "1.10.0")
			was := f.ids()
			f.version = "1.11.0"
			f.roll("upgrade")
			f.sameIDs("upgrade", was)
		}},
		{"the leader is killed", leaderKilled},
		{"killed and run again", killedOnce},
		{"two rollouts race", racingRollouts},
		{"an agent that does not come back", neverBack},
	}
	if sample.Long() { // they also run in memory
		steps = append(steps, step{"a flag that one host does not bear", brokenFlag},
			step{"drained by somebody else", drainedByOthers})
	}
	for _, c := range steps {
		t.Run(c.name, func(t *testing.T) {
			defer func(outer *testing.T) { f.t = outer }(f.t)
			f.t = t
			c.run(f)
			f.settled()
			f.wantInService()
			suite.Must(t, f.dir, 0, "plan", "-detailed-exitcode")
		})
		if t.Failed() {
			t.FailNow()
		}
	}
}

// killedOnce kills clusterform when it restarts an agent, and goes on from another
// workstation.
func killedOnce(f *fleet) {
	f.another()
	since, was := len(f.tasks.Records()), f.ids()
	r, rest := f.follow(func(_, what string) bool { return strings.HasPrefix(what, "restart mesos-slave") })
	r.Cmd.Process.Kill()
	if code, text := finished(r, rest); code == 0 {
		f.t.Errorf("the run was not killed:\n%s", tail(text, 4000))
	}
	f.elsewhere()
	suite.Must(f.t, f.dir, 0, "apply", "-auto-approve", "-lock-timeout=60s")
	f.lost(since)
	f.sameIDs("killed and run again", was)
}
