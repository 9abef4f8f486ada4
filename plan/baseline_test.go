package plan_test

import (
	"context"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A difference of the baseline is left alone, also once it is owned, until the lane or the
// declaration changes.
func TestBaseline(t *testing.T) {
	w := newWorld("a")
	w.lanes["a"].vals["x"] = "found"
	declare := func(value string, b Baseline) *Desired {
		r := res("a", "x", value)
		r.Baseline = b[r.Key()].Digest
		return desired(r)
	}
	b := mustMake(t, declare("1", nil), w, Options{Baseline: true}).Baseline()
	if len(b) != 1 {
		t.Fatalf("the baseline is %v", b)
	}
	for range 2 {
		p := mustMake(t, declare("1", b), w, Options{})
		if o := p.Outline(); !p.Empty() || o.Left != 1 {
			t.Fatalf("the difference isn't left alone: %+v", o)
		}
		mustWalk(t, p, w)
		if w.lanes["a"].vals["x"] != "found" {
			t.Fatal("taking ownership changed it")
		}
	}
	if p := mustMake(t, declare("1", b), w, Options{}); !p.NothingToDo() {
		t.Error("it isn't owned")
	}
	if mustMake(t, declare("2", b), w, Options{}).Empty() {
		t.Error("another declaration changes nothing")
	}
	w.lanes["a"].vals["x"] = "edited"
	p := mustMake(t, declare("1", b), w, Options{})
	if p.Empty() {
		t.Error("what changed since isn't seen")
	}
	if mustWalk(t, p, w); w.lanes["a"].vals["x"] != "1" {
		t.Errorf("it became %q", w.lanes["a"].vals["x"])
	}
}

// A trigger may be a block: all of it is made as declared when something reacts to it.
func TestBaselineOfBlock(t *testing.T) {
	w := newWorld("a")
	w.lanes["a"].vals["x"], w.lanes["a"].vals["y"] = "found", "1"
	declare := func(y string, b Baseline) *Desired {
		x, reacts := res("a", "x", "1"), res("a", "y", y)
		x.In, reacts.Triggers = []string{"file.block"}, []string{"file.block"}
		x.Baseline = b[x.Key()].Digest
		return desired(x, reacts)
	}
	b := mustMake(t, declare("1", nil), w, Options{Baseline: true}).Baseline()
	if !mustMake(t, declare("1", b), w, Options{}).Empty() {
		t.Fatal("the difference isn't left alone")
	}
	mustWalk(t, mustMake(t, declare("2", b), w, Options{}), w)
	if got := w.lanes["a"].vals["x"]; got != "1" {
		t.Errorf("what it reacts to stayed %q", got)
	}
}

// An object that the baseline leaves alone is owned, but clusterform never changed it. Its
// first change is told so, and the ledger then records that something else was there before.
func TestBaselineFound(t *testing.T) {
	w := newWorld("a")
	w.lanes["a"].vals["x"] = "found"
	var in Input
	declare := func(value string, b Baseline) *Desired {
		r := res("a", "x", value)
		r.Spec, r.Baseline = watched{thing{Name: "x", Value: value}, &in}, b[r.Key()].Digest
		return desired(r)
	}
	b := mustMake(t, declare("1", nil), w, Options{Baseline: true}).Baseline()
	mustWalk(t, mustMake(t, declare("1", b), w, Options{}), w)
	p := mustMake(t, declare("2", b), w, Options{})
	if !in.Found || p.Items[0].Drift {
		t.Errorf("found: %v, drift: %v", in.Found, p.Items[0].Drift)
	}
	mustWalk(t, p, w)
	l, err := ledger.Parse(w.lanes["a"].ledger)
	if e := l.Owned["thing.x"]; err != nil || e.Left || e.Adopted || !e.Existed {
		t.Errorf("the ledger says %+v, %v", e, err)
	}
	if mustMake(t, declare("3", b), w, Options{}); in.Found {
		t.Error("what was changed counts as found")
	}
}

// watched notes what a thing is told.
type watched struct {
	thing
	in *Input
}

func (s watched) Diff(in Input) Change {
	if in.Owned != nil {
		*s.in = in
	}
	return s.thing.Diff(in)
}

// A run that dies between a change and the reaction to it leaves the reaction to the next one,
// although the baseline has the same difference.
func TestBaselineInterrupted(t *testing.T) {
	for _, owned := range []bool{false, true} {
		w := newWorld("a")
		w.lanes["a"].vals["conf"], w.lanes["a"].vals["service"] = "1", "found"
		declare := func(conf string, b Baseline) *Desired {
			service := res("a", "service", "1")
			service.Triggers, service.Baseline = []string{"thing.conf@a"}, b["thing.service@a"].Digest
			file := res("a", "conf", conf)
			file.Spec = thing{Name: "conf", Value: conf, heavy: true} // a batch of its own
			return desired(file, service)
		}
		b := mustMake(t, declare("1", nil), w, Options{Baseline: true}).Baseline()
		if owned {
			mustWalk(t, mustMake(t, declare("1", b), w, Options{}), w)
		}
		p := mustMake(t, declare("2", b), w, Options{})
		w.dieAfter = w.ops + 2 // the ledger and conf
		if _, ds := apply.Walk(context.Background(), p, w, apply.Options{}); !ds.HasErrors() {
			t.Fatal("the run didn't die")
		}
		if w.dieAfter = 0; w.lanes["a"].vals["conf"] != "2" || w.lanes["a"].vals["service"] != "found" {
			t.Fatalf("the run died elsewhere: %v", w.lanes["a"].vals)
		}
		mustWalk(t, mustMake(t, declare("2", b), w, Options{}), w)
		if got := w.lanes["a"].vals["service"]; got != "1" {
			t.Errorf("owned before: %v: the service stays %q", owned, got)
		}
		w.lanes["a"].vals["service"] = "found"
		if mustMake(t, declare("2", b), w, Options{}).Empty() {
			t.Error("what was changed is left alone when it drifts back")
		}
	}
}
