package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
)

// A rollout moves tasks, and frameworks start new ones while it runs: what restarting a member
// costs is known only when its step begins. So the walk reads the member again before anything
// on it restarts, and the same pure diff that made the plan decides what to do. The affected
// tasks may differ from the plan, but no task is killed without consent.

// disturbs reports whether an item takes down the member of a group that it belongs to.
func (it *Item) disturbs() bool {
	return it.Group != "" && !it.Gate && it.Change.IsChange() && it.Change.Risk.Level >= Restart
}

// renewal is what was read again of members that are about to be disturbed.
type renewal struct {
	items []int
	reads map[string][]Query // by lane
	facts map[string]Facts   // by lane that answered
	errs  map[string]error
}

// outdated reports whether a batch disturbs members based on facts that aren't fresh any more.
func (w *walker) outdated(b *rollout.Batch) bool {
	return !w.current && slices.ContainsFunc(b.Nodes, func(n int) bool { return w.p.item[n].asked != nil && !w.decided[n] })
}

// renew reads the facts that the diffs of these batches use. A batch that needs a busy lane
// comes later.
func (w *walker) renew(ctx context.Context, batches []*rollout.Batch) {
	r := &renewal{reads: map[string][]Query{}, facts: map[string]Facts{}, errs: map[string]error{}}
	seen := map[string]bool{}
	for _, b := range batches {
		qs := w.queriesOf(b)
		if slices.ContainsFunc(slices.Collect(maps.Keys(qs)), func(lane string) bool { return w.s.Busy[lane] }) {
			continue
		}
		r.items = append(r.items, b.Nodes...)
		for lane, list := range qs {
			for _, q := range list {
				if at := Key(Addr(q.Key()), lane); !seen[at] {
					seen[at] = true
					r.reads[lane] = append(r.reads[lane], q)
				}
			}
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
		var mu sync.Mutex
		errs := eachLane(r.reads, func(lane string, qs []Query) error {
			got, err := readOne(ctx, w.all, lane, qs)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				r.facts[lane] = got.Facts
			}
			return err
		})
		for _, e := range errs {
			r.errs[e.lane] = e.err
		}
		w.results <- batchResult{renewal: r}
	}()
}

// queriesOf are the queries of the items that disturb members, by lane, and of what
// their diffs look at elsewhere.
func (w *walker) queriesOf(b *rollout.Batch) map[string][]Query {
	out := map[string][]Query{}
	for _, n := range b.Nodes {
		it := w.p.item[n]
		if it.asked == nil {
			continue
		}
		out[it.Lane] = append(out[it.Lane], it.Spec.Queries()...)
		for _, r := range w.p.rules(w.p.item[n].Group).Shared {
			if lane := r.from(w.answers); lane != "" {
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
	for lane := range r.reads {
		w.s.Busy[lane] = false
	}
	for lane, f := range r.facts {
		w.p.facts[lane] = merged(w.p.facts[lane], f)
	}
	w.decided = map[int]bool{}
	if w.silenced(r) {
		return // what is shared is asked for on the next lane that has it
	}
	for _, n := range r.items {
		it := w.p.item[n]
		if it.asked == nil || !w.s.Todo(n) || w.stopped || ctx.Err() != nil {
			continue
		}
		err := r.errs[it.Lane]
		if err == nil {
			err = w.decide(n)
		}
		if w.decided[n] = err == nil; err == nil {
			continue
		}
		w.failed(n, Outcome{Failed: -1, Err: err}, false, func(int) bool { return false })
		if _, worked := w.disturbed[memberKey(it.Group, it.Lane)]; worked {
			w.startRestore(ctx, it, len(w.ds)-1)
		}
	}
}

// silenced notes lanes that didn't answer the queries of Shared resources, and reports whether
// there are any.
func (w *walker) silenced(r *renewal) bool {
	some := false
	for _, n := range r.items {
		if w.p.item[n].asked == nil { // an item on the member's lane that doesn't disturb it
			continue
		}
		for _, x := range w.p.rules(w.p.item[n].Group).Shared {
			lane := x.from(w.answers)
			if r.errs[lane] == nil {
				continue
			}
			w.silent[lane], some = true, true
			// Its earlier answers may be out of date.
			now := maps.Clone(w.p.facts[lane])
			for _, q := range x.Spec.Queries() {
				delete(now, q.Key())
			}
			w.p.facts[lane] = now
		}
	}
	return some
}

// decide repeats the diff of an item that disturbs its member. An error says why the item must
// not begin.
func (w *walker) decide(n int) error {
	it := w.p.item[n]
	in := *it.asked
	in.Facts, in.Lanes = w.p.facts[it.Lane], w.p.facts
	now := it.diff(in)
	switch {
	case now.Problem != "":
		return &costly{now.Problem}
	case w.p.Options.refusesKills(now):
		return &costly{fmt.Sprintf("it would now end %s; the plan said: %s. Make a new plan to see why", tasks(now.Risk.Tasks), it.Change.Risk)}
	case !now.IsChange():
		it.Change.Ops = it.taken // somebody did the rest meanwhile
	default:
		it.Change = now
		it.Change.Ops = append(slices.Clone(now.Ops), it.taken...)
	}
	w.s.Items[n].Heavy, w.s.Items[n].Joint = heavy(it.Change.Ops)
	return nil
}

// refusesKills reports whether a change would end tasks without consent.
func (o Options) refusesKills(c Change) bool {
	return c.Risk.Level == Kills && c.Risk.Tasks > 0 && !c.Agreed && !o.allowsKills()
}

// merged returns the old facts of a lane with the new ones, and changes neither.
func merged(old, now Facts) Facts {
	out := make(Facts, len(old)+len(now))
	maps.Copy(out, old)
	maps.Copy(out, now)
	return out
}

// costly refuses a step that costs more than anybody agreed to.
type costly struct{ why string }

func (c *costly) Error() string   { return c.why }
func (c *costly) Kind() diag.Kind { return diag.Refused }
