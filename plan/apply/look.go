package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/rollout"
)

// A gate checks one moment. So the walk looks at the members again before each further batch, and once more when
// nothing else is left to do. A member that this run changed and that no longer serves has failed, and is restored.
// Any other member that doesn't serve only leaves less room for the next batch.

type member struct{ group, lane string }

// look has the members to ask whether they serve, with the patience for each.
type look map[member]time.Duration

// verdict is what a look found of a member.
type verdict struct {
	plan.Health
	err error // of its lane
}

// because completes a sentence that says that the member doesn't serve.
func (v verdict) because() string {
	switch {
	case v.err != nil:
		return ": " + strings.TrimSuffix(fleet.ReasonOf(v.err), ".")
	case v.Why != "":
		return ": " + v.Why
	}
	return ""
}

// pass notes that a member works after a change: it has passed a gate, or its process serves. A member that the
// plan stops on purpose does neither.
func (w *walker) pass(it *planner.Item, after plan.Facts) {
	if !it.Gate && !it.IsProcess() || it.Removal || w.p.Read.Drained[it.Lane] {
		return
	}
	if o := w.p.Options; o.Drain != nil && o.Maintenance != plan.Undrain {
		return
	}
	for _, group := range it.Groups() {
		if c := w.s.Group(group); c == nil || !c.Watched {
			continue
		}
		m := member{group, it.Lane}
		h := w.p.Rules(group).HealthOf(it.Lane, map[string]plan.Facts{it.Lane: after})
		if !it.Gate {
			w.restarts[m] = h.Restarts
		}
		if h.Counts() || it.Gate {
			w.passed[m] = it
		} else {
			delete(w.passed, m)
		}
	}
}

// mustServe reports whether this run has changed a member, and left it working.
func (w *walker) mustServe(m member) bool {
	_, failed := w.failures[m]
	return w.passed[m] != nil && !failed && w.s.Group(m.group).Returned(m.lane)
}

// lookBetween checks the members of a group whose lanes aren't busy. Then the next batch may start, for the members
// without which enough others serve.
func (w *walker) lookBetween(ctx context.Context, c *rollout.State, barrier int) {
	l := look{}
	for _, lane := range c.Counted() {
		l[member{c.Name, lane}] = slowAnswerLasts
	}
	w.addChanged(l, c)
	maps.DeleteFunc(l, func(m member, _ time.Duration) bool { return w.s.Busy[m.lane] })
	w.looking[barrier] = true
	w.ask(ctx, l, plan.Health.Counts, func(seen map[member]verdict) {
		w.judge(ctx, seen)
		w.checkMembers(ctx, c, func() {
			delete(w.looking, barrier)
			w.s.Resume(barrier)
		})
	})
}

// lookLast checks the changed members of all groups, also after a failure: its cause may be an earlier member. In a
// quorum it also checks the others, which the last change may have locked out.
func (w *walker) lookLast(ctx context.Context) {
	var peers []member
	l := look{}
	for _, c := range w.s.Groups {
		if !w.addChanged(l, c) || !c.Together || w.ds.HasErrors() {
			continue
		}
		for _, lane := range c.Counted() {
			if m := (member{c.Name, lane}); len(c.Member(lane).Items) == 0 {
				l[m], peers = electionLasts, append(peers, m)
			}
		}
	}
	w.ask(ctx, l, plan.Health.Counts, func(seen map[member]verdict) {
		w.judge(ctx, seen)
		for _, m := range peers {
			if v := seen[m]; !v.Counts() && ctx.Err() == nil {
				w.peerLost(m, v)
			}
		}
		w.checkLast(ctx)
	})
}

// addChanged adds the members of a group that must serve, and reports whether there are any.
func (w *walker) addChanged(l look, c *rollout.State) (some bool) {
	patience := faultLasts
	if c.Together {
		patience = electionLasts
	}
	for _, x := range c.Members {
		if m := (member{c.Name, x.Lane}); w.mustServe(m) {
			l[m], some = patience, true
		}
	}
	return some
}

