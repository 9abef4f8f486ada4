package linux

import (
	"cmp"
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// ServiceName is the key of a claim's data with the name of the service, where that isn't its ID.
const ServiceName = "name"

// removeService removes a service's declaration: what was started and enabled for it is
// stopped and disabled, a mask comes off.
func removeService(c plan.Claim) plan.Spec {
	c.ID = cmp.Or(c.Data[ServiceName], c.ID)
	service, mark := steps.Service{Name: c.ID}, reloadMark(c.ID)
	return providers.Removal{Asks: []plan.Query{service, steps.Listing{Path: path.Dir(mark)}}, Decide: func(f plan.Facts) plan.Change {
		have, _ := service.In(f)
		var out plan.Change
		do := func(v steps.ServiceVerb) {
			out.Ops = append(out.Ops, steps.ServiceDo{Name: cmp.Or(have.Unit, c.ID), Verb: v})
		}
		masked := c.Data["masked"] == "true" && have.Enabled == "masked"
		if before(c) {
			out = providers.Stays("it existed before clusterform")
			out.Ops = leftover(f, mark)
			if masked && !c.Adopted { // clusterform didn't set the mask of an adopted service
				do(steps.Unmask)
			}
			return out
		}
		if c.Data["running"] == "true" && (have.Running() || have.Active == "activating") {
			do(steps.Stop)
			out.Risk, out.Ends = plan.Risk{Level: plan.Restart}, stops(c.ID, have)
		}
		if c.Data["enabled"] == "true" && have.Linked() {
			do(steps.Disable)
		}
		if masked {
			do(steps.Unmask)
		}
		out.Ops = append(out.Ops, leftover(f, mark)...)
		return out
	}}
}
