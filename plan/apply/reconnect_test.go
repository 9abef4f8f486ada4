package apply_test

import (
	"context"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/plantest"
)

// cutOnce loses the answer to the first batch that changes one of the world's lanes.
type cutOnce struct {
	*plantest.FakeWorld
	*plantest.FakeLane
	cut bool
}

func (c *cutOnce) Open(ctx context.Context, name string) (plan.Lane, error) {
	if name == c.Name {
		return c, nil
	}
	return c.FakeWorld.Open(ctx, name)
}

func (c *cutOnce) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	out, err := c.FakeLane.Run(ctx, b, on)
	if len(b.Steps) > 0 && !c.cut {
		c.cut = true
		return nil, &plan.UnreachableError{Lane: c.Name, Reason: "the connection was lost"}
	}
	return out, err
}

func TestMemberIsRestoredAfterALostConnection(t *testing.T) {
	d, lanes := plantest.Quorum(3, "1", plantest.OneByOne)
	w := plantest.NewWorld(lanes...)
	plantest.MustWalk(t, plantest.MustMake(t, d, w, plan.Options{}), w)
	d, _ = plantest.Quorum(3, "2", plantest.OneByOne)
	p, m2 := plantest.MustMake(t, d, w, plan.Options{}), w.Lanes["m2"]
	_, ds := apply.Walk(t.Context(), p, &cutOnce{FakeWorld: w, FakeLane: m2}, apply.Options{})
	if m2.Values["filem2"] != "1" || !strings.Contains(ds.Error(), "m2 was restored") {
		t.Errorf("m2 has %v: %v", m2.Values, ds)
	}
}
