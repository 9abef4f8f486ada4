package overview_test

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/overview"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/plantest"
)

func TestOverviewNamesMembersThatLeaveInALaterPass(t *testing.T) {
	w := plantest.NewWorld("m1", "m2", "m3")
	three, _ := plantest.Quorum(3, "a", plantest.OneByOne)
	plantest.MustWalk(t, plantest.MustMake(t, three, w, plan.Options{}), w)

	two, _ := plantest.Quorum(2, "a", plantest.OneByOne)
	two.Resources = append(two.Resources, plantest.NewThing("m1", "reader", "new"))
	readersFirst := func(map[string]plan.Facts) ([]plan.Pass, diag.List) {
		return []plan.Pass{{Title: "readers first", First: []string{"g"}}}, nil
	}
	two.Sequences = []*plan.Sequence{{Block: "thing.svcm1", Passes: readersFirst}}

	var lines []planfile.Line
	for _, b := range overview.Outline(plantest.MustMake(t, two, w, plan.Options{})).Overview.Blocks {
		lines = append(lines, b.Lines...)
	}
	leaves := func(l planfile.Line) bool {
		return l.Action == plan.Delete && slices.Equal(l.Hosts, []string{"m3"}) && l.Remark == "in a later pass"
	}
	if !slices.ContainsFunc(lines, leaves) {
		t.Errorf("no line says that m3 leaves: %+v", lines)
	}
}
