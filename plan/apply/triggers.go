package apply

import (
	"slices"

	"github.com/clusterform/clusterform/plan/planner"
)

// Nothing on a lane tells whether a command has run since its trigger changed. A run may end
// between the two, or leave the command out. So the ledger of the lane where the trigger
// changes names the resources that must react, from before the change until they have reacted.

// owe records which resources must react to an item that is about to change.
func (b *book) owe(p *run, it *planner.Item) {
	if p.Options.Destroy {
		return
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
			if !slices.Contains(p.pending[k], it.Lane) {
				p.pending[k] = append(p.pending[k], it.Lane)
			}
		}
	}
}

// reacted records that an item has reacted to all its triggers.
func (w *walker) reacted(it *planner.Item) {
	for _, lane := range w.p.pending[it.Key()] {
		if b := w.books[lane]; b != nil {
			delete(b.ledger.PendingTriggers, it.Key())
			w.unnoted = append(w.unnoted, lane)
		}
	}
}

// asBefore records that nobody has to react to an item, because it was restored.
func (b *book) asBefore(it *planner.Item) {
	for k, triggers := range b.ledger.PendingTriggers {
		left := slices.DeleteFunc(slices.Clone(triggers), func(t string) bool { return t == it.Key() })
		if b.ledger.PendingTriggers[k] = left; len(left) == 0 {
			delete(b.ledger.PendingTriggers, k)
		}
	}
}
