package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
)

// members are the lanes of a group with what was read of them, from which its rules decide
// the order of its rollout.
type members struct {
	*Group
	lane  map[string]*member
	names []string // in declaration order
}

type member struct {
	Member
	nodes []int // of the items that change or wait
	stays bool  // some of its resources are still declared
	away  bool  // it is no member any more, and was not reached
	lost  bool  // it was not reached
}

// rollouts orders the members of every group into batches, ties the batches
// together in the graph, and simulates the whole run.
func (p *Plan) rollouts(read *reading) diag.List {
	var ds diag.List
	groups := p.groupMembers(read)
	p.rows = make([]rollout.Item, len(p.item))
	for n, it := range p.item {
		p.rows[n] = it.row()
	}
	for _, g := range p.now.Groups {
		ms := groups[g.Name]
		for lane, m := range ms.lane {
			p.served[memberKey(g.Name, lane)] = m.Serving || g.Works != nil && !m.lost && g.Works(m.Facts)
		}
		turn, more := ms.turn()
		ds = append(ds, more...)
		if !p.Options.Destroy {
			ds = append(ds, ms.affects(turn, read.facts)...)
		}
		p.groups = append(p.groups, turn)
		turn.Tie(p.ix.g, p.rows, func(name string) int { return int(p.ix.barrier(name)) })
	}
	if ds.HasErrors() {
		return ds
	}
	if c := p.ix.cycle(); c != nil {
		return append(ds, c...)
	}
	var refused diag.List
	p.Timeline, p.Groups, refused = rollout.Simulate(p.ix.g, p.rows, p.groups)
	return append(ds, refused...)
}

// rules are those of the group with this name, nil for none.
func (p *Plan) rules(name string) *Group {
	for _, g := range p.now.Groups {
		if g.Name == name {
			return g
		}
	}
	return nil
}

// row is what the schedule of a rollout must know of an item.
func (it *Item) row() rollout.Item {
	c := it.Change
	row := rollout.Item{Lane: it.Lane, Group: it.Group, Todo: c.IsChange() || c.Action == Wait, Preinstall: it.Preinstall && c.Action == Create,
		Gate: it.Gate, Return: it.Return, Removal: it.Removal, Disturbs: c.Risk.Level >= Restart}
	row.Heavy, row.Joint = heavy(c.Ops)
	switch c.Risk.Level {
	case Drains:
		row.Drains = c.Risk.Tasks
	case Kills, Irreversible:
		row.Kills = c.Risk.Tasks
	}
	return row
}

// heavy reports whether any of the operations takes long. If there is only one, joint says with
// which others it can be combined.
func heavy(ops []Operation) (yes bool, joint string) {
	for _, o := range ops {
		if h, ok := o.(Heavy); !ok || !h.Heavy() {
			continue
		}
		if j, ok := o.(Joint); ok && !yes {
			joint = j.Joint()
		} else {
			joint = ""
		}
		yes = true
	}
	return yes, joint
}

// groupMembers returns the members of every group, by its name.
func (p *Plan) groupMembers(read *reading) map[string]*members {
	groups := map[string]*members{}
	for _, g := range p.now.Groups {
		groups[g.Name] = &members{Group: g, lane: map[string]*member{}}
	}
	for n, it := range p.item {
		ms := groups[it.Group]
		if ms == nil {
			continue
		}
		m := ms.lane[it.Lane]
		if m == nil {
			m = ms.add(Member{Lane: it.Lane, Facts: read.facts[it.Lane]})
		}
		m.stays = m.stays || !it.Removal
		if it.Change.IsChange() {
			m.Changing, m.Specs = true, append(m.Specs, it.Spec)
			m.Disruptive = m.Disruptive || it.Change.Risk.Level >= Restart
			m.Moves = m.Moves || it.Change.Risk.Tasks > 0
		}
		if it.Change.IsChange() || it.Change.Action == Wait {
			m.nodes = append(m.nodes, n)
		}
	}
	// Members that -limit or -target left out still count.
	for _, r := range p.now.Resources {
		if ms := groups[r.Group]; ms != nil && ms.lane[r.Lane] == nil {
			ms.add(Member{Lane: r.Lane, Facts: read.facts[r.Lane], LeftOut: true})
		}
	}
	collectAway(groups, read, p.Options.part())
	for _, ms := range groups {
		for lane, m := range ms.lane {
			_, lost := read.errs[lane]
			m.Serving = !lost && m.Facts != nil && ms.Serving != nil && ms.Serving(m.Facts)
			m.Leaving = m.away || len(m.nodes) > 0 && !m.stays
			m.lost = lost && !m.away
		}
	}
	return groups
}

func (ms *members) add(m Member) *member {
	out := &member{Member: m}
	ms.lane[m.Lane], ms.names = out, append(ms.names, m.Lane)
	return out
}

