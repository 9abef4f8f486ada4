// Package apply carries out a plan: it takes the locks, writes the ledgers, runs the batches in the
// order that was proved, verifies them, and restores members that fail. It decides nothing: where
// facts have changed, it asks the planner again. Start reading at Walk.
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
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/plan/secret"
)

// Options say how a plan is carried out.
type Options struct {
	Holder plan.Holder
	// These are for the history; see ledger.Record. The plan's options give the default of Operation.
	Operation, Command, Program string
	Head                        plan.Revision
	Modified                    bool
	// Stop, when closed, starts nothing new; what runs is finished.
	Stop <-chan struct{}
	// LockTimeout is how long to wait for locks that others hold; 0 gives up
	// at once.
	LockTimeout time.Duration
	// ClockError is added to the times that the run records, so that they are those of the hosts.
	ClockError  time.Duration
	Parallelism int
	Events      plan.Sink
}

// Result is what a walk did.
type Result struct {
	Done, Failed, Skipped int
	Stopped               bool
	// PutBack names the members that failed and were taken back to their
	// last good state.
	PutBack []string
	// Reverted names the lanes of the apps whose failed change was rolled back.
	Reverted []string
	Elapsed  time.Duration
	// Plan is the plan as it was made again under the locks.
	Plan *planner.Plan
}

// Walk carries out a plan. It takes the locks, reads the hosts again and refuses a plan that is
// out of date. Then it hands batches to lanes in the order that Make proved. A plan that was
// made under the locks (Options.Lock) is carried out as it is. One goroutine, this one, owns
// the schedule and the ledgers.
func Walk(ctx context.Context, p *planner.Plan, lanes plan.Lanes, o Options) (*Result, diag.List) {
	began := time.Now()
	res := &Result{Plan: p}
	touched := p.Touched()
	if len(touched) == 0 {
		return res, nil
	}
	locked, whole, ds := lock(ctx, p, p.Guarded(touched), lanes, o)
	defer fleet.Unlock(locked)
	if ds.HasErrors() {
		return res, ds
	}
	again := p
	if !whole {
		again, ds = p.Again(ctx, lanes)
		if moved := planfile.ChangedSincePlanned(p.Fingerprints(), again.Fingerprints()); len(moved) > 0 {
			return res, diag.List{planfile.Stale("The hosts or the configuration have changed since this plan was "+
				"made, so nothing was changed. Different now:", moved, "")}
		}
		if ds.HasErrors() {
			return res, ds
		}
	}
	res.Plan, o.Holder.Since = again, o.Holder.Since.Add(o.ClockError)
	ctx, overtaken := context.WithCancelCause(ctx)
	defer overtaken(nil)
	w := &walker{p: newRun(again, o.Holder), lanes: locked, o: o, s: again.Schedule(), books: map[string]*book{},
		results: make(chan batchResult), res: res, disturbed: map[string]bool{}, restored: map[string]bool{},
		rested: map[int]bool{}, looking: map[int]bool{}, silent: map[string]bool{}, all: lanes, current: true,
		passed: map[member]*planner.Item{}, restarts: map[member]int{}, failures: map[member]int{},
		progress: map[int]plan.Progress{}, returned: map[string]bool{}, secrets: again.UndeclaredSecrets()}
	w.unnoted, w.abort, w.turns = touched, overtaken, map[int]plan.Turn{}
	removed := w.p.removedHosts()
	for _, n := range touched {
		w.books[n] = w.p.book(n, o.Holder)
		w.books[n].recordRemoved(w.p, removed)
		w.books[n].openHistory(w.p, n, o, removed)
	}
	ds = w.run(ctx)
	if lost, is := errors.AsType[*plan.OvertakenError](context.Cause(ctx)); is { // all other errors follow from it
		ds = diag.List{{Summary: "Another run has taken over", Host: lost.Lane, Detail: fmt.Sprintf(
			"The connection to %s was lost, and %s.\n\nUpdate your checkout, and plan again.", lost.Lane, lost)}}
	}
	for i := range ds {
		ds[i].Detail = w.secrets.Redact(ds[i].Detail)
	}
	res.Elapsed = time.Since(began)
	return res, ds
}

