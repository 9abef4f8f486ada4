package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// noteTurn records that an item has run, successfully or not.
func (w *walker) noteTurn(n int, out plan.Outcome) {
	delete(w.turns, n)
	switch it := w.p.Node(n); {
	case it.FinishedBy != 0:
		w.turns[it.FinishedBy] = plan.Turn{}
	case it.Change.Opens != nil && it.Change.Closes && out.Err != nil && w.stopping():
		w.turns[n] = *it.Change.Opens
	}
}

// finishTurns ends the turns that were cut short, after the restores of their members. An aborted run leaves that to
// the next one.
func (w *walker) finishTurns(ctx context.Context) {
	if len(w.restores) > 0 || ctx.Err() != nil {
		return
	}
	for _, n := range slices.Sorted(maps.Keys(w.turns)) {
		it, outcome := w.p.Node(n), ledger.Failed
		if w.stopping() { // the stop may also have failed a step
			outcome = ledger.Interrupted
		}
		if w.s.Busy[it.Lane] || !w.s.Skipped(n) && !w.stopping() {
			continue
		}
		step := plan.Step{Key: it.Key(), Ops: it.Spec.(plan.Finisher).Finish(w.turns[n], outcome)}
		delete(w.turns, n)
		w.onLane(it.Lane, func(l plan.Lane) batchResult {
			var r batchResult
			r.outcomes, r.err = l.Run(ctx, plan.Batch{Steps: []plan.Step{step}}, func(plan.Progress) {})
			r.verdicts = []string{""}
			return batchResult{then: func() { w.tellFinished(n, outcome, r.outcome(0)) }}
		})
	}
}

func (w *walker) tellFinished(n int, outcome string, out plan.Outcome) {
	it := w.p.Node(n)
	if b := w.books[it.Lane]; !it.IsHook() {
		if out.Err == nil { // otherwise the next run does it
			b.ledger.Turns = withoutTurn(b.ledger.Turns, it.Addr)
		}
		return
	}
	d := diag.Diagnostic{Severity: diag.Warning, Summary: "Host's turn ended early", Host: it.Lane,
		Detail: fmt.Sprintf("On %s, the command after its turn ran with the outcome %q.", it.Lane, outcome)}
	if out.Err != nil {
		d.Detail = fmt.Sprintf("On %s, the command after its turn failed with the outcome %q: %s.", it.Lane, outcome,
			strings.TrimRight(out.Err.Error(), ". \n"))
	}
	d.Detail += " It runs again in the next apply that leaves the host healthy."
	w.ds = append(w.ds, d)
}
