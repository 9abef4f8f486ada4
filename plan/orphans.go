package plan

import (
	"context"
	"path"
	"sort"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// claimKey identifies the object that a claim is about.
type claimKey struct{ lane, kind, id string }

// orphans returns the removals of owned objects that no block declares any more, in the reverse
// order of their creation. Reading their facts costs one more round trip on their lanes.
func (p *Plan) orphans(ctx context.Context, read *reading, lanes Lanes) ([]*Item, diag.List) {
	if len(p.Options.Targets) > 0 {
		return nil, nil // a targeted plan leaves everything else alone
	}
	declared, named := map[claimKey]bool{}, map[string]bool{} // whether it keeps data
	member := map[string]bool{}
	for _, r := range p.now.Resources {
		if l := read.ledgers[r.Lane]; l == nil || len(l.Owned) == 0 {
			continue // nothing is owned there, so nothing can be an orphan
		}
		c := r.Spec.Claim()
		declared[claimKey{r.Lane, c.Kind, c.ID}] = true
		named[r.Key()] = c.HoldsData
		if r.Group != "" && !p.Options.Destroy {
			member[memberKey(r.Group, r.Lane)] = true
		}
	}
	elsewhere := p.shared(read)
	limit := p.Options.limits()
	var at map[string]places
	var out []*Item
	for _, lane := range read.lanes {
		l := read.ledgers[lane]
		if l == nil {
			continue
		}
		addrs := l.Addrs()
		sort.SliceStable(addrs, func(i, j int) bool { return l.Owned[addrs[i]].Order > l.Owned[addrs[j]].Order })
		for _, a := range addrs {
			e := l.Owned[a]
			if declared[claimKey{lane, e.Kind, e.ID}] || !limit.has(lane, e.Claim) {
				continue
			}
			if p.stay[e.Group] {
				p.waits[lane] = true
				continue
			}
			spec := p.removal(e.Claim)
			if !p.Options.Destroy {
				if at == nil {
					at = placesOf(p.now.Resources)
				}
				spec = sparing{spec, at[lane]}
			}
			if at := elsewhere[claimKey{"", e.Kind, e.ID}]; e.Shared && at != "" {
				spec = forget{e.Claim, "it is now managed through " + at}
			}
			keeps, renamed := named[Key(Addr(a), lane)]
			if (e.HoldsData || keeps) && member[memberKey(e.Group, lane)] {
				spec = forget{e.Claim, e.ID + " stays with its data; remove it by hand when the data is no longer needed"}
			}
			it := &Item{Removal: true, entry: e, Resource: &Resource{Addr: Addr(a), Lane: lane, Spec: spec, Group: e.Group,
				Source: p.desired.HostSource[lane], Within: "the ledger of " + lane}}
			if by := p.desired.protects(Addr(a)); by != nil {
				it.PreventDestroy, it.Source, it.Within = true, by.Source, by.Within
			}
			if renamed {
				// The block is about something else now.
				it.Addr = Addr(formerly(a, e))
			}
			// A run that ended before the removal may have given it the address "... (was
			// ...)".
			block, _, _ := strings.Cut(a, was)
			if _, stays := named[Key(Addr(block), lane)]; stays && strings.HasPrefix(e.ID, "/") {
				it.successor = Key(Addr(block), lane)
			}
			out = append(out, it)
		}
	}
	p.orderRemovals(out, read)
	return out, p.readFor(ctx, out, read, lanes)
}

// Removed names the barrier of removals on a lane that take one part out of a whole, such as
// service.app.drop_in["x"] out of service.app.drop_in, or a file out of its directory.
// Resources that read all the parts must react to it.
func Removed(from, lane string) string { return from + " (removed)@" + lane }

func removedFrom(addr string, e Entry, lane string) []string {
	parts := Addr(addr).Parts()
	last := parts[len(parts)-1]
	out := []string{Removed(strings.TrimSuffix(addr, last)+WithoutKey(last), lane)}
	if strings.HasPrefix(e.ID, "/") {
		out = append(out, Removed(path.Dir(e.ID), lane))
	}
	return out
}

// shared returns the lanes from which shared objects are declared, nil if no ledger has such
// objects.
func (p *Plan) shared(read *reading) map[claimKey]string {
	some := false
	for _, l := range read.ledgers {
		for _, e := range l.Owned {
			some = some || e.Shared
		}
	}
	if !some {
		return nil
	}
	out := map[claimKey]string{}
	for _, r := range p.now.Resources {
		if c := r.Spec.Claim(); c.Shared {
			out[claimKey{"", c.Kind, c.ID}] = r.Lane
		}
	}
	return out
}

// readFor runs the queries of removals and adds the answers to what was read: one more round
// trip on the lanes that have removals.
func (p *Plan) readFor(ctx context.Context, items []*Item, read *reading, lanes Lanes) diag.List {
	more := map[string][]Query{}
	for _, it := range items {
		if _, lost := read.errs[it.Lane]; lost {
			continue
		}
		if qs := it.Spec.Queries(); len(qs) > 0 {
			more[it.Lane] = append(more[it.Lane], qs...)
		}
	}
	return p.readAlso(ctx, more, read, lanes)
}

// removal makes the spec that removes what is claimed, or only forgets it where
// there is nothing to remove.
func (p *Plan) removal(c Claim) Spec {
	if c.Configuration = p.Name; p.desired.Orphan != nil {
		if s := p.desired.Orphan(c); s != nil {
			return s
		}
	}
	return forget{c, "its block was removed"}
}

// forget is a removal that only drops the ledger entry.
type forget struct {
	claim Claim
	why   string
}

func (f forget) Queries() []Query { return nil }
func (f forget) Claim() Claim     { return f.claim }
func (f forget) Diff(Input) Change {
	return Change{Action: Forget, Why: []string{f.why}}
}

// ownedAs finds the ledger's entry of a declared resource: by address, or by what it claims
// when the block was renamed. An entry at its address that is about another object doesn't
// count.
func ownedAs(l *Ledger, r *Resource, c Claim) (Entry, bool) {
	if e, ok := l.Owned[string(r.Addr)]; ok && (c.IsZero() || e.about(c)) {
		return e, true
	}
	if c.IsZero() {
		return Entry{}, false
	}
	for _, e := range l.Owned {
		if e.about(c) {
			return e, true
		}
	}
	return Entry{}, false
}

// formerly is the new address of an entry whose old address now belongs to another object.
func formerly(addr string, e Entry) string { return addr + was + e.ID + ")" }

const was = " (was "

func (p *Plan) removeDiff(it *Item, read *reading) {
	if _, lost := read.errs[it.Lane]; lost {
		it.Change = Change{Action: Unknown}
		return
	}
	it.Change = it.Spec.Diff(Input{Facts: read.facts[it.Lane], Owned: &it.entry.Claim})
	p.postpone(it)
	if it.New && it.Change.Action == Forget && len(it.Change.Ops) == 0 {
		it.Change = NoChange() // no ledger has it: there is nothing to forget
	}
	it.forgetGone()
}