// ask repeats a look until each member is well, or the patience with it is over.
func (w *walker) ask(ctx context.Context, l look, well func(plan.Health) bool, then func(map[member]verdict)) {
	seen, restarts := map[member]verdict{}, map[member]int{}
	if len(l) == 0 {
		then(seen)
		return
	}
	var lanes []string
	for m := range l {
		if before, counted := w.restarts[m]; counted && w.mustServe(m) {
			restarts[m] = before
		}
		lanes = append(lanes, m.lane)
		for _, r := range w.p.Rules(m.group).Shared {
			idle := func(lane string) bool { return w.answers(lane) && !w.s.Busy[lane] }
			if lane := cmp.Or(r.FirstLane(idle), r.FirstLane(w.answers)); lane != "" {
				lanes = append(lanes, lane)
			}
		}
	}
	w.occupy(ctx, lanes, func(taken map[string]bool) {
		poll(ctx, func(lasts func(member, time.Duration) bool) (done bool) {
			for m, v := range w.verdicts(ctx, l, taken) {
				before, counted := restarts[m]
				crashed := counted && v.Restarts > before
				if crashed {
					v.Health = v.As(plan.Down, "its process has ended since, and the service manager restarted it")
				}
				if seen[m] = v; well(v.Health) || crashed || lasts(m, l[m]) {
					delete(l, m)
				}
			}
			return len(l) == 0
		})
	}, func() { then(seen) })
}

// verdicts asks the members of a look once, in one round trip. If a lane doesn't answer the queries of Shared
// resources, it is removed from taken, and the next one is asked.
func (w *walker) verdicts(ctx context.Context, l look, taken map[string]bool) map[member]verdict {
	reads, groups := map[string][]plan.Query{}, map[*plan.Group]bool{}
	for m := range l {
		g := w.p.Rules(m.group)
		reads[m.lane], groups[g] = append(reads[m.lane], g.Ask(m.lane)...), true
	}
	var shared []string
	for g := range groups {
		for _, r := range g.Shared {
			if lane := r.FirstLane(func(lane string) bool { return taken[lane] }); lane != "" {
				reads[lane], shared = append(reads[lane], r.Spec.Queries()...), append(shared, lane)
			}
		}
	}
	facts, errs := w.readLanes(ctx, reads)
	if i := slices.IndexFunc(shared, func(lane string) bool { return errs[lane] != nil }); i >= 0 {
		delete(taken, shared[i])
		return w.verdicts(ctx, l, taken)
	}
	seen := map[member]verdict{}
	for m := range l {
		h := w.p.Rules(m.group).HealthOf(m.lane, facts)
		seen[m] = verdict{h.As(h.State, strings.TrimSuffix(h.Why, ".")), errs[m.lane]}
	}
	return seen
}

// judge records which members serve, and gives up the changed ones that don't.
func (w *walker) judge(ctx context.Context, seen map[member]verdict) {
	if ctx.Err() != nil {
		return
	}
	for _, c := range w.s.Groups {
		for _, x := range c.Members {
			m := member{c.Name, x.Lane}
			switch v, asked := seen[m]; {
			case !asked:
			case !v.Counts() && w.mustServe(m):
				w.relapsed(m, v)
			default:
				c.Seen(m.lane, v.Counts())
			}
		}
	}
}

// relapsed fails a member that no longer serves after its change.
func (w *walker) relapsed(m member, v verdict) {
	it, why := w.passed[m], "it worked after its change, but no longer serves"+v.because()
	skipped := w.failAfterwards(it, why)
	w.report(it, failure(it, plan.Outcome{Failed: -1, Err: errors.New(why)}, skipped, w.tell()))
	w.queueRestore(&restore{failed: it, diag: w.failures[m], down: true})
}

// failAfterwards fails an item that had succeeded, with its members. It returns how many changes that stops.
func (w *walker) failAfterwards(it *planner.Item, why string) int {
	var skipped []int
	for _, group := range it.Groups() {
		if c := w.s.Group(group); c != nil {
			skipped = append(skipped, w.s.FailMember(c, it.Lane)...)
		}
	}
	w.books[it.Lane].history.end(it, ledger.Failed)
	w.countFailed(it, plan.Outcome{}, why)
	w.skip(skipped, it.Key())
	return len(skipped)
}

// peerLost reports an unchanged member of a quorum that no longer serves. There is nothing to restore on it.
func (w *walker) peerLost(m member, v verdict) {
	w.failures[m] = len(w.ds)
	w.ds = append(w.ds, diag.Diagnostic{Summary: "Quorum has lost a member", Host: m.lane,
		Subject: w.s.Group(m.group).Source.Ptr(),
		Detail: fmt.Sprintf("%s: this run didn't change %s, which served before it and no longer does%s.\n\n%s",
			m.group, m.lane, v.because(), Advice)})
}
