package planner_test

import (
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
)

// data is a place where a member of a group keeps its data.
type data struct{ Thing }

func (d data) Claim() Claim {
	c := d.Thing.Claim()
	c.HoldsData = true
	return c
}

// The directory in which a member keeps its data stays when the data move elsewhere, and is
// removed with the member.
func TestDataStayWithTheirMember(t *testing.T) {
	on := func(place string, keeps bool) *Resource {
		r := NewThing("a", "dir", "v")
		r.Group, r.Spec = "g", Thing{Name: place, Value: "v"}
		if keeps {
			r.Spec = data{Thing{Name: place, Value: "v"}}
		}
		return r
	}
	works := NewThing("a", "works", "v")
	works.Group = "g"
	other := NewThing("a", "other", "v")
	for _, c := range []struct {
		name          string
		before, after *Desired
		stays         bool
	}{
		{"elsewhere", Declare(on("old", true), works), Declare(on("new", true), works), true},
		{"elsewhere, owned since before that was known", Declare(on("old", false), works), Declare(on("new", true), works), true},
		{"nowhere", Declare(on("old", true), works), Declare(works), true},
		{"it keeps none", Declare(on("old", false), works), Declare(on("new", false), works), false},
		{"the member leaves", Declare(on("old", true), works, other), Declare(other), false},
	} {
		w := NewWorld("a")
		for _, d := range []*Desired{c.before, c.after} {
			d.Groups = []*Group{{Name: "g", Health: ServesIf(func(Facts) bool { return true })}}
			MustWalk(t, MustMake(t, d, w, Options{}), w)
		}
		if w.Lanes["a"].Values["old"] != "" != c.stays {
			t.Errorf("%s: it holds %v", c.name, w.Lanes["a"].Values)
		}
		if p := MustMake(t, c.after, w, Options{}); !p.NothingToDo() {
			t.Errorf("%s: there is something left to do", c.name)
		}
	}
	w := NewWorld("a")
	MustWalk(t, MustMake(t, Declare(on("old", true), works), w, Options{}), w)
	MustWalk(t, MustMake(t, Declare(on("old", true), works), w, Options{Destroy: true}), w)
	if len(w.Lanes["a"].Values) > 0 {
		t.Errorf("destroy leaves %v", w.Lanes["a"].Values)
	}
}
