package zookeeper

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/providertest/simulated"
)

// Plans of a part never start new servers without those that have the data.
func TestPartOfAnEnsemble(t *testing.T) {
	for _, c := range []struct {
		before, after int
		part          []string
		refused       bool
	}{
		{3, 3, []string{"s1"}, false},
		{3, 5, []string{"s3"}, false},
		{1, 3, []string{"s1", "s2"}, true},
		{1, 3, []string{"s0"}, true},
		{1, 3, []string{"s1"}, true},
		{3, 7, []string{"s3", "s4", "s5", "s6"}, true},
		{5, 3, []string{"s0", "s1", "s2"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			empty := servers{&model{running: map[string]bool{}, list: map[string][]string{}, data: map[string]bool{}}, map[string]string{}, new(bool)}
			up, err := simulated.Up(empty, ensembleDesired(t, 1, names(c.before, 0)))
			if err != nil {
				t.Fatal(err)
			}
			h := up.Clone(names(max(0, c.after-c.before), c.before)...)
			d := ensembleDesired(t, 2, names(c.after, 0))
			for _, o := range []plan.Options{{Limit: c.part}, {Limit: c.part}, {}} {
				p, ds := planner.Make(context.Background(), d, h, o)
				if ds.HasErrors() != (o.Limit != nil && c.refused) {
					t.Errorf("%d to %d, only %v: %v", c.before, c.after, o.Limit, ds)
				}
				if o.Limit != nil && len(p.Lanes) != len(c.part) {
					t.Errorf("%d to %d, only %v: it is about %v", c.before, c.after, o.Limit, p.Lanes)
				}
				if !ds.HasErrors() {
					_, ds = apply.Walk(context.Background(), p, h, apply.Options{})
				}
				if h.Broken != "" {
					t.Fatalf("%d to %d, only %v: %s %v", c.before, c.after, o.Limit, h.Broken, ds)
				}
			}
		})
	}
}
