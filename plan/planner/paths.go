package planner

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// places are the paths of one lane at which declared resources put something, sorted.
type places []place

type place struct {
	path string
	by   plan.Addr
}

// placesOf are the places on every lane.
func placesOf(rs []*plan.Resource) map[string]places {
	out := map[string]places{}
	for _, r := range rs {
		for _, p := range r.Spec.Claim().Paths() {
			out[r.Lane] = append(out[r.Lane], place{p, r.Addr})
		}
	}
	for _, ps := range out {
		slices.SortFunc(ps, func(a, b place) int { return strings.Compare(a.path, b.path) })
	}
	return out
}

// at returns what is declared at a path or, with below, under it.
func (ps places) at(path string, below bool) (place, bool) {
	search := func(from string) (place, bool) {
		i, _ := slices.BinarySearchFunc(ps, from, func(p place, s string) int { return strings.Compare(p.path, s) })
		if i < len(ps) && (ps[i].path == path || below && strings.HasPrefix(ps[i].path, path+"/")) {
			return ps[i], true
		}
		return place{}, false
	}
	if p, ok := search(path); ok || !below {
		return p, ok
	}
	return search(path + "/")
}

// sparing removes something of which other blocks now declare a part: a certificate whose paths
// now belong to files, or a directory in which something is declared. It leaves that part
// alone.
type sparing struct {
	plan.Spec
	places places
}

// providersSpec returns a spec as its provider made it: groups tell specs by their types.
func providersSpec(spec plan.Spec) plan.Spec {
	if s, wrapped := spec.(sparing); wrapped {
		return s.Spec
	}
	return spec
}

// Note implements plan.Noter.
func (s sparing) Note(in plan.Input) map[string]string {
	if n, notes := s.Spec.(plan.Noter); notes {
		return n.Note(in)
	}
	return nil
}

func (s sparing) Diff(in plan.Input) plan.Change {
	c := s.Spec.Diff(in)
	if !c.IsChange() {
		return c
	}
	var kept []string
	clears := false
	ops := slices.DeleteFunc(slices.Clone(c.Ops), func(op plan.Operation) bool {
		t := plan.TraitsOf(op)
		if t.Clears == "" {
			return false
		}
		p, declared := s.places.at(t.Clears, t.Below)
		if declared {
			kept = append(kept, p.path+" stays: "+string(p.by)+" declares it now")
		}
		clears = clears || !declared
		return declared
	})
	if kept == nil {
		return c
	}
	c.Ops, c.Notes = ops, append(slices.Clone(c.Notes), kept...)
	if !clears {
		return plan.Change{Action: plan.Forget, Why: kept}
	}
	c.Why = []string{"it is no longer declared"}
	c.Effects = slices.DeleteFunc(slices.Clone(c.Effects), func(e plan.Effect) bool {
		_, declared := s.places.at(e.Object, false)
		return declared
	})
	return c
}
