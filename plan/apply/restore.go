package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/rollout"
)

// A member whose change fails is rolled back alone, to its working state (Rollout.Working). The
// walk reads the member again, and plans the way back with the specs and checks of a rollback.
// The member's gates run again. It returns to service only if it had done so before it was found to fail: several such
// members may go back in turn, and each needs the others for its tasks. restore_order.go says when that begins.

// restore is the way back of one member, or of one host.
type restore struct {
	failed *planner.Item
	diag   int  // of the walker's diagnostics: where the result is told
	host   bool // the gated changes of its host go back too
	down   bool // the member was seen not to serve
	urgent bool // it waits for no other restore
	begun  bool

	planner.WayBack
	facts plan.Facts      // of the member, since the failure
	asked map[string]bool // keys of the queries for effects
	items []*planner.Item // of the way back; nil while the member is being read
	steps []*planner.Item // those of items that have operations
	stays []string        // why the rest of what was changed can't be restored
}

// worked notes that this run has changed a member.
func (w *walker) worked(it *planner.Item) {
	w.checks.note(it)
	if it.Gate || it.Removal {
		return
	}
	for _, group := range it.Groups() {
		k := plan.MemberKey(group, it.Lane)
		w.disturbed[k] = w.disturbed[k] || it.Disturbs()
	}
}

// findWayBack collects the working states that a restore returns to, and reports whether there are any.
func (w *walker) findWayBack(r *restore) bool {
	it := r.failed
	b := w.books[it.Lane]
	last := b.ledger.Last
	if !last.Is(w.p.rollout) || !r.host && (it.Removal || w.restored[plan.MemberKey(it.Group, it.Lane)]) {
		return false
	}
	r.WayBack = planner.WayBack{Lane: it.Lane, Groups: w.groupsOf(r), Pasts: map[string]plan.Snapshot{},
		Returned: w.returned}
	r.asked, r.facts, r.items, r.steps, r.stays = map[string]bool{}, nil, nil, nil, nil
	for addr, past := range last.Working {
		ofHost := r.host && past.Group == hostPart && b.begun[hostPart]
		if !ofHost && !slices.Contains(r.Groups, past.Group) {
			continue
		}
		if past.Final {
			w.account(r.diag, it.Lane+" wasn't restored to its last configuration, "+
				"which no longer works after this change.")
			return false
		}
		if past.Alone = true; len(past.Objects) > 0 {
			r.Pasts[plan.Key(plan.Addr(addr), it.Lane)] = past
		}
	}
	// A member that was down, and whose process was only started, has no other state to return to.
	past, recorded := r.Pasts[it.Key()]
	onlyStarted := len(r.Pasts) == 1 && recorded && it.IsProcess() && !past.Served && past.Group != hostPart
	return len(r.Pasts) > 0 && !onlyStarted
}

// groupsOf returns the groups whose members go back together: those that this run has changed as one.
func (w *walker) groupsOf(r *restore) []string {
	groups := r.failed.Groups()
	for _, it := range w.checks.changed[r.failed.Lane] {
		if r.host && it.Gated || slices.Contains(it.OtherGroups, r.failed.Group) {
			groups = append(groups, it.Groups()...)
		}
	}
	return groups
}

func (w *walker) readMember(ctx context.Context, r *restore, qs []plan.Query) {
	w.onLane(r.failed.Lane, func(l plan.Lane) batchResult {
		got, err := l.Read(ctx, qs)
		return batchResult{restore: r, facts: got.Facts, err: err}
	})
}

// onLane does work on an idle lane beside the batches of the plan.
func (w *walker) onLane(lane string, work func(plan.Lane) batchResult) {
	w.running++
	w.s.Busy[lane] = true
	l := w.lanes[lane]
	go func() {
		r := work(l)
		r.b = &rollout.Batch{Lane: lane}
		w.results <- r
	}()
}

// planRestore plans the way back of a member from its present facts.
func (w *walker) planRestore(r *restore, facts plan.Facts) *planner.Plan {
	lane := r.failed.Lane
	// A process that is still the recorded one runs with the recorded files: it needn't restart.
	var same []string
	unused := true
	for _, it := range w.p.On(lane) {
		past, recorded := r.Pasts[it.Key()]
		// A service that only had to stay off after an installation must do so again.
		if !it.IsProcess() || !recorded || it.Change.Risk.Level == plan.Safe && len(it.Change.Deltas) == 0 {
			continue
		}
		reloaded := it.Change.Risk.Level == plan.Reload // it has read the new files without a restart
		if past.Served && !reloaded && past.Unchanged(w.lanes[lane].States(it.Change.Ops, facts)) {
			same = append(same, it.Key())
		} else {
			unused = false
		}
	}
	todo := map[string]plan.Snapshot{}
	for key, past := range r.Pasts {
		if past.Unused = unused; !slices.Contains(same, key) {
			todo[key] = past
		}
	}
	way := r.WayBack
	way.Pasts = todo
	return w.p.Restore(way, facts, w.books[lane].ledger)
}

