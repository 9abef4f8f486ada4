package planner_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// at declares things on hosts with addresses of their own.
func at(addresses map[string]string, rs ...*Resource) *Desired {
	d := Declare(rs...)
	for name, a := range addresses {
		d.Members[name] = MemberRef{Address: a}
	}
	return d
}

// When another machine takes over the name of a host, the old machine still runs what was made
// there. It is cleaned up like any host that left, and ledgers name it until that is done.
func TestReplacedMachine(t *testing.T) {
	build := func() (*FakeWorld, *Desired) {
		w := NewWorld("a", "b")
		old := at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.2"}, NewThing("a", "x", "1"), NewThing("b", "y", "1"))
		MustWalk(t, MustMake(t, old, w, Options{}), w)
		w.Lanes["10.0.0.2"] = w.Lanes["b"]
		w.Lanes["b"] = NewWorld("b").Lanes["b"]
		w.Lanes["b"].World = w
		return w, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.9"}, NewThing("a", "x", "1"), NewThing("b", "y", "1"))
	}
	w, d := build()
	p, ds := planner.Make(context.Background(), d, w, Options{})
	if ds.HasErrors() || !strings.Contains(ds.Error(), "Another machine answers under this host's name") {
		t.Fatalf("no word of it: %v", ds)
	}
	MustWalk(t, p, w)
	if now, old := w.Lanes["b"], w.Lanes["10.0.0.2"]; now.Values["y"] != "1" || len(old.Values) != 0 || old.Ledger != nil {
		t.Errorf("the new machine has %v, the old one %v %s", now.Values, old.Values, old.Ledger)
	}
	if p := MustMake(t, d, w, Options{}); !p.NothingToDo() {
		t.Errorf("not settled: %v", p.Touched())
	}

	// While it doesn't answer, ledgers keep naming it, even after partial runs and runs without
	// it.
	w, d = build()
	w.Down["10.0.0.2"] = true
	for _, o := range []Options{{Limit: []string{"a"}}, {Limit: []string{"b"}}, {AllowUnreachable: true}, {Targets: []string{"thing.x"}}} {
		d.Resources[0].Spec = Thing{Name: "x", Value: w.Lanes["a"].Values["x"] + "1"}
		MustWalk(t, MustMake(t, d, w, o), w)
		if _, ds := planner.Make(context.Background(), d, w, Options{}); !strings.Contains(ds.Error(),
			"-forget=10.0.0.2") {
			t.Fatalf("after %+v it is forgotten: %v", o, ds)
		}
	}
	MustWalk(t, MustMake(t, d, w, Options{Forget: []string{"10.0.0.2"}}), w)
	if p := MustMake(t, d, w, Options{}); !p.NothingToDo() {
		t.Errorf("when it was forgotten: %v", p.Touched())
	}
}

// A machine that merely got another address, or another way to it, is the same:
// nothing of it is removed, whichever of its addresses answer.
func TestMovedMachine(t *testing.T) {
	for _, answers := range []bool{true, false} {
		for _, first := range []Options{{}, {Limit: []string{"b"}}, {Limit: []string{"a"}}} {
			w := NewWorld("a", "b")
			things := func(v string) []*Resource { return []*Resource{NewThing("a", "x", v), NewThing("b", "y", v)} }
			MustWalk(t, MustMake(t, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.2"}, things("1")...), w, Options{}), w)
			if answers {
				w.Lanes["10.0.0.2"] = w.Lanes["b"]
			}
			d := at(map[string]string{"a": "10.0.0.1", "b": "b.example.com"}, things("2")...)
			for _, o := range []Options{first, {}, {}} {
				p, ds := planner.Make(context.Background(), d, w, o)
				if ds.HasErrors() || len(ds) > 0 || slices.ContainsFunc(p.Items, func(it *planner.Item) bool {
					return it.Removal
				}) {
					t.Fatalf("answers %v, first %+v: %v", answers, first, ds)
				}
				MustWalk(t, p, w)
			}
			if p := MustMake(t, d, w, Options{}); !p.NothingToDo() || w.Lanes["b"].Values["y"] != "2" {
				t.Errorf("answers %v: %v", answers, p.Touched())
			}
		}
	}
}

// A host that has another name and another address now is known by its ledger.
func TestReachedByAnotherNameAndAddress(t *testing.T) {
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.2"}, NewThing("a", "x", "1"), NewThing("b", "y", "1")), w, Options{}), w)
	w.Lanes["c"] = w.Lanes["b"]
	d := at(map[string]string{"a": "10.0.0.1", "c": "c.example.com"}, NewThing("a", "x", "1"), NewThing("c", "y", "1"))
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	if p := MustMake(t, d, w, Options{}); !p.NothingToDo() || w.Lanes["c"].Values["y"] != "1" {
		t.Errorf("left to do on %v, and it has %v", p.Touched(), w.Lanes["c"].Values)
	}
}

// The machine of a host that is no longer declared takes the place of another one. Its ledger
// names that host, and its own former address.
func TestMachineTakesAnothersPlace(t *testing.T) {
	w := NewWorld("a", "b", "c")
	MustWalk(t, MustMake(t, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.2", "c": "10.0.0.3"},
		NewThing("a", "x", "1"), NewThing("b", "y", "1"), NewThing("c", "z", "1")), w, Options{}), w)
	w.Lanes["10.0.0.2"], w.Lanes["b"] = w.Lanes["b"], w.Lanes["c"]
	MustWalk(t, MustMake(t, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.3"}, NewThing("a", "x", "1"), NewThing("b", "y", "1")), w, Options{}), w)
	if now, old := w.Lanes["b"].Values, w.Lanes["10.0.0.2"].Values; len(old) != 0 || len(now) != 1 || now["y"] != "1" {
		t.Errorf("the new machine has %v, the old one %v", now, old)
	}
}
