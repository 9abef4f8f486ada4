package swarm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

// A demoted node loses its session with the managers until it has a worker's certificate. If that takes longer than
// three heartbeats, it counts as down, and Swarm replaces its tasks.

// becomeWorker adds the demotion of a node to a change.
func (o operator) becomeWorker(c *plan.Change, me node) {
	c.Ops = append(c.Ops, o.demote(false))
	declared := slices.IndexFunc(o.Swarm.Nodes, func(n Node) bool { return n.Name == o.Node.Name })
	if !me.ready() || declared < 0 { // the drain of a leaving node names its tasks
		return
	}
	c.Ops = append(c.Ops, o.onNode("see the node ready", func(_ info, me node) steps.Move {
		return steps.Move{Done: me.ready(), State: "the managers list the node as " + me.Status.State}
	}))
	if !o.Swarm.Nodes[declared].Drained {
		c.Guards = append(c.Guards, demotion{o, me})
	}
}

var demotionRestarts = plan.Rule{Kind: plan.Restarts,
	When: "A manager with tasks becomes a worker. It may count as down for a moment, and Swarm then replaces its " +
		"tasks."}

// demotion finds the tasks that a node may lose when it becomes a worker, and their data.
type demotion struct {
	operator operator
	me       node
}

// Effects implements plan.Guard.
func (d demotion) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	w, all, _ := d.operator.survey(q, lane)
	staying := workload{tasks: w.tasks}
	var names []string
	for _, x := range w.services {
		if w.placed(x, d.me.ID) && x.Spec.admits(d.me.withRole(roleWorker)) { // nodeChange finds the others
			staying.services = append(staying.services, x)
			names = append(names, x.Spec.Name)
		}
	}
	if names == nil {
		return nil
	}
	slices.Sort(names)
	e := demotionRestarts.On("tasks of "+diag.Listed(names, 8),
		"only if "+d.me.name()+" counts as down while its role changes; to avoid that, drain it first", "")
	e.FollowsTask = true
	return append([]plan.Effect{e}, d.operator.Swarm.partings(staying, all, d.me.ID, brief)...)
}
