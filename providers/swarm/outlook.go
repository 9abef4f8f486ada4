package swarm

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// A diff only knows how the other nodes are declared. But a run leaves out the hosts that are drained for maintenance,
// unreachable or beyond its limit, and some commands change no node. Finders know what it really changes.

// planned returns the nodes as they are declared, followed by those that have yet to join.
func (s *Swarm) planned(all nodes) nodes { return all.with(s.Nodes) }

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

// changes are what a run does to the nodes of a swarm.
type changes struct {
	nodes []Node // that get their declared settings
	// edits are by the id of a node. Only its own change knows which labels it loses.
	edits        map[string][]evictions
	engineLabels map[string]map[string]string // the new ones, by host
}

func (s *Swarm) changesIn(q *plan.Inquiry) changes {
	return q.Once("changes of "+s.Name, func() any {
		c := changes{edits: map[string][]evictions{}, engineLabels: s.newEngineLabels(q)}
		for _, p := range q.Planned {
			if m, isNode := p.Spec.(member); isNode && m.Swarm == s {
				c.nodes = append(c.nodes, m.Node)
			}
			for _, finder := range p.Change.Finders {
				if v, is := finder.(evictions); is {
					c.edits[v.before.ID] = append(c.edits[v.before.ID], v)
				}
			}
		}
		return c
	}).(changes)
}

// edit changes those settings of a node that differ between before and after.
func (v evictions) edit(spec *nodeSpec) {
	was, will := v.before.Spec, v.after.Spec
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

// reached is like planned, with only the changes that a run makes.
func (s *Swarm) reached(q *plan.Inquiry, all nodes) nodes { return s.changesIn(q).madeTo(all) }

func (c changes) madeTo(all nodes) nodes {
	after := all.with(c.nodes)
	for i, n := range after {
		for _, v := range c.edits[n.ID] {
			v.edit(&after[i].Spec)
		}
		if next, relabelled := c.engineLabels[n.name()]; relabelled {
			after[i].Description.Engine.Labels = next
		}
	}
	return after
}

// outlook returns the nodes that keep their tasks after some changes, with those that join or come back.
func (s *Swarm) outlook(c changes, all nodes, lanes map[string]plan.Facts) nodes {
	read, waking := map[string]bool{}, map[string]bool{}
	for host, f := range lanes {
		own, _ := s.engine(host, f)
		read[own.Swarm.NodeID] = true
	}
	for _, n := range c.nodes {
		own, _ := s.engine(n.Name, lanes[n.Name])
		waking[n.Name] = lanes[n.Name] != nil && own.state() != active
	}
	return c.madeTo(all).where(func(n node) bool {
		host, declared := s.hostOf(n)
		runs := n.ID == "" || n.ready() || waking[host]
		return runs && n.Spec.Availability != drained && (declared || !read[n.ID])
	})
}

// prospect is the outlook of a run.
func (s *Swarm) prospect(q *plan.Inquiry, all nodes) nodes {
	return s.outlook(s.changesIn(q), all, q.Known)
}
