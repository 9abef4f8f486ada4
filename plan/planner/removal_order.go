package planner

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A block that stays and is about something else now, such as a file with another path, has two
// items: what it declares, and the removal of what it declared before. Where both can exist at
// once, the removal waits for its successor: when that fails, the old one is still there, and
// still in the ledger. That holds for paths, for everything that moves to another host, and for
// shared objects whose claim Coexists. Accounts and services on one host don't wait: two of them
// may not have one id or port. A successor whose claim is Exclusive waits for the removal instead.

// orderRemovals ties removals to their successors and to each other. They are sorted by lane, and
// within a lane in the reverse of the order in which their objects were made.
func (p *draft) orderRemovals(removals []*Item) {
	if len(removals) == 0 {
		return
	}
	byAddr, reactedTo := map[string][]*plan.Resource{}, map[string]bool{}
	var retainers []*plan.Resource
	for _, r := range p.Desired.Resources {
		if _, ok := r.Spec.(plan.Retainer); ok {
			retainers = append(retainers, r)
		}
		byAddr[string(r.Addr)] = append(byAddr[string(r.Addr)], r)
		for _, name := range r.Triggers {
			reactedTo[name] = true
		}
	}
	// Declared resources and rollouts wait for some removals, and a successor may wait for those.
	mayWait := func(it *Item) bool {
		parts := removedFrom(string(it.Addr), it.Entry, it.Lane)
		return !p.Options.Destroy && p.Rules(it.Group) == nil &&
			!slices.ContainsFunc(parts, func(name string) bool { return reactedTo[name] })
	}
	var replaced []string
	for _, it := range removals {
		if _, stays := it.Spec.(forget); !stays && it.Group == "" && mayWait(it) {
			block, _, _ := strings.Cut(string(it.Addr), ledger.WasSuffix)
			declared := byAddr[block]
			if declared == nil && it.Entry.Shared { // a part that ends is replaced by its whole
				parts := plan.Addr(block).Parts()
				declared = byAddr[strings.Join(parts[:len(parts)-1], ".")]
			}
			p.findSuccessors(it, declared)
			p.findRetainers(it, retainers)
		}
		if p.lingers(it) {
			replaced = append(replaced, it.Key())
		}
	}
	var order removing
	var inUse []string // the removals on this lane that wait for a successor, or for such a removal
	for i, it := range removals {
		if i == 0 || it.Lane != removals[i-1].Lane {
			order, inUse = removing{}, nil
		}
		// An object that stays for now needs what was made before it, such as its package. A
		// shared one also needs the platform that it runs on, which may span other lanes.
		if !it.Entry.Shared && mayWait(it) {
			if p.awaits[it] = append(p.awaits[it], inUse...); it.Group != "" {
				p.awaits[it] = append(p.awaits[it], replaced...)
			}
		}
		if p.lingers(it) {
			inUse = append(inUse, it.Key())
		} else if len(p.awaits[it]) > 0 {
			inUse = []string{it.Key()}
		}
		if it.Replacement == nil || len(p.awaits[it]) > 0 { // otherwise its successor waits for it
			order.add(it, p.awaits[it])
		}
	}
	if len(replaced) > 0 {
		p.afterDependents(removals)
	}
	p.releaseDependentGroups(removals)
}

// releaseDependentGroups lets nothing wait for the departure from a group that depends on it. A proxy that leaves a
// node needs that node's platform for its new host.
func (p *draft) releaseDependentGroups(removals []*Item) {
	index := sync.OnceValue(func() *depend.Graph { return depend.New(p.Desired.Resources) })
	dependent := map[string]map[string]bool{} // by lane
	for _, it := range removals {
		barrier := plan.Departed("", it.Lane)
		if !slices.Contains(it.In, barrier) {
			continue
		}
		if dependent[it.Lane] == nil {
			dependent[it.Lane] = groupsAfter(index(), barrier)
		}
		if dependent[it.Lane][it.Group] {
			it.In = slices.DeleteFunc(it.In, func(name string) bool { return name == barrier })
		}
	}
}

