package planner_test

import (
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
)

func TestSecondRollbackHasNothingToUndo(t *testing.T) {
	w := NewWorld("a")
	declare := func(value string) *Desired { return Declare(NewThing("a", "x", value)) }
	MustWalk(t, MustMake(t, declare("1"), w, Options{}), w)
	MustWalk(t, MustMake(t, declare("2"), w, Options{}), w)
	MustWalk(t, MustMake(t, declare("2"), w, Options{Rollback: true}), w)
	if p := MustMake(t, declare("2"), w, Options{Rollback: true}); p.Last != nil || !p.Empty() {
		t.Errorf("it takes back %+v", p.Last)
	}
}
