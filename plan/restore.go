package plan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/rollout"
)

// A member whose change fails is rolled back alone, to its working state (Rollout.Working). The
// walk reads the member again, and plans the way back with the specs and checks of a rollback.
// The member's gates run again, except those that return it to service.

// restore is the way back of one member.
type restore struct {
	failed *Item
	diag   int                 // of the walker's diagnostics: where the result is told
	pasts  map[string]Snapshot // by key
	items  []*Item             // of the way back; nil while the member is being read
	steps  []*Item             // those of items that have operations
	stays  []string            // why the rest of what was changed can't be restored
	serves bool                // the member was asked after that, and is in service
}

func memberKey(group, lane string) string { return group + "\x00" + lane }

// worked notes that this run has changed a member.
func (w *walker) worked(it *Item) {
	if it.Group != "" && !it.Gate && !it.Removal {
		k := memberKey(it.Group, it.Lane)
		w.disturbed[k] = w.disturbed[k] || it.disturbs()
	}
}

// startRestore reads a member whose change failed, if it has a working state to return to. diag
// is the index of the diagnostic that reports the failure.
func (w *walker) startRestore(ctx context.Context, it *Item, diag int) {
	last := w.books[it.Lane].ledger.Last
	if it.Removal || !last.is(w.p.rollout) || w.restored[memberKey(it.Group, it.Lane)] || ctx.Err() != nil {
		return
	}
	r := &restore{failed: it, diag: diag, pasts: map[string]Snapshot{}}
	for addr, past := range last.working(it.Group) {
		if past.Final {
			w.account(diag, it.Lane+" wasn't restored to its last configuration, which no longer works after this change.")
			return
		}
		if past.Alone = true; len(past.Objects) > 0 {
			r.pasts[Key(Addr(addr), it.Lane)] = past
		}
	}
	if len(r.pasts) == 0 {
		return
	}
	var qs []Query
	for _, res := range w.p.backResources(w.memberResources(it), r.pasts) {
		qs = append(qs, res.Spec.Queries()...)
	}
	w.onLane(it.Lane, func(l Lane) batchResult {
		got, err := l.Read(ctx, distinct(qs))
		return batchResult{restore: r, facts: got.Facts, err: err}
	})
}

// onLane does work on an idle lane beside the batches of the plan.
func (w *walker) onLane(lane string, work func(Lane) batchResult) {
	w.running++
	w.s.Busy[lane] = true
	l := w.lanes[lane]
	go func() {
		r := work(l)
		r.b = &rollout.Batch{Lane: lane}
		w.results <- r
	}()
}

// memberResources are the declared resources of an item's member. Its gates keep their operations,
// because these compare the member with its state before the change.
func (w *walker) memberResources(of *Item) []*Resource {
	var rs []*Resource
	for _, it := range w.p.on(of.Lane) {
		if it.Group != of.Group || it.Removal || it.Return || it.Gate && it.Change.Action != Wait {
			continue
		}
		r := *it.Resource
		if r.Gate {
			r.Spec = decided{change: it.Change}
		}
		rs = append(rs, &r)
	}
	return rs
}

// decided is a spec whose change was decided earlier.
type decided struct {
	nothing
	change Change
}

func (d decided) Diff(Input) Change { return d.change }

// planRestore plans the way back of a member from its present facts.
func (w *walker) planRestore(r *restore, facts Facts) *Plan {
	lane := r.failed.Lane
	// A process that is still the recorded one runs with the recorded files: it needn't restart.
	var same []string
	unused := true
	for _, it := range w.p.on(lane) {
		past, recorded := r.pasts[it.Key()]
		if !it.runs() || !recorded {
			continue
		}
		if past.Served && past.unchanged(w.lanes[lane].States(it.Change.Ops, facts)) {
			same = append(same, it.Key())
		} else {
			unused = false
		}
	}
	todo := map[string]Snapshot{}
	for key, past := range r.pasts {
		if past.Unused = unused; !slices.Contains(same, key) {
			todo[key] = past
		}
	}
	read := newReading(nil)
	maps.Copy(read.facts, w.p.facts)
	read.facts[lane], read.ledgers[lane] = merged(w.p.facts[lane], facts), w.books[lane].ledger
	p := &Plan{Options: Options{Rollback: true, Allow: w.p.Options.Allow}, desired: w.p.desired, now: w.p.now}
	p.planApply(w.p.backResources(w.memberResources(r.failed), todo), nil, read)
	return p
}

