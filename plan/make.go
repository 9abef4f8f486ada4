package plan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Plan is what would be done, in which order and at what risk. It is made by
// Make and deterministic: the same input gives the same plan, to the byte.
type Plan struct {
	Name         string
	ConfigDigest string
	Options      Options
	// Items holds every resource considered, changed or not, in an order
	// that respects what needs what.
	Items    []*Item
	Timeline []rollout.Step
	Groups   []rollout.Start // of the timeline
	// Lanes are the names of the lanes concerned, sorted.
	Lanes []string
	// Unreachable gives the reason by lane.
	Unreachable map[string]string
	// Passes are set when this plan is not for the declared state but for a
	// pass on the way there; an entry for each block concerned.
	Passes []PassNote
	// Last is the rollout that this plan takes back, with Options.Rollback; nil
	// when there is none.
	Last *LastRollout

	desired *Desired
	now     *Desired // desired, as it is in this pass
	forgets bool     // hosts are forgotten
	ix      *index   // over the resources of Items, with the edges of the rollouts
	item    []*Item  // by node of ix
	ledgers map[string]*Ledger
	facts   map[string]Facts
	errs    map[string]error // of the lanes that are Unreachable
	stay    map[string]bool  // groups that nobody leaves in this pass
	waits   map[string]bool  // lanes with removals that wait for a later plan
	served  map[string]bool  // by group and lane: it served when this was read
	rows    []rollout.Item   // of item, for schedules
	groups  []*rollout.Group // of now, in order
	byLane  map[string][]*Item
	listed  *roster
	owed    map[string][]string    // who has to react to earlier runs, see debts
	reacts  map[string][]*Resource // by trigger that is among RecordedTriggers
	differs Baseline               // see Plan.Baseline
	rollout *Rollout               // that a walk of this plan belongs to
	locked  map[string]Lane        // lanes read under their lock, which is still held
	held    map[string]bool        // lanes read while another run held their lock

	predecessors  map[string][]Claim // by key of a resource, see Input
	laterRefusals []laterRefusal
}

// Item is one resource with what shall happen to it.
type Item struct {
	*Resource
	Change Change
	// Removal: it is no longer declared (or everything is to be destroyed).
	Removal bool
	// Drift: its declaration hasn't changed since it was applied, but the lane differs from it.
	Drift bool
	// New: the ledger has no entry for it yet. With the action None it is adopted.
	New   bool
	entry Entry // of the ledger, when not New
	// asked is the input of its diff, kept if the diff must be repeated when its step of the
	// rollout begins.
	asked  *Input
	digest string
	reacts bool // to changes of its triggers
	// successor is the key of the resource that replaces a removed object: the block still
	// exists, but declares something else now.
	successor string
	// awaits are the keys of everything else that must succeed before this removal, because the
	// object is in use until then. replaced says that one of them is a shared successor.
	awaits   []string
	replaced bool
	// taken are the operations that it took over from the removal of its predecessor.
	taken []Operation
}

// Path is that of the file or directory an item is about, "" for anything else.
func (it *Item) Path() string {
	id := it.entry.ID
	if it.Spec != nil && !it.Removal {
		id = it.Spec.Claim().ID
	}
	if !strings.HasPrefix(id, "/") {
		return ""
	}
	return id
}

