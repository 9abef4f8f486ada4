package plan_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// cluster is a group of n lanes with a file, a service that restarts with it,
// and a gate.
func cluster(n int, value string, order func([]Member) [][]string) (*Desired, []string) {
	var rs []*Resource
	var lanes []string
	for i := range n {
		l := fmt.Sprint("m", i+1)
		lanes = append(lanes, l)
		file, svc, gate := res(l, "file"+l, value), res(l, "svc"+l, "on"), res(l, "gate"+l, "")
		svc.Spec = thing{Name: "svc" + l, Value: "on", onTrigger: true, Risk: Restart}
		svc.Triggers = []string{file.Key()}
		gate.Spec, gate.Gate, gate.Triggers = thing{Name: l, gate: true}, true, []string{svc.Key()}
		for _, r := range []*Resource{file, svc, gate} {
			r.Group = "g"
			rs = append(rs, r)
		}
	}
	d := desired(rs...)
	d.Groups = []*Group{{Name: "g", Size: n, What: "quorum", Decide: rule(n/2+1, order),
		Serving: func(f Facts) bool {
			for k, v := range f {
				if strings.HasPrefix(k, "svc") && v == "on" {
					return true
				}
			}
			return false
		}}}
	return d, lanes
}

// rule decides on a fixed need and on an order.
func rule(need int, order func([]Member) [][]string) func([]Member, map[string]Facts) Decision {
	return func(ms []Member, _ map[string]Facts) Decision { return Decision{Need: need, Batches: order(ms)} }
}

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

func oneByOne(ms []Member) [][]string {
	none := true
	for _, m := range ms {
		none = none && !m.Serving
	}
	var out [][]string
	for _, m := range ms {
		if none && len(out) == 1 {
			out[0] = append(out[0], m.Lane)
		} else {
			out = append(out, []string{m.Lane})
		}
	}
	return out
}

// For every size up to 7: the first start is in one go, a change goes one by
// one, each gate before the next member, and the timeline never falls below the
// quorum.
func TestRollingChangeKeepsQuorum(t *testing.T) {
	for n := 1; n <= 7; n++ {
		d, lanes := cluster(n, "1", oneByOne)
		w := newWorld(lanes...)
		p := mustMake(t, d, w, Options{})
		if len(p.Timeline) != 1 || len(p.Timeline[0].Lanes) != n {
			t.Fatalf("n=%d: the first start is not one step: %+v", n, p.Timeline)
		}
		mustWalk(t, p, w)
		w.log = nil
		d, _ = cluster(n, "2", oneByOne)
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
		mustWalk(t, p, w)
		for i, l := range lanes {
			want := fmt.Sprintf("[%s:file%s=2 %s:svc%s=on %s:gate:%s=passed]", l, l, l, l, l, l)
			if got := fmt.Sprint(w.log[3*i : 3*i+3]); got != want {
				t.Fatalf("n=%d: did %v, want %v", n, got, want)
			}
		}
	}
}

func TestRolloutThatWouldLoseTheQuorumIsRefused(t *testing.T) {
	d, lanes := cluster(5, "1", allAtOnce)
	w := newWorld(lanes...)
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	d, _ = cluster(5, "2", allAtOnce) // no order: all at once
	_, ds := planner.Make(context.Background(), d, w, Options{})
	if len(ds) != 1 || ds[0].Kind != diag.Refused || !strings.Contains(ds[0].Detail, "leaves 0 of 5 serving") {
		t.Fatalf("%v", ds)
	}
}

