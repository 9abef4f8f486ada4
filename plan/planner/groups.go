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

// members are the lanes of a group with what was read of them, from which its rules decide
// the order of its rollout.
type members struct {
	*plan.Group
	lane  map[string]*member
	names []string // in declaration order
}

type member struct {
	plan.Member
	nodes  []int // of the items that change or wait
	stays  bool  // some of its resources are still declared
	away   bool  // it is no member any more, and was not reached
	lost   bool  // it was not reached
	health plan.Health
	// shared: a change takes it down together with members of other groups.
	shared bool
}

// rollouts orders the members of every group into batches, ties the batches
// together in the graph, and simulates the whole run.
func (p *draft) rollouts() diag.List {
	var ds diag.List
	groups, order := p.groupMembers(), hostOrder{}
	p.freeGates()
	p.freeReturns(groups)
	p.leaders = map[string]string{}
	p.rows = make([]rollout.Item, len(p.item))
	for n, it := range p.item {
		p.rows[n] = it.Row()
	}
	for _, g := range p.Desired.Groups {
		if g.First {
			order.prefer(groups[g.Name].decide(p.Read.Facts).Batches)
		}
	}
	for _, g := range p.Desired.Groups {
		order.prefer([][]string{groups[g.Name].sharedAndDown()})
	}
	for _, g := range p.Desired.Groups {
		ms := groups[g.Name]
		d := ms.decide(p.Read.Facts)
		for lane, m := range ms.lane {
			for _, n := range m.nodes {
				if it := p.item[n]; it.Group == g.Name {
					it.Served = m.Serving || m.health.AwaitsReturn || !m.lost && d.Impacts[lane].Works
				}
			}
		}
		order.impose(ms, d.Batches)
		p.leaders[g.Name] = d.Leader
		turn, more := ms.turn(d)
		ds = append(ds, more...)
		if !p.Options.Destroy {
			turn.Apps, ds = d.Apps, slices.Concat(ds, d.Problems, ms.faults())
		}
		p.groups = append(p.groups, turn)
		turn.Tie(p.ix.Edges, p.rows, func(name string) int { return int(p.ix.Barrier(name)) })
	}
	if ds.HasErrors() {
		return ds
	}
	if c := p.ix.Cycle(); c != nil {
		return append(ds, c...)
	}
	ds = append(ds, p.tieRecheck()...)
	p.tieStages()
	var refused diag.List
	p.Timeline, p.Groups, refused = rollout.Simulate(p.ix.Edges, p.rows, p.groups)
	return append(ds, refused...)
}

// Rules are those of the group with this name, nil for none.
func (p *Plan) Rules(name string) *plan.Group {
	for _, g := range p.Desired.Groups {
		if g.Name == name {
			return g
		}
	}
	return nil
}

// Shared returns the Shared resources of an item's groups.
func (p *Plan) Shared(it *Item) (out []*plan.Resource) {
	for _, name := range it.Groups() {
		if g := p.Rules(name); g != nil {
			out = append(out, g.Shared...)
		}
	}
	return out
}

// groupMembers returns the members of every group, by its name.
func (p *draft) groupMembers() map[string]*members {
	groups := map[string]*members{}
	for _, g := range p.Desired.Groups {
		groups[g.Name] = &members{Group: g, lane: map[string]*member{}}
	}
	for n, it := range p.item {
		for _, name := range it.Groups() {
			if ms := groups[name]; ms != nil {
				ms.take(n, it, p.Read.Facts[it.Lane])
			}
		}
	}
	// Members that -limit or -target left out still count.
	for _, r := range p.Desired.Resources {
		if ms := groups[r.Group]; ms != nil && ms.lane[r.Lane] == nil {
			ms.add(plan.Member{Lane: r.Lane, Facts: p.Read.Facts[r.Lane], LeftOut: true})
		}
	}
	p.collectAway(groups)
	for _, ms := range groups {
		for lane, m := range ms.lane {
			_, lost := p.Read.Errs[lane]
			if !lost && !p.Read.Drained[lane] {
				m.health = ms.HealthOf(lane, p.Read.Facts)
				m.Serving, m.Tasks, m.Suspect = m.health.Counts(), m.health.Tasks, p.isSuspect(lane)
			}
			m.Leaving = m.away || len(m.nodes) > 0 && !m.stays
			m.lost = lost && !m.away
		}
	}
	return groups
}

// take adds the item of a node to its member.
func (ms *members) take(n int, it *Item, facts plan.Facts) {
	m := ms.lane[it.Lane]
	if m == nil {
		m = ms.add(plan.Member{Lane: it.Lane, Facts: facts})
	}
	m.stays = m.stays || !it.Removal
	m.Changing = m.Changing || it.Change.IsChange()
	if it.Change.IsChange() && !it.hook {
		m.Specs = append(m.Specs, providersSpec(it.Spec))
		m.Disruptive = m.Disruptive || it.Change.Risk.Level >= plan.Restart
		m.Moves = m.Moves || it.Change.Risk.Tasks > 0
		m.shared = m.shared || len(it.OtherGroups) > 0
	}
	if it.Change.IsChange() || it.Change.Action == plan.Wait {
		m.nodes = append(m.nodes, n)
	}
}

func (ms *members) add(m plan.Member) *member {
	out := &member{Member: m}
	ms.lane[m.Lane], ms.names = out, append(ms.names, m.Lane)
	return out
}

