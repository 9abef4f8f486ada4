package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/planfile"
)

// repairsFirst moves deployments that are repairs ahead of the rollouts, if these end tasks. An app depends
// on its cluster, so it would come last. A repair keeps its place if it needs a change outside the
// rollouts, such as an image.
func (p *draft) repairsFirst() {
	repairs := func(it *Item) bool {
		d, deploys := it.Change.Transition.(plan.Deployment)
		return deploys && d.Repairs()
	}
	if !slices.ContainsFunc(p.item, (*Item).endsTasks) || !slices.ContainsFunc(p.item, repairs) {
		return
	}
	before := p.ix.Edges.Reversed()
	for n, it := range p.item {
		if !repairs(it) || p.needsOtherChange(before.Reach(n)) {
			continue
		}
		for _, earlier := range before.Next(n) {
			p.ix.Edges.Cut(int(earlier), n)
		}
		for m, member := range p.item {
			if member.Group != "" && member.Change.IsChange() {
				p.ix.Edges.Edge(n, m)
			}
		}
		it.Change.Notes = append(it.Change.Notes,
			"this comes before the rollout: tasks that move now may not start again")
	}
}

// needsOtherChange reports whether one of the marked nodes is a change that belongs to no group.
func (p *draft) needsOtherChange(earlier []bool) bool {
	return len(p.nodes(func(n int, it *Item) bool { return earlier[n] && it.Group == "" && it.Change.IsChange() })) > 0
}

// mendsFirst moves the items that mend members ahead of all restarts: one daemon's restart may end others, which
// couldn't start again.
func (p *draft) mendsFirst() {
	mends := p.nodes(func(_ int, it *Item) bool { return it.Mends() })
	if len(mends) == 0 {
		return
	}
	restarts := p.nodes(func(_ int, it *Item) bool { return it.Disturbs() && !it.Mends() })
	before := p.ix.Edges.Reversed()
	for _, n := range mends { // in the order of their declaration
		earlier, lane := before.Reach(n), p.item[n].Lane
		needed := p.nodes(func(m int, it *Item) bool {
			own := it.Group == "" || it.Lane == lane && !it.IsProcess()
			return earlier[m] && m != n && it.Change.IsChange() && own
		})
		if slices.ContainsFunc(needed, func(m int) bool { return !p.item[m].early }) {
			continue
		}
		for _, m := range before.Next(n) {
			p.ix.Edges.Cut(int(m), n)
		}
		p.tie(needed, []int{n})
		p.tie([]int{n}, restarts)
		p.item[n].early = true
	}
}

// downMembers returns the nodes of the members that don't serve, and that the plan only brings back as they were, by
// plan.MemberKey. serving counts the members of each group that serve.
func (p *draft) downMembers() (down map[string][]int, serving map[string]int) {
	down, serving = map[string][]int{}, map[string]int{}
	starts := func(it *Item) bool { return it.IsProcess() && !it.New && it.Change.IsChange() }
	if !slices.ContainsFunc(p.item, starts) {
		return nil, nil
	}
	for name, ms := range p.groupMembers() {
		for lane, m := range ms.lane {
			items := make([]*Item, len(m.nodes))
			for i, n := range m.nodes {
				items[i] = p.item[n]
			}
			edited := func(it *Item) bool {
				return it.Change.IsChange() && !it.Drift && !it.IsProcess() && !it.hook && !it.Gate
			}
			if m.Serving {
				serving[name]++
			} else if m.health.State == plan.Down && !m.Leaving && slices.ContainsFunc(items, starts) &&
				!slices.ContainsFunc(items, edited) {
				down[plan.MemberKey(name, lane)] = m.nodes
			}
		}
	}
	return down, serving
}

// freeFromDownMembers lets only rollouts wait for the repair of a member, if most of its group serves. All else needs
// the group, and not that member.
func (p *draft) freeFromDownMembers() {
	down, serving := p.downMembers()
	rolls := map[string]bool{}
	for _, it := range p.item {
		member := plan.MemberKey(it.Group, it.Lane)
		rolls[member] = rolls[member] || it.Disturbs()
	}
	for _, member := range slices.Sorted(maps.Keys(down)) {
		own := down[member]
		if g := p.Rules(p.item[own[0]].Group); g == nil || 2*serving[g.Name] <= g.Size {
			continue
		}
		later := make([][]bool, len(own))
		for i, n := range own {
			later[i] = p.ix.Edges.Reach(n)
		}
		for i, n := range own {
			for _, m := range slices.Clone(p.ix.Edges.Next(n)) {
				p.ix.Edges.Cut(n, int(m))
			}
			p.tie([]int{n}, p.nodes(func(m int, it *Item) bool {
				waits := it.Removal || down[plan.MemberKey(it.Group, it.Lane)] != nil ||
					rolls[plan.MemberKey(it.Group, it.Lane)]
				return later[i][m] && m != n && it.Row().Todo && waits
			}))
		}
	}
}

