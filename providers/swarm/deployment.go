package swarm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// Deployment finds the effects of an update that depend on the hosts, or on the other changes of its run.
type Deployment struct {
	swarm  *Swarm
	update Update
	others []Update
	nodes  nodes
}

// Deployment returns the finder for an update. Of the other services, which it may share data with, only From and Nodes
// count. The facts must have the list of nodes.
func (s *Swarm) Deployment(f plan.Facts, u Update, others []Update) Deployment {
	return Deployment{s, u, others, s.nodesIn(f)}
}

// Find returns the effects. planned are the updates of all services that the run changes in this swarm.
func (d Deployment) Find(q *plan.Inquiry, planned []Update) []plan.Effect {
	after := d.swarm.changesIn(q).madeTo(d.nodes)
	return slices.Concat(d.secondWriters(q, after, planned), d.existingVolumes(q, after), d.idle(q, after),
		d.unforeseen(after), d.lostNodes(after))
}

var updateHasNoNode = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "A run changes the swarm and then updates a running app, whose constraints no active node meets.",
	Unchecked: "the room on the changed nodes"}

// lostNodes finds that the tasks have no node once the run has changed the swarm. Room only knows the present nodes.
func (d Deployment) lostNodes(after nodes) []plan.Effect {
	u := d.update
	replaces := u.Replaces && u.Tasks > 0 && len(u.Nodes) > 0
	if !u.AfterNodes || !replaces || slices.ContainsFunc(after.inService().where(node.active), u.To.admits) {
		return nil
	}
	return []plan.Effect{updateHasNoNode.On("the update of the service "+u.From.Name,
		"after this run's changes of the swarm, no active node meets its constraints",
		"Change them, or the labels of the nodes.")}
}