// Make reads every lane, compares, orders and proves. The plan is returned even
// when there are errors, as far as it got, so that it can be shown; it may be
// walked only when there are none.
func Make(ctx context.Context, d *Desired, lanes Lanes, o Options) (*Plan, diag.List) {
	p := &Plan{Name: d.Name, ConfigDigest: d.Digest, Options: o, desired: d, now: d,
		Unreachable: map[string]string{}, ledgers: map[string]*Ledger{}, served: map[string]bool{},
		stay: map[string]bool{}, waits: map[string]bool{}}
	ds := append(diag.List(nil), d.Checks...)
	kept, unknown := o.selected(d.Resources)
	if len(unknown) > 0 {
		return p, append(ds, diag.Diagnostic{Summary: "Nothing matches a target or limit",
			Detail: fmt.Sprintf("No resource has this address and no host has this name: %s. plan -expand lists all addresses.", strings.Join(unknown, ", "))})
	}
	if c := newIndex(kept).cycle(); c != nil {
		return p, append(ds, c...)
	}
	read, rds := readLanes(ctx, d, kept, lanes, o)
	ds = append(ds, rds...)
	p.locked, p.held = read.locked, read.held
	if ctx.Err() != nil {
		return p, append(ds, interrupted(ctx))
	}
	p.ledgers, p.facts, p.errs = read.ledgers, read.facts, read.errs
	p.owed = pendingTriggers(p.ledgers)
	kept, rds = p.reach(ctx, kept, read, lanes)
	ds = append(ds, rds...)

	ds = append(ds, p.claimed(kept, read)...)
	if o.Rollback {
		_, sds := p.readShared(ctx, p.now.Groups, read, lanes)
		ds = append(ds, sds...)
		ds = append(ds, p.planBack(ctx, kept, read, lanes)...)
		ds = append(ds, p.findUsers(ctx, read, lanes)...)
		return p, append(ds, p.prove(read)...)
	}
	if !o.Destroy {
		ds = append(ds, p.settle(ctx, read, lanes)...)
		var pds diag.List
		kept = p.gone(read, kept)
		p.forgets = len(read.forgotten) > 0
		kept, pds = p.pass(ctx, kept, read, lanes)
		ds = append(ds, pds...)
	}

	orphans, ods := p.orphans(ctx, read, lanes)
	ds = append(ds, ods...)
	if o.Destroy {
		ds = append(ds, p.planDestroy(ctx, kept, orphans, read, lanes)...)
	} else {
		for again := true; again; again = p.together() {
			p.planApply(kept, orphans, read)
		}
		if more, sds := p.readShared(ctx, p.disturbed(), read, lanes); more {
			ds = append(ds, sds...)
			p.planApply(kept, orphans, read)
		}
	}
	ds = append(ds, p.findUsers(ctx, read, lanes)...)
	return p, append(ds, p.prove(read)...)
}

// prove checks the whole plan once its items are decided: it refuses what must not happen, and
// simulates the rollouts step by step.
func (p *Plan) prove(read *reading) diag.List {
	var ds diag.List
	for lane, err := range read.errs {
		p.Unreachable[lane] = reasonOf(err)
	}
	for _, it := range p.Items {
		if it.Refuse != nil && it.Change.IsChange() && it.Change.Problem == "" {
			it.Change.Problem = it.Refuse(read.facts)
		}
		ds = append(ds, it.Refusals()...)
		if why := read.readOnly[it.Lane]; why != "" && it.Change.IsChange() {
			delete(read.readOnly, it.Lane)
			ds = append(ds, diag.Diagnostic{Summary: "Host cannot be changed", Host: it.Lane, Subject: p.desired.HostSource[it.Lane].Ptr(), Detail: fmt.Sprintf("Host %s: %s", it.Lane, why)})
		}
	}
	p.repairsFirst()
	ds = append(ds, p.rollouts(read)...)
	ds = append(ds, p.kills()...)
	ds = append(ds, p.inUse()...)
	ds = append(ds, p.reruns()...)
	ds = append(ds, p.refusedLater(ds)...)
	p.Lanes = slices.DeleteFunc(slices.Clone(read.lanes), func(lane string) bool { return read.beside[lane] })
	return ds
}

func (p *Plan) planApply(kept []*Resource, orphans []*Item, read *reading) {
	p.Items = nil
	all := make([]*Resource, 0, len(kept)+len(orphans))
	all = append(all, kept...)
	for _, it := range orphans {
		all = append(all, it.Resource)
	}
	p.ix = newIndex(all)
	order, ok := p.ix.g.Topo()
	if !ok {
		panic("plan: removals made a cycle")
	}
	p.item = make([]*Item, len(all))
	// changed marks everything that changes, intended what changes because of the configuration
	// rather than drift.
	changed, intended := make([]bool, p.ix.g.Len()), make([]bool, p.ix.g.Len())
	among := func(set []bool) func(int32, bool) bool {
		return func(node int32, known bool) bool { return known && set[node] }
	}
	for _, n := range order {
		if n >= len(all) {
			continue // a barrier: its members marked it
		}
		var it *Item
		if n >= len(kept) {
			it = orphans[n-len(kept)]
		} else {
			it = &Item{Resource: all[n]}
		}
		p.diff(it, read, among(changed), among(intended))
		p.handOver(it)
		p.await(it)
		p.item[n] = it
		p.Items = append(p.Items, it)
		if it.Change.IsChange() && (!it.Removal || len(it.Change.Ops) > 0) {
			changed[n], intended[n] = true, !it.Drift
			for _, m := range p.ix.g.Next(n) {
				if int(m) >= len(all) {
					changed[m], intended[m] = true, intended[m] || !it.Drift
				}
			}
		}
	}
}

