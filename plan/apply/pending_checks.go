package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// "Before" must outlive a run that fails or is killed. So the ledger of a host has the checks that it passed, from its
// first change until it passes them again.

// expect records the checks of a host before an item changes it.
func (w *walker) expect(it *planner.Item) {
	b := w.books[it.Lane]
	if _, watched := slices.BinarySearch(w.checks.watched, it.Lane); !watched || !it.ChangesHost() {
		return
	}
	w.openChecks(it.Lane)
	if !it.Gated {
		return // its member's own gates are remembered as pending triggers
	}
	b.suspect(it)
	b.checks.Before = maps.Clone(b.checks.Before)
	for _, t := range w.checks.tests[it.Lane] {
		b.checks.Before[ledger.CheckKey(t.name)] = 0
	}
}

func (w *walker) openChecks(lane string) {
	if b := w.books[lane]; b.checks == nil {
		b.checks = &ledger.Checks{Run: b.ledger.Run, Before: w.checks.passed[lane]}
	}
}

// suspect adds the change of an item to the possible causes of a harm.
func (b *book) suspect(it *planner.Item) {
	if digest := it.ChangeDigest(b.ledger); digest != "" && !slices.Contains(b.checks.Changes, digest) {
		b.checks.Changes = append(b.checks.Changes, digest)
	}
}

// findingsByHost returns ledger.Checks.Before of some hosts.
func findingsByHost(reports []plan.Report, hosts []string) map[string]map[string]int {
	all := map[string]map[string]int{}
	for _, host := range hosts {
		all[host] = map[string]int{}
	}
	for _, r := range reports {
		key, n := ledger.CheckKey(nameOf(r)), len(faults(r, doings{endsTasks: true}))
		for _, host := range append([]string{r.Host}, r.Peers...) {
			if before := all[host]; before != nil && !r.Unknown {
				before[key] = max(before[key], n)
			}
		}
	}
	return all
}

// judged records the result of this run's checks on some hosts. A comparison ends at the first harm that lasts, so
// then the other hosts haven't passed either.
func (w *walker) judged(ctx context.Context, hosts []string, harms []harm) {
	for _, lane := range hosts {
		if len(harms) == 0 && ctx.Err() == nil {
			w.emit(plan.Event{Type: plan.Checked, Lane: lane})
			if !slices.Contains(w.checks.proved, lane) {
				w.checks.proved = append(slices.Clip(w.checks.proved), lane)
			}
		}
		switch b, failed := w.books[lane], failedOn(lane, harms); {
		case ctx.Err() != nil:
		case len(harms) == 0 && b.checks != nil:
			b.checks, w.unnoted = nil, append(w.unnoted, lane)
		case len(failed) > 0:
			w.openChecks(lane) // it may have passed an earlier check
			b.checks.Failed, w.unnoted = failed, append(w.unnoted, lane)
			for _, it := range w.checks.changed[lane] {
				b.suspect(it)
			}
		}
	}
}

// failedOn returns ledger.Checks.Failed of a host.
func failedOn(lane string, harms []harm) map[string]int {
	failed := map[string]int{}
	for _, h := range harms {
		if slices.Contains(h.hosts, lane) {
			failed[h.name] = h.before
		}
	}
	return failed
}

// recheck begins the pending checks of earlier runs, if it is their turn.
func (w *walker) recheck(ctx context.Context) {
	r := w.p.Recheck
	if r == nil || !w.s.Paused(r.Barrier) || w.looking[r.Barrier] {
		return
	}
	w.looking[r.Barrier] = true
	pending := map[string]*ledger.Checks{}
	for _, lane := range r.Hosts {
		pending[lane] = w.books[lane].earlierChecks
	}
	c := comparison{examine: w.checks.examine, before: remembered(pending, w.checks.done.deployed), hosts: r.Hosts,
		restarts: w.checks.restarts, undone: w.checks.undone}
	memberTests := w.p.Tests(r.Hosts)
	w.check(ctx, r.Hosts, func(read plan.Reader) []harm {
		harms := w.compare(ctx, c, read)
		tests := w.newTests(ctx, r.Hosts, memberTests(read), len(r.Hosts))
		for lane, list := range tests {
			tests[lane] = slices.DeleteFunc(list, func(t hostTest) bool {
				_, passed := pending[lane].Findings(t.name)
				return !passed
			})
		}
		return append(harms, tests.failures()...)
	}, func(harms []harm) { w.rechecked(ctx, r, harms) })
}

// remembered returns what pending checks know of the state before. Apps lose tasks for many reasons, so that counts
// only if a run has seen it follow its change.
func remembered(pending map[string]*ledger.Checks, deployed []string) func(plan.Report) (earlier, bool) {
	return func(r plan.Report) (was earlier, known bool) {
		name := nameOf(r)
		was.since = doings{endsTasks: true, deployed: deployed}
		for lane, c := range pending {
			if n, has := c.Findings(name); has {
				if _, failed := c.Failed[name]; failed {
					was.since = doings{}
				}
				was.faults = make([]plan.Finding, n)
				was.hosts, known = append(was.hosts, lane), true
			}
		}
		return was, known
	}
}

func (w *walker) rechecked(ctx context.Context, r *planner.Recheck, harms []harm) {
	if ctx.Err() != nil {
		return
	}
	var ill []string
	for _, lane := range r.Hosts {
		b, failed := w.books[lane], failedOn(lane, harms)
		if len(harms) == 0 {
			b.earlierChecks = nil
		} else if len(failed) > 0 {
			next := *b.earlierChecks
			next.Failed = failed
			b.earlierChecks, ill = &next, append(ill, lane)
		}
		w.unnoted = append(w.unnoted, lane)
	}
	if len(harms) == 0 {
		w.s.Resume(r.Barrier)
		return
	}
	w.skip(w.s.Abandon(r.Barrier), ill[0])
	for i, h := range harms {
		harms[i] = h.withRemedy()
	}
	var text strings.Builder
	fmt.Fprintf(&text, "These checks passed before the run %s changed %s, and fail now:\n%s",
		w.books[ill[0]].earlierChecks.Run, diag.Listed(ill, 10), listed(harms))
	if held := r.Holds(); held != "" {
		fmt.Fprintf(&text, "So the same change wasn't made elsewhere: %s.\n", held)
	}
	fmt.Fprintf(&text, "Repair the cause, or undo or correct the change. Then apply again, or run "+
		"clusterform verify %s. If you intend this, set lifecycle { gate = false } in the block.", ill[0])
	w.ds = append(w.ds, diag.Diagnostic{Summary: "Still worse than before", Host: ill[0],
		Subject: w.p.Desired.HostSource[ill[0]].Ptr(), Detail: text.String()})
}

// endChecks drops the checks of members that this run has failed or left unfinished. Their own gates run again.
func (w *walker) endChecks(ctx context.Context) {
	for _, b := range w.books {
		if c := b.checks; c != nil && ctx.Err() == nil && len(c.Changes)+len(c.Failed) == 0 {
			b.checks = nil
		}
	}
	if r := w.p.Recheck; r != nil && w.s.Paused(r.Barrier) {
		w.res.Stopped = true
	}
}
