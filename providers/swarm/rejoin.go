package swarm

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

var labelNotInherited = plan.Rule{Kind: plan.Drops,
	When: "A host that has left by hand joins again, and its old node has a label that isn't declared."}

var lastNodeReplaced = plan.Rule{Kind: plan.Drops, Needs: plan.AllowInUse,
	When: "A host that has left by hand joins again, and only its old node meets the constraints of a service."}

// rejoin finds the labels and services that a host loses with its old node. The new node doesn't inherit labels,
// because they may describe data that a reinstalled host no longer has.
type rejoin struct {
	operator operator
	old      node
}

// Effects implements plan.Guard.
func (r rejoin) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	next := r.operator.applied(node{})
	next.Description = r.old.Description
	for _, name := range slices.Sorted(maps.Keys(r.old.Spec.Labels)) {
		if _, stays := next.Spec.Labels[name]; !stays {
			effects = append(effects, labelNotInherited.On("the label "+name+"="+r.old.Spec.Labels[name],
				"only the old node has it", ""))
		}
	}
	w, all, _ := r.operator.survey(q, lane)
	remaining := append(r.operator.Swarm.changesIn(q).madeTo(all).inService().without(r.old.ID), next)
	for _, x := range w.services {
		if x.Spec.admits(r.old) && !slices.ContainsFunc(remaining, x.Spec.admits) && !x.Spec.undeclared(q) {
			effects = append(effects, lastNodeReplaced.On("the last node of the service "+x.Spec.Name,
				"the new node has another id and only the declared labels, so it doesn't meet the constraints",
				"Declare the labels, or change the constraints of "+x.Spec.Name+" first."))
		}
	}
	return effects
}
