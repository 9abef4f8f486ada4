package apply_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
)

// A plan that was made under the locks is carried out without reading again, and
// leaves no lock behind, whatever becomes of it.
func TestPlanUnderLocks(t *testing.T) {
	d := Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"))
	me := Holder{Who: "me", Run: "r1"}
	free := func(w *FakeWorld) {
		t.Helper()
		for n, l := range w.Lanes {
			if l.Held != nil {
				t.Errorf("the lock of %s is held by %s", n, l.Held.Who)
			}
		}
	}
	w := NewWorld("a", "b")
	w.Lanes["b"].Values["y"] = "1"
	MustWalk(t, MustMake(t, Declare(NewThing("b", "y", "1")), w, Options{}), w)
	p := MustMake(t, d, w, Options{Lock: &me})
	if w.Lanes["a"].Held == nil || w.Lanes["b"].Held == nil {
		t.Error("the lanes were not locked while they were read")
	}
	before := w.Lanes["a"].Reads
	if _, ds := apply.Walk(context.Background(), p, w, apply.Options{Holder: me}); ds.HasErrors() {
		t.Fatal(ds)
	}
	if n := w.Lanes["a"].Reads - before; n != 1 || w.Lanes["a"].Values["x"] != "1" {
		t.Errorf("a was read %d times to change and verify it: %v", n, w.Lanes["a"].Values)
	}
	free(w)

	p = MustMake(t, d, w, Options{Lock: &me})
	if !p.NothingToDo() {
		t.Error("there is something to do")
	}
	p.Release()
	free(w)
}

// While another run holds a lock, what was read may change: the walk waits for the lock or says
// who holds it, even if there was nothing to do.
func TestPlanBesideALock(t *testing.T) {
	d := Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"))
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	w.Lanes["a"].Held = &Holder{Who: "other", Run: "r0"}
	p := MustMake(t, d, w, Options{Lock: &Holder{Who: "me"}})
	if p.NothingToDo() {
		t.Error("nothing to do, though another run is at work on a")
	}
	_, ds := apply.Walk(context.Background(), p, w, apply.Options{Holder: Holder{Who: "me"}})
	if len(ds) != 1 || ds[0].Kind != diag.LockHeld {
		t.Errorf("want that the lock is held, got %v", ds)
	}
	if w.Lanes["a"].Held == nil || w.Lanes["a"].Held.Who != "other" || w.Lanes["b"].Held != nil {
		t.Errorf("locks: a %v, b %v", w.Lanes["a"].Held, w.Lanes["b"].Held)
	}
	w.Lanes["a"].Held = nil
	if _, ds := apply.Walk(context.Background(), p, w, apply.Options{Holder: Holder{Who: "me"}}); ds.HasErrors() {
		t.Errorf("after the other run: %v", ds)
	}
}

// Two runs that begin together may each get one of two locks. One of them then gets both. The
// other says who holds them, or waits without making the first one wait.
func TestRunsThatRaceForLocks(t *testing.T) {
	for _, wait := range []time.Duration{0, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			d := Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"))
			w := NewWorld("a", "b")
			me, you := Holder{Who: "me", Run: "r1", Since: time.Now()}, Holder{Who: "you", Run: "r2", Since: time.Now()}
			w.Lanes["b"].Held = &you
			mine := MustMake(t, d, w, Options{Lock: &me})
			w.Lanes["b"].Held = nil
			yours := MustMake(t, d, w, Options{Lock: &you})
			if w.Lanes["a"].Held.Who != "me" || w.Lanes["b"].Held.Who != "you" {
				t.Fatal("each was to have one lock")
			}
			began := time.Now()
			var all sync.WaitGroup
			var first, second diag.List
			all.Go(func() { _, first = apply.Walk(t.Context(), mine, w, apply.Options{Holder: me, LockTimeout: wait}) })
			all.Go(func() {
				_, second = apply.Walk(t.Context(), yours, w, apply.Options{Holder: you, LockTimeout: wait})
			})
			all.Wait()
			if first.HasErrors() || len(second) != 1 || (second[0].Kind != diag.LockHeld) != (wait > 0) {
				t.Errorf("waiting %s: %v; %v", wait, first, second)
			}
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("waiting %s: both were done after %s", wait, took)
			}
			if w.Lanes["a"].Held != nil || w.Lanes["b"].Held != nil {
				t.Error("a lock is left")
			}
		})
	}
}

// A run doesn't wait for another one that works for a long time on a later lane.
func TestLockOfALongRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWorld("a", "b")
		w.Lanes["b"].Held = &Holder{Who: "other", Run: "r0", Since: time.Now().Add(-time.Hour)}
		p := MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1")), w, Options{})
		began := time.Now()
		_, ds := apply.Walk(t.Context(), p, w, apply.Options{Holder: Holder{Who: "me", Run: "r1", Since: began}})
		if len(ds) != 1 || ds[0].Kind != diag.LockHeld || time.Since(began) > 0 || w.Lanes["a"].Held != nil {
			t.Errorf("after %s: %v", time.Since(began), ds)
		}
	})
}

// Two runs for different members of a group could stop both at once, so both need the same
// lock.
func TestRunsForOneGroup(t *testing.T) {
	for _, together := range []bool{true, false} {
		d, lanes := Quorum(3, "1", OneByOne)
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		d, _ = Quorum(3, "2", OneByOne)
		d.Groups[0].Together = together
		other := &Holder{Who: "other", Run: "r0", Since: time.Now().Add(-time.Hour)}
		w.Lanes["m1"].Held = other
		_, ds := apply.Walk(t.Context(), MustMake(t, d, w, Options{Limit: []string{"m3"}}), w,
			apply.Options{Holder: Holder{Who: "me", Run: "r1", Since: time.Now()}})
		if held := len(ds) == 1 && ds[0].Kind == diag.LockHeld && ds[0].Host == "m1"; !held {
			t.Errorf("together %v: %v", together, ds)
		}
		if w.Lanes["m1"].Held != other || w.Lanes["m3"].Held != nil {
			t.Errorf("locks: m1 %v, m3 %v", w.Lanes["m1"].Held, w.Lanes["m3"].Held)
		}
	}
}

// Removals need further queries, which run under the lock that is already held.
func TestDestroyUnderLocks(t *testing.T) {
	d := Declare(NewThing("a", "x", "1"))
	w := NewWorld("a")
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	me := Holder{Who: "me"}
	p := MustMake(t, d, w, Options{Destroy: true, Lock: &me})
	if _, ds := apply.Walk(context.Background(), p, w, apply.Options{Holder: me}); ds.HasErrors() {
		t.Fatal(ds)
	}
	if w.Lanes["a"].Held != nil || w.Lanes["a"].Ledger != nil {
		t.Errorf("left: lock %v, ledger %q", w.Lanes["a"].Held, w.Lanes["a"].Ledger)
	}
}
