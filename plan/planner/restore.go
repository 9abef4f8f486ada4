package planner

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
)

// memberResources are the declared resources of an item's member. Its gates keep their operations,
// because these compare the member with its state before the change.
func (p *Plan) memberResources(of *Item) []*plan.Resource {
	var rs []*plan.Resource
	for _, it := range p.On(of.Lane) {
		if it.Group != of.Group || it.Removal || it.Return || it.Trial || it.Gate && it.Change.Action != plan.Wait {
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
	change plan.Change
}

func (d decided) Diff(plan.Input) plan.Change { return d.change }

// RestoreQueries are what Restore must know to take the member of an item back to pasts, by key.
func (p *Plan) RestoreQueries(of *Item, pasts map[string]plan.Snapshot) []plan.Query {
	return fleet.QueriesByLane(p.backResources(p.memberResources(of), pasts))[of.Lane]
}

// Restore plans the way back of the member of an item, from the present facts and ledger of its lane.
func (p *Plan) Restore(of *Item, pasts map[string]plan.Snapshot, facts plan.Facts, l *ledger.Ledger) *Plan {
	back := &Plan{Name: p.Name, Options: plan.Options{Rollback: true, Allow: p.Options.Allow}, declared: p.declared,
		Desired: p.Desired, Read: p.Read.With(of.Lane, facts, l), neighbours: p.neighbours, damaged: p.damaged}
	back.planApply(p.backResources(p.memberResources(of), pasts), nil)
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
