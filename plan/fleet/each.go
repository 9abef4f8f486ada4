package fleet

import (
	"context"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

type Error struct {
	Lane string
	Err  error
}

// Each runs f for every lane at once and returns the errors, sorted by lane.
func Each[T any](m map[string]T, f func(string, T) error) []Error {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var out []Error
	for lane, v := range m {
		wg.Go(func() {
			if err := f(lane, v); err != nil {
				mu.Lock()
				out = append(out, Error{lane, err})
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	sort.Slice(out, func(i, j int) bool { return out[i].Lane < out[j].Lane })
	return out
}

func Unlock(locked map[string]plan.Lane) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	// A lock ends with its session: if it can't be released now, closing the session does it.
	Each(locked, func(_ string, l plan.Lane) error { return l.Unlock(ctx) })
}

func ReadOne(ctx context.Context, lanes plan.Lanes, name string, qs []plan.Query) (plan.Reading, error) {
	l, err := lanes.Open(ctx, name)
	if err != nil {
		return plan.Reading{}, err
	}
	return l.Read(ctx, qs)
}

// Sleep waits for d and reports whether the run continues; a nil stop never ends it.
func Sleep(ctx context.Context, d time.Duration, stop <-chan struct{}) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
	case <-stop:
	}
	return false
}

// Distinct returns the first query of each key.
func Distinct(qs []plan.Query) []plan.Query {
	seen := map[string]bool{}
	return slices.DeleteFunc(qs, func(q plan.Query) bool {
		k := q.Key()
		again := seen[k]
		seen[k] = true
		return again
	})
}

// Merged returns the old facts of a lane with the new ones, and changes neither.
func Merged(old, now plan.Facts) plan.Facts {
	out := make(plan.Facts, len(old)+len(now))
	maps.Copy(out, old)
	maps.Copy(out, now)
	return out
}

func QueriesByLane(rs []*plan.Resource) map[string][]plan.Query {
	out := map[string][]plan.Query{}
	seen := map[string]map[string]bool{}
	for _, r := range rs {
		have := seen[r.Lane]
		if have == nil {
			have = map[string]bool{}
			seen[r.Lane] = have
			out[r.Lane] = nil
		}
		for _, q := range append(slices.Clip(r.Spec.Queries()), r.Asks...) {
			if k := q.Key(); !have[k] {
				have[k] = true
				out[r.Lane] = append(out[r.Lane], q)
			}
		}
	}
	return out
}

func Interrupted(ctx context.Context) diag.Diagnostic {
	d := diag.Diagnostic{Kind: diag.Interrupted, Summary: "Interrupted",
		Detail: "The run was stopped before it was done."}
	if err := context.Cause(ctx); err != nil && err != context.Canceled {
		d.Detail = "The run was stopped before it was done: " + err.Error() + "."
		if err == context.DeadlineExceeded {
			d.Kind = diag.General
		}
	}
	return d
}
