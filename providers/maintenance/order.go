package maintenance

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
)

// A host takes down its members of all groups at once, and groups on other hosts depend on each
// other too: no agent may be drained while Marathon restarts. So all groups follow one order of the
// hosts. It is made of the orders that they would choose themselves.

func isQuorum(g *plan.Group) bool { return g.Together && g.Ask != nil && g.Health != nil }

// groups returns the declared groups with that order, after the group of all hosts.
func (j *job) groups() []*plan.Group {
	all := &plan.Group{Name: allHosts, Size: len(j.Hosts), What: "hosts", First: true,
		Health: plan.ServesIf(func(plan.Facts) bool { return true })}
	all.Decide = func(ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
		var changing []string
		for _, m := range ms {
			if m.Changing {
				changing = append(changing, m.Lane)
			}
		}
		return plan.Decision{Batches: j.among(changing, lanes)}
	}
	out := []*plan.Group{all}
	for _, declared := range j.declared.Groups {
		g := *declared
		g.Budget = nil // a host that doesn't come back ends the run
		g.Decide = func(ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
			d := j.decide(declared, ms, lanes)
			if d.Batches = j.among(slices.Concat(d.Batches...), lanes); j.Operation == Drain {
				d.Impacts = nil // no daemon stops
			}
			return d
		}
		if isQuorum(declared) { // see host.guarded
			g.Shared = slices.Clone(g.Shared)
			for _, lane := range j.members[g.Name] {
				g.Shared = append(g.Shared, &plan.Resource{Lane: lane, Spec: reading(g.Ask(lane))})
			}
		}
		out = append(out, &g)
	}
	return out
}

// decide asks a group for its own order, and for what the outage costs.
func (j *job) decide(g *plan.Group, ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
	ms = slices.Clone(ms)
	var changing []string
	for i := range ms {
		if m := &ms[i]; m.Changing {
			changing = append(changing, m.Lane)
			m.Specs, m.Maintained, m.Parked = j.specs[plan.MemberKey(g.Name, m.Lane)], true, j.Operation == Drain
			m.Strands = j.Strands
		}
	}
	if g.Decide == nil {
		return plan.Decision{Batches: [][]string{changing}}
	}
	return g.Decide(ms, lanes)
}

// among returns some hosts in the batches of the common order.
func (j *job) among(hosts []string, lanes map[string]plan.Facts) (out [][]string) {
	if len(hosts) == 0 {
		return nil
	}
	wanted := map[string]bool{}
	for _, name := range hosts {
		wanted[name] = true
	}
	for _, batch := range j.order(lanes) {
		if batch = slices.DeleteFunc(batch, func(name string) bool { return !wanted[name] }); len(batch) > 0 {
			out = append(out, batch)
		}
	}
	return out
}

// place is what the groups of a host say about its turn.
type place struct {
	host string
	// down: it doesn't serve in one of its groups, or an earlier run has begun its turn.
	down, quorum bool
	last         int // in how many groups it comes last, as leaders do
	tasks        int
	batches      []int // for each of its groups, the index of the group and that of the batch
}

// rank is the order of hosts: those that are down, since the others may wait for them; members of
// quorums, with leaders last; the hosts of other groups; hosts without a group.
func (p place) rank() []int {
	switch {
	case p.down:
		return append([]int{0}, p.batches...)
	case p.quorum:
		return append([]int{1, p.last}, p.batches...)
	case p.batches != nil:
		return append([]int{2}, p.batches...)
	}
	return []int{3}
}

// order returns the hosts that have work. They share a batch only if they do in all their groups.
func (j *job) order(lanes map[string]plan.Facts) (batches [][]string) {
	places, list := map[string]*place{}, []*place{}
	for _, name := range j.Hosts {
		if h := j.hosts[name]; h.active(lanes[name]) {
			places[name] = &place{host: name, down: h.progress(lanes[name]).Stage != ""}
			list = append(list, places[name])
		}
	}
	for i, g := range j.declared.Groups {
		j.placeIn(i, g, places, lanes)
	}
	slices.SortStableFunc(list, func(a, b *place) int { return slices.Compare(a.rank(), b.rank()) })
	var hosts []rollout.Host
	previous, turn := "", 0
	for _, p := range list {
		key := p.host
		if p.batches != nil {
			key = fmt.Sprint(p.rank())
		}
		first := key != previous
		if first {
			previous, turn = key, turn+1
		}
		switch {
		case !p.down:
			kind := fmt.Sprint(j.hosts[p.host].groups)
			hosts = append(hosts, rollout.Host{Lane: p.host, Turn: turn, Kind: kind, Tasks: p.tasks})
		case first:
			batches = append(batches, []string{p.host})
		default: // members that are down may need each other
			batches[len(batches)-1] = append(batches[len(batches)-1], p.host)
		}
	}
	for _, batch := range new(rollout.Pace).Batches(hosts) {
		batches = append(batches, rollout.Lanes(batch))
	}
	return batches
}

// placeIn adds what one group says to the places of its members.
func (j *job) placeIn(index int, g *plan.Group, places map[string]*place, lanes map[string]plan.Facts) {
	var ms []plan.Member
	some := false
	for _, lane := range j.members[g.Name] {
		p, f := places[lane], lanes[lane]
		m := plan.Member{Lane: lane, Facts: f, Changing: p != nil, Disruptive: p != nil}
		h := g.HealthOf(lane, lanes)
		m.Serving, m.Tasks, m.Moves = h.Counts(), h.Tasks, p != nil && h.Tasks > 0
		if ms = append(ms, m); p != nil {
			p.tasks += h.Tasks
			some, p.down, p.quorum = true, p.down || !m.Serving, p.quorum || isQuorum(g)
		}
	}
	if !some {
		return
	}
	batches := j.decide(g, ms, lanes).Batches
	for n, batch := range batches {
		for _, lane := range batch {
			if p := places[lane]; p != nil {
				p.batches = append(p.batches, index, n)
				if n == len(batches)-1 {
					p.last++
				}
			}
		}
	}
}
