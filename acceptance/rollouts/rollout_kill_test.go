//go:build acceptance

package rollouts

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
)

// TestAcceptanceRolloutKilled kills clusterform -9 at every operation of a rollout of two
// agents that run tasks, and continues from another workstation each time. It covers
// maintenance windows, draining, and agents that register with new ids. Afterwards no host and
// no master may have traces of the rollout, and the hosts must be as after an undisturbed run.
//
// A host finishes what a killed run has sent to it, so one series of runs can't be killed at
// every operation. The test runs as many series as it needs. Outside long, it kills at a sample
// of the operations.
func TestAcceptanceRolloutKilled(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accrollk", suite.JavaBase, "m1", "a1", "a2")
	f := newFleet(t, s, "1.8.1", []string{"m1"}, []string{"a1", "a2"})
	f.rollout = "    max_unavailable = 1\n    drain = \"always\""
	f.write()
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.use(2, true)
	for _, c := range []struct {
		name, version string
		there, back   func()
	}{
		{"maintenance", "1.8.1", f.another, func() { f.changes -= 2; f.another() }},
		{"draining", "1.11.0", f.another, func() { f.changes -= 2; f.another() }},
		{"replacing", "1.11.0", func() { f.rack = "r2" }, func() { f.rack = "r1" }},
	} {
		ran := false
		t.Run(c.name, func(t *testing.T) {
			mesostest.PackageOf(t, c.version)
			ran = true
			defer func(outer *testing.T) { f.t = outer }(f.t)
			f.t = t
			if c.version != f.version {
				f.version = c.version
				f.write()
				suite.Must(t, f.dir, 0, "apply", "-auto-approve")
				f.settled()
			}
			f.killed(c.there, c.back)
		})
		if t.Failed() {
			return
		}
		if ran && !sample.Long() {
			break // the others run in memory, whose Mesos always drains
		}
	}
	f.stop()
	suite.WantNoSessions(t, s)
}

// killed changes the fleet there and back: once undisturbed, and then killed at
// every operation that the undisturbed run had.
func (f *fleet) killed(there, back func()) {
	f.t.Helper()
	since := len(f.tasks.Records())
	states := []map[string]string{f.endStates()}
	there()
	f.write()
	open := map[string]bool{}
	r, rest := f.follow(func(host, what string) bool { open[host+": "+what] = true; return false })
	if code, text := finished(r, rest); code != 0 {
		f.t.Fatalf("an undisturbed apply ends with %d:\n%s", code, tail(text, 4000))
	}
	f.settled()
	states = append(states, f.endStates())
	suite.KeepSample(f.t, open)
	all, runs, began := len(open), 0, time.Now()
	for round := 1; len(open) > 0; round++ {
		if round > 6 {
			f.t.Errorf("no run was killed at: %s", slices.Sorted(maps.Keys(open)))
			break
		}
		if round%2 == 1 {
			back()
		} else {
			there()
		}
		for ended := false; !ended; runs++ {
			f.elsewhere()
			hit := ""
			r, rest := f.follow(func(host, what string) bool {
				if o := host + ": " + what; open[o] {
					hit = o
				}
				return hit != ""
			})
			if hit != "" {
				r.Cmd.Process.Kill()
				delete(open, hit)
			}
			code, text := finished(r, rest)
			switch ended = code == 0; {
			case ended, hit != "":
			case code == 6: // the host was finishing the killed run's work while this one read it
			default:
				f.t.Fatalf("run %d ended with %d:\n%s", runs, code, tail(text, 6000))
			}
		}
		f.settled()
		f.wantInService()
		f.wantSchedule(`{"windows":[]}`)
		suite.Must(f.t, f.dir, 0, "plan", "-detailed-exitcode")
		for h, now := range f.endStates() {
			if diff := suite.Difference(states[1-round%2][h], now); diff != "" {
				f.t.Errorf("round %d: another end state on %s:\n%s", round, h, diff)
			}
		}
		f.t.Logf("round %d: %d runs and %v so far, %d of %d operations are left", round, runs, time.Since(began).Round(time.Second), len(open), all)
		if f.t.Failed() {
			return
		}
	}
	f.lost(since)
}

func (f *fleet) endStates() map[string]string {
	f.t.Helper()
	out := map[string]string{}
	for _, h := range f.lab.Hosts {
		out[h.Name] = suite.EndState(f.t, f.lab, h.Name)
	}
	return out
}
