package apply

import (
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// Before a batch changes anything, the ledger of its lane records what is about to be replaced:
// once for the whole rollout, and once as the working state of the member that it belongs to.
// Every way back is a plan towards one of these records; see package planner.

// rollout returns the lane's record of the plan's rollout. It replaces that of the previous one.
func (b *book) rollout(p *run) *ledger.Rollout {
	if !b.ledger.Last.Is(p.rollout) {
		b.ledger.Last = &ledger.Rollout{ID: p.rollout.ID, Begun: p.rollout.Begun, Changed: map[string]plan.Snapshot{}}
	}
	return b.ledger.Last
}

// removedHosts returns the hosts that the plan removes; see Rollout.Removed.
func (p *run) removedHosts() map[string]string {
	out := map[string]string{}
	for _, it := range p.Items {
		_, declared := p.Desired.Members[it.Lane]
		if it.Removal && !declared && !it.NotAHost && !it.Entry.Shared && len(it.Change.Ops) > 0 && !p.Options.Destroy {
			out[it.Lane] = max(out[it.Lane], it.Group)
		}
	}
	return out
}

// recordRemoved records the hosts that a run removes, on a lane that stays.
func (b *book) recordRemoved(p *run, removed map[string]string) {
	if len(removed) > 0 && !b.gone {
		last := b.rollout(p)
		all := maps.Clone(removed)
		maps.Copy(all, last.Removed)
		last.Removed = all
	}
}

// record records what an item is about to replace.
func (b *book) record(p *run, it *planner.Item, l plan.Lane) {
	if p.Options.Destroy {
		b.ledger.Last = nil
		return
	}
	if it.Mends() {
		return
	}
	things := b.replaced(p, it, l)
	lasting := func(op plan.Operation) bool { return !plan.TraitsOf(op).Incidental }
	if len(things) == 0 && (it.Gate || !slices.ContainsFunc(it.Change.Ops, lasting)) {
		return // a member that returns into service, something that is forgotten, a clean-up
	}
	last, addr := b.rollout(p), string(it.Addr)
	if it.Group != "" && !b.begun[it.Group] {
		b.begun[it.Group] = true
		b.recordWorking(p, it, l)
	}
	if it.Gated {
		b.recordHost(p, it)
	}
	last.Changed[addr] = b.pastIn(last.Changed, p, it).With(things)
	if past, ok := last.Working[addr]; ok {
		past.Final = past.Final || it.Change.Final
		last.Working[addr] = past.With(things)
	}
}

// hostPart stands for a group in the working state of what belongs to no member.
const hostPart = ""

// recordHost begins the working state of a gated item, unless its member has one. That is the state before this run.
func (b *book) recordHost(p *run, it *planner.Item) {
	last, addr := b.ledger.Last, string(it.Addr)
	if !b.begun[hostPart] {
		b.begun[hostPart] = true
		maps.DeleteFunc(last.Working, func(_ string, past plan.Snapshot) bool { return past.Group == hostPart })
	}
	if _, recorded := last.Working[addr]; recorded {
		return
	}
	if last.Working == nil {
		last.Working = map[string]plan.Snapshot{}
	}
	past := b.pastIn(last.Working, p, it)
	past.Group = hostPart
	_, past.Again = last.Changed[addr]
	last.Working[addr] = past
}

// replaced are the things that an item replaces, in their present states.
func (b *book) replaced(p *run, it *planner.Item, l plan.Lane) []plan.ReplacedObject {
	things := l.States(it.Change.Ops, p.Read.Facts[it.Lane])
	for i, t := range things {
		if t.Kept {
			things[i].Copy = b.into
		}
	}
	return things
}

// pastIn returns the record of an item, or begins one.
func (b *book) pastIn(pasts map[string]plan.Snapshot, p *run, it *planner.Item) plan.Snapshot {
	if past, ok := pasts[string(it.Addr)]; ok {
		return past
	}
	past := plan.Snapshot{Group: it.Group, Served: it.Served, Order: len(pasts)}
	if it.Gated && !it.Served && (it.New || it.Entry.Applying && it.Change.Action == plan.Create) {
		past.Group = hostPart // a new service that needs no peers can go again as it came
	}
	in := plan.Input{Facts: p.Read.Facts[it.Lane], Predecessors: it.Predecessors, Ignored: it.IgnoreChanges,
		Successor: it.Replacement}
	e, owned := b.old[string(it.Addr)]
	if renamed := !owned && !it.New && !it.Removal; renamed {
		e, owned = it.Entry, true
	}
	if owned {
		past.Entry, in.Owned, in.Interrupted = &e, &e.Claim, e.Applying
	} else {
		past.Sensitive = ledger.Sensitive(&it.Entry)
	}
	if n, ok := it.Spec.(plan.Noter); ok {
		past.Noted = n.Note(in)
	}
	return past
}

// recordWorking records the working state of a member when this run begins to change it. What an
// earlier run of the rollout recorded stays, unless the member has served with that run's changes:
// it has restarted since, or they needed no restart.
// The whole member is recorded at once: its processes tell the next run how far this one came.
func (b *book) recordWorking(p *run, first *planner.Item, l plan.Lane) {
	last, group, lane, serves := b.ledger.Last, first.Group, first.Lane, first.Served
	items := slices.DeleteFunc(slices.Clone(p.On(lane)), func(it *planner.Item) bool {
		return it.Group != group || it.Gate || it.Mends()
	})
	working := last.WorkingOf(group)
	noRestart := len(working) > 0 && !slices.ContainsFunc(items, func(it *planner.Item) bool {
		_, recorded := working[string(it.Addr)]
		return recorded && it.IsProcess()
	})
	if len(working) == 0 {
		// Older releases record only the state before the rollout, and so does a rollback.
		working = maps.Clone(last.Changed)
		maps.DeleteFunc(working, func(_ string, past plan.Snapshot) bool { return past.Group != group || !past.Served })
	}
	if serves && (noRestart || p.restartedSince(working, items, l)) {
		clear(working)
	}
	b.older = slices.AppendSeq(b.older, maps.Keys(working))
	maps.DeleteFunc(last.Working, func(_ string, past plan.Snapshot) bool { return past.Group == group })
	// A member that is down has served before if an earlier rollout completed its service.
	established := slices.ContainsFunc(items, func(it *planner.Item) bool {
		_, changed := last.Changed[string(it.Addr)]
		return it.IsProcess() && !changed && !it.New && !it.Entry.Applying
	})
	stays := slices.ContainsFunc(items, func(it *planner.Item) bool { return !it.Removal })
	if !stays || !serves && !established && len(working) == 0 {
		return
	}
	for _, it := range items {
		addr := string(it.Addr)
		if len(it.Change.Ops) == 0 {
			continue
		}
		past := b.pastIn(working, p, it)
		if _, recorded := working[addr]; !recorded {
			_, past.Again = last.Changed[addr]
		}
		working[addr] = past.With(b.replaced(p, it, l))
	}
	if last.Working == nil {
		last.Working = map[string]plan.Snapshot{}
	}
	maps.Copy(last.Working, working)
}

// restartedSince reports whether the processes of a member have restarted since a record was
// made, so that they run with the files that the member has now.
func (p *run) restartedSince(pasts map[string]plan.Snapshot, items []*planner.Item, l plan.Lane) bool {
	some := false
	for _, it := range items {
		past, recorded := pasts[string(it.Addr)]
		if !it.IsProcess() || !recorded {
			continue
		}
		if some = true; it.Disturbs() && past.Unchanged(l.States(it.Change.Ops, p.Read.Facts[it.Lane])) {
			return false
		}
	}
	return some
}

// left records the states in which an item left what it replaced.
func (b *book) left(it *planner.Item, now []plan.ReplacedObject) {
	if b.ledger.Last == nil {
		return
	}
	for _, pasts := range []map[string]plan.Snapshot{b.ledger.Last.Changed, b.ledger.Last.Working} {
		if past, ok := pasts[string(it.Addr)]; ok {
			pasts[string(it.Addr)] = past.LeftAs(now)
		}
	}
}

// returned records that an item is in a past state again. The rollout remains the last one even
// with nothing left in it. Otherwise a rollback would undo the rollout before it, which other
// lanes remember.
func (b *book) returned(it *planner.Item, past plan.Snapshot) {
	addr := string(it.Addr)
	var unknown []plan.ReplacedObject
	for _, t := range past.Objects {
		unknown = append(unknown, plan.ReplacedObject{Kind: t.Kind, ID: t.ID})
	}
	b.left(it, unknown)
	if !past.Again {
		delete(b.ledger.Last.Changed, addr)
	}
	b.asBefore(it)
	if past.Entry != nil {
		b.ledger.Owned[addr] = *past.Entry
	} else if it.Change.IsChange() {
		delete(b.ledger.Owned, addr)
	}
}

// nextRollout returns the rollout that a run of this plan belongs to: one that an earlier run
// left unfinished, or a new one, later than all known ones.
func (p *run) nextRollout(h plan.Holder) *ledger.Rollout {
	next := &ledger.Rollout{ID: h.Run, Begun: h.Since.UTC().Truncate(time.Second)}
	if last := ledger.Latest(p.Read.Ledgers); last != nil && !next.Begun.After(last.Begun) {
		next.Begun = last.Begun.Add(time.Second)
	}
	unsettled := map[string]*ledger.Ledger{}
	for lane, l := range p.Read.Ledgers {
		if l.Unsettled {
			unsettled[lane] = l
		}
	}
	if open := ledger.Latest(unsettled); open != nil && !p.over(open) {
		next.ID, next.Begun = open.ID, open.Begun
	}
	return next
}

// over reports whether a rollout is complete: it ended well on a lane that this plan changes
// again. Other lanes may still call it unsettled, because that run left them out or couldn't
// reach them when it ended.
func (p *run) over(r *ledger.Rollout) bool {
	return slices.ContainsFunc(p.Items, func(it *planner.Item) bool {
		l := p.Read.Ledgers[it.Lane]
		return it.Change.IsChange() && l != nil && !l.Unsettled && l.Last.Is(r)
	})
}
