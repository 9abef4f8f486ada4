package plan_test

import (
	"context"
	"testing"
	"time"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// heldWorld is a world in which one lane does nothing until somebody lets it.
type heldWorld struct {
	*fakeWorld
	lane  string
	until func() bool
	t     *testing.T
}

func (w heldWorld) Open(ctx context.Context, name string) (Lane, error) {
	l, err := w.fakeWorld.Open(ctx, name)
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
	w := newWorld("a", "b")
	b := w.lanes["b"]
	done := func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		l, err := ledger.Parse(b.ledger)
		e, ok := l.Owned["thing.quick"]
		return err == nil && ok && !e.Applying
	}
	d := desired(res("a", "slow", "1"), res("b", "quick", "1"), res("b", "late", "1", "thing.slow@a"))
	lanes := heldWorld{w, "a", done, t}
	p, ds := planner.Make(t.Context(), d, lanes, Options{})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	if _, ds := apply.Walk(t.Context(), p, lanes, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	if b.vals["late"] != "1" {
		t.Error("the walk did not go on")
	}
}

// Objects that appear during a run aren't mistaken for older ones, even if the run ended before
// it came to them.
func TestWhatAKilledRunBroughtIsNotAdopted(t *testing.T) {
	w := newWorld("a")
	pkg := res("a", "package", "1")
	pkg.Spec = thing{Name: "package", Value: "1", heavy: true}
	d := desired(pkg, res("a", "dir", "1", "thing.package"))
	w.dieAfter = 2 // the ledger and the package
	apply.Walk(t.Context(), mustMake(t, d, w, Options{}), w, apply.Options{})
	w.dieAfter, w.lanes["a"].held = 0, nil
	w.lanes["a"].vals["dir"] = "1" // the package brought it
	p := mustMake(t, d, w, Options{})
	if !p.Empty() {
		t.Fatal("there is something to do")
	}
	mustWalk(t, p, w)
	l, err := ledger.Parse(w.lanes["a"].ledger)
	if err != nil {
		t.Fatal(err)
	}
	if e, ok := l.Owned["thing.dir"]; !ok || e.Adopted || e.Existed || e.Applying {
		t.Errorf("the ledger says %+v", e)
	}
	mustWalk(t, mustMake(t, d, w, Options{Destroy: true}), w)
	if len(w.lanes["a"].vals) > 0 {
		t.Errorf("left after destroy: %v", w.lanes["a"].vals)
	}
}
