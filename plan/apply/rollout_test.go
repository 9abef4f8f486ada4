package apply_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// amend changes what the rules of a group decide.
func amend(g *Group, change func([]Member, *Decision)) {
	decide := g.Decide
	g.Decide = func(ms []Member, lanes map[string]Facts) Decision {
		d := decide(ms, lanes)
		change(ms, &d)
		return d
	}
}

func allAtOnce(ms []Member) [][]string {
	var all []string
	for _, m := range ms {
		all = append(all, m.Lane)
	}
	return [][]string{all}
}

// For every size up to 7: the first start is in one go, a change goes one by
// one, each gate before the next member, and the timeline never falls below the
// quorum.
func TestRollingChangeKeepsQuorum(t *testing.T) {
	for n := 1; n <= 7; n++ {
		d, lanes := Quorum(n, "1", OneByOne)
		w := NewWorld(lanes...)
		p := MustMake(t, d, w, Options{})
		if len(p.Timeline) != 1 || len(p.Timeline[0].Lanes) != n {
			t.Fatalf("n=%d: the first start is not one step: %+v", n, p.Timeline)
		}
		MustWalk(t, p, w)
		w.Log = nil
		d, _ = Quorum(n, "2", OneByOne)
		p, ds := planner.Make(context.Background(), d, w, Options{})
		if n < 3 && (len(ds) != n || ds[0].Severity != diag.Warning) { // no member can be missed
			t.Fatalf("n=%d: nobody was told that the group is down meanwhile: %v", n, ds)
		}
		if ds.HasErrors() {
			t.Fatalf("n=%d: %v", n, ds)
		}
		if len(p.Timeline) != n {
			t.Fatalf("n=%d: %d steps", n, len(p.Timeline))
		}
		for _, s := range p.Timeline {
			if g := s.Groups[0]; len(g.Down) != 1 || g.Serving != n-1 {
				t.Fatalf("n=%d: %+v", n, s)
			}
		}
		MustWalk(t, p, w)
		for i, l := range lanes {
			want := fmt.Sprintf("[%s:file%s=2 %s:svc%s=on %s:gate:%s=passed]", l, l, l, l, l, l)
			if got := fmt.Sprint(w.Log[3*i : 3*i+3]); got != want {
				t.Fatalf("n=%d: did %v, want %v", n, got, want)
			}
		}
	}
}

func TestRolloutThatWouldLoseTheQuorumIsRefused(t *testing.T) {
	d, lanes := Quorum(5, "1", allAtOnce)
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	d, _ = Quorum(5, "2", allAtOnce) // no order: all at once
	_, ds := planner.Make(context.Background(), d, w, Options{})
	if len(ds) != 1 || ds[0].Kind != diag.Refused || !strings.Contains(ds[0].Detail, "leaves 0 of 5 serving") {
		t.Fatalf("%v", ds)
	}
}

// A gate that fails stops the rollout: the members after it are untouched.
func TestFailedGateStopsTheRollout(t *testing.T) {
	d, lanes := Quorum(3, "1", OneByOne)
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	d, _ = Quorum(3, "2", OneByOne)
	for _, r := range d.Resources {
		if r.Gate && r.Lane == "m2" {
			r.Spec = Thing{Name: "m2", Gate: true, Fail: true}
		}
	}
	r, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w, apply.Options{})
	if !ds.HasErrors() || r.Skipped != 3 {
		t.Fatalf("%+v %v", r, ds)
	}
	// m2 was taken back, but its gate still fails: the diagnostic says so.
	if w.Lanes["m3"].Values["filem3"] != "1" || w.Lanes["m2"].Values["filem2"] != "1" || w.Lanes["m1"].Values["filem1"] != "2" {
		t.Errorf("m1 %v, m2 %v, m3 %v", w.Lanes["m1"].Values, w.Lanes["m2"].Values, w.Lanes["m3"].Values)
	}
	if !strings.Contains(ds[0].Detail, "it isn't healthy") {
		t.Errorf("%v", ds)
	}
}