// collectAway adds former members that weren't read: the ledgers of other hosts name them, but
// the configuration doesn't, and they were unreachable or outside a partial plan. They may
// still run, so their group must take them into account.
func (p *draft) collectAway(groups map[string]*members) {
	for _, from := range p.Read.Lanes {
		known := p.Read.Ledgers[from].Listed()
		for _, lane := range slices.Sorted(maps.Keys(known)) {
			_, lost := p.Read.Errs[lane]
			if !lost && !p.Options.Partial() {
				continue
			}
			for _, name := range known[lane].GroupNames() {
				if ms := groups[name]; ms != nil && ms.lane[lane] == nil {
					ms.add(plan.Member{Lane: lane, LeftOut: !lost}).away = true
				}
			}
		}
	}
}

// decide asks the rules of a group how it is rolled out.
func (ms *members) decide(lanes map[string]plan.Facts) plan.Decision {
	var list []plan.Member
	var changing []string
	for _, lane := range ms.names {
		if list = append(list, ms.lane[lane].Member); ms.lane[lane].Changing {
			changing = append(changing, lane)
		}
	}
	if ms.Decide == nil {
		return plan.Decision{Batches: [][]string{changing}}
	}
	return ms.Decide(list, lanes)
}

// faults warns of the members that only seem to serve, and that the plan doesn't change.
func (ms *members) faults() diag.List {
	var list []string
	for _, lane := range ms.names {
		if m := ms.lane[lane]; m.health.State == plan.Uncounted && !m.Changing {
			list = append(list, fmt.Sprintf("%s (%s)", lane, strings.TrimSuffix(m.health.Why, ".")))
		}
	}
	if list == nil {
		return nil
	}
	return diag.List{{Severity: diag.Warning, Summary: "Members don't serve", Subject: ms.Source.Ptr(),
		Detail: fmt.Sprintf("%s: these members run, but count as down: %s. This plan doesn't change them. "+
			"Run clusterform status.", ms.Name, diag.Listed(list, 5))}}
}

// turn makes the rollout of a group from the decision of its rules.
func (ms *members) turn(d plan.Decision) (*rollout.Group, diag.List) {
	g := &rollout.Group{Name: ms.Name, Source: ms.Source, Need: d.Need, Size: ms.Size, What: ms.What,
		Together: ms.Together, Budget: ms.Budget, Pause: ms.Pause, Watched: ms.Ask != nil && ms.Health != nil}
	var changing []string
	for _, lane := range ms.names {
		m, effect := ms.lane[lane], d.Impacts[lane]
		if m.Changing {
			changing = append(changing, lane)
		}
		g.Add(&rollout.Member{Lane: lane, Serving: m.Serving, Disruptive: m.Disruptive, Leaving: m.Leaving,
			Lost: m.lost, Items: m.nodes, Expect: effect.Takes, Restarts: effect.Restarts, StaysOut: effect.StaysOut})
	}
	if len(changing) == 0 {
		return g, nil
	}
	if lost := g.Lost(); g.ToleratesFailures() && len(lost) > *g.Budget {
		return g, diag.List{{Kind: diag.Refused, Summary: "Too many members are already down", Subject: g.Source.Ptr(),
			Detail: fmt.Sprintf("%s: %s of its members may fail in one run, and %d could not be reached (%s), which "+
				"counts as failed. Nothing was changed. Bring them back, remove them from the configuration, or allow "+
				"more failures.",
				g.Name, rollout.AtMost(*g.Budget), len(lost), strings.Join(lost, ", "))}}
	}
	g.Batches = d.Batches
	in := map[string]bool{}
	for _, lane := range slices.Concat(g.Batches...) {
		in[lane] = true
	}
	missing := slices.DeleteFunc(changing, func(lane string) bool { return in[lane] })
	if len(missing) == 0 {
		return g, nil
	}
	return g, diag.List{{Kind: diag.Refused, Summary: "No safe order", Subject: g.Source.Ptr(),
		Detail: strings.TrimSpace(fmt.Sprintf(
			"%s: in the current state of the group, there is no safe order to change %s. %s",
			g.Name, strings.Join(missing, ", "), d.NoOrder))}}
}

// Disturbed returns the groups whose members the items of the plan disturb, or return to service.
func (p *Plan) Disturbed() []*plan.Group {
	return slices.DeleteFunc(slices.Clone(p.Desired.Groups), func(g *plan.Group) bool {
		return !slices.ContainsFunc(p.Items, func(it *Item) bool {
			returns := it.Return && it.Change.Action == plan.Update
			return (it.Disturbs() || returns) && slices.Contains(it.Groups(), g.Name)
		})
	})
}

// readShared reads the Shared resources of groups, and reports whether there are any.
func (p *draft) readShared(ctx context.Context, groups []*plan.Group) (bool, diag.List) {
	var shared []*plan.Resource
	for _, g := range groups {
		shared = append(shared, plan.AssignReachableLanes(g.Shared, p.Read.Answered)...)
	}
	shared = slices.DeleteFunc(shared, func(r *plan.Resource) bool { return !p.Read.Answered(r.Lane) })
	if len(shared) == 0 {
		return false, nil
	}
	return true, p.Read.ReadMore(ctx, shared)
}
