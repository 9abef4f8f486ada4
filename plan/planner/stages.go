package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Stage is a rollout of gated items: one host first, then growing batches. Its items depend on each other only within
// their hosts, so any order of hosts keeps the dependencies. Nothing else changes on members' hosts meanwhile.
type Stage struct {
	Items   []*Item
	Batches [][]string
	// Checks are the barriers at which the walk examines the hosts: one before each batch, and one after the last.
	Checks []int
	// Tested are the hosts of each batch whose members do their job once; see plan.Group.Test.
	Tested [][]string
	// Restarts: something is known to restart.
	Restarts bool

	name  string
	nodes map[string][]int // by host
}

// Name tells it from the other stages, and from groups.
func (s *Stage) Name() string { return s.name }

// Hosts returns those of the first n batches.
func (s *Stage) Hosts(n int) []string { return slices.Concat(s.Batches[:n]...) }

// phase is when a node runs. Stages have the odd numbers. The even ones are the work between them, and 0 is the work
// that no stage concerns.
type phase struct {
	n int
	// lane is the host of the gated items of this phase that the node depends on, "" if there are several.
	lane string
}

func (a phase) isStage() bool { return a.n%2 == 1 }

func later(a, b phase) phase {
	switch {
	case a.n < b.n:
		return b
	case a.n == b.n && a.lane != b.lane:
		return phase{n: a.n}
	}
	return a
}

// phases returns the nodes of the items that run, by phase. Each runs as early as it can. A gated item may repair what
// a rollout needs, so stages come first.
func (p *draft) phases() map[int][]int {
	order, _ := p.ix.Edges.Topo()
	after, nodes := make([]phase, len(order)), map[int][]int{}
	for _, n := range order {
		at := after[n]
		if n < len(p.item) && p.rows[n].Todo && len(p.item[n].Change.Ops) > 0 {
			at = p.phaseOf(n, at)
			nodes[at.n] = append(nodes[at.n], n)
		}
		for _, m := range p.ix.Edges.Next(n) {
			after[m] = later(after[m], at)
		}
	}
	return nodes
}

func (p *draft) phaseOf(n int, after phase) phase {
	switch it := p.item[n]; {
	case it.Gated && !after.isStage():
		return phase{after.n + 1, it.Lane}
	case it.Gated && after.lane == it.Lane:
		return after
	case it.Gated:
		return phase{after.n + 2, it.Lane}
	case after.isStage():
		return phase{n: after.n + 1}
	case after.n == 0 && (p.tenants[it.Lane] != nil || it.Object().Shared || it.Group != "" && !p.rows[n].Preinstall):
		return phase{n: 2}
	}
	return after
}

// tieStages puts the gated items into stages. All its edges lead to a later phase or batch, so they close no cycle.
func (p *draft) tieStages() {
	if !slices.ContainsFunc(p.item, func(it *Item) bool { return it.Gated }) {
		return
	}
	phases, passed := p.phases(), map[string]int{}
	var earlier []int // the last check so far, and the work since
	for _, n := range slices.Sorted(maps.Keys(phases)) {
		switch {
		case n == 0:
		case phase{n: n}.isStage():
			s := p.newStage(phases[n], passed)
			p.Stages, earlier = append(p.Stages, s), []int{p.tieBatches(s, earlier)}
		default:
			if len(p.Stages) > 0 {
				p.tie(earlier[:1], phases[n])
			}
			earlier = append(earlier, phases[n]...)
		}
	}
}

// tieBatches puts a check before each batch, and returns the one after the last.
func (p *draft) tieBatches(s *Stage, earlier []int) int {
	for i := 0; ; i++ {
		check := int(p.ix.Barrier(fmt.Sprintf("%s check %d", s.name, i)))
		s.Checks = append(s.Checks, check)
		p.tie(earlier, []int{check})
		if i == len(s.Batches) {
			return check
		}
		earlier = nil
		for _, lane := range s.Batches[i] {
			earlier = append(earlier, s.nodes[lane]...)
		}
		p.tie([]int{check}, earlier)
	}
}

