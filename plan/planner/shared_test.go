package planner_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// shared is a thing in an API that several lanes reach.
type shared struct{ Thing }

func (s shared) Claim() Claim {
	c := s.Thing.Claim()
	c.Shared = true
	return c
}

// A shared object moves to the lane that declares it now, and is removed only when no lane
// declares it any more.
func TestSharedThingsMove(t *testing.T) {
	w := NewWorld("a", "b")
	on := func(lane string) *Desired {
		r := NewThing(lane, "weight", "2")
		r.Spec = shared{r.Spec.(Thing)}
		return Declare(r, NewThing("a", "stays", "v"), NewThing("b", "stays", "v"))
	}
	MustWalk(t, MustMake(t, on("a"), w, Options{}), w)
	w.Lanes["b"].Values["weight"] = "2" // as through the API
	p := MustMake(t, on("b"), w, Options{})
	var got []string
	for _, it := range p.Items {
		if it.Change.IsChange() {
			got = append(got, string(it.Change.Action)+" "+it.Key())
		}
	}
	if len(got) != 1 || got[0] != "forget thing.weight@a" {
		t.Fatalf("moving it: %v", got)
	}
	MustWalk(t, p, w)
	if w.Lanes["a"].Values["weight"] != "2" {
		t.Error("it was removed through the lane it had left")
	}
	if p = MustMake(t, on("b"), w, Options{}); !p.Empty() || p.Adopts() {
		t.Error("there is something left to do")
	}
	MustWalk(t, MustMake(t, Declare(NewThing("a", "stays", "v"), NewThing("b", "stays", "v")), w, Options{}), w)
	if _, left := w.Lanes["b"].Values["weight"]; left {
		t.Error("it is still there, and nobody declares it")
	}
}

// What is in an API is planned and changed through the next host that reaches it while the
// first one is down. When that is back, its ledger has it again.
func TestAPIWithoutItsFirstHost(t *testing.T) {
	w := NewWorld("a", "b", "c")
	declare := func(value string) *Desired {
		r := NewThing("a", "weight", value)
		r.Spec, r.Via = shared{r.Spec.(Thing)}, []string{"b", "c"}
		return Declare(r, NewThing("a", "stays", "v"), NewThing("b", "stays", "v"), NewThing("c", "stays", "v"))
	}
	changes := func(p *planner.Plan) string {
		var got []string
		for _, it := range p.Items {
			if it.Change.Action != None {
				got = append(got, string(it.Change.Action)+" "+it.Key())
			}
		}
		return strings.Join(got, ", ")
	}
	MustWalk(t, MustMake(t, declare("1"), w, Options{}), w)
	w.Down["a"] = true
	w.Lanes["b"].Values["weight"] = "1" // as through the API
	p := MustMake(t, declare("2"), w, Options{AllowUnreachable: true})
	if got := changes(p); got != "update thing.weight@b, unknown thing.stays@a" {
		t.Fatalf("without a: %s", got)
	}
	MustWalk(t, p, w)
	if got := w.Lanes["b"].Values["weight"]; got != "2" {
		t.Errorf("the weight is %s", got)
	}
	// A plan of one host asks no other instead.
	p, _ = planner.Make(context.Background(), declare("3"), w, Options{AllowUnreachable: true, Limit: []string{"a"}})
	if got := changes(p); got != "unknown thing.weight@a, unknown thing.stays@a" {
		t.Errorf("a alone: %s", got)
	}
	w.Down["a"] = false
	w.Lanes["a"].Values["weight"] = "2"
	p = MustMake(t, declare("2"), w, Options{})
	if got := changes(p); got != "forget thing.weight@b" {
		t.Errorf("with a again: %s", got)
	}
	MustWalk(t, p, w)
	if p = MustMake(t, declare("2"), w, Options{}); !p.Empty() || p.Adopts() || w.Lanes["b"].Values["weight"] != "2" {
		t.Error("there is something left to do, or it was removed through the lane it had left")
	}
}

