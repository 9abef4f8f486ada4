package apply_test

import (
	"context"
	"testing"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// heldWorld is a world in which one lane does nothing until somebody lets it.
type heldWorld struct {
	*FakeWorld
	lane  string
	until func() bool
	t     *testing.T
}

func (w heldWorld) Open(ctx context.Context, name string) (Lane, error) {
	l, err := w.FakeWorld.Open(ctx, name)
	if err == nil && name == w.lane {
		return heldLane{l, w}, nil
	}
	return l, err
}

type heldLane struct {
	Lane
	w heldWorld
}

func (l heldLane) Run(ctx context.Context, b Batch, on func(Progress)) ([]Outcome, error) {
	for limit := time.Now().Add(time.Minute); len(b.Steps) > 0 && !l.w.until(); time.Sleep(time.Millisecond) {
		if time.Now().After(limit) {
			l.w.t.Error("what was done elsewhere was not written down while this lane worked")
			break
		}
	}
	return l.Lane.Run(ctx, b, on)
}

// When a lane has to wait for another one, its ledger is written at once, not with its next
// batch: if the run is killed, the next one must not repeat the work.
func TestDoneIsWrittenDownWhileOthersWork(t *testing.T) {
	w := NewWorld("a", "b")
	b := w.Lanes["b"]
	done := func() bool {
		b.Mutex.Lock()
		defer b.Mutex.Unlock()
		l, err := ledger.Parse(b.Ledger)
		e, ok := l.Owned["thing.quick"]
		return err == nil && ok && !e.Applying
	}
	d := Declare(NewThing("a", "slow", "1"), NewThing("b", "quick", "1"), NewThing("b", "late", "1", "thing.slow@a"))
	lanes := heldWorld{w, "a", done, t}
	p, ds := planner.Make(t.Context(), d, lanes, Options{})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	if _, ds := apply.Walk(t.Context(), p, lanes, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	if b.Values["late"] != "1" {
		t.Error("the walk did not go on")
	}
}

// Objects that appear during a run aren't mistaken for older ones, even if the run ended before
// it came to them.
func TestWhatAKilledRunBroughtIsNotAdopted(t *testing.T) {
	w := NewWorld("a")
	pkg := NewThing("a", "package", "1")
	pkg.Spec = Thing{Name: "package", Value: "1", Heavy: true}
	d := Declare(pkg, NewThing("a", "dir", "1", "thing.package"))
	w.DieAfter = 2 // the ledger and the package
	apply.Walk(t.Context(), MustMake(t, d, w, Options{}), w, apply.Options{})
	w.DieAfter, w.Lanes["a"].Held = 0, nil
	w.Lanes["a"].Values["dir"] = "1" // the package brought it
	p := MustMake(t, d, w, Options{})
	if !p.Empty() {
		t.Fatal("there is something to do")
	}
	MustWalk(t, p, w)
	l, err := ledger.Parse(w.Lanes["a"].Ledger)
	if err != nil {
		t.Fatal(err)
	}
	if e, ok := l.Owned["thing.dir"]; !ok || e.Adopted || e.Existed || e.Applying {
		t.Errorf("the ledger says %+v", e)
	}
	MustWalk(t, MustMake(t, d, w, Options{Destroy: true}), w)
	if len(w.Lanes["a"].Values) > 0 {
		t.Errorf("left after destroy: %v", w.Lanes["a"].Values)
	}
}
