package planner

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Stage is a rollout of gated items, in the batches of rollout.Pace. Its items depend on each other only within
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
	votes map[string]bool  // the hosts with members of quorums
}

// Name tells it from the other stages, and from groups.
func (s *Stage) Name() string { return s.name }

// Hosts returns those of the first n batches.
func (s *Stage) Hosts(n int) []string { return slices.Concat(s.Batches[:n]...) }

// Voters returns the hosts of the n-th batch that have members of quorums, if further such hosts follow.
func (s *Stage) Voters(n int) []string {
	if n == 0 || !slices.ContainsFunc(slices.Concat(s.Batches[n:]...), func(lane string) bool { return s.votes[lane] }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Batches[n-1]), func(lane string) bool { return !s.votes[lane] })
}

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
// a rollout needs, so stages come first. But a quorum that they would break gets its members back before them.
func (p *draft) phases() (nodes map[int][]int, repairs []int) {
	order, _ := p.ix.Edges.Topo()
	after, endangered := make([]phase, len(order)), p.endangered()
	nodes = map[int][]int{}
	for _, n := range order {
		at := after[n]
		switch {
		case p.Recheck != nil && n == p.Recheck.Barrier:
			at = phase{n: max(2, at.n+at.n%2)}
			nodes[at.n] = append(nodes[at.n], n)
		case n >= len(p.item) || !p.rows[n].Todo || len(p.item[n].Change.Ops) == 0:
		case at.n == 0 && endangered[p.item[n].Group] && !p.item[n].Served && !p.item[n].Gated:
			repairs = append(repairs, n)
		default:
			at = p.phaseOf(n, at)
			nodes[at.n] = append(nodes[at.n], n)
		}
		for _, m := range p.ix.Edges.Next(n) {
			after[m] = later(after[m], at)
		}
	}
	return nodes, repairs
}

// endangered returns the quorums that can't spare a member, and have one that a gated item may take down.
func (p *draft) endangered() map[string]bool {
	groups := map[string]bool{}
	for _, row := range p.rows {
		for _, name := range row.Beside {
			if row.Reaches && p.Rollout(name).LacksMargin(func(m *rollout.Member) bool { return m.Serving }) {
				groups[name] = true
			}
		}
	}
	return groups
}

// noteQuorums tells the simulation which quorums serve beside a gated item. A service only restarts itself.
func (p *draft) noteQuorums(n int) {
	it, row := p.item[n], &p.rows[n]
	row.Reaches = it.reachesMember || row.Disturbs && it.Group == ""
	for _, t := range p.tenants[it.Lane] {
		if t.quorum && t.rules != nil {
			row.Beside = append(row.Beside, t.group)
		}
	}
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
	gated := p.nodes(func(_ int, it *Item) bool { return it.Gated })
	if len(gated) == 0 {
		return
	}
	for _, n := range gated {
		p.noteQuorums(n)
	}
	var pace rollout.Pace
	phases, earlier := p.phases() // the last check so far, and the work since
	for _, n := range slices.Sorted(maps.Keys(phases)) {
		switch {
		case n == 0:
		case phase{n: n}.isStage():
			s := p.newStage(phases[n], &pace)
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

// mostTested is how many hosts of a kind are tested in a batch. Tests compete for the same offers.
const mostTested = 2

// newStage divides the hosts of some items into batches.
func (p *draft) newStage(nodes []int, pace *rollout.Pace) *Stage {
	s := &Stage{name: fmt.Sprint("stage ", len(p.Stages)+1), nodes: map[string][]int{}, votes: map[string]bool{}}
	var lanes []string
	for _, n := range slices.Sorted(slices.Values(nodes)) {
		it := p.item[n]
		if s.nodes[it.Lane] == nil {
			lanes = append(lanes, it.Lane)
		}
		s.Items, s.nodes[it.Lane] = append(s.Items, it), append(s.nodes[it.Lane], n)
		s.Restarts, s.votes[it.Lane] = s.Restarts || p.restarts(n), len(p.rows[n].Beside) > 0
	}
	var hosts []rollout.Host
	loads := map[string]rollout.Load{}
	for _, g := range p.groups {
		loads[g.Name] = g.Load()
	}
	for _, lane := range lanes {
		hosts = append(hosts, p.stagedHost(lane, s.nodes[lane], loads))
	}
	for _, batch := range pace.Batches(hosts) {
		var tested []string
		kinds := map[string]int{}
		for _, h := range batch {
			if kinds[h.Kind]++; kinds[h.Kind] <= mostTested {
				tested = append(tested, h.Lane)
			}
		}
		s.Batches, s.Tested = append(s.Batches, rollout.Lanes(batch)), append(s.Tested, tested)
	}
	return s
}

func (p *draft) restarts(n int) bool { return p.rows[n].Disturbs || p.item[n].reachesMember }

// stagedHost describes the host of some nodes. loads has rollout.Group.Load of each group.
func (p *draft) stagedHost(lane string, nodes []int, loads map[string]rollout.Load) rollout.Host {
	h := rollout.Host{Lane: lane, Suspect: p.isSuspect(lane)}
	var kind []string
	limits := map[string]int{}
	for _, n := range nodes {
		kind = append(kind, p.item[n].Addr.Block())
		if own := p.item[n].Group; p.Rules(own) != nil { // its rules would start all new members at once
			limits[own] = p.Rollout(own).Spare()
		}
	}
	restarts := slices.ContainsFunc(nodes, p.restarts)
	for _, t := range p.tenants[lane] {
		kind, h.Tasks = append(kind, t.group, t.part), h.Tasks+t.tasks
		if p.leaders[t.group] == lane {
			h.Leads++
		}
		if t.quorum || restarts {
			limits[t.group] = loads[t.group].Room
		}
		if t.rules != nil && t.rules.Loads != nil {
			h.Loads = append(h.Loads, t.rules.Loads(lane, p.Read.Facts)...)
		}
	}
	for group, room := range limits {
		h.Loads = append(h.Loads, rollout.Load{Of: group, Takes: 1, Room: room})
	}
	h.Kind = strings.Join(kind, "\x00")
	return h
}

// readLoads reads which apps run on the hosts of gated items, if two with tasks could share a batch.
func (p *draft) readLoads(ctx context.Context) diag.List {
	busy := map[*plan.Group]map[string]bool{}
	for _, it := range p.Items {
		for _, t := range p.tenants[it.Lane] {
			if !it.Gated || t.tasks == 0 || t.rules.Loads == nil {
				continue
			}
			if busy[t.rules] == nil {
				busy[t.rules] = map[string]bool{}
			}
			busy[t.rules][it.Lane] = true
		}
	}
	_, ds := p.readShared(ctx, slices.DeleteFunc(slices.Clone(p.Desired.Groups), func(g *plan.Group) bool {
		return len(busy[g]) <= 2 // the first one changes alone
	}))
	return ds
}