// restoring carries out the way back of a member that was read again.
func (w *walker) restoring(ctx context.Context, r *restore, facts plan.Facts) {
	r.facts = fleet.Merged(r.facts, facts)
	it, p := r.failed, w.planRestore(r, r.facts)
	lost, missing := w.p.UnannouncedDeletions(p, it.Lane)
	if missing = slices.DeleteFunc(missing, func(q plan.Query) bool { return r.asked[q.Key()] }); len(missing) > 0 {
		for _, q := range missing {
			r.asked[q.Key()] = true
		}
		w.readMember(ctx, r, missing)
		return
	}
	if len(lost) > 0 {
		w.account(r.diag, fmt.Sprintf("%s wasn't restored to its last working configuration, because that %s. "+
			"Move this data away, then run clusterform apply -rollback.", it.Lane, lost[0]))
		return
	}
	if x, e := w.takeover(p); x != nil {
		w.account(r.diag, fmt.Sprintf("%s wasn't restored to its last working configuration, because that %s. "+
			"To restore it anyway, run:\n\n  clusterform apply -rollback %s", it.Lane, e, w.p.Flags(x, e.Needs)))
		return
	}
	b := plan.Batch{Into: w.books[it.Lane].into}
	var changes []string
	for _, x := range p.Items {
		switch c := x.Change; {
		case c.Unsafe() && c.Refusal != nil:
			w.account(r.diag, it.Lane+" wasn't restored to its last working configuration. "+c.Problem())
			return
		case p.OptionsFor(x.Resource).RefusesKills(c):
			w.account(r.diag, fmt.Sprintf("%s wasn't restored to its last working configuration, because that would end %s.",
				it.Lane, plan.CountTasks(c.Risk.Tasks)))
			return
		case c.Refusal != nil:
			r.stays = append(r.stays, c.Problem())
			continue
		case c.IsChange():
			changes = append(changes, string(x.Addr))
		}
		if r.items = append(r.items, x); len(x.Change.Ops) > 0 {
			step := plan.Step{Key: x.Key(), Ops: x.Change.Ops}
			if n := len(b.Steps); n > 0 {
				step.After = []int{n - 1}
			}
			b.Steps, r.steps = append(b.Steps, step), append(r.steps, x)
		}
	}
	if len(changes) == 0 {
		if len(r.stays) > 0 {
			w.account(r.diag, strings.Join(r.stays, " "))
		}
		return
	}
	w.restored[plan.MemberKey(it.Group, it.Lane)] = true
	w.emit(plan.Event{Type: plan.PuttingBack, Lane: it.Lane, Key: it.Key(), Addr: it.Addr,
		Line: fmt.Sprintf("restoring %s to its last working configuration: %s", it.Lane, diag.Listed(changes, 6))})
	w.onLane(it.Lane, func(l plan.Lane) batchResult {
		out := carryOut(ctx, l, b, r.steps, func(plan.Progress) {})
		out.restore = r
		return out
	})
}

// takeover finds what a way back would take from another configuration without consent. Undoing only this run takes
// nothing: the other configuration gets back what it had.
func (w *walker) takeover(back *planner.Plan) (*planner.Item, plan.Effect) {
	for _, it := range back.Items {
		for _, e := range it.Change.Effects {
			refused := e.Needs == plan.AllowTakeover && !back.OptionsFor(it.Resource).Allows(e.Needs)
			if refused && slices.Contains(w.books[it.Lane].older, string(it.Addr)) {
				return it, e
			}
		}
	}
	return nil, plan.Effect{}
}

