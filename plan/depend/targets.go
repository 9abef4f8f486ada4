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
	return selectWithout(o, rs, excluded(o, rs))
}

// SelectBeside is Select for resources that aren't among the declared ones, such as those of a pass. They are
// also left out if they depend on a declared resource that is.
func SelectBeside(o plan.Options, declared, rs []*plan.Resource) []*plan.Resource {
	kept, _ := selectWithout(o, rs, excluded(o, slices.Concat(rs, declared)))
	return kept
}

func selectWithout(o plan.Options, rs []*plan.Resource, out []bool) (kept []*plan.Resource, unknown []string) {
	if !o.Partial() {
		return rs, nil
	}
	limit, hit := LimitOf(o), map[string]bool{}
	want, weighed := asked(o, rs), map[string]bool{}
	for i, r := range rs {
		if r.Weigh != nil && want[i] && !out[i] {
			weighed[r.Key()] = true
		}
	}
	for i, r := range rs {
		for _, t := range o.Targets {
			if addr, not := strings.CutPrefix(t, "!"); names(addr, r) && (not || !out[i]) {
				hit[t] = true
			}
		}
		returns := r.Return && slices.ContainsFunc(r.Triggers, func(key string) bool { return weighed[key] })
		if (want[i] && !out[i] || returns && !o.Destroy) && limit.Has(r.Lane, r.Spec.Claim()) {
			kept = append(kept, r)
		}
	}
	unknown = slices.DeleteFunc(slices.Clone(o.Targets), func(t string) bool { return hit[t] })
	if len(kept) == 0 && len(limit.drop) > 0 {
		return nil, append(unknown, o.Limit...) // all that there is was left out
	}
	lanes := map[string]bool{}
	for _, r := range rs {
		lanes[r.Lane], lanes["!"+r.Lane] = true, !limit.keep[r.Lane]
	}
	for _, name := range o.Limit {
		if !lanes[name] {
			unknown = append(unknown, name)
		}
	}
	return kept, unknown
}

// names reports whether an address of a target names a resource.
func names(addr string, r *plan.Resource) bool { return Covers(addr, r.Addr) || r.Key() == addr }

// split returns the addresses that Targets ask for, and those that they exclude.
func split(targets []string) (only, not []string) {
	for _, t := range targets {
		if addr, negated := strings.CutPrefix(t, "!"); negated {
			not = append(not, addr)
		} else {
			only = append(only, t)
		}
	}
	return only, not
}

// named marks the resources that one of the addresses names.
func named(addrs []string, rs []*plan.Resource) []bool {
	marks := make([]bool, len(rs))
	for i, r := range rs {
		marks[i] = slices.ContainsFunc(addrs, func(addr string) bool { return names(addr, r) })
	}
	return marks
}

// asked marks the targets and what must change with them, before exclusions. Resources that merely come after
// a destroyed one can stay.
func asked(o plan.Options, rs []*plan.Resource) []bool {
	only, _ := split(o.Targets)
	switch {
	case len(only) == 0:
		return slices.Repeat([]bool{true}, len(rs))
	case o.Destroy:
		return closure(rs, named(only, rs), ownNames, required)
	}
	return closure(rs, named(only, rs), preceding, ownNames)
}

// excluded marks what targets with ! leave as it is. No resource changes before one that it needs, so those
// that depend on an excluded one are excluded too. For destroy, it is the reverse: what stays keeps what it
// needs. A member of a group is excluded as a whole, so that it doesn't restart without its drain or its gate.
func excluded(o plan.Options, rs []*plan.Resource) []bool {
	_, not := split(o.Targets)
	switch {
	case len(not) == 0:
		return make([]bool, len(rs))
	case o.Destroy:
		return closure(rs, named(not, rs), withMember(preceding), withMember(ownNames))
	}
	return closure(rs, named(not, rs), withMember(ownNames), withMember(preceding))
}

// links returns names that connect a resource with others.
type links func(*plan.Resource) []string

func ownNames(r *plan.Resource) []string  { return append([]string{r.Key()}, r.In...) }
func required(r *plan.Resource) []string  { return slices.Concat(r.Needs, r.Triggers) }
func preceding(r *plan.Resource) []string { return slices.Concat(r.Needs, r.Triggers, r.Follows) }

// withMember also connects the resources of one member of a group.
func withMember(of links) links {
	return func(r *plan.Resource) []string {
		if r.Group == "" {
			return of(r)
		}
		return append(of(r), "member "+plan.MemberKey(r.Group, r.Lane))
	}
}

// closure extends marks: from a marked resource to all whose links in to have one of its links in from.
func closure(rs []*plan.Resource, marks []bool, from, to links) []bool {
	linked := map[string][]int{}
	var todo []int
	for i, r := range rs {
		for _, name := range to(r) {
			linked[name] = append(linked[name], i)
		}
		if marks[i] {
			todo = append(todo, i)
		}
	}
	for ; len(todo) > 0; todo = todo[1:] {
		for _, name := range from(rs[todo[0]]) {
			for _, i := range linked[name] {
				if !marks[i] {
					marks[i], todo = true, append(todo, i)
				}
			}
			delete(linked, name)
		}
	}
	return marks
}

// hostOf returns the host that a shared object belongs to, "" for none: "host" in its Data.
func hostOf(c plan.Claim) string {
	if !c.Shared {
		return ""
	}
	return c.Data["host"]
}
