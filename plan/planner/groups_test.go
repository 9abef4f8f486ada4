package planner_test

import (
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// servingDaemons returns the hosts of daemons, after a first apply.
func servingDaemons(t *testing.T) *FakeWorld {
	w := NewWorld("a", "b", "c")
	MustWalk(t, MustMake(t, daemons("prod", "zk", "1"), w, Options{}), w)
	return w
}

func TestUnreachableMembersUseUpTheBudget(t *testing.T) {
	for budget, refused := range map[int]bool{0: true, 1: false} {
		w, d := servingDaemons(t), daemons("prod", "zk", "2")
		w.Down["c"] = true
		d.Groups[0].Budget, d.Groups[0].Decide = &budget, FixedRule(1, OneByOne)
		_, ds := planner.Make(t.Context(), d, w, Options{AllowUnreachable: true})
		if ds.HasErrors() != refused || refused && !strings.Contains(ds.Error(), "1 could not be reached (c)") {
			t.Errorf("with a budget of %d: %v", budget, ds)
		}
	}
}

func TestDrainedMemberCountsAsDown(t *testing.T) {
	w := servingDaemons(t)
	l, err := ledger.Parse(w.Lanes["c"].Ledger)
	if err != nil {
		t.Fatal(err)
	}
	l.Drained = map[string]Drain{"c": {}}
	w.Lanes["c"].Ledger = l.Bytes()
	_, ds := planner.Make(t.Context(), daemons("prod", "zk", "2"), w, Options{Limit: []string{"a"}})
	if !strings.Contains(ds.Error(), "leaves 1 of 3 serving") {
		t.Errorf("a second member may go down: %v", ds)
	}
}

func TestRunsOnOneGroupShareALock(t *testing.T) {
	d := daemons("prod", "zk", "2")
	p := MustMake(t, d, servingDaemons(t), Options{Limit: []string{"c"}})
	if got := p.Guarded(p.Touched()); !slices.Equal(got, []string{"a", "c"}) {
		t.Errorf("the run locks %v", got)
	}
}
