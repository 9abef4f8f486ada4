package ssh

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// undo takes back calls that weren't done in time, and adds the result to their failures. If the
// run was stopped it leaves them as they are, for the next run to finish or undo.
func (r *run) undo(ctx context.Context, failed ...*made) {
	if r.stopped() {
		return
	}
	ask := func(qs ...plan.Query) (plan.Facts, error) {
		reading, err := r.h.read(ctx, qs)
		return reading.Facts, err
	}
	var back, left []*made
	causes := map[spot]error{}
	for _, m := range failed {
		if m.c.Undo == nil {
			left = append(left, m)
			continue
		}
		o := &r.out[m.at.step]
		switch c, err := m.c.Undo(ask); {
		case err != nil:
			o.Err = fmt.Errorf("%w. The rollback failed: %w", o.Err, err)
		case c == nil:
			left = append(left, m)
		default:
			back, causes[m.at] = append(back, &made{at: m.at, c: *c}), o.Err
			o.Err = nil
		}
	}
	r.release(ctx, left)
	lost := r.rollBack(ctx, back)
	for _, m := range back {
		o := &r.out[m.at.step]
		switch {
		case m.well:
			o.Err = fmt.Errorf("%w. The change was rolled back", causes[m.at])
		case o.Err == nil:
			o.Err = fmt.Errorf("%w. The rollback isn't finished: %w", causes[m.at], lost)
		case r.stopped():
			o.Err = fmt.Errorf("%w. The rollback isn't finished: %w", causes[m.at], o.Err)
		default:
			o.Err = fmt.Errorf("%w. The rollback failed: %w", causes[m.at], o.Err)
		}
	}
}

// rollBack makes the calls that undo others, and waits for all of them together. A call that fails
// sets the error of its step; only a lost lane is an error.
func (r *run) rollBack(ctx context.Context, back []*made) error {
	var ready, sent []*made
	for _, m := range back {
		q, done, err := r.prepare(ctx, m.at, m.c, orTime(m.c.Timeout, time.Minute))
		switch {
		case err != nil:
			return err
		case done:
			sent = append(sent, m)
		case q != nil:
			m.q, ready = *q, append(ready, m)
		}
	}
	if r.sendAsOne(ctx, ready) {
		sent, ready = append(sent, ready...), nil
	}
	for _, m := range ready {
		switch ok, err := r.send(ctx, m.at, m.c, m.q, orTime(m.c.Timeout, time.Minute), true); {
		case ok, errors.Is(err, errLost): // Done tells whether it was taken
			sent = append(sent, m)
		case err != nil:
			return err
		}
	}
	if len(sent) == 0 {
		return nil
	}
	_, err := r.await(ctx, sent, func(spot) {})
	return err
}

// release frees what failed calls still block. If that fails, the next run waits for it.
func (r *run) release(ctx context.Context, failed []*made) {
	left := slices.DeleteFunc(slices.Clone(failed), func(m *made) bool { return m.c.Release == nil })
	if len(left) == 0 {
		return
	}
	reading, err := r.h.read(ctx, queriesOf(left))
	if err != nil {
		return
	}
	sent := map[string]bool{}
	for _, m := range left {
		if q, ok := m.c.Release(reading.Facts); ok && !sent[q.Key()] {
			sent[q.Key()] = true
			_, _ = r.request(ctx, q)
		}
	}
}
