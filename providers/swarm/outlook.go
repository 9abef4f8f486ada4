package swarm

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// changes are what happens to the nodes of a swarm. Their method madeTo is the only view of the future.
type changes struct {
	swarm *Swarm
	nodes []Node // that get their declared settings
	// edits are by the id of a node. Only its own change knows which labels it loses.
	edits        map[string][]nodeEdit
	engineLabels map[string]map[string]string // the new ones, by host
	// waking has the hosts whose engines come back, and read the ids of the nodes whose engines have answered.
	waking, read map[string]bool
}

// nodeEdit is the plan.Change.Transition of a node that gets other labels, another role or another availability.
type nodeEdit struct{ before, after node }

// applyTo changes those settings of a node that differ between before and after.
func (e nodeEdit) applyTo(spec *nodeSpec) {
	was, will := e.before.Spec, e.after.Spec
	if !maps.Equal(was.Labels, will.Labels) {
		spec.Labels = will.Labels
	}
	if was.Role != will.Role {
		spec.Role = will.Role
	}
	if was.Availability != will.Availability {
		spec.Availability = will.Availability
	}
}

// declaredChanges are all that a diff knows: each node gets its declared settings. Without lanes, none wakes or leaves.
func (s *Swarm) declaredChanges(lanes map[string]plan.Facts) changes {
	return s.changesOf(s.Nodes, lanes)
}

// changesIn returns what a run really changes, for finders. A run leaves out the hosts that are drained for
// maintenance, unreachable or beyond its limit, and some commands change no node.
func (s *Swarm) changesIn(q *plan.Inquiry) changes {
	return q.Once("changes of "+s.Name, func() changes {
		var changing []Node
		for _, p := range q.Planned {
			if m, isNode := p.Spec.(member); isNode && m.Swarm == s {
				changing = append(changing, m.Node)
			}
		}
		c := s.changesOf(changing, q.Known)
		c.edits, c.engineLabels = map[string][]nodeEdit{}, s.newEngineLabels(q)
		for _, e := range q.Transitions[nodeEdit]() {
			c.edits[e.before.ID] = append(c.edits[e.before.ID], e)
		}
		return c
	})
}

func (s *Swarm) changesOf(changing []Node, lanes map[string]plan.Facts) changes {
	c := changes{swarm: s, nodes: changing, waking: map[string]bool{}, read: map[string]bool{}}
	for host, f := range lanes {
		own, _ := s.engine(host, f)
		isChanging := slices.ContainsFunc(changing, func(n Node) bool { return n.Name == host })
		c.read[own.Swarm.NodeID] = true
		c.waking[host] = isChanging && f != nil && own.state() != active
	}
	return c
}

func (s *Swarm) newEngineLabels(q *plan.Inquiry) map[string]map[string]string {
	if s.engines == nil {
		return nil
	}
	byHost := map[string]map[string]string{}
	for _, n := range s.Nodes {
		if labels, changed := s.engines.PlannedLabels(q, n.Name); changed {
			byHost[n.Name] = labels
		}
	}
	return byHost
}

// madeTo returns the nodes in their order with the changes, followed by those that join.
func (c changes) madeTo(all nodes) nodes {
	after := all.with(c.nodes)
	for i := range after {
		n := &after[i]
		if labels, relabelled := c.engineLabels[n.name()]; relabelled {
			n.Description.Engine.Labels = labels
		}
		for _, e := range c.edits[n.ID] {
			e.applyTo(&n.Spec)
		}
		host, declared := c.swarm.hostOf(*n)
		n.arrives = n.ID == "" || c.waking[host]
		n.leaves = !declared && c.read[n.ID]
	}
	return after
}

// around returns the nodes before and after the changes, for an event that may come at any point of a run.
func (c changes) around(all nodes) nodes { return slices.Concat(all, c.madeTo(all)) }

// with returns the nodes with the declared settings of some hosts.
func (ns nodes) with(declared []Node) nodes {
	out := slices.Clone(ns)
	for _, n := range declared {
		at := slices.IndexFunc(out, func(x node) bool { return n.was(x) && x.ready() })
		if at < 0 {
			at = slices.IndexFunc(out, func(x node) bool { return n.was(x) || x.Spec.Labels[hostLabel] == n.Name })
		}
		if at < 0 {
			out = append(out, n.applied(node{}))
		} else {
			out[at] = n.applied(out[at])
		}
	}
	return out
}
