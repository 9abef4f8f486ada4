package apply_test

import (
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
)

// A heavy operation ends a batch, so that a run can be stopped after it. Operations that can be
// combined with it are in the same batch; resources that need it aren't.
func TestWhatIsDoneInOneGoComesInOneBatch(t *testing.T) {
	for _, c := range []struct {
		joins   string
		batches int
	}{{"", 5}, {"packages", 3}} {
		w := NewWorld("a")
		var rs []*Resource
		for _, name := range []string{"p1", "p2", "p3", "late"} {
			r := NewThing("a", name, "1", "thing.repository")
			r.Spec = Thing{Name: name, Value: "1", Heavy: true, Joins: c.joins}
			rs = append(rs, r)
		}
		rs[3].Needs = append(rs[3].Needs, "thing.p1")
		rs = append(rs, NewThing("a", "repository", "1"), NewThing("a", "after", "1", "thing.p2"))
		MustWalk(t, MustMake(t, Declare(rs...), w, Options{}), w)
		if got := w.Lanes["a"].Batches; got != c.batches+1 { // and the closing ledger
			t.Errorf("%q: %d batches: %v", c.joins, got-1, w.Log)
		}
	}
}
