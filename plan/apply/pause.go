package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Between two batches of a rollout, the walk pauses if the group asks for it, and checks the
// members again. The walk does both itself, not as operations of a member: they happen once per
// batch, even after a member failed, but not after the last batch, and they end with the run.

// pause is a time in which a rollout starts nothing, so that problems of the last batch can
// show.
type pause struct {
	barrier int
	group   *rollout.State
	until   time.Time
	timer   *time.Timer
}

// between starts the pauses and checks that are due between batches.
func (w *walker) between(ctx context.Context) {
	w.pauses = slices.DeleteFunc(w.pauses, func(p pause) bool {
		if w.s.Paused(p.barrier) {
			return false
		}
		p.timer.Stop() // its rollout was stopped
		w.emit(plan.Event{Type: plan.PauseDone, Lane: p.group.Name})
		return true
	})
	for _, c := range w.s.Groups {
		for _, b := range c.Barriers() {
			switch {
			case !w.s.Paused(b) || w.pausedAt(b) || w.looking[b]:
			case w.noting > 0 && c.Watched:
				// The lane whose ledger is being written may be the one to look at.
			case c.Pause > 0 && !w.rested[b]:
				w.pauses = append(w.pauses, pause{b, c, time.Now().Add(c.Pause), time.NewTimer(c.Pause)})
				w.emit(plan.Event{Type: plan.PauseStart, Lane: c.Name, Elapsed: c.Pause,
					Line: fmt.Sprintf("pausing for %s before the next batch", c.Pause)})
			default:
				w.lookBetween(ctx, c, b)
			}
		}
	}
}

func (w *walker) pausedAt(barrier int) bool {
	return slices.ContainsFunc(w.pauses, func(p pause) bool { return p.barrier == barrier })
}

// pauseOver returns the channel of the pause that ends first, nil without any.
func (w *walker) pauseOver() <-chan time.Time {
	first := -1
	for i, p := range w.pauses {
		if first < 0 || p.until.Before(w.pauses[first].until) {
			first = i
		}
	}
	if first < 0 {
		return nil
	}
	return w.pauses[first].timer.C
}

// endPauses ends those whose time is over.
func (w *walker) endPauses() {
	now := time.Now()
	w.pauses = slices.DeleteFunc(w.pauses, func(p pause) bool {
		if p.until.After(now) {
			return false
		}
		p.timer.Stop()
		w.emit(plan.Event{Type: plan.PauseDone, Lane: p.group.Name})
		w.rested[p.barrier] = true
		return true
	})
}
