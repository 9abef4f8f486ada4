package apply

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/rollout"
)

// A run has succeeded when nothing is worse than before. The walk examines the cluster before its first change, after
// each batch of a stage or a rollout, and at its end. A host that has become worse is restored, and stops the run.

// checks is what the walker keeps between them.
type checks struct {
	examine plan.Examiner // nil if the run changes no host of a serving member
	watched []string
	lanes   []string // that answered at the start
	before  baseline
	passed  map[string]map[string]int // the same for the ledgers, by host
	undone  map[string]bool
	// changed has the items that have changed each host, in order.
	changed map[string][]*planner.Item
	// restarts and done say what the run has done so far.
	restarts bool
	done     doings
	// proved are the hosts that have passed a check since their last change.
	proved []string

	// stage compares with the start of the present stage. tests are those that passed before its present batch.
	stage comparison
	tests hostTests
}

// note records an item that has run.
func (c *checks) note(it *planner.Item) {
	if it.ChangesHost() {
		c.changed[it.Lane] = append(c.changed[it.Lane], it)
		c.proved = slices.DeleteFunc(slices.Clone(c.proved), func(lane string) bool { return lane == it.Lane })
	}
	risk, isWorkload := it.Change.Risk, it.Words.Name != "" || it.Entry.Shared
	c.restarts = c.restarts || risk.Level >= plan.Restart
	c.done.endsTasks = c.done.endsTasks || risk.Tasks > 0 || isWorkload
	if isWorkload {
		c.done.deployed = append(slices.Clip(c.done.deployed), string(it.Addr))
	}
}

// sinceStart returns a comparison with the start of the run.
func (c *checks) sinceStart() comparison {
	return comparison{examine: c.examine, before: c.before.of(c.done), restarts: c.restarts, undone: c.undone,
		passed: c.proved}
}

// beginChecks takes the baseline of the run.
func (w *walker) beginChecks(ctx context.Context) {
	c := &w.checks
	c.changed = map[string][]*planner.Item{}
	if c.examine = w.p.Examiner(); c.examine == nil {
		return
	}
	c.undone = w.p.Undone()
	answered := map[string]plan.Facts{}
	read := w.reader(ctx, func(lane string) bool { return w.answers(lane) && !w.p.Options.Excludes(lane) })
	c.watched = w.p.Watched()
	hosts := c.watched
	if r := w.p.Recheck; r != nil {
		hosts = slices.Concat(hosts, r.Hosts)
	}
	reports := c.examine(func(asked map[string][]plan.Query) map[string]plan.Facts {
		facts := read(asked)
		maps.Copy(answered, facts)
		return facts
	}, hosts)
	c.before, c.passed = baselineOf(reports), findingsByHost(reports, c.watched)
	c.lanes = slices.Sorted(maps.Keys(answered))
}

// reader reads the lanes that ok accepts.
func (w *walker) reader(ctx context.Context, ok func(lane string) bool) plan.Reader {
	return func(asked map[string][]plan.Query) map[string]plan.Facts {
		asked = maps.Clone(asked)
		maps.DeleteFunc(asked, func(lane string, _ []plan.Query) bool { return !ok(lane) })
		facts, _ := w.readLanes(ctx, asked)
		return facts
	}
}

// check queues work that examines hosts.
func (w *walker) check(ctx context.Context, hosts []string, work func(plan.Reader) []harm, then func([]harm)) {
	var harms []harm
	w.occupy(ctx, hosts, func(taken map[string]bool) {
		harms = work(w.reader(ctx, func(lane string) bool {
			_, answered := slices.BinarySearch(w.checks.lanes, lane)
			return taken[lane] && (answered || slices.Contains(hosts, lane))
		}))
	}, func() {
		if ctx.Err() != nil {
			harms = nil
		}
		then(harms)
	})
}

// compare runs a comparison beside the walker, and tells what it waits for.
func (w *walker) compare(ctx context.Context, c comparison, read plan.Reader) []harm {
	lane, waited := c.hosts[len(c.hosts)-1], false
	harms := c.lasting(ctx, read, func(h harm) {
		waited = true
		w.tellWait(lane, "everything to work as before", h.text)
	})
	if waited {
		w.tellWait(lane, "", "")
	}
	return harms
}

// tellWait tells from beside the walker what a check waits for, and what it saw last. "" ends the wait.
func (w *walker) tellWait(lane, what, last string) {
	w.results <- batchResult{event: &plan.Event{Type: plan.Waiting, Lane: lane, Addr: "check", Op: what, Line: last}}
}

// checkStages begins the check at which a stage waits, if there is one. After a stop, it still judges the hosts that
// have changed.
func (w *walker) checkStages(ctx context.Context) {
	for _, s := range w.p.Stages {
		for done, barrier := range s.Checks {
			if w.s.Paused(barrier) && !w.looking[barrier] && ctx.Err() == nil && (done > 0 || !w.stopping()) {
				w.looking[barrier] = true
				w.checkStage(ctx, s, done)
			}
		}
	}
}