// run is a plan that is being carried out.
type run struct {
	*planner.Plan
	rollout *ledger.Rollout // that it belongs to
	// pending lists, by resource key, the lanes whose ledgers record a change that the resource
	// hasn't reacted to yet. reacts has the resources with RecordedTriggers, by trigger.
	pending map[string][]string
	reacts  map[string][]*plan.Resource
}

func newRun(p *planner.Plan, by plan.Holder) *run {
	r := &run{Plan: p, pending: ledger.Pending(p.Read.Ledgers), reacts: map[string][]*plan.Resource{}}
	r.rollout = r.nextRollout(by)
	for _, res := range p.Desired.Resources {
		for _, t := range res.RecordedTriggers {
			r.reacts[t] = append(r.reacts[t], res)
		}
	}
	return r
}

type walker struct {
	p       *run
	lanes   map[string]plan.Lane
	o       Options
	s       *rollout.Schedule
	books   map[string]*book
	results chan batchResult
	res     *Result
	ds      diag.List
	secrets *secret.Set // that the caller doesn't know
	running int
	total   int
	stopped bool
	cut     int // changes under way when the run was aborted
	pauses  []pause
	rested  map[int]bool            // barriers whose pause is over
	unnoted []string                // lanes whose ledgers may have changed since they were written
	noting  int                     // ledgers that are being written by themselves
	looking map[int]bool            // barriers before which the members are looked at
	queue   []func() (started bool) // looks and checks that wait for their lanes
	// restores are those that wait for their turn, and those under way.
	restores []*restore
	checks   checks
	closing  bool // the last look was begun
	all      plan.Lanes
	abort    context.CancelCauseFunc
	current  bool            // the facts of the plan were read just now
	decided  map[int]bool    // items that were decided anew just now
	silent   map[string]bool // lanes that didn't answer the queries of Shared resources

	// By group and lane: disturbed has the members that this run changed, true for those that it
	// took down. restored are those whose way back was begun.
	disturbed, restored map[string]bool
	returned            map[string]bool // see planner.WayBack.Returned

	passed   map[member]*planner.Item // with which a changed member was seen to work
	restarts map[member]int           // Health.Restarts after the change of its process
	failures map[member]int           // the index of its diagnostic
	progress map[int]plan.Progress    // by node: the last that its lane sent
	turns    map[int]plan.Turn        // those that have begun, by the node that ends them
}

// batchResult is what a lane's goroutine sends back: progress while it runs,
// then the end.
type batchResult struct {
	b        *rollout.Batch
	progress *plan.Progress
	event    *plan.Event // of a check that still runs
	outcomes []plan.Outcome
	verdicts []string       // by position: why an item is not as it should be, "" when it is
	clusters map[int]string // by position: the cluster in which an item was verified
	err      error
	facts    plan.Facts // of the lane, after the batch
	restore  *restore   // set if a failed member was read or restored: no batch of the plan
	noted    bool       // only the ledger was written: no batch of the plan
	then     func()     // continues other work than a batch of the plan, in the walker's goroutine
}