// With one of three down already, no other may be disturbed.
func TestLostMemberCounts(t *testing.T) {
	d, lanes := Quorum(3, "1", OneByOne)
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	w.Down["m1"] = true
	d, _ = Quorum(3, "2", OneByOne)
	_, ds := planner.Make(context.Background(), d, w, Options{AllowUnreachable: true})
	refused := false
	for _, x := range ds {
		refused = refused || x.Kind == diag.Refused
	}
	if !refused {
		t.Fatalf("not refused: %v", ds)
	}
	// With -limit and -target the other members still count, even if a plan reads something
	// else.
	d.Resources = append(d.Resources, NewThing("m3", "other", "1"))
	only := Options{Targets: []string{"thing.gatem2", "thing.other"}, AllowUnreachable: true}
	if _, ds = planner.Make(context.Background(), d, w, only); !ds.HasErrors() || ds[len(ds)-1].Kind != diag.Refused {
		t.Errorf("-target overlooks a member that is lost: %v", ds)
	}
	// A member that is left out may be down if the others are enough.
	five, lanes := Quorum(5, "1", OneByOne)
	v := NewWorld(lanes...)
	MustWalk(t, MustMake(t, five, v, Options{}), v)
	v.Down["m5"] = true
	five, _ = Quorum(5, "2", OneByOne)
	p, ds := planner.Make(context.Background(), five, v, Options{Limit: []string{"!m5"}})
	if ds.HasErrors() || len(ds) != 1 || !strings.Contains(ds[0].Detail, "m5 is left out of this plan") || p.Timeline[0].Groups[0].Serving != 3 {
		t.Errorf("%v", ds)
	}
	w.Down["m1"] = false
	for _, o := range []Options{{Limit: []string{"m2"}}, only} {
		p := MustMake(t, d, w, o)
		if g := p.Timeline[0].Groups; len(g) != 1 || g[0].Serving != 2 || fmt.Sprint(g[0].Down) != "[m2]" {
			t.Errorf("%+v: %+v", o, g)
		}
	}
}

// A member whose service fails to come up with its new file is put back: the old
// file, the old ledger entry, and the rollout stops there.
func TestFailedMemberIsPutBack(t *testing.T) {
	d, lanes := Quorum(3, "1", OneByOne)
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	before, _ := ledger.Parse(w.Lanes["m1"].Ledger)
	before.Last = nil // the next rollout begins with dropping it
	d, _ = Quorum(3, "2", OneByOne)
	for _, r := range d.Resources {
		if r.Addr == "thing.svcm1" {
			r.Spec = Thing{Name: "svcm1", Value: "on", OnTrigger: true, Risk: Restart, Fail: true}
		}
	}
	r, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w, apply.Options{})
	if fmt.Sprint(r.PutBack) != "[m1]" || !strings.Contains(ds[0].Detail, "m1 was restored to its last working configuration") {
		t.Fatalf("%+v %v", r, ds)
	}
	if w.Lanes["m1"].Values["filem1"] != "1" || w.Lanes["m2"].Values["filem2"] != "1" {
		t.Errorf("m1 %v", w.Lanes["m1"].Values)
	}
	after, _ := ledger.Parse(w.Lanes["m1"].Ledger)
	if after.Last == nil || len(after.Last.Changed) > 0 || !after.Unsettled {
		t.Errorf("the rollout that failed: %+v", after.Last)
	}
	if r := after.History[len(after.History)-1]; r.Outcome != ledger.Failed || !r.Restored || r.Changes[0].Outcome != ledger.Failed {
		t.Errorf("its record: %+v", r)
	}
	if after.Last, after.Unsettled, after.History = nil, false, before.History; string(after.Bytes()) != string(before.Bytes()) {
		t.Errorf("ledger: %s", w.Lanes["m1"].Ledger)
	}
}