// diff decides one item.
func (p *Plan) diff(it *Item, read *reading, changed, intended func(int32, bool) bool) {
	if _, lost := read.errs[it.Lane]; lost {
		it.Change = Change{Action: Unknown}
		return
	}
	in := Input{Facts: read.facts[it.Lane], Lanes: read.facts, Force: p.Options.Force, Replaced: it.replaced}
	in.Predecessors = p.predecessors[it.Key()]
	l := read.ledgers[it.Lane]
	if !it.Removal {
		it.New = true
		if l != nil && len(l.Owned) > 0 {
			if e, ok := ownedAs(l, it.Resource, it.Spec.Claim()); ok {
				it.New, it.entry = false, e
				it.entry.tell(&in)
			}
		}
	} else {
		in.Owned = &it.entry.Claim
	}
	defer func() { it.reacts = len(in.Changed) > 0 }()
	late := p.late(it)
	for _, t := range it.Triggers {
		if changed(p.ix.at(t)) {
			in.Changed = append(in.Changed, t)
		} else if slices.Contains(late, t) {
			in.Changed, in.Late = append(in.Changed, t), append(in.Late, t)
		}
	}
	for _, n := range it.Needs {
		if changed(p.ix.need(it.Resource, n)) {
			in.Earlier = append(in.Earlier, n)
		}
	}
	it.Change = it.diff(in)
	p.postpone(it)
	if it.disturbs() {
		again := in
		it.asked = &again
	}
	it.forgetGone()
	if !it.New && !it.Removal && it.Change.IsChange() && it.Change.Action != Forget {
		it.digest = l.digest(it.Spec)
		it.Drift = !it.entry.Applying && it.entry.Digest != "" && it.entry.Digest == it.digest
		if it.Drift && (len(in.Late) > 0 || slices.ContainsFunc(in.Changed, func(t string) bool { return intended(p.ix.at(t)) })) {
			// It follows an intended change; did it drift by itself, too?
			in.Changed, in.Late = nil, nil
			it.Drift = it.diff(in).IsChange()
		}
	}
}

// forgetGone also drops something from the ledger when it is to be removed but is already gone.
func (it *Item) forgetGone() {
	if it.Removal && !it.New && it.Change.Action == None && it.Change.Problem == "" {
		it.Change = Change{Action: Forget, Why: []string{"it is already gone from the host"}, Notes: it.Change.Notes}
	}
}

// Refusals says why the item's change can't be applied.
func (it *Item) Refusals() diag.List {
	var ds diag.List
	if it.Change.Problem != "" {
		d := diag.Diagnostic{Summary: "Cannot be applied", Within: it.Within, Host: it.host(), Subject: it.Source.Ptr(),
			Detail: fmt.Sprintf("%s on %s: %s", it.Addr, it.Where(), it.Change.Problem)}
		if it.Change.Unsafe {
			d.Kind, d.Summary = diag.Refused, "Refused as unsafe"
		}
		ds = append(ds, d)
	}
	if it.PreventDestroy && (it.Change.Action == Delete || it.Change.Action == Replace) {
		ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Removal is prevented", Within: it.Within, Host: it.host(), Subject: it.Source.Ptr(),
			Detail: fmt.Sprintf("%s on %s would be removed or replaced, but its lifecycle block has prevent_destroy = true. Remove that setting to allow it, or undo the change that causes this.", it.Addr, it.Where())})
	}
	return ds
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

// Adopts reports whether walking the plan would write ledgers only: something
// matches already, is owned from now on, and needs no change.
func (p *Plan) Adopts() bool {
	if p.forgets && len(p.touched()) > 0 {
		return true
	}
	for _, it := range p.Items {
		if p.keepsBooks(it) {
			return true
		}
	}
	return false
}

// keepsBooks says that the ledger has to change for an unchanged item.
func (p *Plan) keepsBooks(it *Item) bool {
	if p.Options.Rollback || it.Change.Action != None || it.Removal || it.Spec.Claim().IsZero() {
		return false
	}
	if it.New || it.entry.Applying || it.entry.Left && !it.Change.Left {
		return true
	}
	at, ok := p.ledgers[it.Lane].Owned[string(it.Addr)]
	return !ok || !at.about(it.Spec.Claim()) // its block was renamed
}

func interrupted(ctx context.Context) diag.Diagnostic {
	d := diag.Diagnostic{Kind: diag.Interrupted, Summary: "Interrupted", Detail: "The run was stopped before it was done."}
	if err := context.Cause(ctx); err != nil && err != context.Canceled {
		d.Detail = "The run was stopped before it was done: " + err.Error() + "."
		if err == context.DeadlineExceeded {
			d.Kind = diag.General
		}
	}
	return d
}
