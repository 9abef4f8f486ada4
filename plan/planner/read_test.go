package planner_test

import (
	"context"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// brief are lanes that can be opened once each.
type brief struct {
	*FakeWorld
	opened map[string]bool
}

func (b brief) Open(ctx context.Context, name string) (Lane, error) {
	if b.opened[name] {
		return nil, &UnreachableError{Lane: name, Reason: "it was switched off"}
	}
	b.opened[name] = true
	return b.FakeWorld.Open(ctx, name)
}

// A host is lost after its ledger told what else to ask there.
func TestLostBetweenTwoReadings(t *testing.T) {
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("b", "x", "1")), w, Options{}), w)
	p, ds := planner.Make(t.Context(), Declare(NewThing("b", "x", "1")), brief{w, map[string]bool{}}, Options{})
	if len(ds) != 1 || ds[0].Kind != diag.Unreachable || ds[0].Host != "a" || p.Unreachable["a"] != "it was switched off." {
		t.Errorf("%v %v", ds, p.Unreachable)
	}
}
