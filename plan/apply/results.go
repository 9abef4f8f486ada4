package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// finished processes the results of a batch.
func (w *walker) finished(ctx context.Context, r batchResult) {
	var failed *planner.Item
	var reverts []*revert
	at := 0
	did := func(n int) bool { return r.did(n) || r.err != nil && w.begun(r, n) }
	for i, n := range r.b.Nodes {
		it := w.p.Node(n)
		out := r.outcome(i)
		w.books[it.Lane].history.end(it, outcomeOf(out, r.err != nil))
		cut := r.err != nil && ctx.Err() != nil
		if !out.Skipped {
			w.noteTurn(n, out)
		}
		switch {
		case out.Skipped:
			// After Stop, the item counts as not started. After a failure in the batch, the
			// Finish of the failed item skips it.
			continue
		case out.Err == nil:
			if id := r.clusters[i]; id != "" { // a new cluster had none when the plan was made
				it.Change.Cluster = id
			}
			w.succeeded(n, out, r.facts)
			continue
		case cut && w.made(r, i):
			w.countDone(n, out) // its ledger entry stays an intent, since nothing was verified
			continue
		case !w.s.Todo(n) && !did(n):
			continue // skipped because of an earlier item
		case !w.s.Todo(n) && r.err != nil && !cut:
			w.countFailed(it, out, interrupted) // an earlier item has reported the lost lane
			w.worked(it)
			continue
		}
		w.failed(n, out, cut, did)
		if cut {
			continue
		}
		w.worked(it)
		// After a lost connection, nothing has checked the member. The lane reconnects for its restore.
		mayAnswer := r.err == nil || diag.KindOf(r.err) == diag.Unreachable
		passedGates := it.IsHook() && it.Return
		if (it.Group != "" || it.Gated) && mayAnswer && !passedGates && w.p.Options.Maintenance == "" {
			failed, at = it, len(w.ds)-1
		}
		if back := w.newRevert(it, len(w.ds)-1); back != nil && r.err == nil {
			reverts = append(reverts, back)
		}
	}
	w.startReverts(ctx, reverts, func() {
		if failed != nil {
			w.startRestore(ctx, failed, at)
		}
		if failed != nil && r.err == nil {
			w.suspectPeers(ctx, failed, at)
		}
	})
}

// failed reports an item that failed, and the items that are skipped because of it, except
// those that did says ran anyway. cut: the run was aborted.
func (w *walker) failed(n int, out plan.Outcome, cut bool, did func(int) bool) {
	it := w.p.Node(n)
	var skipped []int
	if w.s.Todo(n) { // false if an earlier item failed its verification
		skipped = slices.DeleteFunc(w.s.Finish(n, false), did)
	}
	if cut {
		w.cut++
		w.countFailed(it, out, interrupted)
		w.skip(skipped, it.Key())
		return
	}
	w.countFailed(it, out, out.Err.Error())
	w.skip(skipped, it.Key())
	more := w.tell()
	peersWait := slices.ContainsFunc(skipped, func(m int) bool {
		return w.p.Node(m).Lane != it.Lane && w.p.Node(m).Addr.Block() == it.Addr.Block()
	})
	if it.Gated && it.Group == "" && peersWait && out.Elapsed >= longStep {
		more = append(more, "The hosts of this block change in turn. If the step waits for the same step on another "+
			"host, set lifecycle { gate = false } in the block.")
	}
	for _, peer := range w.p.On(it.Lane) {
		if d, knows := peer.Spec.(plan.Diagnoser); knows && peer.Group == it.Group && (it.Group != "" || peer == it) {
			if remedy := d.Remedy(out.Output+"\n"+out.Err.Error(), w.p.Read.Facts); remedy != "" {
				more = append(more, remedy)
				break
			}
		}
	}
	w.report(it, failure(it, out, len(skipped), more))
}

// longStep is how long a step has run if it may have waited for something.
const longStep = 5 * time.Second

const interrupted = "interrupted: the next plan shows what was done"

// report adds the diagnostic of an item that failed.
func (w *walker) report(it *planner.Item, d diag.Diagnostic) {
	for _, group := range it.Groups() {
		w.failures[member{group, it.Lane}] = len(w.ds)
	}
	if it.Gated {
		w.failures[member{hostPart, it.Lane}] = len(w.ds)
	}
	w.ds = append(w.ds, d)
}

func (w *walker) countFailed(it *planner.Item, out plan.Outcome, why string) {
	w.res.Failed++
	w.emit(plan.Event{Type: plan.ApplyError, Lane: it.Lane, Key: it.Key(), Addr: it.Addr, Action: it.Change.Action,
		Elapsed: out.Elapsed, Line: why})
}

// begun reports whether the lane of a batch has begun a node.
func (w *walker) begun(r batchResult, n int) bool {
	i := slices.Index(r.b.Nodes, n)
	_, heard := w.progress[n]
	return heard && i >= 0 && !r.outcome(i).Skipped
}