func (w *walker) run(ctx context.Context) diag.List {
	w.total = w.s.Remaining()
	w.s.Pauses = true
	stop := w.o.Stop
	w.beginChecks(ctx)
	w.dispatch(ctx)
	for w.running > 0 || len(w.pauses) > 0 {
		var aborted <-chan struct{}
		if w.running == 0 {
			aborted = ctx.Done() // otherwise the lanes report it
		}
		select {
		case r := <-w.results:
			if r.progress != nil {
				w.progressed(r.b, *r.progress)
				continue
			}
			if r.event != nil {
				w.emit(*r.event)
				continue
			}
			w.running--
			w.endIfOvertaken(r.err)
			if r.b != nil {
				w.s.Busy[r.b.Lane] = false
			}
			if r.b != nil && !r.noted {
				w.unnoted = append(w.unnoted, r.b.Lane)
			}
			switch {
			case r.then != nil:
				r.then()
			case r.noted:
				w.noting--
				if r.err != nil {
					w.books[r.b.Lane].unwritten()
				}
			case r.restore != nil:
				w.restoreEnded(ctx, r)
			default:
				w.finished(ctx, r)
			}
			w.dispatch(ctx)
		case <-w.pauseOver():
			w.endPauses()
			w.dispatch(ctx)
		case <-aborted:
			w.pauses = nil
		case <-stop:
			stop = nil
			w.stopped, w.pauses = true, nil
			w.emit(plan.Event{Type: plan.Stopping, Line: "waiting for running steps to finish"})
			w.finishTurns(ctx)
		}
	}
	w.endChecks(ctx)
	w.flush(ctx)
	w.tellWhatStays()
	w.tellHostsThatStay()
	if left := w.s.Remaining(); left > 0 || w.cut > 0 || w.res.Stopped || w.res.Failed > 0 && w.stopping() {
		w.res.Skipped += left
		w.res.Stopped = true
		if ctx.Err() != nil {
			w.ds = append(w.ds, fleet.Interrupted(ctx))
		} else {
			w.ds = append(w.ds, diag.Diagnostic{Kind: diag.Interrupted, Summary: "Interrupted",
				Detail: fmt.Sprintf("The run was stopped: %d of %d changes were made, %d were not started. "+
					"Run the same command again to continue.", w.res.Done, w.total, w.res.Skipped)})
		}
	}
	return w.ds
}

// endIfOvertaken aborts the run if a lane says that another run has been there. Any goroutine may call it.
func (w *walker) endIfOvertaken(err error) {
	if lost, is := errors.AsType[*plan.OvertakenError](err); is {
		w.abort(lost)
	}
}

// stopping reports whether the run was asked to stop.
func (w *walker) stopping() bool {
	select {
	case <-w.o.Stop:
		w.stopped = true
	default:
	}
	return w.stopped
}

// dispatch hands every idle lane what it may do now.
func (w *walker) dispatch(ctx context.Context) {
	w.nextRestores(ctx)
	w.checkStages(ctx)
	w.finishTurns(ctx)
	if w.stopping() || ctx.Err() != nil {
		w.startQueued()
		return
	}
	w.between(ctx)
	w.recheck(ctx)
	w.startQueued()
	most := plan.Options{Parallelism: w.o.Parallelism}.Workers()
	var old []*rollout.Batch
	for _, lane := range w.s.Ready() {
		if w.running >= most {
			break
		}
		b := w.s.Next(lane)
		if b == nil {
			continue
		}
		if w.outdated(b) {
			w.s.Withdraw(b)
			old = append(old, b)
			continue
		}
		w.begin(ctx, b)
	}
	w.current, w.decided = false, nil
	w.renew(ctx, old)
	switch {
	case w.running > 0 || len(w.pauses) > 0:
		w.note(ctx, most)
	case w.refused():
		w.dispatch(ctx)
	case !w.closing:
		w.closing = true
		w.lookLast(ctx)
		w.startQueued()
	}
}

// startQueued also runs after a stop: the queued work finishes what was begun.
func (w *walker) startQueued() {
	w.queue = slices.DeleteFunc(w.queue, func(start func() bool) bool { return start() })
}

// begin sends a batch to its lane.
func (w *walker) begin(ctx context.Context, b *rollout.Batch) {
	w.running++
	l := w.lanes[b.Lane]
	for _, n := range b.Nodes {
		w.expect(w.p.Node(n))
	}
	msg := w.books[b.Lane].begin(w.p, b, l)
	msg.Stop = w.o.Stop
	var items []*planner.Item
	for i, n := range b.Nodes {
		it := w.p.Node(n)
		items = append(items, it)
		msg.Steps = append(msg.Steps, plan.Step{Key: it.Key(), Ops: it.Change.Ops, After: b.After[i]})
		w.emit(plan.Event{Type: plan.ApplyStart, Lane: b.Lane, Key: it.Key(), Addr: it.Addr, Action: it.Change.Action,
			OpTotal: len(it.Change.Ops)})
	}
	go func() {
		r := carryOut(ctx, l, msg, items, func(p plan.Progress) { w.results <- batchResult{b: b, progress: &p} })
		r.b = b
		w.results <- r
	}()
}