// checkStage judges the batches of a stage that are done, and tries the tests of the next one before it changes.
func (w *walker) checkStage(ctx context.Context, s *planner.Stage, done int) {
	c, tests, all := w.checks.stage, w.checks.tests, s.Hosts(len(s.Batches))
	if done == 0 {
		examine, drift := w.checks.examine, w.p.Drift(s)
		c = comparison{restarts: s.Restarts, undone: w.checks.undone}
		c.examine = func(read plan.Reader, hosts []string) []plan.Report {
			return append(examine(read, hosts), drift(read, hosts)...)
		}
	}
	c.hosts, c.passed = s.Hosts(done), s.Hosts(max(0, done-1))
	var next []string
	if done < len(s.Batches) && !w.stopping() {
		next = s.Tested[done]
	}
	nextTests := w.p.Tests(next)
	unproved := slices.DeleteFunc(s.Voters(done), tests.provesQuorum)
	endsTasks := slices.ContainsFunc(s.Items, func(it *planner.Item) bool { return it.Change.Risk.Tasks > 0 })
	w.check(ctx, all, func(read plan.Reader) (harms []harm) {
		if len(unproved) > 0 && next != nil {
			w.tellWait(unproved[0], "its peers to notice if it is cut off", "")
			fleet.Sleep(ctx, peersNotice, w.o.Stop)
			w.tellWait(unproved[0], "", "")
		}
		if done == 0 {
			c.before = baselineOf(c.examine(read, all)).of(doings{endsTasks: endsTasks})
		} else if harms = w.compare(ctx, c, read); harms != nil {
			return harms
		}
		untried, passed := w.newTests(ctx, next, nextTests(read), 1), tests
		var wg sync.WaitGroup
		wg.Go(func() { harms = passed.failures() })
		tests = untried.passing()
		wg.Wait()
		return harms
	}, func(harms []harm) {
		w.judged(ctx, c.hosts, harms)
		if harms == nil {
			w.checks.stage, w.checks.tests = c, tests
			w.s.Resume(s.Checks[done])
			return
		}
		cause := w.failHosts(harms)
		w.skip(w.s.Abandon(s.Checks[done]), cause.Key())
	})
}

// checkRestored names what is still worse on a host that was restored. The way back can do harm too: the stop of a
// firewall may flush the rules of Docker.
func (w *walker) checkRestored(ctx context.Context, r *restore) {
	c, tests := w.checks.sinceStart(), hostTests{}
	if r.failed.Gated {
		c, tests[r.Lane] = w.checks.stage, w.checks.tests[r.Lane]
		c.restarts = false
	}
	c.hosts = []string{r.Lane}
	w.check(ctx, c.hosts, func(read plan.Reader) []harm {
		return append(w.compare(ctx, c, read), tests.failures()...)
	}, func(harms []harm) {
		w.judged(ctx, c.hosts, harms)
		for _, h := range harms[:min(len(harms), mostHarms)] {
			h.text += "."
			w.account(r.diag, "After that, "+r.Lane+" is still worse than before: "+h.withRemedy().text)
		}
	})
}

// checkMembers judges the hosts of the members that a rollout has changed so far.
func (w *walker) checkMembers(ctx context.Context, c *rollout.State, then func()) {
	unfinished := w.unfinished()
	goesOn := slices.ContainsFunc(c.Barriers(), w.s.Paused)
	w.checkHosts(ctx, func(lane string) bool {
		m := member{c.Name, lane}
		return goesOn && w.mustServe(m) && !w.passed[m].Gated && !unfinished[lane]
	}, then)
}

// unfinished returns the hosts that may be between two states, and so are left to a later check. They have further
// changes to come, or a member that needs those of its peers.
func (w *walker) unfinished() map[string]bool {
	hosts, groups := map[string]bool{}, map[string]bool{}
	for n := range w.s.Items {
		if it := w.p.Node(n); w.s.Todo(n) && it.ChangesHost() && !it.Gated {
			hosts[it.Lane], groups[it.Group] = true, true
		}
	}
	for _, it := range w.p.Items {
		if it.Change.NeedsPeers && it.Group != "" && groups[it.Group] {
			hosts[it.Lane] = true
		}
	}
	return hosts
}

// checkLast judges all changed hosts before the run ends. After a failure, that would find its consequences, so only
// the rollouts that went on are judged.
func (w *walker) checkLast(ctx context.Context) {
	failed := w.ds.HasErrors()
	w.checkHosts(ctx, func(lane string) bool {
		return !failed || slices.ContainsFunc(w.s.Groups, func(c *rollout.State) bool {
			return c.ToleratesFailures() && w.mustServe(member{c.Name, lane})
		})
	}, func() {})
}

// checkHosts compares some of the changed hosts with the start of the run.
func (w *walker) checkHosts(ctx context.Context, concerns func(lane string) bool, then func()) {
	k := w.checks
	c := k.sinceStart()
	for _, lane := range k.watched {
		if k.changed[lane] != nil && concerns(lane) {
			c.hosts = append(c.hosts, lane)
		}
	}
	if len(c.hosts) == 0 {
		then()
		return
	}
	w.check(ctx, c.hosts, func(read plan.Reader) []harm { return w.compare(ctx, c, read) }, func(harms []harm) {
		w.judged(ctx, c.hosts, harms)
		w.failHosts(harms)
		then()
	})
}
