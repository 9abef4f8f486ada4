package planner

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/graph"
)

// A resource with OtherGroups takes down members of several groups at once. Its item belongs to the
// member of each, so the batches of all of them bound it.

// gateOtherGroups returns the resources with gates that also follow the resources which name their
// group among OtherGroups.
func gateOtherGroups(rs []*plan.Resource) []*plan.Resource {
	triggers := map[string][]string{} // by member
	for _, r := range rs {
		for _, name := range r.OtherGroups {
			member := plan.MemberKey(name, r.Lane)
			triggers[member] = append(triggers[member], r.Key())
		}
	}
	if len(triggers) == 0 {
		return rs
	}
	rs = slices.Clone(rs)
	for i, r := range rs {
		if more := triggers[plan.MemberKey(r.Group, r.Lane)]; r.Gate && more != nil {
			gate := *r
			gate.Triggers, rs[i] = slices.Concat(r.Triggers, more), &gate
		}
	}
	return rs
}

// freeGates lets the gates of a member wait only for its changes, if all of these have OtherGroups.
// A master's gate usually comes after the whole ZooKeeper ensemble, whose next server must wait for
// that gate here.
func (p *draft) freeGates() {
	shared, own := map[string]bool{}, map[string]bool{} // by member
	for _, it := range p.item {
		for _, name := range it.Groups() {
			if member := plan.MemberKey(name, it.Lane); it.Change.IsChange() && !it.hook {
				shared[member], own[member] = true, own[member] || len(it.OtherGroups) == 0
			}
		}
	}
	var before *graph.Graph
	for n, it := range p.item {
		member := plan.MemberKey(it.Group, it.Lane)
		if !it.Gate || !shared[member] || own[member] {
			continue
		}
		if before == nil {
			before = p.ix.Edges.Reversed()
		}
		for _, m := range before.Next(n) {
			if int(m) >= len(p.item) || p.item[m].Lane != it.Lane || !p.item[m].Row().Todo {
				p.ix.Edges.Cut(int(m), n)
			}
		}
		for m, change := range p.item {
			precedes := change.Lane == it.Lane && change.Change.IsChange() && !change.hook
			if precedes && slices.Contains(change.Groups(), it.Group) {
				p.ix.Edges.Edge(m, n)
			}
		}
	}
}

// freeReturns lets a member that only returns to service do so before its peers change: they need it for their tasks.
// A depends_on of its block can make it wait for all of them.
func (p *draft) freeReturns(groups map[string]*members) {
	var before *graph.Graph
	for n, it := range p.item {
		ms := groups[it.Group]
		if !it.Return || !it.Change.IsChange() || ms == nil || len(ms.lane[it.Lane].nodes) > 1 {
			continue
		}
		if before == nil {
			before = p.ix.Edges.Reversed()
		}
		var peers, others []int
		for m, precedes := range before.Reach(n)[:len(p.item)] {
			switch {
			case !precedes || m == n || !p.item[m].Row().Todo:
			case slices.Contains(p.item[m].Groups(), it.Group):
				peers = append(peers, m)
			default:
				others = append(others, m)
			}
		}
		if len(peers) == 0 {
			continue
		}
		for _, m := range before.Next(n) {
			p.ix.Edges.Cut(int(m), n)
		}
		for _, m := range others {
			p.ix.Edges.Edge(m, n)
		}
	}
}

// hostOrder ranks the hosts that several groups change together. The first group that has a host
// decides: the ZooKeeper leader then comes last, even if the leading master doesn't.
type hostOrder map[string]int

// prefer ranks hosts in the order of these batches, ahead of all that aren't ranked yet.
func (rank hostOrder) prefer(batches [][]string) {
	for _, lane := range slices.Concat(batches...) {
		if _, ranked := rank[lane]; !ranked {
			rank[lane] = len(rank)
		}
	}
}

// sharedAndDown returns such hosts whose members don't serve. Their group begins with them, so the others must too.
func (ms *members) sharedAndDown() []string {
	return slices.DeleteFunc(slices.Clone(ms.names), func(lane string) bool {
		return !ms.lane[lane].shared || ms.lane[lane].Serving
	})
}

// impose puts such hosts into their order, within the places that they have in a group's batches.
// Members that don't serve keep their places, which matter for the quorum.
func (rank hostOrder) impose(ms *members, batches [][]string) {
	var places []*string
	var hosts []string
	for _, batch := range batches {
		for i, lane := range batch {
			if m := ms.lane[lane]; m == nil || !m.shared || !m.Serving || m.Leaving {
				continue
			}
			if _, ranked := rank[lane]; !ranked {
				rank[lane] = len(rank)
			}
			places, hosts = append(places, &batch[i]), append(hosts, lane)
		}
	}
	slices.SortFunc(hosts, func(a, b string) int { return cmp.Compare(rank[a], rank[b]) })
	for i, lane := range hosts {
		*places[i] = lane
	}
}
