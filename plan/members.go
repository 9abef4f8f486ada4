package plan

import (
	"cmp"
	"maps"
	"slices"
)

// A host that leaves the configuration is found through the ledgers of the others. Only a few
// index hosts list all members, so that ledgers grow with the number of hosts and not with its
// square. Every other ledger lists its own host, the index hosts, and the other members of its
// small groups: a plan for a part of a quorum must know who has left it.

const (
	indexHosts = 5
	smallGroup = 9
)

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
	for lane, ref := range p.desired.Members {
		for _, g := range ref.groups() {
			r.groups[g] = append(r.groups[g], lane)
		}
		claims := func(it *Item) bool { return !it.Removal && !it.Spec.Claim().IsZero() }
		switch l := p.ledgers[lane]; {
		case l == nil || len(l.Owned) == 0 && !slices.ContainsFunc(p.on(lane), claims):
		case l.Index:
			list = append(list, candidate{lane: lane})
		default:
			list = append(list, candidate{lane, hash([]byte(lane))})
		}
	}
	slices.SortFunc(list, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.lane, b.lane)) })
	for _, c := range list[:min(len(list), indexHosts)] {
		r.index = append(r.index, c.lane)
	}
	p.listed = r
	return r
}

func (p *Plan) isIndex(lane string) bool { return slices.Contains(p.roster().index, lane) }

// members returns the hosts that the ledger of a lane must list after the plan was carried out:
// declared ones, and those in the old ledger that leave in a later pass.
func (p *Plan) members(lane string) map[string]MemberRef {
	r, declared := p.roster(), p.desired.Members
	out := map[string]MemberRef{}
	if p.isIndex(lane) {
		maps.Copy(out, declared)
	}
	names := append([]string{lane}, r.index...)
	for _, g := range declared[lane].groups() {
		if len(r.groups[g]) <= smallGroup {
			names = append(names, r.groups[g]...)
		}
	}
	for _, name := range names {
		if ref, ok := declared[name]; ok {
			out[name] = ref
		}
	}
	for name, ref := range ledgerMembers(p.ledgers[lane]) {
		if _, ok := declared[name]; !ok && p.waits[name] {
			out[name] = ref
		}
	}
	return out
}

// listsMembers reports whether the list of members in a lane's ledger can stay. It may list more
// declared hosts than it must, and lack a minority of the index hosts. Otherwise a new index host
// would rewrite every ledger.
func (p *Plan) listsMembers(lane string, l *Ledger) bool {
	must := p.members(lane)
	if p.isIndex(lane) {
		return maps.Equal(l.Members, must)
	}
	for name, ref := range l.Members {
		if ref != p.desired.Members[name] && ref != must[name] {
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
// that no ledger remembers.
func (b *book) list(p *Plan, lane string) {
	old, now := b.ledger.Members, p.members(lane)
	if p.whole() {
		b.members, b.ledger.Members, b.ledger.Index = now, map[string]MemberRef{}, p.isIndex(lane)
	}
	for name, ref := range now {
		b.ledger.Members[name] = ref.settling(old[name])
	}
	leaves := func(name string, ref MemberRef) {
		_, declared := p.desired.Members[name]
		if l := p.ledgers[name]; !declared && l != nil && len(l.Owned) > 0 && ref != (MemberRef{}) {
			b.ledger.Members[name] = ref
		}
	}
	if p.isIndex(lane) { // it may follow an index host that leaves too
		for name, l := range p.ledgers {
			leaves(name, l.Members[name])
		}
	}
	for name, ref := range old {
		leaves(name, ref)
	}
}