// A member isn't restored if the way back is unsafe. If only a part of it can't be had, the rest
// returns, the message says so, and the ledger still knows that the rollout changed that part.
func TestRefusedRestore(t *testing.T) {
	for _, unsafe := range []bool{true, false} {
		mk := func(value string) *Desired {
			d, _ := Quorum(3, value, OneByOne)
			other := NewThing("m1", "other", value)
			other.Group, other.Spec = "g", unrestorable{other.Spec.(Thing), unsafe}
			for _, r := range d.Resources {
				if r.Addr == "thing.svcm1" {
					r.Spec = Thing{Name: "svcm1", Value: "on", OnTrigger: true, Risk: Restart, Fail: value == "2"}
				}
			}
			d.Resources = append(d.Resources, other)
			return d
		}
		w := NewWorld("m1", "m2", "m3")
		MustWalk(t, MustMake(t, mk("1"), w, Options{}), w)
		r, ds := apply.Walk(context.Background(), MustMake(t, mk("2"), w, Options{}), w, apply.Options{})
		after, _ := ledger.Parse(w.Lanes["m1"].Ledger)
		file, text := "1", "m1 was restored"
		if unsafe {
			file, text = "2", "m1 wasn't restored"
		}
		_, changed := after.Last.Changed["thing.other"]
		if got := w.Lanes["m1"].Values; got["filem1"] != file || got["other"] != "2" || !changed || len(r.PutBack) > 0 == unsafe {
			t.Errorf("unsafe: %v: m1 has %v, and its ledger %+v", unsafe, got, after.Last)
		}
		if !strings.Contains(ds[0].Detail, text) || !strings.Contains(ds[0].Detail, "Its copy is gone.") {
			t.Errorf("unsafe: %v: %v", unsafe, ds)
		}
	}
}

// unrestorable is a thing whose way back has a problem.
type unrestorable struct {
	Thing
	unsafe bool
}

func (u unrestorable) Return(Snapshot) Spec {
	return copyGone{unsafe: u.unsafe}
}

type copyGone struct {
	Gone
	unsafe bool
}

func (c copyGone) Diff(Input) Change {
	return Change{Action: None, Refusal: &Refusal{Problem: "Its copy is gone.", Unsafe: c.unsafe}}
}

// A member that stays out of service after its restore is restored again when the next attempt
// fails too.
func TestRestoredTwice(t *testing.T) {
	w := NewWorld("m1", "m2", "m3")
	for _, value := range []string{"1", "2", "3"} {
		d, _ := Quorum(3, value, OneByOne)
		for _, r := range d.Resources {
			if r.Addr == "thing.svcm1" {
				r.Spec = Thing{Name: "svcm1", Value: "on", OnTrigger: true, Risk: Restart, Fail: value != "1"}
			}
		}
		r, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w,
			apply.Options{Holder: Holder{Run: value}})
		if got := w.Lanes["m1"].Values["filem1"]; got != "1" || (len(r.PutBack) == 1) != (value != "1") {
			t.Fatalf("%s: m1 has %s: %v", value, got, ds)
		}
		if value == "2" {
			w.Lanes["m1"].Values["svcm1"] = "drained"
		}
	}
}

// A member that was down before its change gets its previous files too.
func TestStoppedMemberIsRestored(t *testing.T) {
	d, lanes := Quorum(3, "1", OneByOne)
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	w.Lanes["m1"].Values["svcm1"] = "off"
	d, _ = Quorum(3, "2", OneByOne)
	for _, r := range d.Resources {
		if r.Addr == "thing.svcm1" {
			r.Spec = Thing{Name: "svcm1", Value: "on", OnTrigger: true, Risk: Restart, Fail: true}
		}
	}
	r, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w,
		apply.Options{Holder: Holder{Run: "two"}})
	if got := w.Lanes["m1"].Values["filem1"]; got != "1" || len(r.PutBack) != 1 {
		t.Errorf("m1 has %s: %v", got, ds)
	}
}

