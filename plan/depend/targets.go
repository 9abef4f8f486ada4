package depend

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Covers reports whether target names addr itself or something it is part of.
func Covers(target string, addr plan.Addr) bool {
	a := string(addr)
	if !strings.HasPrefix(a, target) {
		return false
	}
	return len(a) == len(target) || a[len(target)] == '.' || a[len(target)] == '['
}

// limit is Options.Limit in two parts: the lanes to keep, where none means all, and the lanes
// to exclude.
type limit struct{ keep, drop map[string]bool }

func LimitOf(o plan.Options) limit {
	l := limit{map[string]bool{}, map[string]bool{}}
	for _, name := range o.Limit {
		if out, not := strings.CutPrefix(name, "!"); not {
			l.drop[out] = true
		} else {
			l.keep[name] = true
		}
	}
	return l
}

// Has reports whether what is claimed on a lane is kept. Excluding a lane also excludes shared
// objects about it that belong to other lanes.
func (l limit) Has(lane string, c plan.Claim) bool {
	return !l.drop[lane] && !l.drop[hostOf(c)] && (len(l.keep) == 0 || l.keep[lane])
}

// Selected returns the resources that Targets and Limit ask for.
func Selected(o plan.Options, d *plan.Desired) []*plan.Resource {
	kept, _ := Select(o, d.Resources)
	return kept
}

// Select keeps the resources that Targets and Limit ask for. Unknown are the
// targets and lanes that match nothing.
func Select(o plan.Options, rs []*plan.Resource) (kept []*plan.Resource, unknown []string) {
	if len(o.Targets) == 0 && len(o.Limit) == 0 {
		return rs, nil
	}
	limit, hit := LimitOf(o), map[string]bool{}
	want := make([]bool, len(rs))
	for i, r := range rs {
		if len(o.Targets) == 0 {
			want[i] = true
		}
		for _, t := range o.Targets {
			if Covers(t, r.Addr) || r.Key() == t {
				want[i], hit[t] = true, true
			}
		}
	}
	switch {
	case len(o.Targets) == 0:
	case o.Destroy:
		closeOverDependents(rs, want)
	default:
		closeOverNeeds(rs, want)
	}
	for i, r := range rs {
		if len(o.Limit) > 0 {
			hit[r.Lane], hit["!"+r.Lane] = true, !limit.keep[r.Lane]
		}
		if want[i] = want[i] && limit.Has(r.Lane, r.Spec.Claim()); want[i] {
			kept = append(kept, r)
		}
	}
	if len(kept) == 0 && len(limit.drop) > 0 {
		return nil, o.Limit // all that there is was left out
	}
	for _, names := range [2][]string{o.Targets, o.Limit} {
		for _, n := range names {
			if !hit[n] {
				unknown = append(unknown, n)
			}
		}
	}
	return kept, unknown
}

// closeOverNeeds marks everything that a marked resource needs first.
func closeOverNeeds(rs []*plan.Resource, want []bool) {
	byName := map[string][]int{}
	for i, r := range rs {
		byName[r.Key()] = append(byName[r.Key()], i)
		for _, b := range r.In {
			byName[b] = append(byName[b], i)
		}
	}
	var todo []int
	for i, w := range want {
		if w {
			todo = append(todo, i)
		}
	}
	expanded := map[string]bool{}
	for len(todo) > 0 {
		r := rs[todo[0]]
		todo = todo[1:]
		for _, list := range [3][]string{r.Needs, r.Triggers, r.Follows} {
			for _, n := range list {
				if expanded[n] {
					continue
				}
				expanded[n] = true
				for _, m := range byName[n] {
					if !want[m] {
						want[m] = true
						todo = append(todo, m)
					}
				}
			}
		}
	}
}

// closeOverDependents marks everything that can't exist without a marked resource. Resources
// that merely come after one can.
func closeOverDependents(rs []*plan.Resource, want []bool) {
	dependents := map[string][]int{}
	var todo []int
	for i, r := range rs {
		for _, n := range slices.Concat(r.Needs, r.Triggers) {
			dependents[n] = append(dependents[n], i)
		}
		if want[i] {
			todo = append(todo, i)
		}
	}
	for len(todo) > 0 {
		r := rs[todo[0]]
		todo = todo[1:]
		for _, name := range append([]string{r.Key()}, r.In...) {
			for _, m := range dependents[name] {
				if !want[m] {
					want[m] = true
					todo = append(todo, m)
				}
			}
			delete(dependents, name)
		}
	}
}

// hostOf returns the host that a shared object belongs to, "" for none: "host" in its Data.
func hostOf(c plan.Claim) string {
	if !c.Shared {
		return ""
	}
	return c.Data["host"]
}
