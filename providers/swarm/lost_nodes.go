package swarm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// LostNodes returns the finder of an update whose tasks have no node once the run has changed the swarm. The facts must
// have the list of nodes.
func (s *Swarm) LostNodes(f plan.Facts, u Update) plan.EffectFinder {
	all := s.nodesIn(f)
	return lostNodes{s, u, all}
}

var updateHasNoNode = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "A run changes the swarm and then updates a running app, whose constraints no active node meets any more.",
	Unchecked: "the room on the changed nodes"}

type lostNodes struct {
	swarm  *Swarm
	update Update
	nodes  nodes
}

// Effects implements plan.EffectFinder.
func (l lostNodes) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	u := l.update
	takes := func(n node) bool { return n.Spec.Availability == active && u.To.admits(n) }
	remaining := l.swarm.changesIn(q).madeTo(l.nodes).inService()
	if !u.Replaces || u.Tasks == 0 || len(u.Nodes) == 0 || slices.ContainsFunc(remaining, takes) {
		return nil
	}
	return []plan.Effect{updateHasNoNode.On("the update of the service "+u.From.Name,
		"after this run's changes of the swarm, no active node meets its constraints",
		"Change them, or the labels of the nodes.")}
}
