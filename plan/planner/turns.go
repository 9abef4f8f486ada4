package planner

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A run may end while something is out of service. Its ledger then has the open turn, which counts against the group
// until a later run finishes it. The turn of a drained host stays open.

// readTurns adds the open turns of members to their facts.
func (p *draft) readTurns() {
	for _, h := range p.hooks {
		if h.after == nil {
			continue
		}
		f := p.Read.Facts[h.after.Lane]
		if old, is := h.after.Spec.(plan.Marked); is && old.IsMarked(f) {
			f[plan.TurnKey(h.group.Name)] = true
		}
	}
	for lane, l := range p.Read.Ledgers {
		for _, t := range l.Turns {
			if f := p.Read.Facts[lane]; f != nil && t.Group != "" && p.finisher(lane, t) != nil {
				f[plan.TurnKey(t.Group)] = true
			}
		}
	}
}

// finisher returns the resource that finishes a turn, nil if it is no longer declared.
func (p *Plan) finisher(lane string, t plan.Turn) *plan.Resource {
	d := p.declared
	for d.Base != nil {
		d = d.Base
	}
	for _, g := range d.Groups {
		if g.Name == t.Group && g.Hooks != nil {
			_, after := g.Hooks(lane)
			return after
		}
	}
	for _, r := range d.Resources {
		if _, finishes := r.Spec.(plan.Finisher); finishes && r.Addr == t.By {
			return r
		}
	}
	return nil
}

// lostTurns returns the turns of a lane that nothing can finish any more. A whole plan drops them.
func (p *Plan) lostTurns(lane string) []plan.Turn {
	l := p.Read.Ledgers[lane]
	if l == nil || !p.whole() || p.Options.Rollback {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.Turns), func(t plan.Turn) bool { return p.finisher(lane, t) != nil })
}

func (p *draft) warnOfLostTurns() (ds diag.List) {
	for _, lane := range slices.Sorted(maps.Keys(p.Read.Ledgers)) {
		for _, t := range p.lostTurns(lane) {
			ds = append(ds, diag.Warnf(diag.Range{}, "Turn can't be finished", "An earlier run took %s out of service "+
				"and didn't return it, and %s is no longer declared. Return it yourself: this apply forgets it.",
				t.Subject(lane), t.By)...)
		}
	}
	return ds
}

// Finishing returns what finishes the open turns that the plan leaves open, as far as their members are healthy; nil
// for nothing. It must be carried out before the plan is made again, with the options.
func (p *Plan) Finishing() (*plan.Desired, plan.Options) {
	d := &plan.Desired{Name: p.declared.Name, Unnamed: p.declared.Unnamed, Digest: p.declared.Digest,
		Members: p.declared.Members, APIs: p.declared.APIs, HostSource: p.declared.HostSource, Base: p.declared}
	o := plan.Options{Maintenance: plan.FinishTurns, Events: p.Options.Events, Parallelism: p.Options.Parallelism}
	for _, lane := range slices.Sorted(maps.Keys(p.Read.Ledgers)) {
		for _, t := range p.Read.Ledgers[lane].Turns {
			r := p.finisher(lane, t)
			if r == nil || t.Group != "" && !p.leavesOpen(lane, t) {
				continue
			}
			d.Resources = append(d.Resources, &plan.Resource{Addr: r.Addr, Lane: lane, Source: r.Source,
				Within: r.Within, Words: plan.Words{Command: plan.FinishTurns, Verb: "return to service"},
				Spec: finishing{t: t, subject: t.Subject(lane), of: r.Spec.(plan.Finisher)}})
			o.Limit = append(o.Limit, lane)
		}
	}
	if d.Resources == nil || p.Options.Destroy || len(p.Read.Held) > 0 { // the turn may be that of a run at work
		return nil, o
	}
	return d, o
}

// leavesOpen reports whether the plan does nothing about the turn of a member that could serve.
func (p *Plan) leavesOpen(lane string, t plan.Turn) bool {
	g := p.Rules(t.Group)
	return g != nil && !p.Read.Drained[lane] && g.HealthOf(lane, p.Read.Facts).AwaitsReturn &&
		!slices.ContainsFunc(p.On(lane), func(it *Item) bool { return it.Addr == t.By && it.Change.Closes })
}

// finishing is the spec of a step that only finishes a turn.
type finishing struct {
	nothing
	t       plan.Turn
	subject string
	of      plan.Finisher
}

func (f finishing) Diff(in plan.Input) plan.Change {
	if in.Lanes == nil { // it is being verified
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Update, Closes: true, Ops: f.of.Finish(f.t, ledger.Succeeded),
		Deltas: []plan.Delta{{Field: f.subject, Before: "out of service", After: "in service"}},
		Why:    []string{"an earlier run didn't finish this turn"}}
}