// collectAway adds former members that weren't read: the ledgers of other hosts name them, but
// the configuration doesn't, and they were unreachable or outside a partial plan. They may
// still run, so their group must take them into account.
func collectAway(groups map[string]*members, read *reading, part bool) {
	for _, from := range read.lanes {
		known := ledgerMembers(read.ledgers[from])
		for _, lane := range slices.Sorted(maps.Keys(known)) {
			_, lost := read.errs[lane]
			if !lost && !part {
				continue
			}
			for _, name := range known[lane].groups() {
				if ms := groups[name]; ms != nil && ms.lane[lane] == nil {
					ms.add(Member{Lane: lane, LeftOut: !lost}).away = true
				}
			}
		}
	}
}

// turn asks the rules of a group for the batches of its rollout.
func (ms *members) turn() (*rollout.Group, diag.List) {
	g := &rollout.Group{Name: ms.Name, Source: ms.Source, Need: ms.Need, Size: ms.Size, What: ms.What, Together: ms.Together,
		Budget: ms.Budget, Pause: ms.Pause, Watched: ms.Ask != nil && ms.Serving != nil}
	var list []Member
	var changing []string
	for _, lane := range ms.names {
		m := ms.lane[lane]
		list = append(list, m.Member)
		one := &rollout.Member{Lane: lane, Serving: m.Serving, Disruptive: m.Disruptive, Leaving: m.Leaving, Lost: m.lost, Items: m.nodes}
		if m.Changing {
			changing = append(changing, lane)
		}
		if m.Disruptive && ms.Expect != nil {
			one.Expect = ms.Expect(m.Member)
		}
		g.Add(one)
	}
	if ms.NeedNow != nil {
		g.Need = ms.NeedNow(list)
	}
	if len(changing) == 0 {
		return g, nil
	}
	if lost := g.Lost(); g.ToleratesFailures() && len(lost) > *g.Budget {
		return g, diag.List{{Kind: diag.Refused, Summary: "Too many members are already down", Subject: g.Source.Ptr(),
			Detail: fmt.Sprintf("%s: %s of its members may fail in one run, and %d could not be reached (%s), which counts as failed. Nothing was changed. Bring them back, remove them from the configuration, or allow more failures.",
				g.Name, rollout.AtMost(*g.Budget), len(lost), strings.Join(lost, ", "))}}
	}
	if ms.Order == nil {
		g.Batches = [][]string{changing}
		return g, nil
	}
	g.Batches = ms.Order(list)
	in := map[string]bool{}
	for _, lane := range slices.Concat(g.Batches...) {
		in[lane] = true
	}
	missing := slices.DeleteFunc(changing, func(lane string) bool { return in[lane] })
	if len(missing) == 0 {
		return g, nil
	}
	why := ""
	if ms.NoOrder != nil {
		if why = ms.NoOrder(list); why != "" {
			why = " " + why
		}
	}
	return g, diag.List{{Kind: diag.Refused, Summary: "No safe order", Subject: g.Source.Ptr(),
		Detail: fmt.Sprintf("%s: in the current state of the group, there is no safe order to change %s.%s", g.Name, strings.Join(missing, ", "), why)}}
}

// affects adds to a rollout what it does to apps and to other programs.
func (ms *members) affects(g *rollout.Group, lanes map[string]Facts) (ds diag.List) {
	var list []Member
	for _, lane := range ms.names {
		m := ms.lane[lane].Member
		if list = append(list, m); m.Disruptive && ms.Restarts != nil {
			g.Member(lane).Restarts = ms.Restarts(m, lanes)
		}
	}
	if ms.Apps != nil && slices.ContainsFunc(list, func(m Member) bool { return m.Disruptive }) {
		g.Apps, ds = ms.Apps(list, lanes)
	}
	return ds
}

// disturbed returns the groups whose members the items of the plan disturb.
func (p *Plan) disturbed() []*Group {
	return slices.DeleteFunc(slices.Clone(p.now.Groups), func(g *Group) bool {
		return !slices.ContainsFunc(p.Items, func(it *Item) bool { return it.Group == g.Name && it.disturbs() })
	})
}

// readShared reads the Shared resources of groups, and reports whether there are any.
func (p *Plan) readShared(ctx context.Context, groups []*Group, read *reading, lanes Lanes) (bool, diag.List) {
	var shared []*Resource
	for _, g := range groups {
		shared = append(shared, AssignReachableLanes(g.Shared, read.answered)...)
	}
	shared = slices.DeleteFunc(shared, func(r *Resource) bool { return !read.answered(r.Lane) })
	if len(shared) == 0 {
		return false, nil
	}
	return true, p.readMore(ctx, shared, read, lanes)
}