// A gate that fails stops the rollout: the members after it are untouched.
func TestFailedGateStopsTheRollout(t *testing.T) {
	d, lanes := cluster(3, "1", oneByOne)
	w := newWorld(lanes...)
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	d, _ = cluster(3, "2", oneByOne)
	for _, r := range d.Resources {
		if r.Gate && r.Lane == "m2" {
			r.Spec = thing{Name: "m2", gate: true, fail: true}
		}
	}
	r, ds := apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w, apply.Options{})
	if !ds.HasErrors() || r.Skipped != 3 {
		t.Fatalf("%+v %v", r, ds)
	}
	// m2 was taken back, but its gate still fails: the diagnostic says so.
	if w.lanes["m3"].vals["filem3"] != "1" || w.lanes["m2"].vals["filem2"] != "1" || w.lanes["m1"].vals["filem1"] != "2" {
		t.Errorf("m1 %v, m2 %v, m3 %v", w.lanes["m1"].vals, w.lanes["m2"].vals, w.lanes["m3"].vals)
	}
	if !strings.Contains(ds[0].Detail, "it isn't healthy") {
		t.Errorf("%v", ds)
	}
}

// With one of three down already, no other may be disturbed.
func TestLostMemberCounts(t *testing.T) {
	d, lanes := cluster(3, "1", oneByOne)
	w := newWorld(lanes...)
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	w.down["m1"] = true
	d, _ = cluster(3, "2", oneByOne)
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
	d.Resources = append(d.Resources, res("m3", "other", "1"))
	only := Options{Targets: []string{"thing.gatem2", "thing.other"}, AllowUnreachable: true}
	if _, ds = planner.Make(context.Background(), d, w, only); !ds.HasErrors() || ds[len(ds)-1].Kind != diag.Refused {
		t.Errorf("-target overlooks a member that is lost: %v", ds)
	}
	// A member that is left out may be down if the others are enough.
	five, lanes := cluster(5, "1", oneByOne)
	v := newWorld(lanes...)
	mustWalk(t, mustMake(t, five, v, Options{}), v)
	v.down["m5"] = true
	five, _ = cluster(5, "2", oneByOne)
	p, ds := planner.Make(context.Background(), five, v, Options{Limit: []string{"!m5"}})
	if ds.HasErrors() || len(ds) != 1 || !strings.Contains(ds[0].Detail, "m5 is left out of this plan") || p.Timeline[0].Groups[0].Serving != 3 {
		t.Errorf("%v", ds)
	}
	w.down["m1"] = false
	for _, o := range []Options{{Limit: []string{"m2"}}, only} {
		p := mustMake(t, d, w, o)
		if g := p.Timeline[0].Groups; len(g) != 1 || g[0].Serving != 2 || fmt.Sprint(g[0].Down) != "[m2]" {
			t.Errorf("%+v: %+v", o, g)
		}
	}
}

// A member whose service fails to come up with its new file is put back: the old
// file, the old ledger entry, and the rollout stops there.
func TestFailedMemberIsPutBack(t *testing.T) {
	d, lanes := cluster(3, "1", oneByOne)
	w := newWorld(lanes...)
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	before, _ := ledger.Parse(w.lanes["m1"].ledger)
	before.Last = nil // the next rollout begins with dropping it
	d, _ = cluster(3, "2", oneByOne)
	for _, r := range d.Resources {
		if r.Addr == "thing.svcm1" {
			r.Spec = thing{Name: "svcm1", Value: "on", onTrigger: true, Risk: Restart, fail: true}
		}
	}
	r, ds := apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w, apply.Options{})
	if fmt.Sprint(r.PutBack) != "[m1]" || !strings.Contains(ds[0].Detail, "m1 was restored to its last working configuration") {
		t.Fatalf("%+v %v", r, ds)
	}
	if w.lanes["m1"].vals["filem1"] != "1" || w.lanes["m2"].vals["filem2"] != "1" {
		t.Errorf("m1 %v", w.lanes["m1"].vals)
	}
	after, _ := ledger.Parse(w.lanes["m1"].ledger)
	if after.Last == nil || len(after.Last.Changed) > 0 || !after.Unsettled {
		t.Errorf("the rollout that failed: %+v", after.Last)
	}
	if r := after.History[len(after.History)-1]; r.Outcome != ledger.Failed || !r.Restored || r.Changes[0].Outcome != ledger.Failed {
		t.Errorf("its record: %+v", r)
	}
	if after.Last, after.Unsettled, after.History = nil, false, before.History; string(after.Bytes()) != string(before.Bytes()) {
		t.Errorf("ledger: %s", w.lanes["m1"].ledger)
	}
}

