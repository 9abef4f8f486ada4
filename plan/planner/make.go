// Package planner makes a plan: it compares each resource with the facts of its lane, finds what is
// no longer declared, orders the changes, and refuses what would lose data, tasks or a quorum. It
// changes nothing on any lane. Start reading at Make.
package planner

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Plan is what would be done, in which order and at what risk. It is made by
// Make and deterministic: the same input gives the same plan, to the byte.
type Plan struct {
	Name         string
	ConfigDigest string
	Options      plan.Options
	// Items holds every resource considered, changed or not, in an order
	// that respects what needs what.
	Items    []*Item
	Timeline []rollout.Step
	Groups   []rollout.Start // of the timeline
	// Stages order the changes on members' hosts that no gate of these members follows.
	Stages []*Stage
	// Recheck is nil if no host has pending checks.
	Recheck *Recheck
	// Lanes are the names of the lanes concerned, sorted.
	Lanes []string
	// Unreachable gives the reason by lane.
	Unreachable map[string]string
	// Passes are set when this plan is not for the declared state but for a
	// pass on the way there; an entry for each block concerned.
	Passes []planfile.PassNote
	Ahead  Ahead
	// Last is the rollout that this plan takes back, with Options.Rollback; nil
	// when there is none.
	Last *planfile.LastRollout
	// Unrestored names the changes of that rollout which stay.
	Unrestored []string

	// Desired is what the configuration asks for in this pass.
	Desired *plan.Desired
	// Read is what the plan was made from.
	Read *fleet.State
	// OtherOwners are the other configurations that own declared objects, sorted by name.
	OtherOwners []string

	declared *plan.Desired   // as declared
	repairs  bool            // it is the pass of onlyRepairs
	forgets  bool            // hosts are forgotten
	ix       *depend.Graph   // over the resources of Items, with the edges of the rollouts
	item     []*Item         // by node of ix
	waits    map[string]bool // lanes with removals that wait for a later plan

	others  others
	tenants tenants

	rows    []rollout.Item    // of item, for schedules
	groups  []*rollout.Group  // of now, in order
	leaders map[string]string // by group
	byLane  map[string][]*Item
	listed  *roster
	pending map[string][]string // who has to react to earlier runs, see pendingTriggers
	differs plan.Baseline       // see Plan.Baseline
	spread  map[plan.Addr]bool  // see narrowest
}

// draft is a plan while it is made. It has the methods that decide and prove, and the state that only they need.
type draft struct {
	*Plan
	stay          map[string]bool          // groups that nobody leaves in this pass
	silent        map[string]string        // the reasons that unanswered has reported
	hung          map[string]string        // Health.Hung, by member
	predecessors  map[string][]plan.Orphan // by key of a resource, see Input
	removals      []plan.Spec              // see Input
	baselineEnded map[*plan.Resource]bool  // a restart has ended a baseline that still covered its difference
	missing       plan.Missing             // of the latest diffs
	laterRefusals []laterRefusal
	// awaits has the keys of everything else that must succeed before a removal, because its object is in use.
	awaits map[*Item][]string
	// refusals are those of guards. All others tell more.
	refusals map[*Item]*plan.Refusal
	former   []*formerEntry // see inherited
	hooks    []hookPair
	scope
}

// Make reads every lane, compares, orders and proves. The plan is returned even
// when there are errors, as far as it got, so that it can be shown; it may be
// walked only when there are none.
func Make(ctx context.Context, d *plan.Desired, lanes plan.Lanes, o plan.Options) (*Plan, diag.List) {
	p, ds := makeOnce(ctx, d, lanes, o, scope{})
	if members := p.untargetedRepairs(); members != nil {
		p.Release()
		p, ds = makeOnce(ctx, d, lanes, o, scope{without: members})
	}
	if members := p.repairsBeforeRefusal(); members != nil {
		p.Release()
		first, fds := makeOnce(ctx, d, lanes, o, scope{only: members})
		if !fds.HasErrors() && !first.Empty() {
			return first.Plan, fds
		}
		first.Release()
	}
	return p.Plan, ds
}

// scope narrows a plan to some members, or leaves some out. Both are by plan.MemberKey, and may be nil.
type scope struct{ only, without map[string]bool }

func makeOnce(ctx context.Context, d *plan.Desired, lanes plan.Lanes, o plan.Options, s scope) (*draft, diag.List) {
	p := &draft{stay: map[string]bool{}, awaits: map[*Item][]string{}, scope: s,
		baselineEnded: map[*plan.Resource]bool{}}
	p.Plan = &Plan{Name: d.Name, ConfigDigest: d.Digest, Options: o, declared: d, Desired: d,
		Unreachable: map[string]string{}, Read: fleet.Empty(nil),
		waits: map[string]bool{}}
	kept, ds, ok := p.read(ctx, lanes)
	if !ok {
		return p, ds
	}
	if o.Rollback {
		ds = append(ds, p.decideBack(ctx, kept)...)
	} else {
		ds = append(ds, p.decide(ctx, kept)...)
	}
	disturbed, gds := p.guard(ctx)
	return p, p.prove(disturbed, append(ds, gds...))
}

