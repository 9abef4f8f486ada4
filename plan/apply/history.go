package apply

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// history keeps the record of a run on one lane. It is part of the ledger that each batch writes
// first, so it costs no round trip, and a killed run leaves a record of the changes under way.
type history struct {
	earlier []*ledger.Record
	record  ledger.Record
	changes []ledger.Change
}

// openHistory begins the record of a run. removed are the hosts that the run removes.
func (b *book) openHistory(p *run, lane string, o Options, removed map[string]string) {
	h := &b.history
	h.record = ledger.Record{Run: b.ledger.Run, By: b.ledger.By, Begun: o.Holder.Since.UTC().Truncate(time.Millisecond),
		Operation: cmp.Or(o.Operation, p.Options.Maintenance, ledger.Apply), Program: o.Program,
		Command: o.Command, Commit: o.Head.Commit, Tree: o.Head.Tree, Committed: o.Head.Time, Modified: o.Modified,
		Partial: p.Options.Partial() || len(p.Unreachable)+len(p.Read.Paused) > 0 || p.Later(),
		Later:   p.Later(), Outcome: ledger.Unfinished}
	switch {
	case p.Options.Destroy:
		h.record.Operation = "destroy"
	case p.Options.Rollback:
		h.record.Operation = "rollback"
	}
	if old := p.Read.Ledgers[lane]; old != nil {
		h.earlier = ledger.Recent(old.History)
	}
	for _, it := range p.On(lane) {
		if it.New && p.Records(it) {
			h.record.Adopted++
		}
	}
	if names := slices.Sorted(maps.Keys(removed)); b.ledger.Index {
		h.record.Removed = names[:min(len(names), mostRemoved)]
	}
}

// mostRemoved is how many removed hosts a record names.
const mostRemoved = 100

// begin records a change. Gates are left out, or each would cost a write of the ledger.
func (h *history) begin(it *planner.Item) {
	if it.Change.IsChange() {
		h.changes = append(h.changes, changeOf(it, ledger.Unfinished))
	}
}

func changeOf(it *planner.Item, outcome string) ledger.Change {
	c := ledger.Change{Addr: it.Addr, Action: it.Change.Action, Outcome: outcome}
	if d, deploys := it.Change.Transition.(plan.Deployment); deploys {
		c.Gist = d.Gist()
	}
	return c
}

// end records the outcome of an item that was begun; "" says that it was skipped.
func (h *history) end(it *planner.Item, outcome string) {
	i := slices.Index(h.changes, changeOf(it, ledger.Unfinished))
	switch {
	case i < 0 && outcome == ledger.Failed: // a gate
		h.changes = append(h.changes, changeOf(it, outcome))
	case i < 0:
	case outcome == "":
		h.changes = slices.Delete(h.changes, i, i+1)
	case outcome == ledger.Succeeded:
		h.changes[i].Outcome = ""
	default:
		h.changes[i].Outcome = outcome
	}
}

// records returns the history for the ledger. A run that did nothing on the lane adds no record.
func (h *history) records() []*ledger.Record {
	r := h.record
	if len(h.changes)+r.Adopted+len(r.Removed) == 0 {
		return h.earlier
	}
	for _, succeeded := range []bool{false, true} {
		for _, c := range h.changes {
			if (c.Outcome == "") == succeeded && len(r.Changes) < ledger.ListedChanges {
				r.Changes = append(r.Changes, c)
			}
		}
	}
	r.More = len(h.changes) - len(r.Changes)
	return append(slices.Clip(h.earlier), &r)
}

// endHistories records how the run ended.
func (w *walker) endHistories(ctx context.Context, settled bool) {
	outcome := ledger.Failed
	switch {
	case settled && !w.ds.HasErrors():
		outcome = ledger.Succeeded
	case w.res.Failed == w.cut && (w.stopping() || ctx.Err() != nil):
		outcome = ledger.Interrupted
	}
	now := time.Now().Add(w.o.ClockError).UTC().Truncate(time.Millisecond)
	for lane, b := range w.books {
		r := &b.history.record
		r.Outcome, r.Ended, r.Restored = outcome, now, slices.Contains(w.res.PutBack, lane)
		r.Reverted = slices.Contains(w.res.Reverted, lane)
	}
}

// outcomeOf is the outcome of a step for history.end. If its lane was lost, it may have succeeded.
func outcomeOf(out plan.Outcome, lost bool) string {
	switch {
	case out.Skipped:
		return ""
	case out.Err == nil:
		return ledger.Succeeded
	case lost:
		return ledger.Unfinished
	}
	return ledger.Failed
}