func (p *draft) tie(before, after []int) {
	for _, a := range before {
		for _, b := range after {
			p.ix.Edges.Edge(a, b)
		}
	}
}

// stagedHost is what decides the batch of a host.
type stagedHost struct {
	lane string
	// kind is the same for hosts that have the same members, and on which the same blocks change.
	kind  string
	leads int
	// limits say how many hosts of each of its groups may change at a time.
	limits map[string]int
}

// mostTested is how many hosts of a kind are tested in a batch. Tests compete for the same offers.
const mostTested = 2

// newStage divides the hosts of some items into batches. A batch has at most one host more than have passed before it,
// in all and of each kind. passed counts them by kind, over all stages.
func (p *draft) newStage(nodes []int, passed map[string]int) *Stage {
	s := &Stage{name: fmt.Sprint("stage ", len(p.Stages)+1), nodes: map[string][]int{}}
	var lanes []string
	for _, n := range slices.Sorted(slices.Values(nodes)) {
		it := p.item[n]
		if s.nodes[it.Lane] == nil {
			lanes = append(lanes, it.Lane)
		}
		s.Items, s.nodes[it.Lane] = append(s.Items, it), append(s.nodes[it.Lane], n)
		s.Restarts = s.Restarts || p.restarts(n)
	}
	var left []stagedHost
	done := 0
	for _, lane := range lanes {
		h := p.stagedHost(lane, s.nodes[lane])
		left, done = append(left, h), max(done, passed[h.kind])
	}
	slices.SortStableFunc(left, func(a, b stagedHost) int { return cmp.Compare(a.leads, b.leads) })
	for len(left) > 0 {
		var batch, tested []string
		kinds, groups := map[string]int{}, map[string]int{}
		left = slices.DeleteFunc(left, func(h stagedHost) bool {
			if len(batch) > done || kinds[h.kind] > passed[h.kind] || !h.joins(groups) {
				return false
			}
			batch = append(batch, h.lane)
			if kinds[h.kind]++; kinds[h.kind] <= mostTested {
				tested = append(tested, h.lane)
			}
			return true
		})
		for kind, n := range kinds {
			passed[kind] += n
		}
		s.Batches, s.Tested, done = append(s.Batches, batch), append(s.Tested, tested), done+len(batch)
	}
	return s
}

// joins counts the host for its groups, if all of them have room for it.
func (h stagedHost) joins(taken map[string]int) bool {
	for group, most := range h.limits {
		if taken[group] >= most {
			return false
		}
	}
	for group := range h.limits {
		taken[group]++
	}
	return true
}

func (p *draft) restarts(n int) bool { return p.rows[n].Disturbs || p.item[n].reachesMember }

func (p *draft) stagedHost(lane string, nodes []int) stagedHost {
	h := stagedHost{lane: lane, limits: map[string]int{}}
	var kind []string
	for _, n := range nodes {
		kind = append(kind, p.item[n].Addr.Block())
		if own := p.Rules(p.item[n].Group); own != nil { // its rules would start all new members at once
			h.limits[own.Name] = p.spare(own)
		}
	}
	restarts := slices.ContainsFunc(nodes, p.restarts)
	for _, t := range p.tenants[lane] {
		kind = append(kind, t.group, t.part)
		if p.leaders[t.group] == lane {
			h.leads++
		}
		switch {
		case t.quorum, restarts && t.rules == nil:
			h.limits[t.group] = 1
		case restarts:
			h.limits[t.group] = p.spare(t.rules)
		}
	}
	h.kind = strings.Join(kind, "\x00")
	return h
}

func (p *draft) spare(g *plan.Group) int { return p.groups[slices.Index(p.Desired.Groups, g)].Spare() }