// read selects the resources of the plan, and reads their lanes. Without ok, nothing can be decided.
func (p *draft) read(ctx context.Context, lanes plan.Lanes) (kept []*plan.Resource, ds diag.List, ok bool) {
	d, o := p.declared, p.Options
	ds = append(diag.List(nil), d.Checks...)
	kept, unknown := depend.Select(o, withinLimit(o, d.Resources))
	if len(unknown) > 0 {
		return nil, append(ds, depend.Unmatched(o, d.Resources, unknown)), false
	}
	ds = append(ds, depend.AlsoExcluded(o, d.Resources)...)
	if c := depend.New(kept).Cycle(); c != nil {
		return nil, append(ds, c...), false
	}
	var rds diag.List
	p.findHooks(kept)
	p.Read, rds = fleet.Read(ctx, d, slices.Concat(kept, p.hookResources()), lanes, o)
	ds = append(ds, rds...)
	if ctx.Err() != nil {
		return nil, append(ds, fleet.Interrupted(ctx)), false
	}
	p.pending = ledger.Pending(p.Read.Ledgers)
	p.readTurns()
	kept, rds = p.reach(ctx, kept)
	ds = append(ds, rds...)

	p.others, rds = readOthers(p.Name, p.Read.Others)
	ds = append(ds, rds...)
	ds = append(ds, p.claimed(kept)...)
	ds = append(ds, p.namesakes()...)
	return kept, ds, true
}

// decideBack makes the items of a rollback.
func (p *draft) decideBack(ctx context.Context, kept []*plan.Resource) diag.List {
	ds := p.settle(ctx)
	_, sds := p.readShared(ctx, p.Desired.Groups)
	return slices.Concat(ds, sds, p.planBack(ctx, kept))
}

// decide makes the items of any other plan.
func (p *draft) decide(ctx context.Context, kept []*plan.Resource) (ds diag.List) {
	o := p.Options
	if !o.Destroy {
		ds = append(ds, p.settle(ctx)...)
		var pds diag.List
		kept = p.Read.Unpaused(p.gone(kept))
		p.forgets = len(p.Read.Forgotten) > 0
		kept, pds = p.pass(ctx, kept)
		kept, ds = p.Read.Unpaused(kept), append(ds, pds...)
		kept = p.onlyRepairs(p.withoutRepairs(kept))
		p.findHooks(kept)
	}

	orphans, ods := p.orphans(ctx)
	if p.only != nil {
		orphans = nil
	}
	ds = append(ds, ods...)
	if o.Destroy {
		ds = append(ds, p.planDestroy(ctx, kept, orphans)...)
	} else {
		for again := true; again; again = p.dropBaselines() {
			p.planApply(kept, orphans)
		}
		if more, sds := p.readShared(ctx, p.orMaintained(p.Disturbed())); more {
			ds = append(ds, sds...)
			p.planApply(kept, orphans)
		}
		fleet.Inquire(func() plan.Missing { return p.missing }, fleet.Source{Covers: p.reachable,
			Read: func(more map[string][]plan.Query) {
				ds = append(ds, p.Read.ReadAlso(ctx, more)...)
				p.planApply(kept, orphans)
			}})
		p.checkPredecessors(ctx)
	}
	return ds
}

// guard adds what the decided changes do to members, to their users, and to the work of others.
func (p *draft) guard(ctx context.Context) (_ disturbances, ds diag.List) {
	p.decideHooks()
	p.tenants, ds = p.findTenants(ctx)
	disturbed, mds := p.guardMembers(ctx)
	ds = append(ds, mds...)
	ds = append(ds, p.inquire(ctx)...)
	ds = slices.Concat(ds, p.guardNewerRuns(ctx), p.olderRelease(), p.warnOfLostTurns())
	p.guardMaintenance()
	p.markGated()
	return disturbed, append(ds, p.readLoads(ctx)...)
}

