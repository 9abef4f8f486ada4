package services

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
)

// transition is a service before and after a change. A spec is nil if the service doesn't exist then.
type transition struct {
	app           App
	before, after object
	update        swarm.Update // zero for a removal
}

// String keeps the variables of the specs out of printed changes.
func (t transition) String() string { return "the change of " + t.app.name }

// plannedTransition is one with its place in the plan.
type plannedTransition struct {
	transition
	change plan.Planned
}

// plannedTransitions returns those of all services that the run changes. A forgotten service stays as it is.
func plannedTransitions(q *plan.Inquiry) (all []plannedTransition) {
	for _, p := range q.Planned {
		if t, is := app.OwnTransition(p.Change).(transition); is && p.Change.Action != plan.Forget {
			all = append(all, plannedTransition{t, p})
		}
	}
	return all
}

// deployment finds the effects of an update on the nodes and their data.
type deployment struct {
	swarm.Deployment
	in *swarm.Swarm
}

// Effects implements plan.Guard.
func (d deployment) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	writers := q.Once("writers in "+d.in.Name, func() []swarm.Update {
		var updates []swarm.Update
		for _, p := range plannedTransitions(q) {
			if p.app.swarm == d.in && p.after != nil && p.update.To.HasData() {
				updates = append(updates, p.update)
			}
		}
		return updates
	})
	return d.Find(q, writers)
}
