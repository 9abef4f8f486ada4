package plan

import (
	"maps"
	"slices"
)

// Before a batch changes anything, the ledger of its lane records what is about to be replaced:
// once for the whole rollout, and once as the working state of the member that it belongs to.
// Every way back is a plan towards one of these records; see rollback.go and restore.go.

// rollout returns the lane's record of the plan's rollout. It replaces that of the previous one.
func (b *book) rollout(p *Plan) *Rollout {
	if !b.ledger.Last.is(p.rollout) {
		b.ledger.Last = &Rollout{ID: p.rollout.ID, Begun: p.rollout.Begun, Changed: map[string]Snapshot{}}
	}
	return b.ledger.Last
}

// removedHosts returns the hosts that the plan removes; see Rollout.Removed.
func (p *Plan) removedHosts() map[string]string {
	out := map[string]string{}
	for _, it := range p.Items {
		_, declared := p.desired.Members[it.Lane]
		if it.Removal && !declared && !it.NotAHost && !it.entry.Shared && len(it.Change.Ops) > 0 && !p.Options.Destroy {
			out[it.Lane] = max(out[it.Lane], it.Group)
		}
	}
	return out
}

// recordRemoved records the hosts that a run removes, on a lane that stays.
func (b *book) recordRemoved(p *Plan, removed map[string]string) {
	if len(removed) > 0 && !b.gone {
		last := b.rollout(p)
		all := maps.Clone(removed)
		maps.Copy(all, last.Removed)
		last.Removed = all
	}
}

// record records what an item is about to replace.
func (b *book) record(p *Plan, it *Item, l Lane) {
	if p.Options.Destroy {
		b.ledger.Last = nil
		return
	}
	things := b.replaced(p, it, l)
	if len(things) == 0 && (it.Gate || len(it.Change.Ops) == 0) {
		return // a member that returns into service, something that is forgotten
	}
	last, addr := b.rollout(p), string(it.Addr)
	if it.Group != "" && !b.begun[it.Group] {
		b.begun[it.Group] = true
		b.recordWorking(p, it.Group, it.Lane, l)
	}
	last.Changed[addr] = b.pastIn(last.Changed, p, it).with(things)
	if past, ok := last.Working[addr]; ok {
		past.Final = past.Final || it.Change.Final
		last.Working[addr] = past.with(things)
	}
}

// replaced are the things that an item replaces, in their present states.
func (b *book) replaced(p *Plan, it *Item, l Lane) []ReplacedObject {
	things := l.States(it.Change.Ops, p.facts[it.Lane])
	for i, t := range things {
		if t.Kept {
			things[i].Copy = b.into
		}
	}
	return things
}

// pastIn returns the record of an item, or begins one.
func (b *book) pastIn(pasts map[string]Snapshot, p *Plan, it *Item) Snapshot {
	if past, ok := pasts[string(it.Addr)]; ok {
		return past
	}
	past := Snapshot{Group: it.Group, Served: p.served[memberKey(it.Group, it.Lane)], Order: len(pasts)}
	in := Input{Facts: p.facts[it.Lane], Predecessors: p.predecessors[it.Key()], Ignored: it.IgnoreChanges}
	if e, ok := b.old[string(it.Addr)]; ok {
		past.Entry, in.Owned, in.Interrupted = &e, &e.Claim, e.Applying
	}
	if r, ok := it.Spec.(Reverter); ok {
		past.Noted = r.Note(in)
	}
	return past
}

// recordWorking records the working state of a member when this run begins to change it. What an
// earlier run of the rollout recorded stays, unless the member has served with that run's changes:
// it has restarted since, or they needed no restart.
// The whole member is recorded at once: its processes tell the next run how far this one came.
func (b *book) recordWorking(p *Plan, group, lane string, l Lane) {
	last := b.ledger.Last
	items := slices.DeleteFunc(slices.Clone(p.on(lane)), func(it *Item) bool { return it.Group != group || it.Gate })
	working := last.working(group)
	noRestart := len(working) > 0 && !slices.ContainsFunc(items, func(it *Item) bool {
		_, recorded := working[string(it.Addr)]
		return recorded && it.runs()
	})
	if len(working) == 0 {
		// Older releases record only the state before the rollout, and so does a rollback.
		working = maps.Clone(last.Changed)
		maps.DeleteFunc(working, func(_ string, past Snapshot) bool { return past.Group != group || !past.Served })
	}
	serves := p.served[memberKey(group, lane)]
	if serves && (noRestart || p.restartedSince(working, items, l)) {
		clear(working)
	}
	maps.DeleteFunc(last.Working, func(_ string, past Snapshot) bool { return past.Group == group })
	// A member that is down has served before if an earlier rollout completed its service.
	established := slices.ContainsFunc(items, func(it *Item) bool {
		_, changed := last.Changed[string(it.Addr)]
		return it.runs() && !changed && !it.New && !it.entry.Applying
	})
	stays := slices.ContainsFunc(items, func(it *Item) bool { return !it.Removal })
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
		working[addr] = past.with(b.replaced(p, it, l))
	}
	if last.Working == nil {
		last.Working = map[string]Snapshot{}
	}
	maps.Copy(last.Working, working)
}

// runs reports whether an item of a member stands for a process: files need no Reverter.
func (it *Item) runs() bool {
	_, ok := it.Spec.(Reverter)
	return ok
}

// restartedSince reports whether the processes of a member have restarted since a record was
// made, so that they run with the files that the member has now.
func (p *Plan) restartedSince(pasts map[string]Snapshot, items []*Item, l Lane) bool {
	some := false
	for _, it := range items {
		past, recorded := pasts[string(it.Addr)]
		if !it.runs() || !recorded {
			continue
		}
		if some = true; it.disturbs() && past.unchanged(l.States(it.Change.Ops, p.facts[it.Lane])) {
			return false
		}
	}
	return some
}

// working returns a copy of the working state of the member of a group.
func (r *Rollout) working(group string) map[string]Snapshot {
	out := map[string]Snapshot{}
	for addr, past := range r.Working {
		if past.Group == group {
			out[addr] = past
		}
	}
	return out
}

// left records the states in which an item left what it replaced.
func (b *book) left(it *Item, now []ReplacedObject) {
	if b.ledger.Last == nil {
		return
	}
	for _, pasts := range []map[string]Snapshot{b.ledger.Last.Changed, b.ledger.Last.Working} {
		if past, ok := pasts[string(it.Addr)]; ok {
			pasts[string(it.Addr)] = past.leftAs(now)
		}
	}
}

// returned records that an item is in a past state again. The rollout remains the last one even
// with nothing left in it. Otherwise a rollback would undo the rollout before it, which other
// lanes remember.
func (b *book) returned(it *Item, past Snapshot) {
	addr := string(it.Addr)
	var unknown []ReplacedObject
	for _, t := range past.Objects {
		unknown = append(unknown, ReplacedObject{Kind: t.Kind, ID: t.ID})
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
