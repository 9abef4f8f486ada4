package planner

import (
	"cmp"
	"maps"
	"slices"
	"sort"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Touched are the lanes that a walk writes to: those with something to do, those
// where something is adopted, those whose list of members is out of date, those
// that a run left unsettled, and those where another run was at work.
func (p *Plan) Touched() []string {
	set := map[string]bool{}
	for _, it := range p.Items {
		works := it.Change.IsChange() || it.Change.Action == plan.Wait || p.takesBack(it.Lane)
		if !set[it.Lane] && (works || p.Records(it) || p.NewDigest(it) != "") {
			set[it.Lane] = true
		}
		if it.Change.IsChange() {
			for _, lane := range p.pending[it.Key()] {
				set[lane] = true
			}
		}
	}
	if p.Recheck != nil {
		for _, lane := range p.Recheck.Hosts {
			set[lane] = true
		}
	}
	// Whoever holds a lock may be about to change what was read.
	for lane := range p.Read.Held {
		set[lane] = true
	}
	for lane, l := range p.Read.Ledgers {
		if p.Options.Drain != nil && l.Index {
			set[lane] = true
		}
	}
	if p.whole() && !p.Options.Rollback {
		for lane, l := range p.Read.Ledgers {
			_, host := p.declared.Members[lane]
			switch {
			case l.Unsettled, len(l.Missed) > 0, l.Checks != p.pendingChecks(lane), len(p.lostTurns(lane)) > 0,
				len(p.stillPending(l.PendingTriggers)) < len(l.PendingTriggers):
				set[lane] = true
			case p.Options.Destroy || !p.declared.Declares(lane):
				// Nothing is owned there any more, or soon won't be: the ledger goes too.
				if len(l.Owned)+len(l.Members) > 0 {
					set[lane] = true
				}
			case host && len(l.Owned)+len(l.Members) > 0 && !p.listsMembers(lane, l):
				set[lane] = true
			}
		}
	}
	out := make([]string, 0, len(set))
	for n := range set {
		if _, lost := p.Unreachable[n]; !lost {
			out = append(out, n)
		}
	}
	sort.Strings(out)
	return out
}

// whole reports whether the plan is of the whole configuration.
func (p *Plan) whole() bool {
	return !p.Options.Partial() && len(p.Unreachable) == 0 && !p.repairs
}

// NothingToDo reports whether a walk would write nothing at all, not even a
// ledger.
func (p *Plan) NothingToDo() bool { return len(p.Touched()) == 0 }

// Adopts reports whether walking the plan would write ledgers only: something
// matches already, is owned from now on, and needs no change.
func (p *Plan) Adopts() bool {
	if p.forgets && len(p.Touched()) > 0 {
		return true
	}
	return slices.ContainsFunc(p.Items, p.Records)
}

// Records says that the ledger has to change for an unchanged item.
func (p *Plan) Records(it *Item) bool {
	if p.Options.Rollback || it.Change.Action != plan.None || it.Removal || it.Spec.Claim().IsZero() {
		return false
	}
	if it.New || it.Entry.Applying || it.Entry.Left && !it.Change.Left {
		return true
	}
	if it.Change.Cluster != "" && it.Change.Cluster != it.Entry.Cluster() {
		return true
	}
	if it.Change.Object != "" && it.Change.Object != it.Entry.Object() {
		return true
	}
	if len(it.Covered) > 0 && !maps.Equal(it.Covered, it.Entry.Covered) {
		return true
	}
	if withdraws(it.Spec.Claim().InCluster(it.Entry.Cluster()).OfObject(it.Entry.Object()), it.Entry.Claim) {
		return true
	}
	at, ok := p.Read.Ledgers[it.Lane].Owned[string(it.Addr)]
	return !ok || !at.IsAbout(it.Spec.Claim()) // its block was renamed
}

// NewDigest returns the digest of an unchanged item if its ledger has another, and "" otherwise. With the old one,
// later drift would pass for an edit.
func (p *Plan) NewDigest(it *Item) string {
	o := p.Options
	if it.Change.Action != plan.None || it.New || it.Removal || it.Change.Left || o.Rollback || o.Maintenance != "" {
		return ""
	}
	if digest := p.Read.Ledgers[it.Lane].Digest(it.Spec); digest != it.Entry.Digest && !it.Spec.Claim().IsZero() {
		return digest
	}
	return ""
}

// withdraws reports whether a claim lacks data of the recorded one, such as the wish to delete a directory's
// contents. A later removal only has the record to go by.
func withdraws(declared, recorded plan.Claim) bool {
	for key, value := range recorded.Data {
		if value != "" && declared.Data[key] == "" {
			return true
		}
	}
	return false
}

// late returns the triggers of an item that earlier runs changed and that the item hasn't
// reacted to.
func (p *draft) late(it *Item) []string {
	if len(p.pending) == 0 || it.Removal || p.Options.Rollback {
		return nil
	}
	var out []string
	for _, lane := range p.pending[it.Key()] {
		out = append(out, p.Read.Ledgers[lane].PendingTriggers[it.Key()]...)
	}
	return out
}

// stillPending returns the reactions that a ledger lists, without those of resources that this
// plan doesn't change or that are no longer declared. Rollbacks and maintenance keep them.
func (p *Plan) stillPending(owed map[string][]string) map[string][]string {
	out := maps.Clone(owed)
	if p.Options.Rollback || p.Options.Maintenance != "" {
		return out
	}
	maps.DeleteFunc(out, func(key string, _ []string) bool {
		if n, planned := p.ix.Node[key]; planned && int(n) < len(p.item) {
			return p.item[n].Change.Action == plan.None
		}
		return !slices.ContainsFunc(p.Desired.Resources, func(r *plan.Resource) bool { return r.Key() == key })
	})
	return out
}

// Guarded adds the first member of each changing group to the lanes that a walk
// touches. Otherwise two runs for different members could each take one down, in a group that
// tolerates the loss of one.
func (p *Plan) Guarded(touched []string) []string {
	out := slices.Clone(touched)
	for _, g := range p.groups {
		staged := func(m *rollout.Member) bool {
			return slices.ContainsFunc(p.On(m.Lane), func(it *Item) bool { return it.Gated })
		}
		if len(g.Batches) == 0 && !(g.Together && slices.ContainsFunc(g.Members, staged)) {
			continue
		}
		var stay []string
		for _, m := range g.Members {
			if _, lost := p.Unreachable[m.Lane]; !lost && !m.Leaving {
				stay = append(stay, m.Lane)
			}
		}
		if len(stay) > 0 {
			out = append(out, slices.Min(stay))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Release releases the locks that were taken while reading and that no walk has taken over. It
// does nothing for a plan that was made without locks.
func (p *Plan) Release() {
	fleet.Unlock(p.Read.Locked)
	p.Read.Locked = nil
}

// NextLedger returns the ledger that a run of the plan begins with on a lane. final are its members
// once everything has ended well; nil keeps them.
func (p *Plan) NextLedger(lane string) (next *ledger.Ledger, final map[string]plan.MemberRef) {
	next = &ledger.Ledger{Schema: ledger.Schema, Release: plan.Release, Name: p.Name,
		Owned: map[string]plan.Entry{}, Members: map[string]plan.MemberRef{}}
	if old := p.Read.Ledgers[lane]; old != nil {
		identity, _ := plan.Identity{}.In(p.Read.Facts[lane])
		next.Cluster = cmp.Or(identity.ID, old.Cluster)
		maps.Copy(next.Owned, old.Owned)
		maps.Copy(next.Members, old.Members)
		next.Index, next.Unsettled, next.PendingTriggers = old.Index, old.Unsettled, p.stillPending(old.PendingTriggers)
		next.Origin, next.Checks, next.Missed = old.Origin, p.pendingChecks(lane), p.missed(old.Missed, lane)
		lost := p.lostTurns(lane)
		next.Turns = slices.DeleteFunc(slices.Clone(old.Turns), func(t plan.Turn) bool {
			return slices.ContainsFunc(lost, func(x plan.Turn) bool { return x.By == t.By })
		})
		if old.Last != nil {
			last := *old.Last
			last.Changed, last.Working = maps.Clone(last.Changed), maps.Clone(last.Working)
			next.Last = &last
			p.recordReturned(next, lane)
		}
	}
	if p.declared.Origin != nil {
		next.Origin = p.nextOrigin(lane)
	}
	// A host that leaves keeps its list: until the run has ended well, it may be the only index.
	if _, stays := p.declared.Members[lane]; stays && !p.Options.Rollback && !p.Options.Destroy {
		final = p.list(next, lane)
	}
	return next, final
}

// missed returns Ledger.Missed for a run. If that run fails, its ledgers stay unsettled, which status reports too.
func (p *Plan) missed(before []string, lane string) (hosts []string) {
	if p.Options.Maintenance != "" || p.Options.Rollback {
		return before
	}
	for _, host := range before {
		if _, lost := p.Unreachable[host]; lost || p.Options.Partial() {
			hosts = append(hosts, host)
		}
	}
	for host := range p.Unreachable {
		if _, declared := p.declared.Members[host]; declared && slices.ContainsFunc(p.On(lane), (*Item).ChangesHost) {
			hosts = append(hosts, host)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(hosts)))
}
