package planner

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// claimKey identifies the object that a claim is about.
type claimKey struct{ lane, kind, id string }

// orphans returns the removals of owned objects that no block declares any more, in the reverse
// order of their creation. Reading their facts costs one more round trip on their lanes.
func (p *draft) orphans(ctx context.Context) ([]*Item, diag.List) {
	if len(p.Options.Targets) > 0 {
		return nil, nil // a targeted plan leaves everything else alone
	}
	owned := 0
	for _, l := range p.Read.Ledgers {
		owned += len(l.Owned)
	}
	declared, member := make(map[claimKey]bool, owned), map[string]bool{}
	named := make(map[[2]string]bool, owned) // by address and lane: whether it keeps data
	for _, r := range p.Desired.Resources {
		if l := p.Read.Ledgers[r.Lane]; l == nil || len(l.Owned) == 0 {
			continue // nothing is owned there, so nothing can be an orphan
		}
		c := r.Spec.Claim()
		declared[claimKey{r.Lane, c.Kind, c.ID}] = true
		named[[2]string{string(r.Addr), r.Lane}] = c.HoldsData
		if r.Group != "" && !p.Options.Destroy {
			member[plan.MemberKey(r.Group, r.Lane)] = true
		}
	}
	elsewhere := p.shared()
	limit := depend.LimitOf(p.Options)
	var at map[string]places
	var out []*Item
	for _, lane := range p.Read.Lanes {
		l := p.Read.Ledgers[lane]
		if l == nil || p.Options.Maintenance != "" {
			continue
		}
		var addrs []string
		for a, e := range l.Owned {
			if !declared[claimKey{lane, e.Kind, e.ID}] && limit.Has(lane, e.Claim) && !p.Read.Pauses(lane, e.Claim) {
				addrs = append(addrs, a)
			}
		}
		slices.SortFunc(addrs, func(a, b string) int {
			return cmp.Or(cmp.Compare(l.Owned[b].Order, l.Owned[a].Order), cmp.Compare(a, b))
		})
		var made []string
		if len(addrs) > 0 {
			made = madePaths(l)
		}
		for _, a := range addrs {
			e := l.Owned[a]
			if p.stay[e.Group] {
				p.waits[lane] = true
				if !member[plan.MemberKey(e.Group, lane)] {
					p.Ahead.Leaving = append(p.Ahead.Leaving, Leaver{plan.Addr(a).Instance(), lane, e.Group})
				}
				continue
			}
			departs := e.Group != "" && !member[plan.MemberKey(e.Group, lane)]
			orphan := plan.Orphan{Claim: e.Claim}
			orphan.Leaving = plan.Leaving{Addr: formerAddr(a), Destroy: p.Options.Destroy, Made: made}
			if !p.Options.Destroy {
				orphan.Leaving.Departs = departs
				_, orphan.Leaving.Moved = named[[2]string{string(formerAddr(a)), lane}]
			}
			spec := p.removal(orphan)
			if !p.Options.Destroy && !e.Shared {
				if at == nil {
					at = placesOf(p.Desired.Resources)
				}
				spec = sparing{spec, at[lane]}
			}
			if at := elsewhere[claimKey{"", e.Kind, e.ID}]; e.Shared && at != "" {
				spec = forget{e.Claim, "it is now managed through " + at}
			}
			keeps, renamed := named[[2]string{a, lane}]
			if (e.HoldsData || keeps) && member[plan.MemberKey(e.Group, lane)] {
				spec = forget{e.Claim, e.ID + " stays with its data; " +
					"remove it by hand when the data is no longer needed"}
			}
			it := &Item{Removal: true, Entry: e, Resource: &plan.Resource{Addr: plan.Addr(a), Lane: lane, Spec: spec,
				Group: e.Group, NotAHost: p.declared.APIs[lane] != nil, Source: p.declared.HostSource[lane]}}
			it.departs = departs
			if by := protects(p.declared, plan.Addr(a)); by != nil {
				it.PreventDestroy, it.Source, it.Within = true, by.Source, by.Within
			}
			if renamed {
				// The block is about something else now.
				it.Addr = plan.Addr(ledger.Formerly(a, e))
			}
			// A run that ended before the removal may have given it the address "... (was
			// ...)".
			block, _, _ := strings.Cut(a, ledger.WasSuffix)
			if _, stays := named[[2]string{block, lane}]; stays && strings.HasPrefix(e.ID, "/") {
				it.successor = plan.Key(plan.Addr(block), lane)
			}
			out = append(out, it)
		}
	}
	p.orderRemovals(out)
	return out, p.readFor(ctx, out)
}

