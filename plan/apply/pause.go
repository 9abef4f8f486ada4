package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Between two batches of a rollout, the walk pauses if the group asks for it, and checks all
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

// A member that doesn't serve is checked again, so that a slow answer doesn't stop a rollout.
const (
	lookTries = 5
	lookAgain = time.Second
)

// look is the result of checking the members of a group.
type look struct {
	barrier int
	group   *rollout.State
	serves  map[string]bool // by lane that was looked at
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
			case w.noting > 0 && c.Looks():
				// The lane whose ledger is being written may be the one to look at.
			case c.Pause > 0 && !w.rested[b]:
				w.pauses = append(w.pauses, pause{b, c, time.Now().Add(c.Pause), time.NewTimer(c.Pause)})
				w.emit(plan.Event{Type: plan.PauseStart, Lane: c.Name, Elapsed: c.Pause,
					Line: fmt.Sprintf("pausing for %s before the next batch", c.Pause)})
			default:
				w.look(ctx, c, b)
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

// look checks again which members serve, on the lanes that aren't busy. Then the next batch may
// start, for the members without which enough others serve.
func (w *walker) look(ctx context.Context, c *rollout.State, barrier int) {
	var lanes []string
	if c.Looks() {
		lanes = slices.DeleteFunc(c.Counted(), func(lane string) bool { return w.s.Busy[lane] })
	}
	if len(lanes) == 0 {
		w.s.Resume(barrier)
		return
	}
	for _, lane := range lanes {
		w.s.Busy[lane] = true
	}
	w.looking[barrier] = true
	w.running++
	go func() {
		l := &look{barrier: barrier, group: c, serves: map[string]bool{}}
		for try := 1; ; try++ {
			ask := lanes
			if try > 1 {
				ask = slices.DeleteFunc(slices.Clone(lanes), func(lane string) bool { return l.serves[lane] })
			}
			maps.Copy(l.serves, w.serving(ctx, w.p.Rules(c.Name), ask))
			well := !slices.Contains(slices.Collect(maps.Values(l.serves)), false)
			if well || try == lookTries || !fleet.Sleep(ctx, lookAgain, w.o.Stop) {
				break
			}
		}
		w.results <- batchResult{look: l}
	}()
}

// serving asks lanes whether they serve.
func (w *walker) serving(ctx context.Context, g *plan.Group, lanes []string) map[string]bool {
	var mu sync.Mutex
	var wg sync.WaitGroup
	out := map[string]bool{}
	for _, name := range lanes {
		wg.Go(func() {
			serves := false
			if l, err := w.all.Open(ctx, name); err == nil {
				got, err := l.Read(ctx, g.Ask(name))
				serves = err == nil && g.Serving(got.Facts)
			}
			mu.Lock()
			defer mu.Unlock()
			out[name] = serves
		})
	}
	wg.Wait()
	return out
}

// looked processes the result of look.
func (w *walker) looked(l *look) {
	for lane, serves := range l.serves {
		w.s.Busy[lane] = false
		l.group.Seen(lane, serves)
	}
	delete(w.looking, l.barrier)
	w.s.Resume(l.barrier)
}