// note writes the ledgers of lanes that have to wait for others. Their next batch would write
// it, but may come much later, and if the run ends before that, the next run wouldn't know that
// the work was done.
func (w *walker) note(ctx context.Context, most int) {
	var busy []string
	for len(w.unnoted) > 0 && w.running < most {
		lane := w.unnoted[0]
		w.unnoted = w.unnoted[1:]
		if w.s.Busy[lane] {
			busy = append(busy, lane)
		} else if b := w.books[lane]; !b.failed {
			w.write(ctx, lane, b.changed())
		}
	}
	w.unnoted = append(w.unnoted, busy...)
}

// write sends a ledger by itself, if it has changed.
func (w *walker) write(ctx context.Context, lane string, msg plan.Batch) {
	if msg.Ledger == nil {
		return
	}
	w.noting++
	w.onLane(lane, func(l plan.Lane) batchResult {
		_, err := l.Run(ctx, msg, func(plan.Progress) {})
		return batchResult{noted: true, err: err}
	})
}

func (w *walker) emit(e plan.Event) {
	e.Done, e.Total = w.res.Done, w.total
	e.Op, e.Line = w.secrets.Redact(e.Op), w.secrets.Redact(e.Line)
	plan.Options{Events: w.o.Events}.Emit(e)
}

func (w *walker) progressed(b *rollout.Batch, p plan.Progress) {
	if p.Step < 0 || p.Step >= len(b.Nodes) {
		return
	}
	w.progress[b.Nodes[p.Step]] = p
	it := w.p.Node(b.Nodes[p.Step])
	e := plan.Event{Type: plan.ApplyLine, Lane: b.Lane, Key: it.Key(), Addr: it.Addr, Action: it.Change.Action,
		OpN: p.Op + 1, OpTotal: len(it.Change.Ops), Line: p.Line, Warning: p.Warning, Log: p.Log}
	if p.Op < len(it.Change.Ops) {
		e.Op = it.Change.Ops[p.Op].Describe()
	}
	if p.Waiting != "" {
		e.Type, e.Op, e.Line = plan.Waiting, p.Waiting, p.Last
	}
	w.emit(e)
}

// flush writes the ledgers that changed since they were last written. It has its own deadline,
// so that even an interrupted run leaves correct ledgers.
func (w *walker) flush(ctx context.Context) {
	settled := w.res.Failed+w.res.Skipped+len(w.failures)+w.s.Remaining() == 0
	w.endHistories(ctx, settled)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	gone, stays := map[string]*book{}, map[string]*book{}
	for lane, b := range w.books {
		if b.gone {
			gone[lane] = b
		} else {
			stays[lane] = b
		}
	}
	write := func(lane string, b *book) error {
		msg := b.final(settled)
		if msg.Ledger == nil {
			return nil
		}
		_, err := w.lanes[lane].Run(ctx, msg, func(plan.Progress) {})
		return err
	}
	// Hosts that left come first: until they are done, the ledgers of the others must name
	// them.
	errs := fleet.Each(gone, write)
	settled = settled && len(errs) == 0
	errs = append(errs, fleet.Each(stays, write)...)
	for _, e := range errs {
		why := strings.TrimSuffix(e.Err.Error(), ".")
		w.ds = append(w.ds, diag.Diagnostic{Severity: diag.Warning, Summary: "Ledger could not be written",
			Host: e.Lane, Subject: w.p.Desired.HostSource[e.Lane].Ptr(),
			Detail: fmt.Sprintf("On host %s: %s. The changes are in place; the next run writes it.", e.Lane, why)})
	}
}