// groupsAfter returns the groups of other blocks that depend on the resources which need a barrier.
func groupsAfter(ix *depend.Graph, barrier string) map[string]bool {
	var waiting []int
	blocks, groups := map[string]bool{}, map[string]bool{}
	for i, r := range ix.Resources {
		if slices.Contains(r.Needs, barrier) {
			waiting, blocks[r.Addr.Block()] = append(waiting, i), true
		}
	}
	later := ix.Edges.Reach(waiting...)
	for i, r := range ix.Resources {
		if later[i] && r.Group != "" && !blocks[r.Addr.Block()] {
			groups[r.Group] = true
		}
	}
	return groups
}

// lingers reports whether a shared object stays until other changes are done.
func (p *draft) lingers(it *Item) bool {
	return it.Replacement != nil || it.Entry.Shared && len(p.awaits[it]) > 0
}

// findRetainers makes the removal of an object of an API wait for those that retain it. One that is
// replaced has its own order.
func (p *draft) findRetainers(it *Item, retainers []*plan.Resource) {
	if !it.Entry.Shared && !it.NotAHost || it.Replacement != nil {
		return
	}
	for _, r := range retainers {
		if r.Spec.(plan.Retainer).Retains(it.Entry.Claim, p.Read.Facts[r.Lane]) {
			p.awaits[it] = append(p.awaits[it], r.Key())
		}
	}
}

// afterDependents makes the removals of replaced objects also wait for everything that depends on
// their successors. A proxy sends requests to the old app until its own change is done.
func (p *draft) afterDependents(removals []*Item) {
	ix := depend.New(p.Desired.Resources)
	for _, it := range removals {
		if it.Replacement == nil {
			continue
		}
		var next []int32
		for _, key := range p.awaits[it] {
			next = append(next, ix.Edges.Next(int(ix.Node[key]))...)
		}
		for seen := map[int32]bool{}; len(next) > 0; next = next[1:] {
			if n := next[0]; !seen[n] {
				seen[n], next = true, append(next, ix.Edges.Next(int(n))...)
				if int(n) < len(ix.Resources) {
					it.Needs = append(it.Needs, ix.Names[n])
				}
			}
		}
	}
}

// findSuccessors makes a removal wait for those resources with its address that replace its
// object on another lane or in an API.
func (p *draft) findSuccessors(it *Item, declared []*plan.Resource) {
	for _, r := range declared {
		switch c := r.Spec.Claim(); {
		case it.Entry.Shared && c.Declared.Coexists:
			if p.predecessors == nil {
				p.predecessors = map[string][]plan.Orphan{}
			}
			old := plan.Orphan{Claim: it.Entry.Claim, Removal: it.Resource}
			it.Source = r.Source
			it.Replacement, p.predecessors[r.Key()] = r.Spec, append(p.predecessors[r.Key()], old)
			if vacated := plan.Vacated(r.Addr); c.Declared.Exclusive { // it stays until its successor can start
				it.In = []string{vacated}
				it.Needs = slices.DeleteFunc(slices.Clone(r.Needs), func(n string) bool { return n == vacated })
				continue
			}
		case it.Entry.Shared, r.Lane == it.Lane, !p.arrives(r, c):
			continue
		}
		p.awaits[it] = append(p.awaits[it], r.Key())
	}
}

// refuseBlindStart refuses to create an exclusive object in a plan that may miss its predecessor.
func (p *draft) refuseBlindStart(it *Item) {
	if it.Change.Action == plan.Create && !p.whole() && it.Spec.Claim().Declared.Exclusive {
		it.Change.Refusal = plan.Unsafe("It must never run twice, and this plan can't see whether it still runs " +
			"elsewhere. Apply without -target and -limit, when all hosts are reachable.")
	}
}

// arrives reports whether a resource is new on its lane or unfinished, or may be so on a lane that
// is unreachable.
func (p *draft) arrives(res *plan.Resource, c plan.Claim) bool {
	l := p.Read.Ledgers[res.Lane]
	if _, lost := p.Read.Errs[res.Lane]; lost || l == nil {
		return lost
	}
	e, owned := l.EntryOf(res, c)
	return !owned || e.Applying
}