// Shared facts are read on the next lane when the one that had them goes down in the middle of
// a rollout.
func TestSharedFactsWithoutTheirFirstLane(t *testing.T) {
	declare := func(value string) *Desired {
		d := Agents(value)
		d.Resources = append(d.Resources, NewThing("n", "other", "v"))
		d.Members["n"] = MemberRef{Address: "n"}
		d.Groups[0].Shared[0].Via = []string{"n"}
		return d
	}
	w := NewWorld("m", "n", "a1", "a2", "a3")
	MustWalk(t, MustMake(t, declare("1"), w, Options{}), w)
	w.Lanes["a1"].Values["tasks"], w.Lanes["a2"].Values["tasks"] = "1", "1"
	w.Log = nil
	w.Then = func(*FakeLane, Set) {
		w.Down["m"], w.Lanes["n"].Values["moves"] = true, "yes"
	}
	MustWalk(t, MustMake(t, declare("2"), w, Options{}), w)
	if got, want := fmt.Sprint(w.Log), "[a1:tasks= a1:agent=2 a2:tasks= a2:agent=2 a3:agent=2]"; got != want {
		t.Errorf("did %s, want %s", got, want)
	}
	if reads := w.Lanes["n"].Reads; reads < 3 {
		t.Errorf("n was read %d times", reads)
	}
}

// asked is the removal of a thing in an API that may be silent.
type asked struct{ Gone }

func (s asked) Queries() []Query { return append(s.Gone.Queries(), Get{Name: "silent"}) }
func (s asked) Diff(in Input) Change {
	if in.Facts["silent"] == "yes" {
		return Change{Action: Unknown, Notes: []string{"no answer"}}
	}
	return s.Gone.Diff(in)
}

// If an object can't be removed because its API doesn't answer, the ledger keeps it, with its
// host, until it can. When everything is destroyed, nobody will answer later.
func TestRemovalFromSilentAPI(t *testing.T) {
	w := NewWorld("a", "b")
	declare := func(rs ...*Resource) *Desired {
		d := Declare(rs...)
		d.Orphan = func(c Orphan) Spec {
			if c.ID == "weight" {
				return asked{Gone{Of: c.Claim}}
			}
			return Gone{Of: c.Claim}
		}
		return d
	}
	weight := func() *Resource {
		r := NewThing("a", "weight", "2")
		r.Spec = shared{r.Spec.(Thing)}
		return r
	}
	MustWalk(t, MustMake(t, declare(weight(), NewThing("b", "stays", "v")), w, Options{}), w)
	w.Lanes["a"].Values["silent"] = "yes"
	without := declare(NewThing("b", "stays", "v"))
	for range 2 { // the host has left as well
		p := MustMake(t, without, w, Options{})
		if s := p.Summary(); s.Changes() || s.Unknown != 1 {
			t.Fatalf("while the API is silent: %+v", s)
		}
		MustWalk(t, p, w)
	}
	delete(w.Lanes["a"].Values, "silent")
	MustWalk(t, MustMake(t, without, w, Options{}), w)
	if _, left := w.Lanes["a"].Values["weight"]; left || w.Lanes["a"].Ledger != nil {
		t.Errorf("left: %v, %s", w.Lanes["a"].Values, w.Lanes["a"].Ledger)
	}

	MustWalk(t, MustMake(t, declare(weight(), NewThing("b", "stays", "v")), w, Options{}), w)
	w.Lanes["a"].Values["silent"] = "yes"
	MustWalk(t, MustMake(t, declare(weight()), w, Options{Destroy: true}), w)
	if w.Lanes["a"].Ledger != nil || w.Lanes["b"].Ledger != nil {
		t.Errorf("after everything was destroyed there is %s %s", w.Lanes["a"].Ledger, w.Lanes["b"].Ledger)
	}
}