// A member isn't restored if the way back is unsafe. If only a part of it can't be had, the rest
// returns, the message says so, and the ledger still knows that the rollout changed that part.
func TestRefusedRestore(t *testing.T) {
	for _, unsafe := range []bool{true, false} {
		mk := func(value string) *Desired {
			d, _ := cluster(3, value, oneByOne)
			other := res("m1", "other", value)
			other.Group, other.Spec = "g", unrestorable{other.Spec.(thing), unsafe}
			for _, r := range d.Resources {
				if r.Addr == "thing.svcm1" {
					r.Spec = thing{Name: "svcm1", Value: "on", onTrigger: true, Risk: Restart, fail: value == "2"}
				}
			}
			d.Resources = append(d.Resources, other)
			return d
		}
		w := newWorld("m1", "m2", "m3")
		mustWalk(t, mustMake(t, mk("1"), w, Options{}), w)
		r, ds := apply.Walk(context.Background(), mustMake(t, mk("2"), w, Options{}), w, apply.Options{})
		after, _ := ledger.Parse(w.lanes["m1"].ledger)
		file, text := "1", "m1 was restored"
		if unsafe {
			file, text = "2", "m1 wasn't restored"
		}
		_, changed := after.Last.Changed["thing.other"]
		if got := w.lanes["m1"].vals; got["filem1"] != file || got["other"] != "2" || !changed || len(r.PutBack) > 0 == unsafe {
			t.Errorf("unsafe: %v: m1 has %v, and its ledger %+v", unsafe, got, after.Last)
		}
		if !strings.Contains(ds[0].Detail, text) || !strings.Contains(ds[0].Detail, "Its copy is gone.") {
			t.Errorf("unsafe: %v: %v", unsafe, ds)
		}
	}
}

// unrestorable is a thing whose way back has a problem.
type unrestorable struct {
	thing
	unsafe bool
}

func (u unrestorable) Return(Snapshot) Spec {
	return copyGone{unsafe: u.unsafe}
}

type copyGone struct {
	gone
	unsafe bool
}

func (c copyGone) Diff(Input) Change {
	return Change{Action: None, Problem: "Its copy is gone.", Unsafe: c.unsafe}
}

// A member that stays out of service after its restore is restored again when the next attempt
// fails too.
func TestRestoredTwice(t *testing.T) {
	w := newWorld("m1", "m2", "m3")
	for _, value := range []string{"1", "2", "3"} {
		d, _ := cluster(3, value, oneByOne)
		for _, r := range d.Resources {
			if r.Addr == "thing.svcm1" {
				r.Spec = thing{Name: "svcm1", Value: "on", onTrigger: true, Risk: Restart, fail: value != "1"}
			}
		}
		r, ds := apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w,
			apply.Options{Holder: Holder{Run: value}})
		if got := w.lanes["m1"].vals["filem1"]; got != "1" || (len(r.PutBack) == 1) != (value != "1") {
			t.Fatalf("%s: m1 has %s: %v", value, got, ds)
		}
		if value == "2" {
			w.lanes["m1"].vals["svcm1"] = "drained"
		}
	}
}

// A member that was down before its change gets its previous files too.
func TestStoppedMemberIsRestored(t *testing.T) {
	d, lanes := cluster(3, "1", oneByOne)
	w := newWorld(lanes...)
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	w.lanes["m1"].vals["svcm1"] = "off"
	d, _ = cluster(3, "2", oneByOne)
	for _, r := range d.Resources {
		if r.Addr == "thing.svcm1" {
			r.Spec = thing{Name: "svcm1", Value: "on", onTrigger: true, Risk: Restart, fail: true}
		}
	}
	r, ds := apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w,
		apply.Options{Holder: Holder{Run: "two"}})
	if got := w.lanes["m1"].vals["filem1"]; got != "1" || len(r.PutBack) != 1 {
		t.Errorf("m1 has %s: %v", got, ds)
	}
}