// A file that was edited by hand and repaired without a restart never was in use.
func TestRepairedFileIsTheWorkingState(t *testing.T) {
	w := NewWorld("m1", "m2", "m3")
	run := func(name, value, fails string) {
		d, _ := Quorum(3, value, OneByOne)
		for _, r := range d.Resources {
			switch {
			case r.Addr == Addr("thing."+fails):
				r.Spec = Thing{Name: fails, Value: "on", OnTrigger: true, Risk: Restart, Fail: true}
			case r.Addr == "thing.svcm1" && name == "repair":
				r.Triggers = nil
			}
		}
		_, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w,
			apply.Options{Holder: Holder{Run: name}})
		if ds.HasErrors() != (fails != "") {
			t.Fatalf("%s: %v", name, ds)
		}
	}
	run("first", "1", "")
	w.Lanes["m1"].Values["filem1"], w.Lanes["m3"].Values["filem3"] = "edited", "edited"
	run("repair", "1", "svcm3")
	run("break", "2", "svcm1")
	if got := w.Lanes["m1"].Values["filem1"]; got != "1" {
		t.Errorf("m1 was restored to %q", got)
	}
}

// After a change that is Final, a member whose gate fails isn't restored.
func TestNoWayBack(t *testing.T) {
	for _, final := range []bool{false, true} {
		d, lanes := Quorum(3, "1", OneByOne)
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		d, _ = Quorum(3, "2", OneByOne)
		for _, r := range d.Resources {
			if r.Addr == "thing.svcm1" {
				r.Spec = Thing{Name: "svcm1", Value: "on", OnTrigger: true, Risk: Restart, Fail: true, Final: final}
			}
		}
		r, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w, apply.Options{})
		want, text := "1", "m1 was restored"
		if final {
			want, text = "2", "m1 wasn't restored"
		}
		if w.Lanes["m1"].Values["filem1"] != want || len(r.PutBack) > 0 == final || !strings.Contains(ds[0].Detail, text) {
			t.Errorf("final %v: m1 has %v: %v", final, w.Lanes["m1"].Values, ds)
		}
	}
}

// A run that was killed and the one that goes on are one rollout: a member that fails
// in the second returns to the last state in which it served, wherever the first ended.
func TestResumedMemberIsPutBack(t *testing.T) {
	mk := func(value string, fail bool) *Desired {
		d, _ := Quorum(3, value, OneByOne)
		for _, r := range d.Resources {
			if r.Addr == "thing.svcm1" {
				r.RecordedTriggers = r.Triggers
				r.Spec = Thing{Name: "svcm1", Value: "on", OnTrigger: true, Risk: Restart, Fail: fail}
			}
		}
		return d
	}
	for _, next := range []string{"2", "3"} {
		for kill := range 16 {
			w := NewWorld("m1", "m2", "m3")
			MustWalk(t, MustMake(t, mk("1", false), w, Options{}), w)
			before, _ := ledger.Parse(w.Lanes["m1"].Ledger)
			w.DieAfter = w.Ops + kill
			apply.Walk(context.Background(), MustMake(t, mk("2", false), w, Options{}), w,
				apply.Options{Holder: Holder{Run: "two"}})
			w.DieAfter = 0
			for _, l := range w.Lanes {
				l.Held = nil
			}
			// After every other kill, m1 no longer serves. If it does, and was restarted with its
			// new file, it stays so, whether or not the killed run could write that down.
			good := "1"
			if m1 := w.Lanes["m1"]; kill%2 == 1 && m1.Values["filem1"] == "2" {
				m1.Values["svcm1"] = "off"
			} else if m1.Started["svcm1"] > 1 {
				good = "2"
				before, _ = ledger.Parse(m1.Ledger)
			}
			r, ds := apply.Walk(context.Background(), MustMake(t, mk(next, true), w, Options{}), w,
				apply.Options{Holder: Holder{Run: "three"}})
			if !ds.HasErrors() || next == good && w.Lanes["m1"].Values["filem1"] == good {
				continue // nothing was left to change there
			}
			if got := w.Lanes["m1"].Values["filem1"]; got != good || fmt.Sprint(r.PutBack) != "[m1]" || w.Lanes["m1"].Values["svcm1"] != "on" {
				t.Errorf("killed after %d, then %s: m1 has %v, put back: %v", kill, next, w.Lanes["m1"].Values, r.PutBack)
			}
			after, _ := ledger.Parse(w.Lanes["m1"].Ledger)
			if got, want := fmt.Sprint(after.Owned), fmt.Sprint(before.Owned); got != want {
				t.Errorf("killed after %d, then %s: owned\n%s\nwas\n%s", kill, next, got, want)
			}
		}
	}
}

