package planner_test

import (
	"context"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
)

// A run that is killed while it cleans up hosts that left doesn't lose track of any: the
// ledgers of the other hosts name them until all is done.
func TestHostsThatLeftAreRemembered(t *testing.T) {
	build := func() *FakeWorld {
		w := NewWorld("a", "b", "c")
		MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"), NewThing("c", "z", "1")), w, Options{}), w)
		return w
	}
	want := func() *Desired { return Declare(NewThing("a", "x", "2")) }
	full := build()
	before := full.Ops
	MustWalk(t, MustMake(t, want(), full, Options{}), full)
	for kill := 1; kill <= full.Ops-before; kill++ {
		w := build()
		w.Ops, w.DieAfter = 0, kill
		apply.Walk(context.Background(), MustMake(t, want(), w, Options{}), w, apply.Options{})
		w.DieAfter = 0
		for _, l := range w.Lanes {
			l.Held = nil
		}
		MustWalk(t, MustMake(t, want(), w, Options{}), w)
		for name, l := range w.Lanes {
			if name != "a" && (len(l.Values) != 0 || l.Ledger != nil) {
				t.Fatalf("killed after %d: %s keeps %v and the ledger %q", kill, name, l.Values, l.Ledger)
			}
		}
		if again := MustMake(t, want(), w, Options{}); !again.NothingToDo() {
			t.Fatalf("killed after %d: not settled: %v", kill, again.Touched())
		}
	}
}

// A member that left the configuration while it was unreachable still counts in the order of
// its group, even after a run without it, until it is forgotten.
func TestMembersThatLeftUnreached(t *testing.T) {
	var seen []Member
	g := &Group{Name: "g"}
	declare := func(value string, lanes ...string) *Desired {
		var rs []*Resource
		for _, l := range lanes {
			r := NewThing(l, "x", value)
			r.Group = "g"
			rs = append(rs, r)
		}
		d := Declare(rs...)
		d.Groups = []*Group{g}
		for l, ref := range d.Members {
			d.Members[l] = ref.In("g")
		}
		return d
	}
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, declare("1", "a", "b"), w, Options{}), w)
	g.Decide = FixedRule(0, func(ms []Member) [][]string {
		seen = ms
		return [][]string{{"a"}}
	})
	w.Down["b"] = true
	away := func() bool { return len(seen) == 2 && seen[1].Lane == "b" && seen[1].Leaving && seen[1].Facts == nil }
	p := MustMake(t, declare("2", "a"), w, Options{AllowUnreachable: true})
	if !away() {
		t.Fatalf("members are %+v", seen)
	}
	MustWalk(t, p, w)
	if MustMake(t, declare("3", "a"), w, Options{AllowUnreachable: true}); !away() {
		t.Errorf("after a run without it, members are %+v", seen)
	}
	if MustMake(t, declare("3", "a"), w, Options{Forget: []string{"b"}}); len(seen) != 1 {
		t.Errorf("when it is forgotten, members are %+v", seen)
	}
}