// made reports whether all operations of an item succeeded before its lane was lost.
func (w *walker) made(r batchResult, i int) bool {
	return w.progress[r.b.Nodes[i]].Done && i < len(r.outcomes) && r.outcomes[i].Err == nil
}

// outcome returns how an item of the batch ended, including lane errors and verification.
func (r batchResult) outcome(i int) plan.Outcome {
	out := plan.Outcome{Failed: -1}
	if i < len(r.outcomes) {
		out = r.outcomes[i]
	}
	switch {
	case out.Skipped || out.Err != nil:
	case r.err != nil:
		out.Err = r.err
	case r.verdicts[i] != "":
		out.Err = errors.New(r.verdicts[i])
	}
	return out
}

// did reports whether a node of the batch has an outcome of its own. Items are verified after their batch, so one that
// needs an unverified item has run, and may need its way back.
func (r batchResult) did(n int) bool {
	i := slices.Index(r.b.Nodes, n)
	if i < 0 {
		return false
	}
	out := r.outcome(i)
	if out.Skipped || r.err != nil {
		return false
	}
	afterUnverified := slices.ContainsFunc(r.verdicts[:i], func(why string) bool { return why != "" })
	failedItself := r.verdicts[i] == ""
	return out.Err == nil || failedItself && afterUnverified
}

func (w *walker) succeeded(n int, out plan.Outcome, after plan.Facts) {
	it := w.p.Node(n)
	w.books[it.Lane].done(it)
	w.reacted(it)
	if !w.p.Options.Rollback && it.Change.IsChange() {
		w.books[it.Lane].left(it, w.lanes[it.Lane].States(it.Change.Ops, after))
	}
	if it.Return {
		w.returned[it.Key()] = true
	}
	w.worked(it)
	w.pass(it, after)
	w.countDone(n, out)
}

func (w *walker) countDone(n int, out plan.Outcome) {
	it := w.p.Node(n)
	if w.s.Todo(n) { // false if an earlier item failed its verification
		w.s.Finish(n, true)
	}
	w.res.Done++
	w.emit(plan.Event{Type: plan.ApplyDone, Lane: it.Lane, NotAHost: it.NotAHost, Key: it.Key(), Addr: it.Addr,
		Action: it.Change.Action, Elapsed: out.Elapsed})
}

// skip reports items that aren't started because another item failed, or because of the state
// of a group.
func (w *walker) skip(nodes []int, because string) {
	w.res.Skipped += len(nodes)
	for _, m := range nodes {
		s := w.p.Node(m)
		w.emit(plan.Event{Type: plan.Skipped, Lane: s.Lane, Key: s.Key(), Addr: s.Addr, Action: s.Change.Action,
			Because: because})
	}
}

// tell says what failures mean for the rollouts of their groups.
func (w *walker) tell() []string {
	var out []string
	for _, c := range w.s.Groups {
		if text := c.Tell(); text != "" {
			out = append(out, text)
		}
	}
	return out
}

// refused skips members whose changes may no longer start, and says why.
func (w *walker) refused() bool {
	list := w.s.Refuse()
	for _, r := range list {
		w.skip(r.Skipped, r.Group.Name)
		w.ds = append(w.ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Rollout stopped", Subject: r.Group.Source.Ptr(), Detail: r.Why + "\n\n" + Advice})
	}
	return len(list) > 0
}

// Advice follows the cause in the diagnostic of every failure.
const Advice = "Fix the cause, then run the same command again: it continues from here."

// failure says the cause and the remedy, and then what became of the run.
func failure(it *planner.Item, out plan.Outcome, skipped int, more []string) diag.Diagnostic {
	var account []string
	why := strings.TrimRight(out.Err.Error(), ". \n")
	if out.Failed >= 0 && out.Failed < len(it.Change.Ops) {
		does := it.Change.Ops[out.Failed].Describe()
		why = strings.TrimPrefix(why, does+": ")
		step := fmt.Sprintf("Step %d of %d (%s) failed.", out.Failed+1, len(it.Change.Ops), does)
		if out.Failed > 0 {
			step += " The steps before it had succeeded."
		}
		account = append(account, step)
	}
	switch skipped {
	case 0:
	case 1:
		account = append(account, "1 change that depends on this one was not started.")
	default:
		account = append(account, fmt.Sprintf("%d changes that depend on this one were not started.", skipped))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "On %s, %s: %s.", it.Where(), it.Addr, why)
	// The output often ends with the reason.
	said := strings.TrimSuffix(strings.TrimRight(out.Output, ". \n"), why)
	for line := range strings.Lines(strings.TrimRight(said, "\n")) {
		b.WriteString("\n    " + strings.TrimRight(line, "\n"))
	}
	b.WriteString("\n" + Advice)
	if account = append(account, more...); len(account) > 0 {
		b.WriteString("\n\n" + strings.Join(account, "\n"))
	}
	d := diag.Diagnostic{Summary: "Change failed", Detail: b.String(), Subject: it.Source.Ptr(), Within: it.Within,
		Host: it.HostName()}
	diag.Refine(&d, out.Err)
	return d
}
