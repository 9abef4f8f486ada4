package planner_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/plantest"
)

// editLedger changes the ledger of the lane h.
func editLedger(t *testing.T, w *plantest.FakeWorld, edit func(*ledger.Ledger)) {
	l, err := ledger.Parse(w.Lanes["h"].Ledger)
	if err != nil {
		t.Fatal(err)
	}
	edit(l)
	w.Lanes["h"].Ledger = l.Bytes()
}

func TestDrainedHostIsNotRolledBack(t *testing.T) {
	w, _ := withContents(t, "")
	d := plantest.Declare(plantest.NewThing("h", "db", "2"), plantest.NewThing("h", "web", "1"))
	plantest.MustWalk(t, plantest.MustMake(t, d, w, plan.Options{}), w)
	editLedger(t, w, func(l *ledger.Ledger) { l.Drained = map[string]plan.Drain{"h": {}} })
	_, ds := planner.Make(t.Context(), d, w, plan.Options{Rollback: true})
	if !ds.HasErrors() || !strings.Contains(fmt.Sprint(ds), "First run: clusterform undrain h") {
		t.Errorf("the plan says %v", ds)
	}
}

// inCluster is a lane of the cluster with this id, and opens only itself.
type inCluster struct {
	plan.Lanes
	plan.Lane
	id string
}

func (c inCluster) Open(context.Context, string) (plan.Lane, error) { return c, nil }

func (c inCluster) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	r, err := c.Lane.Read(ctx, qs)
	r.Facts[plan.Identity{}.Key()] = plan.Identity{ID: c.id}
	return r, err
}

func TestRemovalByACopiedLedgerNeedsConsent(t *testing.T) {
	w, d := withContents(t, "")
	editLedger(t, w, func(l *ledger.Ledger) { l.Cluster = "staging" })
	for id, refused := range map[string]bool{"staging": false, "production": true} {
		_, ds := planner.Make(t.Context(), d, inCluster{w, w.Lanes["h"], id}, plan.Options{})
		if ds.HasErrors() != refused || strings.Contains(fmt.Sprint(ds), "-allow=takeover") != refused {
			t.Errorf("in %s: %v", id, ds)
		}
	}
}