// repairsBeforeRefusal returns the members that are down, if the plan refuses to disturb others. They may be the
// reason: an agent can't be drained while its framework is away.
func (p *draft) repairsBeforeRefusal() map[string]bool {
	if o := p.Options; o.Rollback || o.Destroy || o.Maintenance != "" || p.Later() || len(p.item) == 0 {
		return nil
	}
	refused := func(it *Item) bool {
		return it.Group != "" && (it.Change.Unsafe() || p.OptionsFor(it.Resource).RefusesKills(it.Change))
	}
	if !slices.ContainsFunc(p.item, refused) {
		return nil
	}
	down, _ := p.downMembers()
	if len(down) == 0 {
		return nil
	}
	members := map[string]bool{}
	for member := range down {
		members[member] = true
	}
	return members
}

// untargetedRepairs returns the members that are down, if the targets don't name them and only need their groups.
func (p *draft) untargetedRepairs() (members map[string]bool) {
	if len(p.Options.Targets) == 0 || len(p.item) == 0 {
		return nil
	}
	down, serving := p.downMembers()
	for _, it := range p.item {
		member := plan.MemberKey(it.Group, it.Lane)
		named := slices.ContainsFunc(p.Options.Targets, func(t string) bool {
			return strings.HasPrefix(t, "!") || depend.Covers(t, it.Addr)
		})
		if g := p.Rules(it.Group); down[member] == nil && it.Group != "" && it.Disturbs() {
			return nil // a rollout needs them
		} else if named || g == nil || 2*serving[g.Name] <= g.Size {
			delete(down, member)
		}
	}
	for member := range down {
		if members == nil {
			members = map[string]bool{}
		}
		members[member] = true
	}
	return members
}

func (p *draft) withoutRepairs(kept []*plan.Resource) []*plan.Resource {
	if p.without == nil {
		return kept
	}
	return slices.DeleteFunc(slices.Clone(kept), func(r *plan.Resource) bool {
		return p.without[plan.MemberKey(r.Group, r.Lane)]
	})
}

// onlyRepairs makes the plan a pass for the members in only.
func (p *draft) onlyRepairs(kept []*plan.Resource) []*plan.Resource {
	if p.repairs = p.only != nil; !p.repairs {
		return kept
	}
	kept = slices.DeleteFunc(slices.Clone(kept), func(r *plan.Resource) bool {
		return !p.only[plan.MemberKey(r.Group, r.Lane)]
	})
	for _, r := range kept {
		block := r.Addr.Instance()
		if !slices.ContainsFunc(p.Passes, func(n planfile.PassNote) bool { return n.Block == block }) {
			p.Passes = append(p.Passes, planfile.PassNote{Block: block, Source: r.Source, Passes: []planfile.PassText{
				{Title: "repairs", Why: "Other members can't change safely while these are down."},
				{Title: asDeclared}}})
		}
	}
	return kept
}

// takeOffer replaces a change by its Instead if that has its consent, and otherwise names the flag.
func (p *draft) takeOffer(it *Item) {
	offer := it.Change.Instead
	if offer == nil {
		return
	}
	if refused := p.OptionsFor(it.Resource).RefusedEffects(*offer); len(refused) > 0 {
		it.Change.Notes = append(it.Change.Notes, fmt.Sprintf("%s. With %s, this step repairs that",
			offer.Why[len(offer.Why)-1], plan.Consent{Danger: refused[0].Needs, Target: string(it.Addr)}.Flag()))
		return
	}
	it.Change = *offer
}

// departuresFirst orders deployments after the members that leave with tasks. Each of them counts
// on the whole budget of an app, so they can't run at the same time.
func (p *draft) departuresFirst() {
	leaving := p.nodes(func(_ int, it *Item) bool { return it.Removal && it.endsTasks() && p.Rules(it.Group) != nil })
	if len(leaving) == 0 {
		return
	}
	earlier := p.ix.Edges.Reversed().Reach(leaving...)
	for n, it := range p.item {
		if it.Group == "" && !it.Removal && !earlier[n] && it.Change.Risk.Level == plan.Drains {
			for _, member := range leaving {
				p.ix.Edges.Edge(member, n)
			}
		}
	}
}

// watchersFirst orders changes after those of their Watchers.
func (p *draft) watchersFirst() {
	changes := func(key string) (int, bool) {
		n, planned := p.ix.Node[key]
		return int(n), planned && p.item[n].Change.IsChange()
	}
	watched := map[int][]int{} // by watcher
	for _, n := range p.nodes(func(_ int, it *Item) bool { return it.Change.IsChange() }) {
		for _, key := range p.item[n].Watchers {
			if watcher, found := changes(key); found {
				watched[watcher] = append(watched[watcher], n)
			}
		}
	}
	if len(watched) == 0 {
		return
	}
	watchers := slices.Sorted(maps.Keys(watched))
	earlier := p.ix.Edges.Reversed().Reach(watchers...)
	for _, watcher := range watchers {
		p.tie([]int{watcher}, slices.DeleteFunc(watched[watcher], func(n int) bool { return earlier[n] }))
	}
}

func (it *Item) endsTasks() bool { return it.Disturbs() && it.Change.Risk.Level >= plan.Drains }

func (p *draft) nodes(fits func(int, *Item) bool) (out []int) {
	for n, it := range p.item {
		if fits(n, it) {
			out = append(out, n)
		}
	}
	return out
}