// await leaves a removal to a later plan if this one can't tell that its successor works.
func (p *draft) await(it *Item) {
	for _, key := range p.awaits[it] {
		if n, planned := p.ix.Node[key]; !planned || p.item[n].Change.Action == plan.Unknown {
			at := strings.LastIndexByte(key, '@')
			note := fmt.Sprintf("it stays until an apply includes %s on %s", key[:at], key[at+1:])
			it.Change, p.waits[it.Lane] = plan.Change{Action: plan.Unknown, Notes: []string{note}}, true
			return
		}
	}
}

// removing puts the removals of one lane in order: the reverse of the order in which things
// were made. A removal that waits for a successor delays only removals that must come after it:
// those of the same group that also wait, and that of the directory it is in.
type removing struct {
	last    []string          // the last removals that wait for no successor
	groups  []string          // of those: they may wait for the rollouts
	staying map[string]string // by group: the last of those from a member that stays
	waiting map[string]string // by group: the last one that waits for a successor
	within  map[string]*Item  // by directory: the last of those in it
}

func (r *removing) add(it *Item, awaits []string) {
	it.Needs = slices.Clone(r.last)
	held := r.within[it.Entry.ID]
	if held != nil && it.Group != "" && it.Group != held.Group {
		held = nil // this must not reverse the order of two groups
	}
	if it.successor == "" && held == nil && len(awaits) == 0 {
		if it.Group != "" && !slices.Contains(r.groups, it.Group) {
			r.groups = append(r.groups, it.Group)
		}
		if r.inOwnTurn(it) {
			return
		}
		r.last = []string{it.Key()}
		if r.groups == nil || !it.departs && slices.Equal(r.groups, []string{it.Group}) {
			// At most its member's turn comes before it, so declared resources can react to it.
			it.In = removedFrom(string(it.Addr), it.Entry, it.Lane)
		} else if it.departs {
			it.In = []string{plan.Departed("", it.Lane), plan.Departed(it.Entry.ID, it.Lane)}
		}
		return
	}
	if r.waiting == nil {
		r.waiting, r.within = map[string]string{}, map[string]*Item{}
	}
	if it.successor != "" {
		it.Needs = append(it.Needs, it.successor)
	}
	if it.Needs = append(it.Needs, awaits...); it.Entry.Shared {
		return // it doesn't hold up other objects of an API
	}
	if held != nil {
		it.Needs = append(it.Needs, held.Key())
	}
	if before := r.waiting[it.Group]; before != "" {
		it.Needs = append(it.Needs, before)
	}
	r.waiting[it.Group] = it.Key()
	if strings.HasPrefix(it.Entry.ID, "/") {
		for dir := path.Dir(it.Entry.ID); dir != "/"; dir = path.Dir(dir) {
			r.within[dir] = it
		}
	}
}

// inOwnTurn orders a removal only within its group, if the host loses parts of several members that stay. Such groups
// change in the order of their dependencies, so the reverse order would make a cycle. It reports whether it applied.
func (r *removing) inOwnTurn(it *Item) bool {
	if it.Group == "" || it.departs {
		return false
	}
	if r.staying == nil {
		r.staying = map[string]string{}
	}
	before := r.staying[it.Group]
	r.staying[it.Group] = it.Key()
	if len(r.staying) == 1 {
		return false
	}
	it.Needs, it.In = nil, removedFrom(string(it.Addr), it.Entry, it.Lane)
	if before != "" {
		it.Needs = []string{before}
	}
	r.last = append(r.last, it.Key())
	return true
}

// handOver lets the successor of a removed object do the removal itself, right after it is in
// place: a service that reacts to it then never finds both. A directory is removed separately,
// after everything in it.
func (p *draft) handOver(it *Item) {
	if it.successor == "" {
		return
	}
	n, planned := p.ix.Node[it.successor]
	if !planned || len(p.item[n].Change.Ops) == 0 {
		return
	}
	to := &p.item[n].Change
	to.Ops = slices.Clone(to.Ops)
	taken := len(to.Ops)
	defer func() { p.item[n].taken = to.Ops[taken:] }()
	it.Change.Ops = slices.DeleteFunc(slices.Clone(it.Change.Ops), func(op plan.Operation) bool {
		if t := plan.TraitsOf(op); t.Clears == "" || t.Below {
			return false
		}
		to.Ops = append(to.Ops, op)
		return true
	})
}