// A file that was edited by hand and repaired without a restart never was in use.
func TestRepairedFileIsTheWorkingState(t *testing.T) {
	w := newWorld("m1", "m2", "m3")
	run := func(name, value, fails string) {
		d, _ := cluster(3, value, oneByOne)
		for _, r := range d.Resources {
			switch {
			case r.Addr == Addr("thing."+fails):
				r.Spec = thing{Name: fails, Value: "on", onTrigger: true, Risk: Restart, fail: true}
			case r.Addr == "thing.svcm1" && name == "repair":
				r.Triggers = nil
			}
		}
		_, ds := apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w,
			apply.Options{Holder: Holder{Run: name}})
		if ds.HasErrors() != (fails != "") {
			t.Fatalf("%s: %v", name, ds)
		}
	}
	run("first", "1", "")
	w.lanes["m1"].vals["filem1"], w.lanes["m3"].vals["filem3"] = "edited", "edited"
	run("repair", "1", "svcm3")
	run("break", "2", "svcm1")
	if got := w.lanes["m1"].vals["filem1"]; got != "1" {
		t.Errorf("m1 was restored to %q", got)
	}
}

// After a change that is Final, a member whose gate fails isn't restored.
func TestNoWayBack(t *testing.T) {
	for _, final := range []bool{false, true} {
		d, lanes := cluster(3, "1", oneByOne)
		w := newWorld(lanes...)
		mustWalk(t, mustMake(t, d, w, Options{}), w)
		d, _ = cluster(3, "2", oneByOne)
		for _, r := range d.Resources {
			if r.Addr == "thing.svcm1" {
				r.Spec = thing{Name: "svcm1", Value: "on", onTrigger: true, Risk: Restart, fail: true, final: final}
			}
		}
		r, ds := apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w, apply.Options{})
		want, text := "1", "m1 was restored"
		if final {
			want, text = "2", "m1 wasn't restored"
		}
		if w.lanes["m1"].vals["filem1"] != want || len(r.PutBack) > 0 == final || !strings.Contains(ds[0].Detail, text) {
			t.Errorf("final %v: m1 has %v: %v", final, w.lanes["m1"].vals, ds)
		}
	}
}