// prove checks the whole plan once its items are decided: it refuses what must not happen, and
// simulates the rollouts step by step. It adds to the diagnostics so far.
func (p *draft) prove(disturbed disturbances, ds diag.List) diag.List {
	for lane, err := range p.Read.Errs {
		p.Unreachable[lane] = fleet.ReasonOf(err)
	}
	disturbed.refuseAtOnce(p.unordered)
	for _, it := range p.Items {
		it.Change.Refusal = cmp.Or(it.Change.Refusal, p.refusals[it])
		if p.Options.Rollback && it.Change.IsChange() && p.Read.Pauses(it.Lane, it.Spec.Claim()) {
			it.Change.Refusal = plan.Unsafe("The host is drained. First run: clusterform undrain " + it.Lane)
		}
		p.refuseBlindStart(it)
		p.doubtCopiedLedger(it)
		ds = append(ds, it.Refusals()...)
		if why := p.Read.ReadOnly[it.Lane]; why != "" && it.Change.IsChange() {
			delete(p.Read.ReadOnly, it.Lane)
			ds = append(ds, diag.Diagnostic{Summary: "Host cannot be changed", Host: it.Lane,
				Subject: p.declared.HostSource[it.Lane].Ptr(), Detail: fmt.Sprintf("Host %s: %s", it.Lane, why)})
		}
	}
	p.departuresFirst()
	p.watchersFirst()
	p.repairsFirst()
	p.mendsFirst()
	p.freeFromDownMembers()
	ds = append(ds, p.rollouts()...)
	ds = append(ds, p.unmatchedConsents()...)
	ds = append(ds, p.consents()...)
	ds = p.withoutRepeats(ds)
	ds = append(ds, p.reruns()...)
	ds = append(ds, p.refusedLater(ds)...)
	p.Lanes = slices.DeleteFunc(slices.Clone(p.Read.Lanes), func(lane string) bool {
		return p.Read.Beside[lane] || p.Read.Paused[lane] && len(p.On(lane)) == 0
	})
	return ds
}

func (p *draft) planApply(kept []*plan.Resource, orphans []*Item) {
	all := make([]*plan.Resource, 0, len(kept)+len(orphans))
	p.Items = make([]*Item, 0, cap(all))
	all = append(all, gateOtherGroups(kept)...)
	p.removals, p.missing = nil, plan.Missing{}
	for _, it := range orphans {
		all = append(all, it.Resource)
		if it.Entry.Shared {
			p.removals = append(p.removals, it.Spec)
		}
	}
	firstHook := len(all)
	all = append(all, p.hookResources()...)
	p.ix = depend.New(all)
	order, ok := p.ix.Edges.Topo()
	if !ok {
		panic("plan: removals made a cycle")
	}
	p.item = make([]*Item, len(all))
	declared := make([]Item, len(kept)) // single items would each be rounded up to a size class
	// changed marks everything that changes, intended what changes because of the configuration
	// rather than drift.
	changed, intended := make([]bool, p.ix.Edges.Len()), make([]bool, p.ix.Edges.Len())
	among := func(set []bool) func(int32, bool) bool {
		return func(node int32, known bool) bool { return known && set[node] }
	}
	for _, n := range order {
		if n >= len(all) {
			continue // a barrier: its members marked it
		}
		if n >= firstHook {
			p.item[n] = &Item{Resource: all[n], Change: plan.NoChange(), hook: true}
			p.Items = append(p.Items, p.item[n])
			continue
		}
		var it *Item
		if n >= len(kept) {
			it = orphans[n-len(kept)]
		} else {
			it = &declared[n]
			it.Resource = all[n]
		}
		p.diff(it, among(changed), among(intended))
		p.handOver(it)
		p.await(it)
		p.item[n] = it
		p.Items = append(p.Items, it)
		if it.Change.IsChange() && (!it.Removal || len(it.Change.Ops) > 0) {
			changed[n], intended[n] = true, !it.Drift
			for _, m := range p.ix.Edges.Next(n) {
				if int(m) >= len(all) {
					changed[m], intended[m] = true, intended[m] || !it.Drift
				}
			}
		}
	}
}

