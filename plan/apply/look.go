package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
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

// A member that doesn't serve is asked again, so that a slow answer doesn't stop a rollout. A changed member gets more
// time, since it is restored otherwise. That of a quorum may have to wait for an election.
const (
	lookTries    = 5
	changedTries = 15
	quorumTries  = 30
	lookAgain    = time.Second
)

type member struct{ group, lane string }

// look asks members whether they serve. Each try is one round trip, however many groups it concerns.
type look struct {
	tries  map[member]int // that are left
	then   func(map[member]verdict)
	seen   map[member]verdict
	silent map[string]bool // lanes that didn't answer the queries of Shared resources
	wait   time.Duration   // before the next try
}

// verdict is what a look found of a member.
type verdict struct {
	serves bool
	fault  string // see Group.Fault
	err    error  // of its lane
}

// because completes a sentence that says that the member doesn't serve.
func (v verdict) because() string {
	switch {
	case v.err != nil:
		return ": " + strings.TrimSuffix(fleet.ReasonOf(v.err), ".")
	case v.fault != "":
		return ": " + v.fault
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
		g, m := w.p.Rules(group), member{group, it.Lane}
		if !it.Gate && g.Restarts != nil {
			w.restarts[m] = g.Restarts(after)
		}
		if serves, _ := g.Serves(it.Lane, map[string]plan.Facts{it.Lane: after}); serves || it.Gate {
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
	tries := map[member]int{}
	for _, lane := range c.Counted() {
		tries[member{c.Name, lane}] = lookTries
	}
	w.addChanged(tries, c)
	maps.DeleteFunc(tries, func(m member, _ int) bool { return w.s.Busy[m.lane] })
	w.looking[barrier] = true
	w.ask(ctx, &look{tries: tries, then: func(seen map[member]verdict) {
		w.judge(ctx, seen)
		w.checkMembers(ctx, c, func() {
			delete(w.looking, barrier)
			w.s.Resume(barrier)
		})
	}})
}

// lookLast checks the changed members of all groups, also after a failure: its cause may be an earlier member. In a
// quorum it also checks the others, which the last change may have locked out.
func (w *walker) lookLast(ctx context.Context) {
	var peers []member
	tries := map[member]int{}
	for _, c := range w.s.Groups {
		if !w.addChanged(tries, c) || !c.Together || w.ds.HasErrors() {
			continue
		}
		for _, lane := range c.Counted() {
			if len(c.Member(lane).Items) == 0 {
				tries[member{c.Name, lane}], peers = quorumTries, append(peers, member{c.Name, lane})
			}
		}
	}
	w.ask(ctx, &look{tries: tries, then: func(seen map[member]verdict) {
		w.judge(ctx, seen)
		for _, m := range peers {
			if v := seen[m]; !v.serves && ctx.Err() == nil {
				w.peerLost(m, v)
			}
		}
		w.checkLast(ctx)
	}})
}

// addChanged adds the members of a group that must serve, and reports whether there are any.
func (w *walker) addChanged(tries map[member]int, c *rollout.State) (some bool) {
	n := changedTries
	if c.Together {
		n = quorumTries
	}
	for _, x := range c.Members {
		if m := (member{c.Name, x.Lane}); w.mustServe(m) {
			tries[m], some = n, true
		}
	}
	return some
}

// ask queues the next try of a look, or ends it.
func (w *walker) ask(ctx context.Context, l *look) {
	if l.seen == nil {
		l.seen, l.silent = map[member]verdict{}, map[string]bool{}
	}
	if len(l.tries) == 0 {
		l.then(l.seen)
		return
	}
	w.queue = append(w.queue, func() bool { return w.try(ctx, l) })
}

// try starts the next try of a look, unless one of its lanes is busy.
func (w *walker) try(ctx context.Context, l *look) (started bool) {
	reads, shared := w.queriesOfLook(l)
	if !w.idle(reads) {
		return false
	}
	w.readAll(ctx, reads, l.wait, func(facts map[string]plan.Facts, errs map[string]error) {
		if !l.lost(shared, errs) {
			w.tried(l, facts, errs)
		}
		if ctx.Err() != nil {
			clear(l.tries)
		}
		w.ask(ctx, l)
	})
	return true
}

// queriesOfLook returns the queries of a try by lane, and the lanes that are asked for Shared resources.
func (w *walker) queriesOfLook(l *look) (reads map[string][]plan.Query, shared []string) {
	reads = map[string][]plan.Query{}
	groups := map[*plan.Group]bool{}
	for m := range l.tries {
		g := w.p.Rules(m.group)
		reads[m.lane], groups[g] = append(reads[m.lane], g.Ask(m.lane)...), true
	}
	answers := func(lane string) bool { return w.answers(lane) && !l.silent[lane] }
	ready := func(lane string) bool { return answers(lane) && !w.s.Busy[lane] }
	for g := range groups {
		if g.Fault == nil {
			continue
		}
		for _, r := range g.Shared {
			if lane := cmp.Or(r.FirstLane(ready), r.FirstLane(answers)); lane != "" {
				reads[lane], shared = append(reads[lane], r.Spec.Queries()...), append(shared, lane)
			}
		}
	}
	return reads, shared
}

// lost notes the lanes that didn't answer for Shared resources, and reports whether there are any. The try is then
// repeated on the next lanes.
func (l *look) lost(shared []string, errs map[string]error) (some bool) {
	for _, lane := range shared {
		if errs[lane] != nil {
			l.silent[lane], some = true, true
		}
	}
	return some
}

// tried takes the answers of a try.
func (w *walker) tried(l *look, facts map[string]plan.Facts, errs map[string]error) {
	l.wait = lookAgain
	for m := range l.tries {
		g, v := w.p.Rules(m.group), verdict{err: errs[m.lane]}
		v.serves, v.fault = g.Serves(m.lane, facts)
		v.fault = strings.TrimSuffix(v.fault, ".")
		before, counted := w.restarts[m]
		crashed := counted && w.mustServe(m) && g.Restarts(facts[m.lane]) > before
		if crashed {
			v.serves, v.fault = false, "its process has ended since, and the service manager restarted it"
		}
		l.seen[m] = v
		if l.tries[m]--; v.serves || crashed || l.tries[m] == 0 {
			delete(l.tries, m)
		}
	}
}

// judge records which members serve, and gives up the changed ones that don't.
func (w *walker) judge(ctx context.Context, seen map[member]verdict) {
	if ctx.Err() != nil {
		w.res.Stopped = true
		return
	}
	for _, c := range w.s.Groups {
		for _, x := range c.Members {
			m := member{c.Name, x.Lane}
			switch v, asked := seen[m]; {
			case !asked:
			case !v.serves && w.mustServe(m):
				w.relapsed(m, v)
			default:
				c.Seen(m.lane, v.serves)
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
