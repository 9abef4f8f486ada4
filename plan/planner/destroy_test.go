package planner_test

import (
	"slices"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// Destroying a target also destroys what depends on it. It leaves what the target needs, and
// unrelated resources.
func TestDestroyTarget(t *testing.T) {
	w := NewWorld("a")
	d := func() *Desired {
		soft := NewThing("a", "soft", "1")
		soft.Follows = []string{"thing.mid@a"}
		return Declare(NewThing("a", "base", "1"), NewThing("a", "mid", "1", "thing.base@a"), NewThing("a", "top", "1", "thing.mid"), NewThing("a", "aside", "1"), soft)
	}
	MustWalk(t, MustMake(t, Declare(append(d().Resources, NewThing("a", "left", "1"))...), w, Options{}), w)
	MustWalk(t, MustMake(t, d(), w, Options{Destroy: true, Targets: []string{"thing.mid"}}), w)
	var got []string
	for n := range w.Lanes["a"].Values {
		got = append(got, n)
	}
	slices.Sort(got)
	if want := []string{"aside", "base", "left", "soft"}; !slices.Equal(got, want) {
		t.Errorf("there is %v, want %v", got, want)
	}
}

// Some members of a group can't be destroyed while others stay.
func TestDestroyPartOfGroup(t *testing.T) {
	member := func(lane string) *Resource {
		r := NewThing(lane, "x", "1")
		r.Group = "g"
		return r
	}
	w := NewWorld("a", "b")
	d := Declare(member("a"), member("b"), NewThing("b", "own", "1"))
	d.Groups = []*Group{{Name: "g", Health: ServesIf(func(Facts) bool { return true })}}
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	for _, c := range []struct {
		name    string
		o       Options
		refused bool
	}{
		{"one host of two", Options{Limit: []string{"b"}}, true},
		{"what only one has", Options{Targets: []string{"thing.own"}}, false},
		{"all hosts by name", Options{Limit: []string{"a", "b"}}, false},
		{"everything", Options{}, false},
	} {
		c.o.Destroy = true
		_, ds := planner.Make(t.Context(), d, w, c.o)
		if ds.HasErrors() != c.refused || c.refused && ds[0].Kind != diag.Refused {
			t.Errorf("%s: %v", c.name, ds)
		}
	}
}
