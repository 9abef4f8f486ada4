package planner

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
)

// WayBack is what goes back on one host after a failure.
type WayBack struct {
	Lane   string
	Groups []string                 // of the members
	Pasts  map[string]plan.Snapshot // by key
	// NoGates leaves out the members' gates, which would wait for peers that have yet to go back.
	NoGates bool
	// Returned has the keys of the gates that have taken a member back into service in this run. They do so again.
	Returned map[string]bool
}

// resourcesOf returns the resources of a way back. Gates keep their operations, because these compare the member with
// its state before the change.
func (p *Plan) resourcesOf(back WayBack) []*plan.Resource {
	var rs []*plan.Resource
	reacting := map[string]plan.Spec{}
	for _, it := range p.On(back.Lane) {
		_, recorded := back.Pasts[it.Key()]
		switch {
		case it.Return && !back.Returned[it.Key()]:
			continue
		case it.Removal, it.Trial, it.Gate && (back.NoGates || it.Change.Action != plan.Wait):
			continue
		case recorded, slices.Contains(back.Groups, it.Group):
		case p.reactsAgain(it, back):
			reacting[it.Key()] = it.Spec
		default:
			continue
		}
		r := *it.Resource
		if r.Gate {
			r.Spec = decided{change: it.Change}
		}
		rs = append(rs, &r)
	}
	rs = p.backResources(rs, back.Pasts)
	for _, r := range rs {
		if spec := reacting[r.Key()]; spec != nil {
			r.Spec = spec
		}
	}
	return rs
}

// reactsAgain reports whether an item without a past, such as a command, has reacted to something that gets its former
// content back. Otherwise a firewall would keep the rules that its restored file no longer has.
func (p *Plan) reactsAgain(it *Item, back WayBack) bool {
	return it.Gated && it.reacts && slices.ContainsFunc(p.On(back.Lane), func(trigger *Item) bool {
		_, restored := back.Pasts[trigger.Key()]
		names := func(name string) bool { return name == trigger.Key() || slices.Contains(trigger.In, name) }
		return restored && trigger.Change.Action == plan.Update && slices.ContainsFunc(it.Triggers, names)
	})
}

// decided is a spec whose change was decided earlier.
type decided struct {
	nothing
	change plan.Change
}

func (d decided) Diff(plan.Input) plan.Change { return d.change }

// RestoreQueries are what Restore must know.
func (p *Plan) RestoreQueries(way WayBack) []plan.Query {
	return fleet.QueriesByLane(p.resourcesOf(way))[way.Lane]
}

// Restore plans a way back, from the present facts and ledger of its lane.
func (p *Plan) Restore(way WayBack, facts plan.Facts, l *ledger.Ledger) *Plan {
	back := &Plan{Name: p.Name, Options: plan.Options{Rollback: true, Allow: p.Options.Allow}, declared: p.declared,
		Desired: p.Desired, Read: p.Read.With(way.Lane, facts, l), others: p.others}
	(&draft{Plan: back}).planApply(p.resourcesOf(way), nil)
	return back
}

// UnannouncedDeletions returns the deletions of a member's way back that need consent, and that p
// didn't show. They are final only if no queries of the member's lane are missing.
func (p *Plan) UnannouncedDeletions(back *Plan, lane string) (effects []plan.Effect, missing []plan.Query) {
	var shown, now []plan.Effect
	for _, it := range p.On(lane) {
		shown = append(shown, it.Change.Effects...)
	}
	q := back.inquiry(back.fates(), back.planned())
	for _, it := range back.Items {
		if it.Change.IsChange() {
			now = slices.Concat(now, it.Change.Effects, it.findEffects(q))
		}
	}
	// The logs of the failed start must not keep the member down.
	harmless := func(e plan.Effect) bool { return e.Kind != plan.Deletes || e.OnlyTransient }
	return plan.Unannounced(shown, slices.DeleteFunc(now, harmless)), q.Missing[lane]
}

// Revert plans the way back of an object of an API whose change has just failed.
func Revert(failed *Item, f *plan.Failure) *Item {
	r := *failed.Resource
	r.Spec, r.IgnoreChanges, r.Baseline = r.Spec.(plan.Reverter).Return(plan.Snapshot{Failure: f}), nil, ""
	back, claim := &Item{Resource: &r}, r.Spec.Claim()
	if facts, err := f.Ask(r.Spec.Queries()...); err != nil {
		back.Change.Refusal = plan.Impossible(err.Error() + ".")
	} else {
		back.Change = back.Compare(plan.Input{Facts: facts, Owned: &claim})
	}
	return back
}

// Untouched reports whether an object differs from its declaration exactly as it did before its change failed. Either
// the change never reached it, or its platform has undone it.
func Untouched(failed *Item, f *plan.Failure) bool {
	facts, err := f.Ask(failed.Spec.Queries()...)
	if err != nil {
		return false
	}
	in := f.Input
	before := failed.Spec.Diff(in)
	in.Facts = facts
	now := failed.Spec.Diff(in)
	return !before.Blind && !now.Blind && len(now.Deltas) > 0 && slices.Equal(before.Deltas, now.Deltas)
}
