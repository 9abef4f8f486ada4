package plan_test

import (
	"testing"

	. "github.com/clusterform/clusterform/plan"
)

// data is a place where a member of a group keeps its data.
type data struct{ thing }

func (d data) Claim() Claim {
	c := d.thing.Claim()
	c.HoldsData = true
	return c
}

// The directory in which a member keeps its data stays when the data move elsewhere, and is
// removed with the member.
func TestDataStayWithTheirMember(t *testing.T) {
	on := func(place string, keeps bool) *Resource {
		r := res("a", "dir", "v")
		r.Group, r.Spec = "g", thing{Name: place, Value: "v"}
		if keeps {
			r.Spec = data{thing{Name: place, Value: "v"}}
		}
		return r
	}
	works := res("a", "works", "v")
	works.Group = "g"
	other := res("a", "other", "v")
	for _, c := range []struct {
		name          string
		before, after *Desired
		stays         bool
	}{
		{"elsewhere", desired(on("old", true), works), desired(on("new", true), works), true},
		{"elsewhere, owned since before that was known", desired(on("old", false), works), desired(on("new", true), works), true},
		{"nowhere", desired(on("old", true), works), desired(works), true},
		{"it keeps none", desired(on("old", false), works), desired(on("new", false), works), false},
		{"the member leaves", desired(on("old", true), works, other), desired(other), false},
	} {
		w := newWorld("a")
		for _, d := range []*Desired{c.before, c.after} {
			d.Groups = []*Group{{Name: "g", Serving: func(Facts) bool { return true }}}
			mustWalk(t, mustMake(t, d, w, Options{}), w)
		}
		if w.lanes["a"].vals["old"] != "" != c.stays {
			t.Errorf("%s: it holds %v", c.name, w.lanes["a"].vals)
		}
		if p := mustMake(t, c.after, w, Options{}); !p.NothingToDo() {
			t.Errorf("%s: there is something left to do", c.name)
		}
	}
	w := newWorld("a")
	mustWalk(t, mustMake(t, desired(on("old", true), works), w, Options{}), w)
	mustWalk(t, mustMake(t, desired(on("old", true), works), w, Options{Destroy: true}), w)
	if len(w.lanes["a"].vals) > 0 {
		t.Errorf("destroy leaves %v", w.lanes["a"].vals)
	}
}
