package apply_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

func back(t *testing.T, d *Desired, w *FakeWorld) *planner.Plan {
	t.Helper()
	return MustMake(t, d, w, Options{Rollback: true})
}

// A rollback restores what the last rollout changed or removed, removes what it made, and
// restores the ledgers. The rollout before that one is not touched, and the next plan shows the
// changes again.
func TestRollback(t *testing.T) {
	w := NewWorld("a", "b")
	one := func() *Desired {
		return Declare(NewThing("a", "kept", "1"), NewThing("a", "file", "1"), NewThing("a", "old", "1"), NewThing("b", "other", "1"))
	}
	two := func() *Desired {
		return Declare(NewThing("a", "kept", "1"), NewThing("a", "file", "2"), NewThing("a", "new", "2"), NewThing("b", "other", "1"))
	}
	MustWalk(t, MustMake(t, one(), w, Options{}), w)
	before, _ := ledger.Parse(w.Lanes["a"].Ledger)
	MustWalk(t, MustMake(t, two(), w, Options{}), w)

	p := back(t, two(), w)
	if p.Last == nil || fmt.Sprint(p.Last.Hosts) != "[a]" {
		t.Fatalf("the rollout that is taken back: %+v", p.Last)
	}
	r := MustWalk(t, p, w)
	if r.Done != 3 {
		t.Errorf("%d changes, want 3", r.Done)
	}
	if got := fmt.Sprint(w.Lanes["a"].Values); got != "map[file:1 kept:1 old:1]" {
		t.Errorf("a has %s", got)
	}
	after, _ := ledger.Parse(w.Lanes["a"].Ledger)
	if after.Last == nil || !after.Last.Back || len(after.Last.Changed) > 0 || after.Unsettled || w.Lanes["a"].Kept {
		t.Errorf("something is kept of a rollout that was taken back: %+v", after)
	}
	if r := after.History[len(after.History)-1]; r.Operation != "rollback" || r.Outcome != ledger.Succeeded {
		t.Errorf("its record: %+v", r)
	}
	after.Last, before.Last, after.Run, before.Run, after.History = nil, nil, "", "", before.History
	if string(after.Bytes()) != string(before.Bytes()) {
		t.Errorf("ledger\n%s\nwas\n%s", after.Bytes(), before.Bytes())
	}

	again := back(t, two(), w)
	if again.Last != nil || !again.NothingToDo() {
		t.Errorf("it is taken back twice: %+v", again.Last)
	}
	forward := MustMake(t, two(), w, Options{})
	_, intended := forward.Outline().OnlyDrift()
	if s := forward.Summary(); s.Add != 1 || s.Change != 1 || s.Remove != 1 || intended != 3 {
		t.Errorf("the next plan: %+v", s)
	}
}

// A rollback of a group works like any rollout: one member after the other, each through its
// gate.
func TestRollbackOfGroup(t *testing.T) {
	d, lanes := Quorum(3, "1", OneByOne)
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	d, _ = Quorum(3, "2", OneByOne)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	forward := append([]string(nil), w.Log...)
	w.Log = nil
	d, _ = Quorum(3, "2", OneByOne)
	p := back(t, d, w)
	if len(p.Timeline) < 3 {
		t.Errorf("%d steps for three members", len(p.Timeline))
	}
	MustWalk(t, p, w)
	var gates, lane []string
	for _, l := range w.Log {
		name, op, _ := strings.Cut(l, ":")
		if len(lane) == 0 || lane[len(lane)-1] != name {
			lane = append(lane, name)
		}
		if strings.HasPrefix(op, "gate:") {
			gates = append(gates, name)
		}
	}
	if len(lane) != 3 || fmt.Sprint(lane) != fmt.Sprint(gates) {
		t.Errorf("done in the order %v (gates %v); forward was %v", lane, gates, forward)
	}
	for _, n := range lanes {
		if w.Lanes[n].Values["file"+n] != "1" {
			t.Errorf("%s: %v", n, w.Lanes[n].Values)
		}
	}
}

// A run that is killed and the one that finishes it are one rollout; a rollback that
// is killed anywhere is finished by running it again.
func TestKilledRollback(t *testing.T) {
	one := func() *Desired { d, _ := Quorum(3, "1", OneByOne); return d }
	two := func() *Desired { d, _ := Quorum(3, "2", OneByOne); return d }
	_, lanes := Quorum(3, "1", OneByOne)
	free := func(w *FakeWorld) {
		w.DieAfter = 0
		for _, l := range w.Lanes {
			l.Held = nil
		}
	}
	for kill := 1; kill < 40; kill++ {
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, one(), w, Options{}), w)
		want := fmt.Sprint(values(w))
		w.DieAfter = w.Ops + kill%13
		apply.Walk(context.Background(), MustMake(t, two(), w, Options{}), w, apply.Options{Holder: Holder{Run: "two"}})
		free(w)
		MustWalk(t, MustMake(t, two(), w, Options{}), w)
		w.DieAfter = w.Ops + kill
		apply.Walk(context.Background(), back(t, two(), w), w, apply.Options{Holder: Holder{Run: "back"}})
		free(w)
		p := back(t, two(), w)
		MustWalk(t, p, w)
		if got := fmt.Sprint(values(w)); got != want {
			t.Fatalf("killed after %d: %s, want %s", kill, got, want)
		}
		if left := back(t, two(), w); left.Last != nil {
			t.Fatalf("killed after %d: not all is taken back: %+v", kill, left.Last)
		}
	}
}

func values(w *FakeWorld) map[string]map[string]string {
	out := map[string]map[string]string{}
	for n, l := range w.Lanes {
		out[n] = l.Values
	}
	return out
}

