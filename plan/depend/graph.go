// Package depend says what needs what among resources: their graph, its cycles, and the resources
// that -target and -limit select.
package depend

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/graph"
)

// Graph gives every resource and every barrier a node in one graph: resources first, in their
// order, barriers after them. A barrier comes after all its members; its part for one lane
// comes after the members on that lane.
type Graph struct {
	Resources []*plan.Resource
	Node      map[string]int32 // by resource key or barrier name
	Names     []string         // by node, for messages
	Edges     *graph.Graph
}

func New(rs []*plan.Resource) *Graph {
	ix := &Graph{Resources: rs, Node: make(map[string]int32, len(rs)*3/2), Names: make([]string, len(rs)),
		Edges: graph.New(len(rs))}
	for i, r := range rs {
		k := r.Key()
		ix.Node[k], ix.Names[i] = int32(i), k
	}
	for i, r := range rs {
		for _, b := range r.In {
			ix.Edges.Edge(i, int(ix.Barrier(b)))
		}
	}
	ix.divide()
	for i, r := range rs {
		// A name without a node has nothing to wait for: the block has no resources, or -limit
		// left it out.
		for _, n := range r.Needs {
			if at, ok := ix.Need(r, n); ok {
				ix.Edges.Edge(int(at), i)
			}
		}
		for _, n := range r.Triggers {
			if at, ok := ix.At(n); ok {
				ix.Edges.Edge(int(at), i)
			}
		}
	}
	ix.follow()
	return ix
}

// follow adds the edges of Follows, except those that may close a cycle. It searches the graph
// a fixed number of times, because the same cycle may exist on every host.
func (ix *Graph) follow() {
	some := false
	wishes := func(f func(before, after int)) {
		for i, r := range ix.Resources {
			for _, n := range r.Follows {
				if at, ok := ix.Node[n]; ok {
					f(int(at), i)
				}
			}
		}
	}
	wishes(func(before, after int) {
		ix.Edges.Edge(before, after)
		some = true
	})
	if !some || ix.Edges.Cycle() == nil {
		return
	}
	// A node that a topological sort reaches from either end isn't on a cycle.
	free := make([]bool, ix.Edges.Len())
	for _, g := range []*graph.Graph{ix.Edges, ix.Edges.Reversed()} {
		order, _ := g.Topo()
		for _, n := range order {
			free[n] = true
		}
	}
	wishes(func(before, after int) {
		if !free[before] && !free[after] {
			ix.Edges.Cut(before, after)
		}
	})
}

// divide adds a node per lane to each barrier that WaitsOnOwnLane resources wait for, if all members of
// the barrier are Private.
func (ix *Graph) divide() {
	divided := map[string]bool{}
	for _, r := range ix.Resources {
		if r.WaitsOnOwnLane {
			for _, n := range r.Needs {
				divided[n] = true
			}
		}
	}
	if len(divided) == 0 {
		return
	}
	for _, r := range ix.Resources {
		if !r.Private {
			for _, b := range r.In {
				delete(divided, b)
			}
		}
	}
	for i, r := range ix.Resources {
		for _, b := range r.In {
			if divided[b] {
				ix.Edges.Edge(i, int(ix.Barrier(onLane(b, r.Lane))))
			}
		}
	}
}

// onLane names the part of a barrier on one lane. Other names never contain a zero byte.
func onLane(barrier, lane string) string { return barrier + "\x00" + lane }

// Need is the node that a resource waits for by one of its Needs.
func (ix *Graph) Need(r *plan.Resource, name string) (int32, bool) {
	if r.WaitsOnOwnLane {
		if at, ok := ix.Node[onLane(name, r.Lane)]; ok {
			return at, true
		}
	}
	return ix.At(name)
}

// At is the node of a resource, by its key, or of a barrier.
func (ix *Graph) At(name string) (int32, bool) {
	at, ok := ix.Node[name]
	return at, ok
}

func (ix *Graph) Barrier(name string) int32 {
	at, ok := ix.Node[name]
	if !ok {
		at = int32(ix.Edges.Add())
		ix.Node[name] = at
		name, _, _ = strings.Cut(name, "\x00")
		ix.Names = append(ix.Names, name)
	}
	return at
}

// Cycle explains a cycle, if there is one.
func (ix *Graph) Cycle() diag.List {
	c := ix.Edges.Cycle()
	if c == nil {
		return nil
	}
	var path []string
	var at diag.Range
	for _, n := range append(c, c[0]) {
		path = append(path, ix.Names[n])
		if n < len(ix.Resources) && at.IsZero() {
			at = ix.Resources[n].Source
		}
	}
	return diag.Errorf(at, "Dependency cycle",
		"These depend on each other: %s. Remove one of the references or depends_on entries.",
		strings.Join(path, " -> "))
}