// If an earlier run of the rollout ended well on a member, that is the member's last good
// state, even if the next run was killed and the member failed only in a third one.
func TestMemberGoesBackToTheBeginOfItsStep(t *testing.T) {
	mk := func(value string, fails ...string) *Desired {
		d, _ := Quorum(3, value, OneByOne)
		for _, r := range d.Resources {
			if slices.Contains(fails, r.Lane) && strings.HasPrefix(string(r.Addr), "thing.svc") {
				r.Spec = Thing{Name: "svc" + r.Lane, Value: "on", OnTrigger: true, Risk: Restart, Fail: true}
			}
		}
		return d
	}
	for kill := range 12 {
		w := NewWorld("m1", "m2", "m3")
		run := func(name string, d *Desired) (*apply.Result, diag.List) {
			return apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w,
				apply.Options{Holder: Holder{Run: name}})
		}
		run("one", mk("1"))
		run("two", mk("2", "m3")) // m1 and m2 end well, m3 is put back: the rollout goes on
		good, _ := ledger.Parse(w.Lanes["m1"].Ledger)
		if kill > 0 {
			w.DieAfter = w.Ops + kill
			run("three", mk("3"))
			w.DieAfter = 0
			for _, l := range w.Lanes {
				l.Held = nil
			}
		}
		want := "2"
		if w.Lanes["m1"].Started["svcm1"] > 2 {
			want = "3" // the third run had restarted it
		}
		r, ds := run("four", mk("4", "m1"))
		if got := w.Lanes["m1"].Values["filem1"]; !ds.HasErrors() || got != want || fmt.Sprint(r.PutBack) != "[m1]" {
			t.Errorf("killed after %d: m1 has %q, want %q, put back: %v", kill, got, want, r.PutBack)
		}
		after, _ := ledger.Parse(w.Lanes["m1"].Ledger)
		if got, want := fmt.Sprint(after.Owned), fmt.Sprint(good.Owned); kill == 0 && got != want {
			t.Errorf("owned\n%s\nwas\n%s", got, want)
		}
		MustWalk(t, back(t, mk("4"), w), w)
		if got := w.Lanes["m1"].Values["filem1"]; got != "1" {
			t.Errorf("killed after %d: the rollback gives m1 %q", kill, got)
		}
	}
}

// The message about a restored member says which others have changed.
func TestPutBackTellsOfTheOthers(t *testing.T) {
	for lane, want := range map[string]string{
		"m1": "m1 was restored to its last working configuration and runs again.\nThe other members of g were not changed.",
		"m3": "m3 was restored to its last working configuration and runs again.\n" +
			"The change stays on m1, m2. To undo it, run clusterform apply -rollback.",
	} {
		d, lanes := Quorum(4, "1", OneByOne)
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		d, _ = Quorum(4, "2", OneByOne)
		for _, r := range d.Resources {
			if r.Addr == Addr("thing.svc"+lane) {
				r.Spec = Thing{Name: "svc" + lane, Value: "on", OnTrigger: true, Risk: Restart, Fail: true}
			}
		}
		if _, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w,
			apply.Options{}); !strings.Contains(ds[0].Detail, want) {
			t.Errorf("%s fails: %v", lane, ds)
		}
	}
}
