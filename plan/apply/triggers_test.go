package apply_test

import (
	"context"
	"slices"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
)

// reacting declares a thing on a that reacts to files on a and b. Nothing on a tells whether it
// has reacted.
func reacting(value string) *Desired {
	svc := NewThing("a", "svc", "on")
	svc.Spec = Thing{Name: "svc", Value: "on", OnTrigger: true}
	svc.Triggers = []string{"thing.file"}
	svc.RecordedTriggers = svc.Triggers
	return Declare(NewThing("a", "file", value), NewThing("b", "file", value), svc)
}

func noDebts(t *testing.T, w *FakeWorld) {
	t.Helper()
	for n, l := range w.Lanes {
		if led, err := ledger.Parse(l.Ledger); err != nil || len(led.PendingTriggers) > 0 {
			t.Errorf("the ledger of %s says %v, %v", n, led.PendingTriggers, err)
		}
	}
}

// Wherever a run is killed, the next one makes up for the missing reactions.
func TestReactionsOutliveKilledRuns(t *testing.T) {
	build := func() *FakeWorld {
		w := NewWorld("a", "b")
		MustWalk(t, MustMake(t, reacting("1"), w, Options{}), w)
		noDebts(t, w)
		w.Ops, w.Log = 0, nil
		return w
	}
	full := build()
	MustWalk(t, MustMake(t, reacting("2"), full, Options{}), full)
	for kill := 1; kill <= full.Ops; kill++ {
		w := build()
		w.DieAfter = kill
		apply.Walk(context.Background(), MustMake(t, reacting("2"), w, Options{}), w, apply.Options{})
		w.DieAfter = 0
		for _, l := range w.Lanes {
			l.Held = nil
		}
		MustWalk(t, MustMake(t, reacting("2"), w, Options{}), w)
		last := func(op string) int {
			at := -1
			for i, did := range w.Log {
				if did == op {
					at = i
				}
			}
			return at
		}
		if r := last("a:svc=on"); r < last("a:file=2") || r < last("b:file=2") {
			t.Errorf("killed after %d: no reaction: %v", kill, w.Log)
		}
		if p := MustMake(t, reacting("2"), w, Options{}); !p.NothingToDo() {
			t.Errorf("killed after %d: not settled", kill)
		}
		noDebts(t, w)
	}
}

// A reaction that a run with a target leaves out follows in the next run, whether or not the
// thing existed before.
func TestReactionsThatWereLeftOut(t *testing.T) {
	for _, before := range []string{"", "1"} {
		w := NewWorld("a", "b")
		if before != "" {
			MustWalk(t, MustMake(t, reacting(before), w, Options{}), w)
		} else {
			w.Lanes["a"].Values["svc"] = "on"
		}
		MustWalk(t, MustMake(t, reacting("2"), w, Options{Targets: []string{"thing.file"}}), w)
		w.Log = nil
		p := MustMake(t, reacting("2"), w, Options{})
		for _, it := range p.Items {
			if it.Addr == "thing.svc" && (!it.Change.IsChange() || it.Drift) {
				t.Errorf("%q: %+v, drift %v", before, it.Change, it.Drift)
			}
		}
		MustWalk(t, p, w)
		if !slices.Equal(w.Log, []string{"a:svc=on"}) {
			t.Errorf("%q: did %v", before, w.Log)
		}
		if p := MustMake(t, reacting("2"), w, Options{}); !p.NothingToDo() {
			t.Errorf("%q: not settled", before)
		}
		noDebts(t, w)
	}
}

// Resources that are no longer declared, or have nothing to do, don't owe a reaction.
func TestReactionsThatNobodyNeeds(t *testing.T) {
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, reacting("1"), w, Options{}), w)
	MustWalk(t, MustMake(t, reacting("2"), w, Options{Targets: []string{"thing.file"}}), w)
	without := func() *Desired { return Declare(NewThing("a", "file", "2"), NewThing("b", "file", "2")) }
	MustWalk(t, MustMake(t, without(), w, Options{}), w)
	noDebts(t, w)
	if p := MustMake(t, without(), w, Options{}); !p.NothingToDo() {
		t.Error("not settled")
	}
}

// Taking a change back takes back what had to follow it, and nothing else.
func TestReactionsAndRollback(t *testing.T) {
	mk := func(file, other string) *Desired {
		svc := NewThing("a", "svc", "on")
		svc.Spec = Thing{Name: "svc", Value: "on", OnTrigger: true}
		svc.Triggers = []string{"thing.file@a", "thing.other@a"}
		svc.RecordedTriggers = svc.Triggers
		return Declare(NewThing("a", "file", file), NewThing("a", "other", other), svc)
	}
	w := NewWorld("a")
	MustWalk(t, MustMake(t, mk("1", "1"), w, Options{}), w)
	MustWalk(t, MustMake(t, mk("2", "1"), w, Options{Targets: []string{"thing.file"}}), w)
	MustWalk(t, MustMake(t, mk("2", "2"), w, Options{Targets: []string{"thing.other"}}), w)
	MustWalk(t, back(t, mk("2", "2"), w), w)
	if l, err := ledger.Parse(w.Lanes["a"].Ledger); err != nil ||
		!slices.Equal(l.PendingTriggers["thing.svc@a"], []string{"thing.file@a"}) {
		t.Errorf("the ledger says %v, %v", l.PendingTriggers, err)
	}
}
