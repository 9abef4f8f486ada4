package planner

import (
	"context"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// reach assigns resources of APIs to lanes that were read, and reads them there. That costs
// nothing while the first lane of each API is reachable.
func (p *draft) reach(ctx context.Context, kept []*plan.Resource) ([]*plan.Resource, diag.List) {
	now := *p.declared
	now.Resources = plan.AssignReachableLanes(withinLimit(p.Options, now.Resources), p.Read.Planned)
	p.Desired = &now
	kept = plan.AssignReachableLanes(kept, p.Read.Planned)
	if len(p.Read.Errs) == 0 {
		return kept, nil
	}
	return kept, p.Read.ReadMore(ctx, kept)
}

// withinLimit moves the resources of APIs away from the lanes that Limit excludes by name.
func withinLimit(o plan.Options, rs []*plan.Resource) []*plan.Resource {
	return plan.AssignReachableLanes(rs, func(lane string) bool { return !o.Excludes(lane) })
}

// postpone leaves a removal to the next plan when the API says nothing about the object: the
// ledger keeps its entry, and the other ledgers keep naming its host. A full destroy forgets
// the entry instead, because it removes the API too and nobody could ask it later.
func (p *draft) postpone(it *Item) {
	c := &it.Change
	switch {
	case !it.Removal || c.Action != plan.Unknown || len(c.Notes) == 0:
	case p.Options.Destroy && !p.Options.Partial():
		*c = plan.Change{Action: plan.Forget, Why: c.Notes}
	default:
		p.waits[it.Lane] = true
	}
}

// unforeseen says why a plan would have refused a blind change, if the API had answered as it does now. The change
// keeps its operations, because they also wait for an API or a cluster that is still starting.
func (p *Plan) unforeseen(it *Item, now plan.Change, unannounced []plan.Effect) string {
	const remedy = ". The plan couldn't tell, because its platform didn't answer. Make a new plan"
	switch {
	case now.Unsafe():
		return now.Problem()
	case p.OptionsFor(it.Resource).RefusesKills(now):
		return "it would end " + plan.CountTasks(now.Risk.Tasks) + remedy
	case len(unannounced) > 0:
		return "it " + unannounced[0].Name() + remedy
	}
	return ""
}
