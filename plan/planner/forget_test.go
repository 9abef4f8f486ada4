package planner_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// A host that left the configuration and doesn't answer blocks plans until it is forgotten.
// After that, no ledger names it.
func TestForgottenHost(t *testing.T) {
	ctx := context.Background()
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1")), w, Options{}), w)
	w.Down["b"] = true
	d := Declare(NewThing("a", "x", "1"))
	if _, ds := planner.Make(ctx, d, w, Options{}); !ds.HasErrors() || !strings.Contains(ds.Error(), "nothing answers") {
		t.Errorf("without being forgotten: %v", ds)
	}
	// A declared host can't be forgotten, and a mistyped name leaves the lost host in the way.
	for _, names := range [][]string{{"b", "a"}, {"c"}} {
		if _, ds := planner.Make(ctx, d, w, Options{Forget: names}); !ds.HasErrors() {
			t.Errorf("%v can be forgotten", names)
		}
	}
	asked := 0
	d.Gone = func(host string, ref MemberRef) []*Resource {
		asked++
		if host != "b" || ref.Address != "b" {
			t.Errorf("cleaning up after %s at %s", host, ref.Address)
		}
		return []*Resource{NewThing("a", "trace", "cleaned")}
	}
	p := MustMake(t, d, w, Options{Forget: []string{"b"}})
	MustWalk(t, p, w)
	if asked == 0 || w.Lanes["a"].Values["trace"] != "cleaned" || w.Lanes["b"].Values["y"] != "1" {
		t.Errorf("asked %d times: %v %v", asked, w.Lanes["a"].Values, w.Lanes["b"].Values)
	}
	d.Gone = nil
	if _, ds := planner.Make(ctx, d, w, Options{Forget: []string{"b"}}); ds.HasErrors() {
		t.Errorf("the command can't be repeated: %v", ds)
	}
	if p := MustMake(t, d, w, Options{}); !p.NothingToDo() && p.Empty() {
		t.Error("it is still remembered")
	}
}

// A declared host that has no resources any more still has a list of members.
func TestIdleHostForgetsToo(t *testing.T) {
	w := NewWorld("a", "b", "idle")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"), NewThing("idle", "z", "1")), w, Options{}), w)
	withIdle := func(d *Desired) *Desired {
		d.Members["idle"] = MemberRef{Address: "idle"}
		return d
	}
	MustWalk(t, MustMake(t, withIdle(Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"))), w, Options{}), w)
	w.Down["b"] = true
	d := withIdle(Declare(NewThing("a", "x", "1")))
	MustWalk(t, MustMake(t, d, w, Options{Forget: []string{"b"}}), w)
	if !MustMake(t, d, w, Options{}).NothingToDo() {
		t.Error("the next plan has something to do")
	}
}

// A host that is declared under another name now is the same host: nothing of it
// is removed.
func TestRenamedHost(t *testing.T) {
	w := NewWorld("a", "b")
	d := Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"))
	d.Members["b"] = MemberRef{Address: "10.0.0.2"}
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	w.Lanes["c"] = w.Lanes["b"]
	delete(w.Lanes, "b")
	d = Declare(NewThing("a", "x", "1"), NewThing("c", "y", "1"))
	d.Members["c"] = MemberRef{Address: "10.0.0.2"}
	p := MustMake(t, d, w, Options{})
	for _, it := range p.Items {
		if it.Change.IsChange() {
			t.Errorf("%s %s on %s", it.Change.Action, it.Addr, it.Lane)
		}
	}
	MustWalk(t, p, w)
	if _, old := w.Joined["b"]; old || w.Lanes["c"].Values["y"] != "1" {
		t.Errorf("joined %v, %v", w.Joined, w.Lanes["c"].Values)
	}
}