// A run that was killed and the one that goes on are one rollout: a member that fails
// in the second returns to the last state in which it served, wherever the first ended.
func TestResumedMemberIsPutBack(t *testing.T) {
	mk := func(value string, fail bool) *Desired {
		d, _ := cluster(3, value, oneByOne)
		for _, r := range d.Resources {
			if r.Addr == "thing.svcm1" {
				r.RecordedTriggers = r.Triggers
				r.Spec = thing{Name: "svcm1", Value: "on", onTrigger: true, Risk: Restart, fail: fail}
			}
		}
		return d
	}
	for _, next := range []string{"2", "3"} {
		for kill := range 16 {
			w := newWorld("m1", "m2", "m3")
			mustWalk(t, mustMake(t, mk("1", false), w, Options{}), w)
			before, _ := ledger.Parse(w.lanes["m1"].ledger)
			w.dieAfter = w.ops + kill
			apply.Walk(context.Background(), mustMake(t, mk("2", false), w, Options{}), w,
				apply.Options{Holder: Holder{Run: "two"}})
			w.dieAfter = 0
			for _, l := range w.lanes {
				l.held = nil
			}
			// After every other kill, m1 no longer serves. If it does, and was restarted with its
			// new file, it stays so, whether or not the killed run could write that down.
			good := "1"
			if m1 := w.lanes["m1"]; kill%2 == 1 && m1.vals["filem1"] == "2" {
				m1.vals["svcm1"] = "off"
			} else if m1.started["svcm1"] > 1 {
				good = "2"
				before, _ = ledger.Parse(m1.ledger)
			}
			r, ds := apply.Walk(context.Background(), mustMake(t, mk(next, true), w, Options{}), w,
				apply.Options{Holder: Holder{Run: "three"}})
			if !ds.HasErrors() || next == good && w.lanes["m1"].vals["filem1"] == good {
				continue // nothing was left to change there
			}
			if got := w.lanes["m1"].vals["filem1"]; got != good || fmt.Sprint(r.PutBack) != "[m1]" || w.lanes["m1"].vals["svcm1"] != "on" {
				t.Errorf("killed after %d, then %s: m1 has %v, put back: %v", kill, next, w.lanes["m1"].vals, r.PutBack)
			}
			after, _ := ledger.Parse(w.lanes["m1"].ledger)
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
		d, _ := cluster(3, value, oneByOne)
		for _, r := range d.Resources {
			if slices.Contains(fails, r.Lane) && strings.HasPrefix(string(r.Addr), "thing.svc") {
				r.Spec = thing{Name: "svc" + r.Lane, Value: "on", onTrigger: true, Risk: Restart, fail: true}
			}
		}
		return d
	}
	for kill := range 12 {
		w := newWorld("m1", "m2", "m3")
		run := func(name string, d *Desired) (*apply.Result, diag.List) {
			return apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w,
				apply.Options{Holder: Holder{Run: name}})
		}
		run("one", mk("1"))
		run("two", mk("2", "m3")) // m1 and m2 end well, m3 is put back: the rollout goes on
		good, _ := ledger.Parse(w.lanes["m1"].ledger)
		if kill > 0 {
			w.dieAfter = w.ops + kill
			run("three", mk("3"))
			w.dieAfter = 0
			for _, l := range w.lanes {
				l.held = nil
			}
		}
		want := "2"
		if w.lanes["m1"].started["svcm1"] > 2 {
			want = "3" // the third run had restarted it
		}
		r, ds := run("four", mk("4", "m1"))
		if got := w.lanes["m1"].vals["filem1"]; !ds.HasErrors() || got != want || fmt.Sprint(r.PutBack) != "[m1]" {
			t.Errorf("killed after %d: m1 has %q, want %q, put back: %v", kill, got, want, r.PutBack)
		}
		after, _ := ledger.Parse(w.lanes["m1"].ledger)
		if got, want := fmt.Sprint(after.Owned), fmt.Sprint(good.Owned); kill == 0 && got != want {
			t.Errorf("owned\n%s\nwas\n%s", got, want)
		}
		mustWalk(t, back(t, mk("4"), w), w)
		if got := w.lanes["m1"].vals["filem1"]; got != "1" {
			t.Errorf("killed after %d: the rollback gives m1 %q", kill, got)
		}
	}
}

// The message about a restored member says which others have changed.
func TestPutBackTellsOfTheOthers(t *testing.T) {
	for lane, want := range map[string]string{
		"m1": "m1 was restored to its last working configuration and runs again; the other members of g were not changed.",
		"m3": "m3 was restored to its last working configuration and runs again; what was changed on m1, m2 stays.",
	} {
		d, lanes := cluster(4, "1", oneByOne)
		w := newWorld(lanes...)
		mustWalk(t, mustMake(t, d, w, Options{}), w)
		d, _ = cluster(4, "2", oneByOne)
		for _, r := range d.Resources {
			if r.Addr == Addr("thing.svc"+lane) {
				r.Spec = thing{Name: "svc" + lane, Value: "on", onTrigger: true, Risk: Restart, fail: true}
			}
		}
		if _, ds := apply.Walk(context.Background(), mustMake(t, d, w, Options{}), w,
			apply.Options{}); !strings.Contains(ds[0].Detail, want) {
			t.Errorf("%s fails: %v", lane, ds)
		}
	}
}
