package plan_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// A host that left the configuration and doesn't answer blocks plans until it is forgotten.
// After that, no ledger names it.
func TestForgottenHost(t *testing.T) {
	ctx := context.Background()
	w := newWorld("a", "b")
	mustWalk(t, mustMake(t, desired(res("a", "x", "1"), res("b", "y", "1")), w, Options{}), w)
	w.down["b"] = true
	d := desired(res("a", "x", "1"))
	if _, ds := planner.Make(ctx, d, w, Options{}); !ds.HasErrors() || !strings.Contains(ds.Error(), "nothing answers") {
		t.Errorf("without being forgotten: %v", ds)
	}
	for _, name := range []string{"a", "c"} {
		if _, ds := planner.Make(ctx, d, w, Options{Forget: []string{"b", name}}); !ds.HasErrors() {
			t.Errorf("%s can be forgotten", name)
		}
	}
	asked := 0
	d.Gone = func(host string, ref MemberRef) []*Resource {
		asked++
		if host != "b" || ref.Address != "b" {
			t.Errorf("cleaning up after %s at %s", host, ref.Address)
		}
		return []*Resource{res("a", "trace", "cleaned")}
	}
	p := mustMake(t, d, w, Options{Forget: []string{"b"}})
	mustWalk(t, p, w)
	if asked == 0 || w.lanes["a"].vals["trace"] != "cleaned" || w.lanes["b"].vals["y"] != "1" {
		t.Errorf("asked %d times: %v %v", asked, w.lanes["a"].vals, w.lanes["b"].vals)
	}
	d.Gone = nil
	if p := mustMake(t, d, w, Options{}); !p.NothingToDo() && p.Empty() {
		t.Error("it is still remembered")
	}
}

// A declared host that has no resources any more still has a list of members.
func TestIdleHostForgetsToo(t *testing.T) {
	w := newWorld("a", "b", "idle")
	mustWalk(t, mustMake(t, desired(res("a", "x", "1"), res("b", "y", "1"), res("idle", "z", "1")), w, Options{}), w)
	withIdle := func(d *Desired) *Desired {
		d.Members["idle"] = MemberRef{Address: "idle"}
		return d
	}
	mustWalk(t, mustMake(t, withIdle(desired(res("a", "x", "1"), res("b", "y", "1"))), w, Options{}), w)
	w.down["b"] = true
	d := withIdle(desired(res("a", "x", "1")))
	mustWalk(t, mustMake(t, d, w, Options{Forget: []string{"b"}}), w)
	if !mustMake(t, d, w, Options{}).NothingToDo() {
		t.Error("the next plan has something to do")
	}
}

// A host that is declared under another name now is the same host: nothing of it
// is removed.
func TestRenamedHost(t *testing.T) {
	w := newWorld("a", "b")
	d := desired(res("a", "x", "1"), res("b", "y", "1"))
	d.Members["b"] = MemberRef{Address: "10.0.0.2"}
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	w.lanes["c"] = w.lanes["b"]
	delete(w.lanes, "b")
	d = desired(res("a", "x", "1"), res("c", "y", "1"))
	d.Members["c"] = MemberRef{Address: "10.0.0.2"}
	p := mustMake(t, d, w, Options{})
	for _, it := range p.Items {
		if it.Change.IsChange() {
			t.Errorf("%s %s on %s", it.Change.Action, it.Addr, it.Lane)
		}
	}
	mustWalk(t, p, w)
	if _, old := w.joined["b"]; old || w.lanes["c"].vals["y"] != "1" {
		t.Errorf("joined %v, %v", w.joined, w.lanes["c"].vals)
	}
}
