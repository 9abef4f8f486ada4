// Package graph is a directed acyclic graph of numbered nodes: what must come
// before what. It is a leaf and knows nothing of resources.
//
// Nodes are numbered from 0 in the order they were added; every answer is
// deterministic and prefers low numbers, so that the same input gives the same
// order.
package graph

import (
	"container/heap"
	"slices"
)

// Graph is a set of nodes and edges. The zero Graph is empty and ready.
type Graph struct {
	next  [][]int32 // by node: nodes that come after it
	prevN []int32   // by node: how many edges come in
}

// New makes a graph of n nodes without edges.
func New(n int) *Graph { return &Graph{next: make([][]int32, n), prevN: make([]int32, n)} }

// Len is the number of nodes.
func (g *Graph) Len() int { return len(g.next) }

// Add adds a node and returns its number.
func (g *Graph) Add() int {
	g.next = append(g.next, nil)
	g.prevN = append(g.prevN, 0)
	return len(g.next) - 1
}

// Edge says that before must come before after. An edge from a node to itself
// makes a cycle. The same edge may be added twice.
func (g *Graph) Edge(before, after int) {
	g.next[before] = append(g.next[before], int32(after))
	g.prevN[after]++
}

// Cut takes back one call of Edge.
func (g *Graph) Cut(before, after int) {
	if i := slices.Index(g.next[before], int32(after)); i >= 0 {
		g.next[before] = slices.Delete(g.next[before], i, i+1)
		g.prevN[after]--
	}
}

// Next returns the nodes directly after n; not to be changed.
func (g *Graph) Next(n int) []int32 { return g.next[n] }

// Reach marks the nodes that a path of at least one edge leads to from one of these.
func (g *Graph) Reach(from ...int) []bool {
	seen := make([]bool, g.Len())
	for todo := slices.Clone(from); len(todo) > 0; todo = todo[1:] {
		for _, n := range g.next[todo[0]] {
			if !seen[n] {
				seen[n], todo = true, append(todo, int(n))
			}
		}
	}
	return seen
}

// Degrees returns a fresh copy of the number of incoming edges by node.
func (g *Graph) Degrees() []int32 { return append([]int32(nil), g.prevN...) }

// Reversed returns the graph with every edge turned round.
func (g *Graph) Reversed() *Graph {
	r := New(g.Len())
	for a, ns := range g.next {
		for _, b := range ns {
			r.Edge(int(b), a)
		}
	}
	return r
}

// Topo returns all nodes in an order that respects every edge, lowest number
// first where there is a choice; ok is false when there is a cycle.
func (g *Graph) Topo() (order []int, ok bool) {
	deg := g.Degrees()
	ready := &intHeap{}
	for i, d := range deg {
		if d == 0 {
			*ready = append(*ready, int32(i))
		}
	}
	heap.Init(ready)
	order = make([]int, 0, g.Len())
	for ready.Len() > 0 {
		n := heap.Pop(ready).(int32)
		order = append(order, int(n))
		for _, m := range g.next[n] {
			if deg[m]--; deg[m] == 0 {
				heap.Push(ready, m)
			}
		}
	}
	return order, len(order) == g.Len()
}

// Cycle returns the nodes of one cycle in order, the first one not repeated;
// nil when there is none.
func (g *Graph) Cycle() []int {
	const (
		fresh = iota
		open
		done
	)
	state := make([]byte, g.Len())
	type frame struct{ node, edge int }
	for start := range g.next {
		if state[start] != fresh {
			continue
		}
		stack := []frame{{node: start}}
		state[start] = open
		for len(stack) > 0 {
			top := &stack[len(stack)-1]
			if top.edge == len(g.next[top.node]) {
				state[top.node] = done
				stack = stack[:len(stack)-1]
				continue
			}
			m := int(g.next[top.node][top.edge])
			top.edge++
			switch state[m] {
			case fresh:
				state[m] = open
				stack = append(stack, frame{node: m})
			case open:
				var path []int
				for i := len(stack) - 1; ; i-- {
					path = append([]int{stack[i].node}, path...)
					if stack[i].node == m {
						return path
					}
				}
			}
		}
	}
	return nil
}

type intHeap []int32

func (h intHeap) Len() int           { return len(h) }
func (h intHeap) Less(i, j int) bool { return h[i] < h[j] }
func (h intHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *intHeap) Push(x any)        { *h = append(*h, x.(int32)) }
func (h *intHeap) Pop() any {
	o := *h
	x := o[len(o)-1]
	*h = o[:len(o)-1]
	return x
}
