//go:build acceptance

package acceptance

import (
	"strings"
	"testing"
)

// TestAcceptanceRollout does once, on a small cluster that runs tasks, what other suites
// do at every point and with every kind of change: it upgrades the cluster, kills the
// leading master amid a rollout, and kills clusterform amid another.
func TestAcceptanceRollout(t *testing.T) {
	inTurn(t)
	masters, agents := []string{"m1", "m2", "m3"}, []string{"a1", "a2"}
	s := newLab(t, "accbrief", javaBase, append(masters, agents...)...)
	f := newFleet(t, s, "1.10.0", masters, agents)
	f.rollout = "    max_unavailable = 1"
	f.write()
	must(t, f.dir, 0, "apply", "-auto-approve")
	f.lookedAfter()
	f.use(4, true)
	for _, c := range []struct {
		name string
		run  func(*fleet)
	}{
		{"upgrade", func(f *fleet) {
			was := f.ids()
			f.version = "1.11.0"
			f.roll("upgrade")
			f.sameIDs("upgrade", was)
		}},
		{"the leader is killed", leaderKilled},
		{"killed and run again", killedOnce},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer func(outer *testing.T) { f.t = outer }(f.t)
			f.t = t
			c.run(f)
			f.settled()
			f.wantInService()
			must(t, f.dir, 0, "plan", "-detailed-exitcode")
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
	r.cmd.Process.Kill()
	if code, text := finished(r, rest); code == 0 {
		f.t.Errorf("the run was not killed:\n%s", tail(text, 4000))
	}
	f.elsewhere()
	must(f.t, f.dir, 0, "apply", "-auto-approve", "-lock-timeout=60s")
	f.lost(since)
	f.sameIDs("killed and run again", was)
}