// restoreEnded takes the result of reading a member or of its way back, and reports the outcome
// in the diagnostic of the failure.
func (w *walker) restoreEnded(ctx context.Context, result batchResult) {
	r, err := result.restore, result.err
	if r.items == nil && err == nil {
		if w.restoring(ctx, r, result.facts); !w.s.Busy[r.Lane] {
			w.endRestore(r)
		}
		return
	}
	lane, group := r.failed.Lane, r.failed.Group
	for _, it := range r.items {
		if i := slices.Index(r.steps, it); i >= 0 && err == nil {
			if err = result.outcome(i).Err; err != nil && it.Gate {
				err = errors.New("its files were restored, but it isn't healthy: " + err.Error())
			}
		}
		if past, recorded := r.Pasts[it.Key()]; recorded && err == nil {
			w.books[lane].returned(it, past)
		}
	}
	if err != nil && result.err == nil && !r.host && w.books[lane].begun[hostPart] {
		w.account(r.diag, fmt.Sprintf("Restoring only the member on %s wasn't enough (%s).", lane,
			strings.TrimSuffix(err.Error(), ".")))
		r.host = true // the cause may be another block
		w.readWayBack(ctx, r)
		return
	}
	if err != nil {
		w.tellRestore(r, fmt.Sprintf("%s could not be restored to its last working configuration (%s): "+
			"check it before you change anything else.", lane, strings.TrimSuffix(err.Error(), ".")))
		return
	}
	w.res.PutBack = append(w.res.PutBack, lane)
	if c := w.books[lane].checks; r.failed.Gated || c != nil && len(c.Failed) > 0 {
		defer w.checkRestored(ctx, r)
	}
	m := member{group, lane}
	if w.s.Group(group) == nil || r.failed.Gated && !r.failed.Served {
		w.tellRestore(r, lane+" was restored, as far as this run's changes can be undone.")
		return
	}
	l := look{}
	if r.NoGates {
		l[m] = electionLasts
	} else if w.s.Group(group).Watched && (r.down || w.out(lane)) {
		l[m] = 0
	}
	w.ask(ctx, l, plan.Health.Counts, func(seen map[member]verdict) {
		state := " and runs again." + w.standing(m, seen[m])
		if r.NoGates && !seen[m].Counts() {
			state = ", but doesn't serve yet."
		}
		w.tellRestore(r, lane+" was restored to its last working configuration"+state)
	})
}

// standing says whether a restored member is in service; "" if nothing speaks against that.
func (w *walker) standing(m member, v verdict) string {
	switch fault := !v.Counts() && v.Why != ""; {
	case !w.out(m.lane) && fault:
		return " It still doesn't serve: " + v.Why + "."
	case !w.out(m.lane):
		return ""
	case fault:
		return " It stays out of service until a run succeeds there: " + v.Why + "."
	case w.s.Group(m.group).Watched:
		// A drained manager still votes, and a drain that failed may have left the member in service.
		return " If this run drained " + m.lane + ", it stays drained until a run succeeds there."
	}
	return " It stays out of service until a run succeeds there."
}

func (w *walker) tellRestore(r *restore, text string) {
	text = strings.Join(append([]string{text}, r.stays...), " ")
	w.account(r.diag, text)
	w.emit(plan.Event{Type: plan.PutBack, Lane: r.failed.Lane, Line: text})
	w.endRestore(r)
}

// out reports whether a member on a host stays out of service, because the gate that should return it
// into service doesn't run any more.
func (w *walker) out(lane string) bool {
	return slices.ContainsFunc(w.p.On(lane), func(it *planner.Item) bool {
		due := it.Return && !w.returned[it.Key()] && (it.Change.IsChange() || it.Change.Action == plan.Wait)
		return due && w.disturbed[plan.MemberKey(it.Group, lane)]
	})
}

// tellWhatStays adds to the last failure of each group what became of its other members.
func (w *walker) tellWhatStays() {
	if o := w.p.Options; o.Rollback || o.Destroy || o.Maintenance != "" {
		return
	}
	final := slices.ContainsFunc(w.p.Items, func(it *planner.Item) bool { return it.Change.Final })
	for _, c := range w.s.Groups {
		last, others := -1, 0
		var changed []string
		for _, m := range c.Members {
			if at, failed := w.failures[member{c.Name, m.Lane}]; failed {
				last = max(last, at)
				continue
			}
			others++
			if _, worked := w.disturbed[plan.MemberKey(c.Name, m.Lane)]; worked {
				changed = append(changed, m.Lane)
			}
		}
		switch stays := "The change stays on " + diag.Listed(changed, 10) + "."; {
		case last < 0 || others == 0:
		case len(changed) == 0:
			w.account(last, "The other members of "+c.Name+" were not changed.")
		case final:
			w.account(last, stays)
		default:
			w.account(last, stays+" To undo it, run clusterform apply -rollback.")
		}
	}
}

// account adds to the diagnostic of a failure what became of its member.
func (w *walker) account(diag int, text string) {
	d := &w.ds[diag]
	if strings.HasSuffix(d.Detail, Advice) {
		d.Detail += "\n"
	}
	d.Detail += "\n" + text
}