func removedFrom(addr string, e plan.Entry, lane string) []string {
	parts := plan.Addr(addr).Parts()
	last := parts[len(parts)-1]
	out := []string{plan.Removed(strings.TrimSuffix(addr, last)+plan.WithoutKey(last), lane)}
	if strings.HasPrefix(e.ID, "/") {
		out = append(out, plan.Removed(path.Dir(e.ID), lane))
	}
	return out
}

// shared returns the lanes from which shared objects are declared, nil if no ledger has such
// objects.
func (p *draft) shared() map[claimKey]string {
	some := false
	for _, l := range p.Read.Ledgers {
		for _, e := range l.Owned {
			some = some || e.Shared
		}
	}
	if !some {
		return nil
	}
	out := map[claimKey]string{}
	for _, r := range p.Desired.Resources {
		if c := r.Spec.Claim(); c.Shared {
			out[claimKey{"", c.Kind, c.ID}] = r.Lane
		}
	}
	return out
}

// readFor runs the queries of removals and adds the answers to what was read: one more round
// trip on the lanes that have removals.
func (p *draft) readFor(ctx context.Context, items []*Item) diag.List {
	more := map[string][]plan.Query{}
	for _, it := range items {
		if _, lost := p.Read.Errs[it.Lane]; lost {
			continue
		}
		if qs := it.Spec.Queries(); len(qs) > 0 {
			more[it.Lane] = append(more[it.Lane], qs...)
		}
	}
	return p.Read.ReadAlso(ctx, more)
}

// removal makes the spec that removes what is claimed, or only forgets it where
// there is nothing to remove.
func (p *Plan) removal(c plan.Orphan) plan.Spec {
	if c.Configuration = p.Name; p.declared.Orphan != nil {
		if s := p.declared.Orphan(c); s != nil {
			return s
		}
	}
	if c.Leaving.Moved {
		return forget{c.Claim, blockChanged}
	}
	return forget{c.Claim, blockRemoved}
}

// These say why a claim is forgotten that has no object of its own.
const (
	blockRemoved = "its block was removed"
	blockChanged = "its block no longer needs this record"
)

var dataForgotten = plan.Rule{Kind: plan.LeavesBehind,
	When: "A daemon's data leaves the ledger and stays on the host, for example when the daemon gets another directory."}

// forget is a removal that only drops the ledger entry.
type forget struct {
	claim plan.Claim
	why   string
}

func (f forget) Queries() []plan.Query { return nil }
func (f forget) Claim() plan.Claim     { return f.claim }
func (f forget) Diff(plan.Input) plan.Change {
	c := plan.Change{Action: plan.Forget, Why: []string{f.why}}
	if f.claim.HoldsData {
		c.Effects = []plan.Effect{dataForgotten.On(f.claim.ID, "", "")}
	}
	return c
}

func (p *draft) removeDiff(it *Item) {
	if _, lost := p.Read.Errs[it.Lane]; lost {
		it.Change = plan.Change{Action: plan.Unknown}
		return
	}
	it.Change = it.Spec.Diff(plan.Input{Facts: p.Read.Facts[it.Lane], Owned: &it.Entry.Claim})
	it.forgetOtherCluster()
	p.others.spare(it, p.Options.Rollback)
	p.postpone(it)
	if it.New && it.Change.Action == plan.Forget && len(it.Change.Ops) == 0 {
		it.Change = plan.NoChange() // no ledger has it: there is nothing to forget
	}
	it.forgetGone()
}

// protects finds the block that refuses the removal of what an address names.
func protects(d *plan.Desired, a plan.Addr) *plan.Protected {
	if len(d.Protected) == 0 {
		return nil
	}
	now, _, _ := strings.Cut(string(a), ledger.WasSuffix)
	block := plan.Addr(plan.WithoutKeys(plan.Addr(now).Parts()))
	for i := range d.Protected {
		if depend.Covers(string(d.Protected[i].Addr), block) {
			return &d.Protected[i]
		}
	}
	return nil
}

// gone adds the resources that clean up after forgotten hosts.
func (p *draft) gone(kept []*plan.Resource) []*plan.Resource {
	if p.declared.Gone == nil || p.Options.Partial() {
		return kept
	}
	for _, name := range slices.Sorted(maps.Keys(p.Read.Forgotten)) {
		kept = append(kept, plan.AssignReachableLanes(p.declared.Gone(name, p.Read.Forgotten[name]), p.Read.Planned)...)
	}
	return kept
}
