package plan_test

import (
	"context"
	"slices"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
)

// reacting declares a thing on a that reacts to files on a and b. Nothing on a tells whether it
// has reacted.
func reacting(value string) *Desired {
	svc := res("a", "svc", "on")
	svc.Spec = thing{Name: "svc", Value: "on", onTrigger: true}
	svc.Triggers = []string{"thing.file"}
	svc.RecordedTriggers = svc.Triggers
	return desired(res("a", "file", value), res("b", "file", value), svc)
}

func noDebts(t *testing.T, w *fakeWorld) {
	t.Helper()
	for n, l := range w.lanes {
		if led, err := ledger.Parse(l.ledger); err != nil || len(led.PendingTriggers) > 0 {
			t.Errorf("the ledger of %s says %v, %v", n, led.PendingTriggers, err)
		}
	}
}

// Wherever a run is killed, the next one makes up for the missing reactions.
func TestReactionsOutliveKilledRuns(t *testing.T) {
	build := func() *fakeWorld {
		w := newWorld("a", "b")
		mustWalk(t, mustMake(t, reacting("1"), w, Options{}), w)
		noDebts(t, w)
		w.ops, w.log = 0, nil
		return w
	}
	full := build()
	mustWalk(t, mustMake(t, reacting("2"), full, Options{}), full)
	for kill := 1; kill <= full.ops; kill++ {
		w := build()
		w.dieAfter = kill
		apply.Walk(context.Background(), mustMake(t, reacting("2"), w, Options{}), w, apply.Options{})
		w.dieAfter = 0
		for _, l := range w.lanes {
			l.held = nil
		}
		mustWalk(t, mustMake(t, reacting("2"), w, Options{}), w)
		last := func(op string) int {
			at := -1
			for i, did := range w.log {
				if did == op {
					at = i
				}
			}
			return at
		}
		if r := last("a:svc=on"); r < last("a:file=2") || r < last("b:file=2") {
			t.Errorf("killed after %d: no reaction: %v", kill, w.log)
		}
		if p := mustMake(t, reacting("2"), w, Options{}); !p.NothingToDo() {
			t.Errorf("killed after %d: not settled", kill)
		}
		noDebts(t, w)
	}
}

// A reaction that a run with a target leaves out follows in the next run, whether or not the
// thing existed before.
func TestReactionsThatWereLeftOut(t *testing.T) {
	for _, before := range []string{"", "1"} {
		w := newWorld("a", "b")
		if before != "" {
			mustWalk(t, mustMake(t, reacting(before), w, Options{}), w)
		} else {
			w.lanes["a"].vals["svc"] = "on"
		}
		mustWalk(t, mustMake(t, reacting("2"), w, Options{Targets: []string{"thing.file"}}), w)
		w.log = nil
		p := mustMake(t, reacting("2"), w, Options{})
		for _, it := range p.Items {
			if it.Addr == "thing.svc" && (!it.Change.IsChange() || it.Drift) {
				t.Errorf("%q: %+v, drift %v", before, it.Change, it.Drift)
			}
		}
		mustWalk(t, p, w)
		if !slices.Equal(w.log, []string{"a:svc=on"}) {
			t.Errorf("%q: did %v", before, w.log)
		}
		if p := mustMake(t, reacting("2"), w, Options{}); !p.NothingToDo() {
			t.Errorf("%q: not settled", before)
		}
		noDebts(t, w)
	}
}

// Resources that are no longer declared, or have nothing to do, don't owe a reaction.
func TestReactionsThatNobodyNeeds(t *testing.T) {
	w := newWorld("a", "b")
	mustWalk(t, mustMake(t, reacting("1"), w, Options{}), w)
	mustWalk(t, mustMake(t, reacting("2"), w, Options{Targets: []string{"thing.file"}}), w)
	without := func() *Desired { return desired(res("a", "file", "2"), res("b", "file", "2")) }
	mustWalk(t, mustMake(t, without(), w, Options{}), w)
	noDebts(t, w)
	if p := mustMake(t, without(), w, Options{}); !p.NothingToDo() {
		t.Error("not settled")
	}
}

// Taking a change back takes back what had to follow it, and nothing else.
func TestReactionsAndRollback(t *testing.T) {
	mk := func(file, other string) *Desired {
		svc := res("a", "svc", "on")
		svc.Spec = thing{Name: "svc", Value: "on", onTrigger: true}
		svc.Triggers = []string{"thing.file@a", "thing.other@a"}
		svc.RecordedTriggers = svc.Triggers
		return desired(res("a", "file", file), res("a", "other", other), svc)
	}
	w := newWorld("a")
	mustWalk(t, mustMake(t, mk("1", "1"), w, Options{}), w)
	mustWalk(t, mustMake(t, mk("2", "1"), w, Options{Targets: []string{"thing.file"}}), w)
	mustWalk(t, mustMake(t, mk("2", "2"), w, Options{Targets: []string{"thing.other"}}), w)
	mustWalk(t, back(t, mk("2", "2"), w), w)
	if l, err := ledger.Parse(w.lanes["a"].ledger); err != nil ||
		!slices.Equal(l.PendingTriggers["thing.svc@a"], []string{"thing.file@a"}) {
		t.Errorf("the ledger says %v, %v", l.PendingTriggers, err)
	}
}
