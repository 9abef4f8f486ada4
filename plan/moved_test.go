package plan_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// at declares things on hosts with addresses of their own.
func at(addresses map[string]string, rs ...*Resource) *Desired {
	d := desired(rs...)
	for name, a := range addresses {
		d.Members[name] = MemberRef{Address: a}
	}
	return d
}

// When another machine takes over the name of a host, the old machine still runs what was made
// there. It is cleaned up like any host that left, and ledgers name it until that is done.
func TestReplacedMachine(t *testing.T) {
	build := func() (*fakeWorld, *Desired) {
		w := newWorld("a", "b")
		old := at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.2"}, res("a", "x", "1"), res("b", "y", "1"))
		mustWalk(t, mustMake(t, old, w, Options{}), w)
		w.lanes["10.0.0.2"] = w.lanes["b"]
		w.lanes["b"] = newWorld("b").lanes["b"]
		w.lanes["b"].w = w
		return w, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.9"}, res("a", "x", "1"), res("b", "y", "1"))
	}
	w, d := build()
	p, ds := planner.Make(context.Background(), d, w, Options{})
	if ds.HasErrors() || !strings.Contains(ds.Error(), "Another machine answers under this host's name") {
		t.Fatalf("no word of it: %v", ds)
	}
	mustWalk(t, p, w)
	if now, old := w.lanes["b"], w.lanes["10.0.0.2"]; now.vals["y"] != "1" || len(old.vals) != 0 || old.ledger != nil {
		t.Errorf("the new machine has %v, the old one %v %s", now.vals, old.vals, old.ledger)
	}
	if p := mustMake(t, d, w, Options{}); !p.NothingToDo() {
		t.Errorf("not settled: %v", p.Touched())
	}

	// While it doesn't answer, ledgers keep naming it, even after partial runs and runs without
	// it.
	w, d = build()
	w.down["10.0.0.2"] = true
	for _, o := range []Options{{Limit: []string{"a"}}, {Limit: []string{"b"}}, {AllowUnreachable: true}, {Targets: []string{"thing.x"}}} {
		d.Resources[0].Spec = thing{Name: "x", Value: w.lanes["a"].vals["x"] + "1"}
		mustWalk(t, mustMake(t, d, w, o), w)
		if _, ds := planner.Make(context.Background(), d, w, Options{}); !strings.Contains(ds.Error(),
			"-forget=10.0.0.2") {
			t.Fatalf("after %+v it is forgotten: %v", o, ds)
		}
	}
	mustWalk(t, mustMake(t, d, w, Options{Forget: []string{"10.0.0.2"}}), w)
	if p := mustMake(t, d, w, Options{}); !p.NothingToDo() {
		t.Errorf("when it was forgotten: %v", p.Touched())
	}
}

// A machine that merely got another address, or another way to it, is the same:
// nothing of it is removed, whichever of its addresses answer.
func TestMovedMachine(t *testing.T) {
	for _, answers := range []bool{true, false} {
		for _, first := range []Options{{}, {Limit: []string{"b"}}, {Limit: []string{"a"}}} {
			w := newWorld("a", "b")
			things := func(v string) []*Resource { return []*Resource{res("a", "x", v), res("b", "y", v)} }
			mustWalk(t, mustMake(t, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.2"}, things("1")...), w, Options{}), w)
			if answers {
				w.lanes["10.0.0.2"] = w.lanes["b"]
			}
			d := at(map[string]string{"a": "10.0.0.1", "b": "b.example.com"}, things("2")...)
			for _, o := range []Options{first, {}, {}} {
				p, ds := planner.Make(context.Background(), d, w, o)
				if ds.HasErrors() || len(ds) > 0 || slices.ContainsFunc(p.Items, func(it *planner.Item) bool {
					return it.Removal
				}) {
					t.Fatalf("answers %v, first %+v: %v", answers, first, ds)
				}
				mustWalk(t, p, w)
			}
			if p := mustMake(t, d, w, Options{}); !p.NothingToDo() || w.lanes["b"].vals["y"] != "2" {
				t.Errorf("answers %v: %v", answers, p.Touched())
			}
		}
	}
}

// A host that has another name and another address now is known by its ledger.
func TestReachedByAnotherNameAndAddress(t *testing.T) {
	w := newWorld("a", "b")
	mustWalk(t, mustMake(t, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.2"}, res("a", "x", "1"), res("b", "y", "1")), w, Options{}), w)
	w.lanes["c"] = w.lanes["b"]
	d := at(map[string]string{"a": "10.0.0.1", "c": "c.example.com"}, res("a", "x", "1"), res("c", "y", "1"))
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	if p := mustMake(t, d, w, Options{}); !p.NothingToDo() || w.lanes["c"].vals["y"] != "1" {
		t.Errorf("left to do on %v, and it has %v", p.Touched(), w.lanes["c"].vals)
	}
}

// The machine of a host that is no longer declared takes the place of another one. Its ledger
// names that host, and its own former address.
func TestMachineTakesAnothersPlace(t *testing.T) {
	w := newWorld("a", "b", "c")
	mustWalk(t, mustMake(t, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.2", "c": "10.0.0.3"},
		res("a", "x", "1"), res("b", "y", "1"), res("c", "z", "1")), w, Options{}), w)
	w.lanes["10.0.0.2"], w.lanes["b"] = w.lanes["b"], w.lanes["c"]
	mustWalk(t, mustMake(t, at(map[string]string{"a": "10.0.0.1", "b": "10.0.0.3"}, res("a", "x", "1"), res("b", "y", "1")), w, Options{}), w)
	if now, old := w.lanes["b"].vals, w.lanes["10.0.0.2"].vals; len(old) != 0 || len(now) != 1 || now["y"] != "1" {
		t.Errorf("the new machine has %v, the old one %v", now, old)
	}
}
