package planner_test

import (
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
)

// another is a thing of another kind, such as a certificate where a file was; it may
// put something at a further place.
type another struct {
	Thing
	further string
}

func (a another) Claim() Claim {
	c := Claim{Kind: "another", ID: a.Name}
	if a.further != "" {
		c.Declared.Places = []string{a.further}
	}
	return c
}

// An object that now belongs to a block of another kind isn't removed with its former block.
func TestRemovalSparesWhatOthersDeclare(t *testing.T) {
	as := func(s Spec) *Resource { return &Resource{Addr: "another.x", Lane: "a", Spec: s} }
	for _, c := range []struct {
		name          string
		before, after *Resource
		had, stays    string
	}{
		{"another kind at the same path", NewThing("a", "/f", "v"), as(another{Name: "/f", Value: "w"}), "/f", "/f=w"},
		{"and as it is wanted already", NewThing("a", "/f", "v"), as(another{Name: "/f", Value: "v"}), "/f", "/f=v"},
		{"a further path of another block", NewThing("a", "/f", "v"), as(another{Thing{Name: "/g", Value: "w"}, "/f"}), "/f", "/f=v"},
		{"a tree with something declared in it", NewThing("a", "/d/", "v"), as(another{Name: "/d/x", Value: "w"}), "/d/", "/d/=v"},
		{"a tree beside it", NewThing("a", "/d/", "v"), as(another{Name: "/dx", Value: "w"}), "/d/", ""},
		{"another path", NewThing("a", "/f", "v"), as(another{Name: "/f.d", Value: "w"}), "/f", ""},
	} {
		w := NewWorld("a")
		for _, r := range []*Resource{c.before, c.after} {
			MustWalk(t, MustMake(t, Declare(r), w, Options{}), w)
		}
		key, want, _ := strings.Cut(c.stays, "=")
		if key == "" {
			key = c.had
		}
		if got := w.Lanes["a"].Values[key]; got != want {
			t.Errorf("%s: %s is %q, want %q", c.name, key, got, want)
		}
		if p := MustMake(t, Declare(c.after), w, Options{}); !p.NothingToDo() {
			t.Errorf("%s: there is something left to do: %v", c.name, p.Touched())
		}
	}
}
