package apply

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/rollout"
)

// A rollout moves tasks, and frameworks start new ones while it runs: what restarting a member
// costs is known only when its step begins. So the walk reads the member again before anything
// on it restarts, and the same pure diff that made the plan decides what to do. The affected
// tasks may differ from the plan, but no task is killed without consent. The same goes for an
// object whose API didn't answer the plan.

// renewal is what was read again of members that are about to be disturbed.
type renewal struct {
	items []int
	reads map[string][]plan.Query // by lane
	facts map[string]plan.Facts   // by lane that answered
	errs  map[string]error
}

// outdated reports whether a batch has items to renew, whose diffs used facts that aren't fresh any more.
func (w *walker) outdated(b *rollout.Batch) bool {
	return !w.current && slices.ContainsFunc(b.Nodes, func(n int) bool { return w.p.Node(n).Renews() && !w.decided[n] })
}

// renew reads the facts that the diffs of these batches use. A batch that needs a busy lane
// comes later.
func (w *walker) renew(ctx context.Context, batches []*rollout.Batch) {
	r := &renewal{reads: map[string][]plan.Query{}}
	for _, b := range batches {
		qs := w.queriesOf(b)
		if !w.idle(qs) {
			continue
		}
		r.items = append(r.items, b.Nodes...)
		for lane, list := range qs {
			r.reads[lane] = append(r.reads[lane], list...)
		}
	}
	if len(r.items) == 0 {
		return
	}
	for lane := range r.reads {
		w.s.Busy[lane] = true
	}
	w.running++
	go func() {
		r.facts, r.errs = w.readLanes(ctx, r.reads)
		w.results <- batchResult{then: func() {
			for lane := range r.reads {
				w.s.Busy[lane] = false
			}
			w.renewed(ctx, r)
		}}
	}()
}

func (w *walker) idle(reads map[string][]plan.Query) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Keys(reads)), func(lane string) bool { return w.s.Busy[lane] })
}

// readLanes reads lanes at the same time.
func (w *walker) readLanes(ctx context.Context,
	reads map[string][]plan.Query) (map[string]plan.Facts, map[string]error) {
	var mu sync.Mutex
	facts, errs := map[string]plan.Facts{}, map[string]error{}
	failed := fleet.Each(reads, func(lane string, qs []plan.Query) error {
		got, err := fleet.ReadOne(ctx, w.all, lane, fleet.Distinct(slices.Clone(qs)))
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			facts[lane] = got.Facts
		}
		return err
	})
	for _, e := range failed {
		errs[e.Lane] = e.Err
		w.endIfOvertaken(e.Err)
	}
	return facts, errs
}

// queriesOf are the queries of the items that disturb members, by lane, and of what
// their diffs look at elsewhere.
func (w *walker) queriesOf(b *rollout.Batch) map[string][]plan.Query {
	out := map[string][]plan.Query{}
	for _, n := range b.Nodes {
		it := w.p.Node(n)
		if !it.Renews() {
			continue
		}
		out[it.Lane] = append(out[it.Lane], it.Spec.Queries()...)
		if g := w.p.Rules(it.Group); it.Input().Hung != "" {
			out[it.Lane] = slices.Concat(out[it.Lane], g.Ask(it.Lane), g.SecondLook(it.Lane, w.p.Read.Facts))
		}
		if it.Weigh != nil {
			out[it.Lane] = append(out[it.Lane], it.Asks...)
		}
		for _, r := range w.p.Shared(w.p.Node(n)) {
			if lane := r.FirstLane(w.answers); lane != "" {
				out[lane] = append(out[lane], r.Spec.Queries()...)
			}
		}
	}
	return out
}

// answers reports whether a lane is reachable: the plan reached it, and so did this run if it
// tried.
func (w *walker) answers(lane string) bool {
	_, lost := w.p.Unreachable[lane]
	return !lost && !w.silent[lane]
}

// renewed decides the items of members that were read again. If that fails, the member is given
// up.
func (w *walker) renewed(ctx context.Context, r *renewal) {
	defer w.keepBlindFacts(r, maps.Clone(w.p.Read.Facts))
	for lane, f := range r.facts {
		w.p.Read.Facts[lane] = fleet.Merged(w.p.Read.Facts[lane], f)
	}
	w.decided = map[int]bool{}
	if w.silenced(r) {
		return // what is shared is asked for on the next lane that has it
	}
	for _, n := range r.items {
		it := w.p.Node(n)
		if !it.Renews() || !w.s.Todo(n) || w.stopped || ctx.Err() != nil {
			continue
		}
		err := r.errs[it.Lane]
		if err == nil {
			if why := w.p.Renew(it); why != "" {
				err = &costly{why}
			}
			w.s.Items[n] = it.Row()
		}
		if w.decided[n] = err == nil; err == nil {
			continue
		}
		w.failed(n, plan.Outcome{Failed: -1, Err: err}, false, func(int) bool { return false })
		if _, worked := w.disturbed[plan.MemberKey(it.Group, it.Lane)]; worked && w.p.Options.Maintenance == "" {
			w.startRestore(ctx, it, len(w.ds)-1)
		}
	}
}

// keepBlindFacts gives the blind items of a renewal their earlier facts back. They keep their operations, so their
// records for a rollback must fit those.
func (w *walker) keepBlindFacts(r *renewal, earlier map[string]plan.Facts) {
	for _, n := range r.items {
		if it := w.p.Node(n); it.Change.Blind && r.facts[it.Lane] != nil {
			for _, q := range it.Spec.Queries() {
				w.p.Read.Facts[it.Lane][q.Key()] = earlier[it.Lane][q.Key()]
			}
		}
	}
}

// silenced notes lanes that didn't answer the queries of Shared resources, and reports whether
// there are any.
func (w *walker) silenced(r *renewal) bool {
	some := false
	for _, n := range r.items {
		if !w.p.Node(n).Renews() { // an item on the member's lane that doesn't disturb it
			continue
		}
		for _, x := range w.p.Shared(w.p.Node(n)) {
			lane := x.FirstLane(w.answers)
			if r.errs[lane] == nil {
				continue
			}
			w.silent[lane], some = true, true
			// Its earlier answers may be out of date.
			now := maps.Clone(w.p.Read.Facts[lane])
			for _, q := range x.Spec.Queries() {
				delete(now, q.Key())
			}
			w.p.Read.Facts[lane] = now
		}
	}
	return some
}

// costly refuses a step that costs more than anybody agreed to.
type costly struct{ why string }

func (c *costly) Error() string             { return c.why }
func (c *costly) Refine(d *diag.Diagnostic) { d.Kind = diag.Refused }
