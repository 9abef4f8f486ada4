package plan_test

import (
	"context"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
)

// A run that is killed while it cleans up hosts that left doesn't lose track of any: the
// ledgers of the other hosts name them until all is done.
func TestHostsThatLeftAreRemembered(t *testing.T) {
	build := func() *fakeWorld {
		w := newWorld("a", "b", "c")
		mustWalk(t, mustMake(t, desired(res("a", "x", "1"), res("b", "y", "1"), res("c", "z", "1")), w, Options{}), w)
		return w
	}
	want := func() *Desired { return desired(res("a", "x", "2")) }
	full := build()
	before := full.ops
	mustWalk(t, mustMake(t, want(), full, Options{}), full)
	for kill := 1; kill <= full.ops-before; kill++ {
		w := build()
		w.ops, w.dieAfter = 0, kill
		apply.Walk(context.Background(), mustMake(t, want(), w, Options{}), w, apply.Options{})
		w.dieAfter = 0
		for _, l := range w.lanes {
			l.held = nil
		}
		mustWalk(t, mustMake(t, want(), w, Options{}), w)
		for name, l := range w.lanes {
			if name != "a" && (len(l.vals) != 0 || l.ledger != nil) {
				t.Fatalf("killed after %d: %s keeps %v and the ledger %q", kill, name, l.vals, l.ledger)
			}
		}
		if again := mustMake(t, want(), w, Options{}); !again.NothingToDo() {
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
			r := res(l, "x", value)
			r.Group = "g"
			rs = append(rs, r)
		}
		d := desired(rs...)
		d.Groups = []*Group{g}
		for l, ref := range d.Members {
			d.Members[l] = ref.In("g")
		}
		return d
	}
	w := newWorld("a", "b")
	mustWalk(t, mustMake(t, declare("1", "a", "b"), w, Options{}), w)
	g.Decide = rule(0, func(ms []Member) [][]string {
		seen = ms
		return [][]string{{"a"}}
	})
	w.down["b"] = true
	away := func() bool { return len(seen) == 2 && seen[1].Lane == "b" && seen[1].Leaving && seen[1].Facts == nil }
	p := mustMake(t, declare("2", "a"), w, Options{AllowUnreachable: true})
	if !away() {
		t.Fatalf("members are %+v", seen)
	}
	mustWalk(t, p, w)
	if mustMake(t, declare("3", "a"), w, Options{AllowUnreachable: true}); !away() {
		t.Errorf("after a run without it, members are %+v", seen)
	}
	if mustMake(t, declare("3", "a"), w, Options{Forget: []string{"b"}}); len(seen) != 1 {
		t.Errorf("when it is forgotten, members are %+v", seen)
	}
}
