package plan_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// shared is a thing in an API that several lanes reach.
type shared struct{ thing }

func (s shared) Claim() Claim {
	c := s.thing.Claim()
	c.Shared = true
	return c
}

// A shared object moves to the lane that declares it now, and is removed only when no lane
// declares it any more.
func TestSharedThingsMove(t *testing.T) {
	w := newWorld("a", "b")
	on := func(lane string) *Desired {
		r := res(lane, "weight", "2")
		r.Spec = shared{r.Spec.(thing)}
		return desired(r, res("a", "stays", "v"), res("b", "stays", "v"))
	}
	mustWalk(t, mustMake(t, on("a"), w, Options{}), w)
	w.lanes["b"].vals["weight"] = "2" // as through the API
	p := mustMake(t, on("b"), w, Options{})
	var got []string
	for _, it := range p.Items {
		if it.Change.IsChange() {
			got = append(got, string(it.Change.Action)+" "+it.Key())
		}
	}
	if len(got) != 1 || got[0] != "forget thing.weight@a" {
		t.Fatalf("moving it: %v", got)
	}
	mustWalk(t, p, w)
	if w.lanes["a"].vals["weight"] != "2" {
		t.Error("it was removed through the lane it had left")
	}
	if p = mustMake(t, on("b"), w, Options{}); !p.Empty() || p.Adopts() {
		t.Error("there is something left to do")
	}
	mustWalk(t, mustMake(t, desired(res("a", "stays", "v"), res("b", "stays", "v")), w, Options{}), w)
	if _, left := w.lanes["b"].vals["weight"]; left {
		t.Error("it is still there, and nobody declares it")
	}
}

// What is in an API is planned and changed through the next host that reaches it while the
// first one is down. When that is back, its ledger has it again.
func TestAPIWithoutItsFirstHost(t *testing.T) {
	w := newWorld("a", "b", "c")
	declare := func(value string) *Desired {
		r := res("a", "weight", value)
		r.Spec, r.Via = shared{r.Spec.(thing)}, []string{"b", "c"}
		return desired(r, res("a", "stays", "v"), res("b", "stays", "v"), res("c", "stays", "v"))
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
	mustWalk(t, mustMake(t, declare("1"), w, Options{}), w)
	w.down["a"] = true
	w.lanes["b"].vals["weight"] = "1" // as through the API
	p := mustMake(t, declare("2"), w, Options{AllowUnreachable: true})
	if got := changes(p); got != "update thing.weight@b, unknown thing.stays@a" {
		t.Fatalf("without a: %s", got)
	}
	mustWalk(t, p, w)
	if got := w.lanes["b"].vals["weight"]; got != "2" {
		t.Errorf("the weight is %s", got)
	}
	// A plan of one host asks no other instead.
	p, _ = planner.Make(context.Background(), declare("3"), w, Options{AllowUnreachable: true, Limit: []string{"a"}})
	if got := changes(p); got != "unknown thing.weight@a, unknown thing.stays@a" {
		t.Errorf("a alone: %s", got)
	}
	w.down["a"] = false
	w.lanes["a"].vals["weight"] = "2"
	p = mustMake(t, declare("2"), w, Options{})
	if got := changes(p); got != "forget thing.weight@b" {
		t.Errorf("with a again: %s", got)
	}
	mustWalk(t, p, w)
	if p = mustMake(t, declare("2"), w, Options{}); !p.Empty() || p.Adopts() || w.lanes["b"].vals["weight"] != "2" {
		t.Error("there is something left to do, or it was removed through the lane it had left")
	}
}

// Shared facts are read on the next lane when the one that had them goes down in the middle of
// a rollout.
func TestSharedFactsWithoutTheirFirstLane(t *testing.T) {
	declare := func(value string) *Desired {
		d := agents(value)
		d.Resources = append(d.Resources, res("n", "other", "v"))
		d.Members["n"] = MemberRef{Address: "n"}
		d.Groups[0].Shared[0].Via = []string{"n"}
		return d
	}
	w := newWorld("m", "n", "a1", "a2", "a3")
	mustWalk(t, mustMake(t, declare("1"), w, Options{}), w)
	w.lanes["a1"].vals["tasks"], w.lanes["a2"].vals["tasks"] = "1", "1"
	w.log = nil
	w.then = func(*fakeLane, set) {
		w.down["m"], w.lanes["n"].vals["moves"] = true, "yes"
	}
	mustWalk(t, mustMake(t, declare("2"), w, Options{}), w)
	if got, want := fmt.Sprint(w.log), "[a1:tasks= a1:agent=2 a2:tasks= a2:agent=2 a3:agent=2]"; got != want {
		t.Errorf("did %s, want %s", got, want)
	}
	if reads := w.lanes["n"].reads; reads < 3 {
		t.Errorf("n was read %d times", reads)
	}
}

// asked is the removal of a thing in an API that may be silent.
type asked struct{ gone }

func (s asked) Queries() []Query { return append(s.gone.Queries(), get{"silent"}) }
func (s asked) Diff(in Input) Change {
	if in.Facts["silent"] == "yes" {
		return Change{Action: Unknown, Notes: []string{"no answer"}}
	}
	return s.gone.Diff(in)
}

// If an object can't be removed because its API doesn't answer, the ledger keeps it, with its
// host, until it can. When everything is destroyed, nobody will answer later.
func TestRemovalFromSilentAPI(t *testing.T) {
	w := newWorld("a", "b")
	declare := func(rs ...*Resource) *Desired {
		d := desired(rs...)
		d.Orphan = func(c Claim) Spec {
			if c.ID == "weight" {
				return asked{gone{c}}
			}
			return gone{c}
		}
		return d
	}
	weight := func() *Resource {
		r := res("a", "weight", "2")
		r.Spec = shared{r.Spec.(thing)}
		return r
	}
	mustWalk(t, mustMake(t, declare(weight(), res("b", "stays", "v")), w, Options{}), w)
	w.lanes["a"].vals["silent"] = "yes"
	without := declare(res("b", "stays", "v"))
	for range 2 { // the host has left as well
		p := mustMake(t, without, w, Options{})
		if s := p.Summary(); s.Changes() || s.Unknown != 1 {
			t.Fatalf("while the API is silent: %+v", s)
		}
		mustWalk(t, p, w)
	}
	delete(w.lanes["a"].vals, "silent")
	mustWalk(t, mustMake(t, without, w, Options{}), w)
	if _, left := w.lanes["a"].vals["weight"]; left || w.lanes["a"].ledger != nil {
		t.Errorf("left: %v, %s", w.lanes["a"].vals, w.lanes["a"].ledger)
	}

	mustWalk(t, mustMake(t, declare(weight(), res("b", "stays", "v")), w, Options{}), w)
	w.lanes["a"].vals["silent"] = "yes"
	mustWalk(t, mustMake(t, declare(weight()), w, Options{Destroy: true}), w)
	if w.lanes["a"].ledger != nil || w.lanes["b"].ledger != nil {
		t.Errorf("after everything was destroyed there is %s %s", w.lanes["a"].ledger, w.lanes["b"].ledger)
	}
}
