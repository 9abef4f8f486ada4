package swarm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// gate returns a changed node to service, and waits until the services have all their tasks.
type gate struct {
	m    member
	node string // the key of the node's own resource
}

func (gate) Queries() []plan.Query { return nil }
func (gate) Claim() plan.Claim     { return plan.Claim{} }

func (g gate) Diff(in plan.Input) plan.Change {
	if len(in.Changed) == 0 {
		return plan.NoChange()
	}
	o := g.m.operator(in.Lanes)
	own, _ := o.Swarm.engine(o.Node.Name, in.Lanes[o.Node.Name])
	adjusts := slices.Contains(in.Changed, g.node)
	if own.state() == inactive && !adjusts {
		return plan.Change{Action: plan.None, Notes: []string{"the host isn't in the swarm; the next apply adds it"}}
	}
	// Only a manager that has found the leader answers for itself.
	through := o
	if o.Manager {
		through.api = o.Swarm.Engines(o.Node.Name)
	}
	ready := through.onNode("see the node ready", func(own info, me node) steps.Move {
		return steps.Move{Done: isActive(own) && me.ready() && (me.reachable() || !o.Manager),
			State: fmt.Sprintf("the engine is %s, and the managers list the node as %s", own.state(), me.Status.State)}
	})
	ready.Checks = "the node is ready"
	c := plan.Change{Action: plan.Wait, Why: []string{"the node has changed"},
		Ops: []plan.Operation{ready, o.reopen()}}
	w, err := o.Swarm.workload(in.Lanes)
	disturbs := err == nil // other plans don't read the tasks
	was, listed := g.m.Swarm.view(in.Lanes).nodes.of(o.Node, own)
	if listed && !adjusts && o.lacksLabels(was) {
		c.Notes = append(c.Notes, "the node lacks declared labels, which services may need; the next apply sets them")
	}
	if !disturbs && was.Spec.Availability != drained {
		return c
	}
	before, history := w.shortfalls(), askTasksOn(o.api, own.Swarm.NodeID)
	complete := func(f plan.Facts) (bool, string) {
		now, err := readWorkload(f, o.api)
		all, other := Read[nodes](f, o.nodes())
		if err = cmp.Or(err, other); err != nil {
			return false, err.Error()
		}
		me, _ := all.of(o.Node, own)
		state := now.forgotten(me, all)
		if disturbs {
			state = cmp.Or(state, now.missingOn(me, w), now.regressed(before), now.unscheduled(w.movable(all)))
		}
		if state == "" {
			return true, ""
		}
		return false, state + lastFailure(f, history)
	}
	c.Ops = append(c.Ops, steps.WaitFor{What: "the services to have all their tasks", Until: complete,
		Checks:  "the services have all their tasks",
		Queries: append(askWorkload(o.api), o.nodes(), history), Settle: 2 * time.Second,
		Timeout: o.Swarm.rules.drainTimeout})
	return c
}

// lastFailure completes a sentence with the message of the task that failed last on a node; "" for none.
func lastFailure(f plan.Facts, history steps.Ask) (text string) {
	type status struct {
		Timestamp  time.Time
		State, Err string
	}
	tasks, _ := Read[[]struct{ Status status }](f, history) // the other queries report an error
	var last time.Time
	for _, t := range tasks {
		if s := t.Status; (s.State == "failed" || s.State == "rejected") && s.Timestamp.After(last) {
			last, text = s.Timestamp, "; the last task that failed on the node said: "+s.Err
		}
	}
	return text
}

func (n Node) lacksLabels(have node) bool {
	have.Spec.Availability = n.availability()
	return n.differences(have, nil) != nil
}
