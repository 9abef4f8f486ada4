package run

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
)

// Outputs gives the outputs with these names, none meaning all. Only the hosts that one of
// them waits for are asked.
func (s *Session) Outputs(ctx context.Context, names ...string) ([]eval.Output, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outputs(ctx, names)
}

func (o *opened) outputs(ctx context.Context, names []string) ([]eval.Output, diag.List) {
	var outs []eval.Output
	var all, waiting []string
	for _, x := range o.config.Outputs {
		if len(names) > 0 && !slices.Contains(names, x.Name) {
			continue
		}
		outs, all = append(outs, x), append(all, x.Name)
		if !x.Known() {
			waiting = append(waiting, x.Name)
		}
	}
	if waiting == nil {
		return o.withoutStandins(outs), nil
	}
	values, ds := o.deferred(ctx, o.config.Waits(waiting))
	outs, rds := o.config.Resolve(all, func(a plan.Addr, attr string) (cty.Value, bool) {
		v, ok := values[string(a)+"."+attr]
		return v, ok
	})
	return o.withoutStandins(outs), append(ds, rds...)
}

// Attribute reads one attribute that only hosts know. known is false if none of them tells.
func (s *Session) Attribute(ctx context.Context, d eval.Deferred) (v cty.Value, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	values, _ := s.deferred(ctx, []eval.Deferred{d})
	v, known = values[string(d.Addr)+"."+d.Attr]
	return v, known
}

// deferred reads attributes that only hosts know. Each attribute lists the hosts that may know it.
// The first of them is asked first, in one reading per host for all attributes, and the next one
// only for attributes that are still unknown. If some stay unknown, the warnings name the hosts
// that failed.
func (o *opened) deferred(ctx context.Context, open []eval.Deferred) (map[string]cty.Value, diag.List) {
	values := map[string]cty.Value{}
	why := map[string]error{}
	for round := 0; len(open) > 0; round++ {
		asked := map[string][]plan.Query{}
		for _, d := range open {
			if round < len(d.Lanes) {
				lane := d.Lanes[round]
				asked[lane] = append(asked[lane], d.Queries(lane)...)
			}
		}
		if len(asked) == 0 {
			break
		}
		facts, errs := o.read(ctx, asked)
		maps.Copy(why, errs)
		open = slices.DeleteFunc(slices.Clone(open), func(d eval.Deferred) bool {
			if round >= len(d.Lanes) || facts[d.Lanes[round]] == nil {
				return false
			}
			v, ok := d.Value(d.Lanes[round], facts[d.Lanes[round]])
			if ok {
				values[string(d.Addr)+"."+d.Attr] = v
			}
			return ok
		})
	}
	var ds diag.List
	for _, lane := range slices.Sorted(maps.Keys(why)) {
		if !slices.ContainsFunc(open, func(d eval.Deferred) bool { return slices.Contains(d.Lanes, lane) }) {
			continue
		}
		d := HostProblem(lane, why[lane])
		d.Severity, d.Summary = diag.Warning, "Output is unknown"
		d.Detail = "An output waits for something that host " + lane + " knows: " + d.Detail
		ds = append(ds, d)
	}
	return values, ds
}

// Read asks hosts and builders, all at once. A lane has facts or an error.
func (s *Session) Read(ctx context.Context, asked map[string][]plan.Query) (map[string]plan.Facts, map[string]error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.read(ctx, asked)
}

func (o *opened) read(ctx context.Context, asked map[string][]plan.Query) (map[string]plan.Facts, map[string]error) {
	read, errs := o.readings(ctx, asked)
	facts := make(map[string]plan.Facts, len(read))
	for lane, r := range read {
		facts[lane] = r.Facts
	}
	return facts, errs
}

func (o *opened) readings(ctx context.Context, asked map[string][]plan.Query) (map[string]plan.Reading, map[string]error) {
	return atOnce(slices.Collect(maps.Keys(asked)), func(name string) (plan.Reading, error) {
		return fleet.ReadOne(ctx, o.lanes, name, fleet.Distinct(slices.Clone(asked[name])))
	})
}

// atOnce calls f for all names at the same time. Each has a result or an error.
func atOnce[T any](names []string, f func(name string) (T, error)) (map[string]T, map[string]error) {
	results, errs := map[string]T{}, map[string]error{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, name := range names {
		wg.Go(func() {
			r, err := f(name)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs[name] = err
			} else {
				results[name] = r
			}
		})
	}
	wg.Wait()
	return results, errs
}
