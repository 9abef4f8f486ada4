package planner

import (
	"cmp"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A host that leaves the configuration is found through the ledgers of the others. Only a few
// index hosts list all members, so that ledgers grow with the number of hosts and not with its
// square. Every other ledger lists its own host, the index hosts, and the other members of its
// small groups: a plan for a part of a quorum must know who has left it.

const smallGroup = 9

// roster says which members each ledger lists.
type roster struct {
	index  []string
	groups map[string][]string // members, by group
}

// roster chooses the index hosts among the hosts that were read and have a ledger after this plan.
// An index host stays one while it is declared. Vacancies are filled by the hash of the name.
func (p *Plan) roster() *roster {
	if p.listed != nil {
		return p.listed
	}
	type candidate struct{ lane, rank string }
	var list []candidate
	r := &roster{groups: map[string][]string{}}
	for lane, ref := range p.declared.Members {
		for _, g := range ref.GroupNames() {
			r.groups[g] = append(r.groups[g], lane)
		}
		claims := func(it *Item) bool { return !it.Removal && !it.Spec.Claim().IsZero() }
		switch l := p.Read.Ledgers[lane]; {
		case l == nil || len(l.Owned) == 0 && !slices.ContainsFunc(p.On(lane), claims):
		case l.Index:
			list = append(list, candidate{lane: lane})
		default:
			list = append(list, candidate{lane, plan.Hash([]byte(lane))})
		}
	}
	slices.SortFunc(list, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.lane, b.lane)) })
	for _, c := range list[:min(len(list), ledger.IndexHosts)] {
		r.index = append(r.index, c.lane)
	}
	p.listed = r
	return r
}

func (p *Plan) isIndex(lane string) bool { return slices.Contains(p.roster().index, lane) }

// members returns the hosts that the ledger of a lane must list after the plan was carried out:
// declared ones, and those in the old ledger that leave in a later pass.
func (p *Plan) members(lane string) map[string]plan.MemberRef {
	r, declared := p.roster(), p.declared.Members
	out := map[string]plan.MemberRef{}
	if p.isIndex(lane) {
		maps.Copy(out, declared)
	}
	names := append([]string{lane}, r.index...)
	for _, g := range declared[lane].GroupNames() {
		if len(r.groups[g]) <= smallGroup {
			names = append(names, r.groups[g]...)
		}
	}
	for _, name := range names {
		if ref, ok := declared[name]; ok {
			out[name] = ref
		}
	}
	for name, ref := range p.Read.Ledgers[lane].Listed() {
		if _, ok := declared[name]; !ok && p.waits[name] {
			out[name] = ref
		}
	}
	return out
}

// listsMembers reports whether the list of members in a lane's ledger can stay. It may list more
// declared hosts than it must, and lack a minority of the index hosts. Otherwise a new index host
// would rewrite every ledger.
func (p *Plan) listsMembers(lane string, l *ledger.Ledger) bool {
	must := p.members(lane)
	if p.isIndex(lane) {
		return maps.Equal(l.Members, must)
	}
	for name, ref := range l.Members {
		if ref != p.declared.Members[name] && ref != must[name] {
			return false
		}
	}
	missing := 0
	for name := range must {
		if _, listed := l.Members[name]; listed {
			continue
		}
		if missing++; !p.isIndex(name) || 2*missing >= len(p.roster().index) {
			return false
		}
	}
	return !l.Index
}

// list sets the members of a ledger for the time of a run. Hosts that left stay in it, with their
// groups, until everything is done. Otherwise a run that ends early would leave a host behind
// that no ledger remembers. final are the members after that; nil keeps them.
func (p *Plan) list(next *ledger.Ledger, lane string) (final map[string]plan.MemberRef) {
	old, now := next.Members, p.members(lane)
	if p.whole() {
		final, next.Members, next.Index = now, map[string]plan.MemberRef{}, p.isIndex(lane)
	}
	for name, ref := range now {
		next.Members[name] = settling(ref, old[name])
	}
	leaves := func(name string, ref plan.MemberRef) {
		_, declared := p.declared.Members[name]
		if l := p.Read.Ledgers[name]; !declared && l != nil && len(l.Owned) > 0 && ref != (plan.MemberRef{}) {
			next.Members[name] = ref
		}
	}
	if p.isIndex(lane) { // it may follow an index host that leaves too
		for name, l := range p.Read.Ledgers {
			leaves(name, l.Members[name])
		}
	}
	for name, ref := range old {
		leaves(name, ref)
	}
	return final
}

// settling returns a declared member as ledgers name it until everything has ended well: also
// in its old groups, and at its old address. Otherwise one ledger would say that it had moved
// while others don't.
func settling(m, old plan.MemberRef) plan.MemberRef {
	if old.Address != "" {
		m.Address, m.Port = old.Address, old.Port
	}
	return m.In(old.GroupNames()...)
}