// diff decides one item.
func (p *draft) diff(it *Item, changed, intended func(int32, bool) bool) {
	if _, lost := p.Read.Errs[it.Lane]; lost {
		it.Change = plan.Change{Action: plan.Unknown}
		return
	}
	in := plan.Input{Lane: it.Lane, Facts: p.Read.Facts[it.Lane], Lanes: p.Read.Facts, Missing: p.missing,
		Successor: it.Replacement, Removals: p.removals, Hung: p.hungService(it), Rollback: p.Options.Rollback}
	it.Predecessors, in.Force = p.predecessors[it.Key()], p.Options.Force
	in.Predecessors, in.Partial, in.Renew = it.Predecessors, !p.whole(), p.Options.Renew
	l := p.Read.Ledgers[it.Lane]
	if !it.Removal {
		it.New = true
		if l != nil && len(l.Owned) > 0 {
			if e, ok := l.EntryOf(it.Resource, it.Spec.Claim()); ok {
				it.New, it.Entry = false, e
				it.Entry.Fill(&in)
			}
		}
		if it.New {
			it.inherit(p.inherited(it.Resource))
		}
	} else {
		in.Owned = &it.Entry.Claim
	}
	defer func() { it.reacts = len(in.Changed) > 0 }()
	late := p.late(it)
	for _, t := range it.Triggers {
		if changed(p.ix.At(t)) {
			in.Changed = append(in.Changed, t)
		} else if slices.Contains(late, t) {
			in.Changed, in.Late = append(in.Changed, t), append(in.Late, t)
		}
	}
	for _, n := range it.Needs {
		if changed(p.ix.Need(it.Resource, n)) {
			in.Earlier = append(in.Earlier, n)
		}
	}
	it.Change = it.Compare(in)
	p.takeOffer(it)
	it.forgetOtherCluster()
	p.others.spare(it, p.Options.Rollback)
	p.postpone(it)
	p.audit(it, in)
	in.Missing = nil // apply reads no more for it
	if it.Change.IsChange() {
		it.input, it.renews = new(in), it.Disturbs() || it.Change.Blind
	}
	it.forgetGone()
	if !it.New && !it.Removal && it.Change.IsChange() && it.Change.Action != plan.Forget {
		it.digest = l.Digest(it.Spec)
		it.Drift = !it.Entry.Applying && it.declaredAsApplied() && !inherits(it.Change)
		it.Drift = it.Drift && !p.Options.Rollback // its goal isn't the declaration
		if found := l.Keyed(it.Change.Content.Before); found != "" && it.Entry.Content != "" {
			it.Change.Drifted = found != it.Entry.Content
		}
		if it.Drift && (len(in.Late) > 0 || slices.ContainsFunc(in.Changed, func(t string) bool {
			return intended(p.ix.At(t))
		})) {
			// It follows an intended change; did it drift by itself, too?
			undisturbed := in
			undisturbed.Changed, undisturbed.Late = nil, nil
			alone := it.Compare(undisturbed)
			onlyRestarts := len(alone.Deltas) > 0 && !slices.ContainsFunc(alone.Deltas, isDifference)
			it.Drift = alone.IsChange() && !onlyRestarts
		}
	}
}

// declaredAsApplied reports whether the last apply had today's declaration. After one by another release, only the
// claim can show an edit.
func (it *Item) declaredAsApplied() bool {
	if it.Entry.Digest != ledger.UnknownDigest {
		return it.Entry.Digest != "" && it.Entry.Digest == it.digest
	}
	for key, value := range it.Spec.Claim().Data {
		if it.Entry.Data[key] != value {
			return false
		}
	}
	return true
}

func isDifference(d plan.Delta) bool { return !d.Effect }

// inherits reports whether a change only follows other blocks.
func inherits(c plan.Change) bool {
	return len(c.Deltas) > 0 && !slices.ContainsFunc(c.Deltas, func(d plan.Delta) bool { return !d.Inherited })
}

// Empty reports whether nothing would change on any lane.
func (p *Plan) Empty() bool {
	for _, it := range p.Items {
		if it.Change.IsChange() {
			return false
		}
	}
	return true
}

// Facts are what the plan was made from, by lane. A lane that couldn't be read has an error
// in their place.
func (p *Plan) Facts() (map[string]plan.Facts, map[string]error) { return p.Read.Facts, p.Read.Errs }

// On returns the items of a lane in the plan's order. Only the goroutine that walks may call
// it.
func (p *Plan) On(lane string) []*Item {
	if p.byLane == nil {
		p.byLane = map[string][]*Item{}
		for _, it := range p.Items {
			p.byLane[it.Lane] = append(p.byLane[it.Lane], it)
		}
	}
	return p.byLane[lane]
}

// Again makes the same plan once more, without events and locks.
func (p *Plan) Again(ctx context.Context, lanes plan.Lanes) (*Plan, diag.List) {
	o := p.Options
	o.Events, o.Lock = nil, nil
	return Make(ctx, p.declared, lanes, o)
}

// Schedule begins a run of the plan, in the order that was proved.
func (p *Plan) Schedule() *rollout.Schedule {
	var stops []int
	for _, s := range p.Stages {
		stops = append(stops, s.Checks...)
	}
	if p.Recheck != nil {
		stops = append(stops, p.Recheck.Barrier)
	}
	return rollout.NewSchedule(p.ix.Edges, p.rows, p.groups, stops...)
}

// Node returns the item of a node of the schedule.
func (p *Plan) Node(n int) *Item { return p.item[n] }

// Declared returns what the configuration asks for after the last pass.
func (p *Plan) Declared() *plan.Desired { return p.declared }

// Leader returns the host that leads a group, "" for none.
func (p *Plan) Leader(group string) string { return p.leaders[group] }

// Rollout returns the schedule of a group that the plan changes.
func (p *Plan) Rollout(group string) *rollout.Group {
	return p.groups[slices.IndexFunc(p.groups, func(g *rollout.Group) bool { return g.Name == group })]
}
