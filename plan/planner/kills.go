package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// A change that kills tasks doesn't warn their framework: they are lost unless it starts them
// again. A drain moves tasks: the framework is told, and the agent changes only when it has
// none left. A plan that kills tasks is refused unless the run allows it or the block agrees.
// Destroying everything implies consent.

// kills refuses changes that would kill tasks without consent.
func (p *draft) kills() diag.List {
	var ds diag.List
	for _, it := range p.Items {
		c := it.Change
		if !c.IsChange() || c.Risk.Level != plan.Kills || c.Agreed || c.Refusal != nil {
			continue
		}
		if p.OptionsFor(it.Resource).Allows(plan.AllowKills) {
			continue
		}
		at := ""
		if n := p.stepOf(it); n > 0 {
			at = fmt.Sprintf(" (step %d of the rollout)", n)
		}
		text := fmt.Sprintf("%s on %s%s would end %s instead of moving them.", it.Addr, it.Where(), at,
			plan.CountTasks(c.Risk.Tasks))
		if len(c.Why) > 0 {
			text += " It changes because " + strings.Join(c.Why, "; ") + "."
		}
		text += " Nothing was changed.\n\n" + p.howToAccept(it, plan.AllowKills)
		if c.Agree != "" {
			text += "\n\nThis also accepts it permanently: " + c.Agree + "."
		}
		ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Tasks would be lost", Within: it.Within,
			Host: it.HostName(), Subject: it.Source.Ptr(), Detail: text})
	}
	return ds
}

// stepOf is the step of the timeline in which an item's member is disturbed, 0 when
// there is none.
func (p *draft) stepOf(it *Item) int {
	for _, t := range p.Timeline {
		for _, g := range t.Groups {
			if g.Group == it.Group && g.Kills > 0 && slices.Contains(g.Working, it.Lane) {
				return t.N
			}
		}
	}
	return 0
}
