package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// An object of an API whose change fails, such as an app, is rolled back alone. Its record is in the
// API. The objects that failed in one batch go back in one batch, so that their calls can be merged.

// revert is the way back of one object.
type revert struct {
	failed  *planner.Item
	failure plan.Failure
	diag    int // of the walker's diagnostics: where the result is told
	back    *planner.Item
	// untouched says that the failed change has left nothing behind.
	untouched bool
}

// newRevert returns nil for an item that has no way back of its own.
func (w *walker) newRevert(it *planner.Item, diag int) *revert {
	if it.Group != "" || it.Removal || !it.IsProcess() || !it.Spec.Claim().Shared && !it.NotAHost {
		return nil
	}
	in := plan.Input{Facts: maps.Clone(w.p.Read.Facts[it.Lane]), Ignored: it.IgnoreChanges, Force: w.p.Options.Force}
	if !it.New {
		it.Entry.Fill(&in)
	}
	return &revert{failed: it, failure: plan.Failure{Input: in, Drift: it.Drift}, diag: diag}
}

// startReverts plans the ways back on their lane and carries them out, and then calls next. After a
// stop, it leaves them to the next run.
func (w *walker) startReverts(ctx context.Context, all []*revert, next func()) {
	if len(all) == 0 || w.stopping() || ctx.Err() != nil {
		next()
		return
	}
	beside := w.unskipped(all[0].failed.Lane)
	w.onLane(all[0].failed.Lane, func(l plan.Lane) batchResult {
		ask := remembering(ctx, l)
		for _, r := range all {
			r.failure.Ask = ask
			r.failure.Beside = beside
			r.back, r.untouched = planner.Revert(r.failed, &r.failure), planner.Untouched(r.failed, &r.failure)
		}
		return batchResult{then: func() { w.reverting(ctx, all, next) }}
	})
}

// unskipped returns the changes of a lane that no failure keeps from running.
func (w *walker) unskipped(lane string) (changes []plan.Change) {
	for n := range w.s.Items {
		if it := w.p.Node(n); it != nil && it.Lane == lane && it.Change.IsChange() && !w.s.Skipped(n) {
			changes = append(changes, it.Change)
		}
	}
	return changes
}

// remembering returns an Ask that reads each query once.
func remembering(ctx context.Context, l plan.Lane) plan.Ask {
	known := plan.Facts{}
	return func(qs ...plan.Query) (_ plan.Facts, err error) {
		var got plan.Reading
		qs = slices.DeleteFunc(slices.Clone(qs), func(q plan.Query) bool { return known[q.Key()] != nil })
		if len(qs) > 0 {
			got, err = l.Read(ctx, qs)
		}
		maps.Copy(known, got.Facts)
		return known, err
	}
}

// reverting carries out the ways back. Operations that only release something come last: a rollback
// may make them unnecessary.
func (w *walker) reverting(ctx context.Context, all []*revert, next func()) {
	var back, releases []*revert
	for _, r := range all {
		c := r.back.Change
		for _, note := range c.Notes {
			w.account(r.diag, note)
		}
		if r.untouched {
			w.books[r.failed.Lane].reverted(r.failed)
		}
		switch {
		case c.Refusal != nil:
			w.account(r.diag, "The rollback failed: "+c.Problem())
		case c.IsChange():
			back = append(back, r)
			w.tellRevert(plan.PuttingBack, r, fmt.Sprintf("%s: %s", r.failed.Addr, c.Ops[0].Describe()))
		case len(c.Ops) > 0:
			releases = append(releases, r)
		}
	}
	b, items := plan.Batch{Stop: w.o.Stop}, []*planner.Item(nil)
	for _, r := range slices.Concat(back, releases) {
		b.Steps, items = append(b.Steps, plan.Step{Key: r.back.Key(), Ops: r.back.Change.Ops}), append(items, r.back)
	}
	if len(items) == 0 {
		next()
		return
	}
	w.onLane(items[0].Lane, func(l plan.Lane) batchResult {
		result := carryOut(ctx, l, b, items, func(plan.Progress) {})
		return batchResult{then: func() {
			for i, r := range back {
				w.reverted(r, result.outcome(i), result.err != nil)
			}
			next()
		}}
	})
}

// reverted reports how a way back ended. lost says that its lane failed.
func (w *walker) reverted(r *revert, out plan.Outcome, lost bool) {
	text := "The change was rolled back"
	switch {
	case out.Skipped:
		text = "The rollback wasn't started, because the run was stopped"
	case out.Err != nil && (lost || w.stopping()):
		text = "The rollback isn't finished: " + out.Err.Error()
	case out.Err != nil:
		text = "The rollback failed: " + out.Err.Error()
	default:
		w.res.Reverted = append(w.res.Reverted, r.failed.Lane)
		w.books[r.failed.Lane].reverted(r.failed)
	}
	text = strings.TrimRight(text, ". \n") + "."
	w.account(r.diag, text)
	w.tellRevert(plan.PutBack, r, fmt.Sprintf("%s: %s", r.failed.Addr, text))
}

func (w *walker) tellRevert(typ plan.EventType, r *revert, line string) {
	w.emit(plan.Event{Type: typ, Lane: r.failed.Lane, Key: r.failed.Key(), Addr: r.failed.Addr, Line: line})
}
