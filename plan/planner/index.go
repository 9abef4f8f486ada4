package planner

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/graph"
)

// index gives every resource and every barrier a node in one graph: resources first, in their
// order, barriers after them. A barrier comes after all its members; its part for one lane
// comes after the members on that lane.
type index struct {
	resources []*plan.Resource
	node      map[string]int32 // by resource key or barrier name
	names     []string         // by node, for messages
	g         *graph.Graph
}

func newIndex(rs []*plan.Resource) *index {
	ix := &index{resources: rs, node: make(map[string]int32, 2*len(rs)), names: make([]string, len(rs)), g: graph.New(len(rs))}
	for i, r := range rs {
		k := r.Key()
		ix.node[k], ix.names[i] = int32(i), k
	}
	for i, r := range rs {
		for _, b := range r.In {
			ix.g.Edge(i, int(ix.barrier(b)))
		}
	}
	ix.divide()
	for i, r := range rs {
		// A name without a node has nothing to wait for: the block has no resources, or -limit
		// left it out.
		for _, n := range r.Needs {
			if at, ok := ix.need(r, n); ok {
				ix.g.Edge(int(at), i)
			}
		}
		for _, n := range r.Triggers {
			if at, ok := ix.at(n); ok {
				ix.g.Edge(int(at), i)
			}
		}
	}
	ix.follow()
	return ix
}

// follow adds the edges of Follows, except those that may close a cycle. It searches the graph
// a fixed number of times, because the same cycle may exist on every host.
func (ix *index) follow() {
	some := false
	wishes := func(f func(before, after int)) {
		for i, r := range ix.resources {
			for _, n := range r.Follows {
				if at, ok := ix.node[n]; ok {
					f(int(at), i)
				}
			}
		}
	}
	wishes(func(before, after int) {
		ix.g.Edge(before, after)
		some = true
	})
	if !some || ix.g.Cycle() == nil {
		return
	}
	// A node that a topological sort reaches from either end isn't on a cycle.
	free := make([]bool, ix.g.Len())
	for _, g := range []*graph.Graph{ix.g, ix.g.Reversed()} {
		order, _ := g.Topo()
		for _, n := range order {
			free[n] = true
		}
	}
	wishes(func(before, after int) {
		if !free[before] && !free[after] {
			ix.g.Cut(before, after)
		}
	})
}

// divide adds a node per lane to each barrier that WaitsOnOwnLane resources wait for, if all members of
// the barrier are Private.
func (ix *index) divide() {
	divided := map[string]bool{}
	for _, r := range ix.resources {
		if r.WaitsOnOwnLane {
			for _, n := range r.Needs {
				divided[n] = true
			}
		}
	}
	if len(divided) == 0 {
		return
	}
	for _, r := range ix.resources {
		if !r.Private {
			for _, b := range r.In {
				delete(divided, b)
			}
		}
	}
	for i, r := range ix.resources {
		for _, b := range r.In {
			if divided[b] {
				ix.g.Edge(i, int(ix.barrier(onLane(b, r.Lane))))
			}
		}
	}
}

// onLane names the part of a barrier on one lane. Other names never contain a zero byte.
func onLane(barrier, lane string) string { return barrier + "\x00" + lane }

// need is the node that a resource waits for by one of its Needs.
func (ix *index) need(r *plan.Resource, name string) (int32, bool) {
	if r.WaitsOnOwnLane {
		if at, ok := ix.node[onLane(name, r.Lane)]; ok {
			return at, true
		}
	}
	return ix.at(name)
}

// at is the node of a resource, by its key, or of a barrier.
func (ix *index) at(name string) (int32, bool) {
	at, ok := ix.node[name]
	return at, ok
}

func (ix *index) barrier(name string) int32 {
	at, ok := ix.node[name]
	if !ok {
		at = int32(ix.g.Add())
		ix.node[name] = at
		name, _, _ = strings.Cut(name, "\x00")
		ix.names = append(ix.names, name)
	}
	return at
}

// cycle explains a cycle, if there is one.
func (ix *index) cycle() diag.List {
	c := ix.g.Cycle()
	if c == nil {
		return nil
	}
	var path []string
	var at diag.Range
	for _, n := range append(c, c[0]) {
		path = append(path, ix.names[n])
		if n < len(ix.resources) && at.IsZero() {
			at = ix.resources[n].Source
		}
	}
	return diag.Errorf(at, "Dependency cycle",
		"These depend on each other: %s. Remove one of the references or depends_on entries.", strings.Join(path, " -> "))
}
