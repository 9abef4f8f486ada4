package planner_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// hosts declares one thing on each of these lanes.
func hosts(names []string) *Desired {
	var rs []*Resource
	for _, n := range names {
		rs = append(rs, NewThing(n, "x", "1"))
	}
	return Declare(rs...)
}

// bigWorld has n hosts that were applied to, and a spare one.
func bigWorld(t *testing.T, n int) (w *FakeWorld, names, index []string) {
	for i := range n {
		names = append(names, fmt.Sprint("h", i))
	}
	w = NewWorld(append([]string{"spare"}, names...)...)
	MustWalk(t, MustMake(t, hosts(names), w, Options{}), w)
	for _, name := range names {
		if l, _ := ledger.Parse(w.Lanes[name].Ledger); l.Index {
			index = append(index, name)
		}
	}
	return w, names, index
}

func TestLedgersGrowLinearly(t *testing.T) {
	w, names, index := bigWorld(t, 150)
	entries := 0
	for _, name := range names {
		l, _ := ledger.Parse(w.Lanes[name].Ledger)
		entries += len(l.Members)
	}
	if len(index) != ledger.IndexHosts || entries > 11*len(names) {
		t.Errorf("%d entries for %d hosts, index %v", entries, len(names), index)
	}
	other := slices.IndexFunc(names, func(n string) bool { return !slices.Contains(index, n) })
	added := append(slices.Clone(names), "spare")
	for _, next := range [][]string{added, slices.Delete(slices.Clone(added), other, other+1)} {
		p := MustMake(t, hosts(next), w, Options{})
		if n := len(p.Touched()); n != ledger.IndexHosts+1 {
			t.Errorf("a change to %d hosts writes to %d", len(next), n)
		}
		MustWalk(t, p, w)
		if !MustMake(t, hosts(next), w, Options{}).NothingToDo() {
			t.Errorf("after the change to %d hosts, something is left to do", len(next))
		}
	}
	if l := w.Lanes[names[other]]; len(l.Values) > 0 || l.Ledger != nil {
		t.Errorf("the removed host has %v", l.Values)
	}
}

// A host that leaves together with all index hosts is found through them, also when the run is
// killed at any point.
func TestIndexHostsLeave(t *testing.T) {
	for kill := 1; kill < 60; kill += 2 {
		w, names, index := bigWorld(t, 14)
		stay := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return slices.Contains(index, n) })[1:]
		w.DieAfter = w.Ops + kill
		apply.Walk(context.Background(), MustMake(t, hosts(stay), w, Options{}), w, apply.Options{})
		w.DieAfter = 0
		for _, l := range w.Lanes {
			l.Held = nil
		}
		MustWalk(t, MustMake(t, hosts(stay), w, Options{}), w)
		for _, name := range names {
			if l := w.Lanes[name]; len(l.Values) > 0 != slices.Contains(stay, name) {
				t.Fatalf("killed after %d: %s has %v", kill, name, l.Values)
			}
		}
		if !MustMake(t, hosts(stay), w, Options{}).NothingToDo() {
			t.Fatalf("killed after %d: something is left to do", kill)
		}
	}
}

// Older releases list all members in every ledger. That alone is no reason to write them.
func TestFullLedgersStay(t *testing.T) {
	w, names, _ := bigWorld(t, 20)
	d := hosts(names)
	for _, name := range names {
		l, _ := ledger.Parse(w.Lanes[name].Ledger)
		l.Index, l.Members = false, maps.Clone(d.Members)
		w.Lanes[name].Ledger = l.Bytes()
	}
	if p := MustMake(t, d, w, Options{}); !p.NothingToDo() {
		t.Errorf("writes to %v", p.Touched())
	}
	MustWalk(t, MustMake(t, hosts(names[1:]), w, Options{}), w)
	for _, name := range names {
		if l, _ := ledger.Parse(w.Lanes[name].Ledger); l.Members["h0"] != (MemberRef{}) {
			t.Errorf("%s still lists the host that left", name)
		}
	}
}

func TestNoIndexHostAnswers(t *testing.T) {
	w, names, index := bigWorld(t, 20)
	for i, name := range index {
		w.Down[name] = true
		_, ds := planner.Make(context.Background(), hosts(names), w, Options{AllowUnreachable: true})
		if warned := strings.Contains(fmt.Sprint(ds), "Removed hosts can't be found"); warned != (i == len(index)-1) {
			t.Errorf("%d index hosts are down: %v", i+1, ds)
		}
	}
}

// A group finds out from the type of a removal what its member takes away, such as room for apps.
func TestGroupSeesTheRemovalOfAMember(t *testing.T) {
	var seen []Spec
	declare := func(names ...string) *Desired {
		d := hosts(names)
		for _, r := range d.Resources {
			r.Group = "g"
		}
		d.Groups = []*Group{{Name: "g", Health: ServesIf(func(Facts) bool { return true }),
			Decide: func(ms []Member, _ map[string]Facts) Decision {
				var d Decision
				for _, m := range ms {
					if m.Changing {
						d.Batches = append(d.Batches, []string{m.Lane})
					}
					if m.Leaving {
						seen = m.Specs
					}
				}
				return d
			}}}
		return d
	}
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, declare("a", "b"), w, Options{}), w)
	MustMake(t, declare("a"), w, Options{})
	if len(seen) != 1 {
		t.Fatalf("the member that leaves has the specs %v", seen)
	}
	if _, is := seen[0].(Gone); !is {
		t.Errorf("its removal is a %T", seen[0])
	}
}
