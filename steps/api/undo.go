package api

import (
	"context"
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// undo takes back the calls that have expired, and adds the result to their failures. For those that
// aren't taken back, it sends their releases. After a stop it leaves all that to the next run.
func (b *Batch) undo(ctx context.Context, all []*task, releases map[*task]steps.Ask) {
	if b.stopped() {
		return
	}
	ask := func(qs ...plan.Query) (plan.Facts, error) {
		reading, err := b.from.Read(ctx, qs)
		return reading.Facts, err
	}
	var failed, back []*task
	var requests []steps.Ask
	for _, t := range all {
		var c *steps.Call
		var err error
		if t.expired && t.Undo != nil {
			c, err = t.Undo(ask)
		}
		switch q, blocks := releases[t]; {
		case err != nil:
			t.err = fmt.Errorf("%w. The rollback failed: %w", t.err, err)
		case c != nil:
			failed, back = append(failed, t), append(back, newTask(t.at, *c))
		case blocks:
			requests = append(requests, q)
		}
	}
	if b.try(ctx, requests); len(back) == 0 {
		return
	}
	_, lost := b.await(ctx, back, pollInterval, func(Spot) {})
	for i, t := range failed {
		switch r := back[i]; {
		case r.done:
			t.err = fmt.Errorf("%w. The change was rolled back", t.err)
		case r.err == nil:
			t.err = fmt.Errorf("%w. The rollback isn't finished: %w", t.err, lost)
		case b.stopped():
			t.err = fmt.Errorf("%w. The rollback isn't finished: %w", t.err, r.err)
		default:
			t.err = fmt.Errorf("%w. The rollback failed: %w", t.err, r.err)
		}
	}
}