// A host that was unreachable during a rollback is rolled back once it is reachable again.
func TestRollbackOfRest(t *testing.T) {
	w := NewWorld("a", "b")
	d := func(v string) *Desired { return Declare(NewThing("a", "x", v), NewThing("b", "y", v)) }
	MustWalk(t, MustMake(t, d("1"), w, Options{}), w)
	MustWalk(t, MustMake(t, d("2"), w, Options{}), w)
	w.Down["b"] = true
	if _, ds := planner.Make(context.Background(), d("2"), w, Options{Rollback: true}); !ds.HasErrors() {
		t.Error("a host that is not reached is overlooked")
	}
	MustWalk(t, MustMake(t, d("2"), w, Options{Rollback: true, AllowUnreachable: true}), w)
	w.Down["b"] = false
	if w.Lanes["a"].Values["x"] != "1" || w.Lanes["b"].Values["y"] != "2" {
		t.Fatalf("%v", values(w))
	}
	p := back(t, d("2"), w)
	if p.Last == nil || fmt.Sprint(p.Last.Hosts) != "[b]" && len(p.Last.Hosts) != 2 {
		t.Fatalf("%+v", p.Last)
	}
	MustWalk(t, p, w)
	if w.Lanes["a"].Values["x"] != "1" || w.Lanes["b"].Values["y"] != "1" || back(t, d("2"), w).Last != nil {
		t.Errorf("%v", values(w))
	}
}

// A run that only writes ledgers, or a gate that only waits, doesn't begin a rollout.
func TestWhatIsNoRollout(t *testing.T) {
	w := NewWorld("a")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1")), w, Options{}), w)
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "2")), w, Options{}), w)
	w.Lanes["a"].Values["z"] = "3"
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "2"), NewThing("a", "z", "3")), w, Options{}), w) // adopts z
	MustWalk(t, back(t, Declare(NewThing("a", "x", "2"), NewThing("a", "z", "3")), w), w)
	if got := fmt.Sprint(w.Lanes["a"].Values); got != "map[x:1 z:3]" {
		t.Errorf("a has %s", got)
	}
}

// When the first member of a rollout fails and is restored, nothing is left to roll back. The
// rollout before it, which other lanes remember, doesn't become the last one.
func TestRollbackAfterPutBack(t *testing.T) {
	f := fleet{n: 3, size: 1, need: 2, value: "1"}
	_, lanes := f.desired()
	w := NewWorld(lanes...)
	for _, f.value = range []string{"1", "2", "3"} {
		if f.value == "3" {
			f.fail = map[string]string{"m1": "svc"}
		}
		d, _ := f.desired()
		r, _ := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w,
			apply.Options{Holder: Holder{Run: f.value}})
		if (f.value == "3") != (len(r.PutBack) == 1) {
			t.Fatalf("%s: %+v", f.value, r)
		}
	}
	f.fail = nil
	d, _ := f.desired()
	p := back(t, d, w)
	if p.Last == nil || p.Last.Run != "3" || !p.Empty() {
		t.Errorf("%+v is taken back: %+v", p.Last, p.Summary())
	}
	MustWalk(t, p, w)
	if again := back(t, d, w); again.Last != nil {
		t.Errorf("after that, %+v is taken back", again.Last)
	}
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	if p := back(t, d, w); p.Summary().Change != 9 {
		t.Errorf("of the rollout that went well, %+v is taken back", p.Summary())
	}
}

// After the rest of a rollout was done with -limit, the next change begins a new rollout,
// although the hosts that were left out still call the old one unsettled: a rollback doesn't
// revert both at once. A run that only continues the old rollout still belongs to it.
func TestRollbackAfterLimit(t *testing.T) {
	for _, c := range []struct{ fails, next, want string }{
		{"m3", "3", "2"}, // all was done
		{"m2", "2", "1"}, // m3 was not
	} {
		f := fleet{n: 3, size: 1, need: 2}
		_, lanes := f.desired()
		w := NewWorld(lanes...)
		run := func(value string, fail map[string]string, o Options) bool {
			f.value, f.fail = value, fail
			d, _ := f.desired()
			_, ds := apply.Walk(context.Background(), MustMake(t, d, w, o), w,
				apply.Options{Holder: Holder{Run: value}})
			return !ds.HasErrors()
		}
		if !run("1", nil, Options{}) || run("2", map[string]string{c.fails: "svc"}, Options{}) || !run("2", nil, Options{Limit: []string{c.fails}}) || !run(c.next, nil, Options{}) {
			t.Fatal("the runs did not end as they should")
		}
		d, _ := f.desired()
		MustWalk(t, back(t, d, w), w)
		for _, l := range lanes {
			if got := w.Lanes[l].Values["file"+l]; got != c.want {
				t.Errorf("%s failed: %s has %s, want %s", c.fails, l, got, c.want)
			}
		}
	}
}

// A removed host has no ledger any more. The others remember its removal, so a rollback neither
// overlooks it nor undoes the rollout before it.
func TestRollbackOfRemovedHost(t *testing.T) {
	for _, group := range []string{"g", ""} {
		w := NewWorld("m1", "m2", "m3", "m4")
		mk := func(n int, value string) *Desired {
			d, _ := Quorum(n, value, OneByOne)
			for _, r := range d.Resources {
				r.Group = group
			}
			return d
		}
		for _, d := range []*Desired{mk(4, "1"), mk(4, "2"), mk(3, "2")} {
			MustWalk(t, MustMake(t, d, w, Options{}), w)
		}
		p, ds := planner.Make(context.Background(), mk(3, "2"), w, Options{Rollback: true})
		if !p.Empty() || len(ds) != 1 || !strings.Contains(ds[0].Detail, "m4") || ds.HasErrors() != (group != "") {
			t.Errorf("group %q: %+v, %v", group, p.Summary(), ds)
		}
	}
}
