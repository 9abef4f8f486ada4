package plan

import (
	"maps"
	"slices"
)

// Nothing on a lane tells whether a command has run since its trigger changed. A run may end
// between the two, or leave the command out. So the ledger of the lane where the trigger
// changes names the resources that must react, from before the change until they have reacted.

// pendingTriggers lists, by resource key, the lanes whose ledgers record a change that the resource
// hasn't reacted to yet.
func pendingTriggers(ledgers map[string]*Ledger) map[string][]string {
	out := map[string][]string{}
	for lane, l := range ledgers {
		for key := range l.PendingTriggers {
			out[key] = append(out[key], lane)
		}
	}
	return out
}

// late returns the triggers of an item that earlier runs changed and that the item hasn't
// reacted to.
func (p *Plan) late(it *Item) []string {
	if len(p.owed) == 0 || it.Removal || p.Options.Rollback {
		return nil
	}
	var out []string
	for _, lane := range p.owed[it.Key()] {
		out = append(out, p.ledgers[lane].PendingTriggers[it.Key()]...)
	}
	return out
}

// owe records which resources must react to an item that is about to change.
func (b *book) owe(p *Plan, it *Item) {
	if p.Options.Destroy {
		return
	}
	if p.reacts == nil {
		p.reacts = map[string][]*Resource{}
		for _, r := range p.now.Resources {
			for _, t := range r.RecordedTriggers {
				p.reacts[t] = append(p.reacts[t], r)
			}
		}
	}
	for _, name := range append([]string{it.Key()}, it.In...) {
		for _, r := range p.reacts[name] {
			k := r.Key()
			if slices.Contains(b.ledger.PendingTriggers[k], name) {
				continue
			}
			if b.ledger.PendingTriggers == nil {
				b.ledger.PendingTriggers = map[string][]string{}
			}
			b.ledger.PendingTriggers[k] = append(slices.Clone(b.ledger.PendingTriggers[k]), name)
			if !slices.Contains(p.owed[k], it.Lane) {
				p.owed[k] = append(p.owed[k], it.Lane)
			}
		}
	}
}

// reacted records that an item has reacted to all its triggers.
func (w *walker) reacted(it *Item) {
	for _, lane := range w.p.owed[it.Key()] {
		if b := w.books[lane]; b != nil {
			delete(b.ledger.PendingTriggers, it.Key())
		}
	}
}

// asBefore records that nobody has to react to an item, because it was restored.
func (b *book) asBefore(it *Item) {
	for k, triggers := range b.ledger.PendingTriggers {
		left := slices.DeleteFunc(slices.Clone(triggers), func(t string) bool { return t == it.Key() })
		if b.ledger.PendingTriggers[k] = left; len(left) == 0 {
			delete(b.ledger.PendingTriggers, k)
		}
	}
}

// stillOwed returns the reactions that a ledger lists, without those of resources that this
// plan doesn't change or that are no longer declared. A rollback decides about neither and
// keeps them.
func (p *Plan) stillOwed(owed map[string][]string) map[string][]string {
	out := maps.Clone(owed)
	if p.Options.Rollback {
		return out
	}
	maps.DeleteFunc(out, func(key string, _ []string) bool {
		if n, planned := p.ix.node[key]; planned && int(n) < len(p.item) {
			return p.item[n].Change.Action == None
		}
		return !slices.ContainsFunc(p.now.Resources, func(r *Resource) bool { return r.Key() == key })
	})
	return out
}