// restoring carries out the way back of a member that was read again.
func (w *walker) restoring(ctx context.Context, r *restore, facts Facts) {
	it, p := r.failed, w.planRestore(r, facts)
	b := Batch{Into: w.books[it.Lane].into}
	var changes []string
	for _, x := range p.Items {
		switch c := x.Change; {
		case c.Unsafe && c.Problem != "":
			w.account(r.diag, fmt.Sprintf("%s wasn't restored to its last working configuration. %s", it.Lane, c.Problem))
			return
		case p.Options.refusesKills(c):
			w.account(r.diag, fmt.Sprintf("%s wasn't restored to its last working configuration, because that would end %s.",
				it.Lane, tasks(c.Risk.Tasks)))
			return
		case c.Problem != "":
			r.stays = append(r.stays, c.Problem)
			continue
		case c.IsChange():
			changes = append(changes, string(x.Addr))
		}
		if r.items = append(r.items, x); len(x.Change.Ops) > 0 {
			step := Step{Key: x.Key(), Ops: x.Change.Ops}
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
	w.restored[memberKey(it.Group, it.Lane)] = true
	w.emit(Event{Type: PuttingBack, Lane: it.Lane, Key: it.Key(), Addr: it.Addr,
		Line: fmt.Sprintf("restoring %s to its last working configuration: %s", it.Lane, listed(changes, 6))})
	g := w.p.rules(it.Group)
	w.onLane(it.Lane, func(l Lane) batchResult {
		out := carryOut(ctx, l, b, r.steps, func(Progress) {})
		if out.restore = r; out.err == nil && g.Ask != nil && g.Serving != nil {
			got, err := l.Read(ctx, g.Ask(it.Lane))
			r.serves = err == nil && g.Serving(got.Facts)
		}
		return out
	})
}

// restoreEnded takes the result of reading a member or of its way back, and reports the outcome
// in the diagnostic of the failure.
func (w *walker) restoreEnded(ctx context.Context, result batchResult) {
	r, err := result.restore, result.err
	if r.items == nil && err == nil {
		w.restoring(ctx, r, result.facts)
		return
	}
	lane, group := r.failed.Lane, r.failed.Group
	for _, it := range r.items {
		if i := slices.Index(r.steps, it); i >= 0 && err == nil {
			if err = result.outcome(i).Err; err != nil && it.Gate {
				err = errors.New("its files were restored, but it isn't healthy: " + err.Error())
			}
		}
		if past, recorded := r.pasts[it.Key()]; recorded && err == nil {
			w.books[lane].returned(it, past)
		}
	}
	text := lane + " was restored to its last working configuration and runs again"
	switch changed := w.changed(group); {
	case err != nil:
		text = fmt.Sprintf("%s could not be restored to its last working configuration (%s): "+
			"check it before you change anything else.", lane, strings.TrimSuffix(err.Error(), "."))
	case !r.serves && w.out(group, lane):
		text += ". It stays out of service until a run succeeds there."
	case w.s.Group(group).ToleratesFailures():
		text += "."
	case len(changed) > 0:
		text += "; what was changed on " + strings.Join(changed, ", ") + " stays."
	default:
		text += "; the other members of " + group + " were not changed."
	}
	if err == nil {
		w.res.PutBack = append(w.res.PutBack, lane)
	}
	text = strings.Join(append([]string{text}, r.stays...), " ")
	w.account(r.diag, text)
	w.emit(Event{Type: PutBack, Lane: lane, Line: text})
}

// out reports whether a member stays out of service, because the gate that should return it
// into service doesn't run any more.
func (w *walker) out(group, lane string) bool {
	return w.disturbed[memberKey(group, lane)] && slices.ContainsFunc(w.p.on(lane), func(it *Item) bool {
		return it.Return && it.Group == group && (it.Change.IsChange() || it.Change.Action == Wait)
	})
}

// changed returns the members of a group that this run changed and doesn't restore.
func (w *walker) changed(group string) []string {
	var out []string
	for _, m := range w.s.Group(group).Members {
		k := memberKey(group, m.Lane)
		if _, worked := w.disturbed[k]; worked && !w.restored[k] {
			out = append(out, m.Lane)
		}
	}
	return out
}

// account adds to the diagnostic of a failure what became of its member.
func (w *walker) account(diag int, text string) {
	d := &w.ds[diag]
	d.Detail = strings.Replace(d.Detail, "\n\n"+advice, "\n"+text+"\n\n"+advice, 1)
}
