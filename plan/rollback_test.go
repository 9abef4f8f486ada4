package plan_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

func back(t *testing.T, d *Desired, w *fakeWorld) *planner.Plan {
	t.Helper()
	return mustMake(t, d, w, Options{Rollback: true})
}

// A rollback restores what the last rollout changed or removed, removes what it made, and
// restores the ledgers. The rollout before that one is not touched, and the next plan shows the
// changes again.
func TestRollback(t *testing.T) {
	w := newWorld("a", "b")
	one := func() *Desired {
		return desired(res("a", "kept", "1"), res("a", "file", "1"), res("a", "old", "1"), res("b", "other", "1"))
	}
	two := func() *Desired {
		return desired(res("a", "kept", "1"), res("a", "file", "2"), res("a", "new", "2"), res("b", "other", "1"))
	}
	mustWalk(t, mustMake(t, one(), w, Options{}), w)
	before, _ := ledger.Parse(w.lanes["a"].ledger)
	mustWalk(t, mustMake(t, two(), w, Options{}), w)

	p := back(t, two(), w)
	if p.Last == nil || fmt.Sprint(p.Last.Hosts) != "[a]" {
		t.Fatalf("the rollout that is taken back: %+v", p.Last)
	}
	r := mustWalk(t, p, w)
	if r.Done != 3 {
		t.Errorf("%d changes, want 3", r.Done)
	}
	if got := fmt.Sprint(w.lanes["a"].vals); got != "map[file:1 kept:1 old:1]" {
		t.Errorf("a has %s", got)
	}
	after, _ := ledger.Parse(w.lanes["a"].ledger)
	if after.Last == nil || !after.Last.Back || len(after.Last.Changed) > 0 || after.Unsettled || w.lanes["a"].kept {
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
	forward := mustMake(t, two(), w, Options{})
	_, intended := forward.Outline().OnlyDrift()
	if s := forward.Summary(); s.Add != 1 || s.Change != 1 || s.Remove != 1 || intended != 3 {
		t.Errorf("the next plan: %+v", s)
	}
}

// A rollback of a group works like any rollout: one member after the other, each through its
// gate.
func TestRollbackOfGroup(t *testing.T) {
	d, lanes := cluster(3, "1", oneByOne)
	w := newWorld(lanes...)
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	d, _ = cluster(3, "2", oneByOne)
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	forward := append([]string(nil), w.log...)
	w.log = nil
	d, _ = cluster(3, "2", oneByOne)
	p := back(t, d, w)
	if len(p.Timeline) < 3 {
		t.Errorf("%d steps for three members", len(p.Timeline))
	}
	mustWalk(t, p, w)
	var gates, lane []string
	for _, l := range w.log {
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
		if w.lanes[n].vals["file"+n] != "1" {
			t.Errorf("%s: %v", n, w.lanes[n].vals)
		}
	}
}

// A run that is killed and the one that finishes it are one rollout; a rollback that
// is killed anywhere is finished by running it again.
func TestKilledRollback(t *testing.T) {
	one := func() *Desired { d, _ := cluster(3, "1", oneByOne); return d }
	two := func() *Desired { d, _ := cluster(3, "2", oneByOne); return d }
	_, lanes := cluster(3, "1", oneByOne)
	free := func(w *fakeWorld) {
		w.dieAfter = 0
		for _, l := range w.lanes {
			l.held = nil
		}
	}
	for kill := 1; kill < 40; kill++ {
		w := newWorld(lanes...)
		mustWalk(t, mustMake(t, one(), w, Options{}), w)
		want := fmt.Sprint(values(w))
		w.dieAfter = w.ops + kill%13
		apply.Walk(context.Background(), mustMake(t, two(), w, Options{}), w, apply.Options{Holder: Holder{Run: "two"}})
		free(w)
		mustWalk(t, mustMake(t, two(), w, Options{}), w)
		w.dieAfter = w.ops + kill
		apply.Walk(context.Background(), back(t, two(), w), w, apply.Options{Holder: Holder{Run: "back"}})
		free(w)
		p := back(t, two(), w)
		mustWalk(t, p, w)
		if got := fmt.Sprint(values(w)); got != want {
			t.Fatalf("killed after %d: %s, want %s", kill, got, want)
		}
		if left := back(t, two(), w); left.Last != nil {
			t.Fatalf("killed after %d: not all is taken back: %+v", kill, left.Last)
		}
	}
}

func values(w *fakeWorld) map[string]map[string]string {
	out := map[string]map[string]string{}
	for n, l := range w.lanes {
		out[n] = l.vals
	}
	return out
}

// A host that was unreachable during a rollback is rolled back once it is reachable again.
func TestRollbackOfRest(t *testing.T) {
	w := newWorld("a", "b")
	d := func(v string) *Desired { return desired(res("a", "x", v), res("b", "y", v)) }
	mustWalk(t, mustMake(t, d("1"), w, Options{}), w)
	mustWalk(t, mustMake(t, d("2"), w, Options{}), w)
	w.down["b"] = true
	if _, ds := planner.Make(context.Background(), d("2"), w, Options{Rollback: true}); !ds.HasErrors() {
		t.Error("a host that is not reached is overlooked")
	}
	mustWalk(t, mustMake(t, d("2"), w, Options{Rollback: true, AllowUnreachable: true}), w)
	w.down["b"] = false
	if w.lanes["a"].vals["x"] != "1" || w.lanes["b"].vals["y"] != "2" {
		t.Fatalf("%v", values(w))
	}
	p := back(t, d("2"), w)
	if p.Last == nil || fmt.Sprint(p.Last.Hosts) != "[b]" && len(p.Last.Hosts) != 2 {
		t.Fatalf("%+v", p.Last)
	}
	mustWalk(t, p, w)
	if w.lanes["a"].vals["x"] != "1" || w.lanes["b"].vals["y"] != "1" || back(t, d("2"), w).Last != nil {
		t.Errorf("%v", values(w))
	}
}

// A run that only writes ledgers, or a gate that only waits, doesn't begin a rollout.
func TestWhatIsNoRollout(t *testing.T) {
	w := newWorld("a")
	mustWalk(t, mustMake(t, desired(res("a", "x", "1")), w, Options{}), w)
	mustWalk(t, mustMake(t, desired(res("a", "x", "2")), w, Options{}), w)
	w.lanes["a"].vals["z"] = "3"
	mustWalk(t, mustMake(t, desired(res("a", "x", "2"), res("a", "z", "3")), w, Options{}), w) // adopts z
	mustWalk(t, back(t, desired(res("a", "x", "2"), res("a", "z", "3")), w), w)
	if got := fmt.Sprint(w.lanes["a"].vals); got != "map[x:1 z:3]" {
		t.Errorf("a has %s", got)
	}
}

// When the first member of a rollout fails and is restored, nothing is left to roll back. The
// rollout before it, which other lanes remember, doesn't become the last one.
func TestRollbackAfterPutBack(t *testing.T) {
	f := fleet{n: 3, size: 1, need: 2, value: "1"}
	_, lanes := f.desired()
	w := newWorld(lanes...)
	for _, f.value = range []string{"1", "2", "3"} {
		if f.value == "3" {
			f.fail = map[string]string{"m1": "svc"}
		}
		d, _ := f.desired()
		r, _ := apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w,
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
	mustWalk(t, p, w)
	if again := back(t, d, w); again.Last != nil {
		t.Errorf("after that, %+v is taken back", again.Last)
	}
	mustWalk(t, mustMake(t, d, w, Options{}), w)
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
		w := newWorld(lanes...)
		run := func(value string, fail map[string]string, o Options) bool {
			f.value, f.fail = value, fail
			d, _ := f.desired()
			_, ds := apply.Walk(context.Background(), mustMake(t, d, w, o), w,
				apply.Options{Holder: Holder{Run: value}})
			return !ds.HasErrors()
		}
		if !run("1", nil, Options{}) || run("2", map[string]string{c.fails: "svc"}, Options{}) || !run("2", nil, Options{Limit: []string{c.fails}}) || !run(c.next, nil, Options{}) {
			t.Fatal("the runs did not end as they should")
		}
		d, _ := f.desired()
		mustWalk(t, back(t, d, w), w)
		for _, l := range lanes {
			if got := w.lanes[l].vals["file"+l]; got != c.want {
				t.Errorf("%s failed: %s has %s, want %s", c.fails, l, got, c.want)
			}
		}
	}
}

// A removed host has no ledger any more. The others remember its removal, so a rollback neither
// overlooks it nor undoes the rollout before it.
func TestRollbackOfRemovedHost(t *testing.T) {
	for _, group := range []string{"g", ""} {
		w := newWorld("m1", "m2", "m3", "m4")
		mk := func(n int, value string) *Desired {
			d, _ := cluster(n, value, oneByOne)
			for _, r := range d.Resources {
				r.Group = group
			}
			return d
		}
		for _, d := range []*Desired{mk(4, "1"), mk(4, "2"), mk(3, "2")} {
			mustWalk(t, mustMake(t, d, w, Options{}), w)
		}
		p, ds := planner.Make(context.Background(), mk(3, "2"), w, Options{Rollback: true})
		if !p.Empty() || len(ds) != 1 || !strings.Contains(ds[0].Detail, "m4") || ds.HasErrors() != (group != "") {
			t.Errorf("group %q: %+v, %v", group, p.Summary(), ds)
		}
	}
}
