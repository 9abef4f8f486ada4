package planner

import (
	"context"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
)

// Ahead is what the passes after a plan will do.
type Ahead struct {
	// Restarts are the groups that they disturb.
	Restarts []string
	// Last has the last pass of each block with passes, planned from the present facts.
	Last    []*Plan
	Leaving []Leaver
}

// Leaver is a member whose removal waits for a later pass.
type Leaver struct {
	Instance    plan.Addr
	Lane, Group string
}

// provePasses refuses the first of several passes if a later one would be refused: a system that
// stops halfway may be worse off than at either end.
//
// The facts after a pass aren't known before it. So each later pass is compared with today's
// facts, and only what the earlier passes can't put right counts: the problems of resources that
// react to no change, such as a package that doesn't exist, and what it would do to tasks and apps.
func (p *draft) provePasses(ctx context.Context, later []plan.Pass) diag.List {
	var ds diag.List
	said := map[string]bool{}
	for _, pass := range later {
		rs := plan.AssignReachableLanes(pass.Resources, p.Read.Planned)
		rs = depend.SelectBeside(p.Options, p.Desired.Resources, rs)
		ds = append(ds, p.Read.ReadMore(ctx, rs)...)
		now := *p.Desired
		now.Resources, now.Groups = pass.Resources, pass.Groups
		trial := &draft{Plan: &Plan{Name: p.Name, Options: p.Options, declared: p.declared, Desired: &now, Read: p.Read}}
		trial.planApply(rs, nil)
		if more, sds := trial.readShared(ctx, trial.Disturbed()); more {
			ds = append(ds, sds...)
			trial.planApply(rs, nil)
		}
		for _, g := range trial.Disturbed() {
			p.Ahead.Restarts = append(p.Ahead.Restarts, g.Name)
		}
		if pass.Title == asDeclared {
			p.Ahead.Last = append(p.Ahead.Last, trial.Plan)
		}
		found := slices.Concat(trial.consents(), trial.harmsApps())
		for _, it := range trial.Items {
			if !it.reacts {
				found = append(found, it.Refusals()...)
			}
		}
		for _, d := range found {
			if !said[d.Detail] {
				said[d.Detail] = true
				p.laterRefusals = append(p.laterRefusals, laterRefusal{d, pass.Title})
			}
		}
	}
	return ds
}

// harmsApps returns the refusals of rollouts for the sake of the apps on their members.
func (p *draft) harmsApps() (ds diag.List) {
	groups := p.groupMembers()
	for _, g := range p.Disturbed() {
		ds = append(ds, groups[g.Name].decide(p.Read.Facts).Problems...)
	}
	return slices.DeleteFunc(ds, func(d diag.Diagnostic) bool { return d.Severity != diag.Error })
}

// laterRefusal is why the pass with this title would be refused.
type laterRefusal struct {
	diag.Diagnostic
	pass string
}

// refusedLater returns the refusals of later passes, except for blocks and hosts for which this
// pass is already refused in the same way.
func (p *draft) refusedLater(now diag.List) (out diag.List) {
	for _, r := range p.laterRefusals {
		if !slices.ContainsFunc(now, func(d diag.Diagnostic) bool {
			return d.Summary == r.Summary && d.Within == r.Within && d.Host == r.Host
		}) {
			r.Detail = fmt.Sprintf("The later pass %q would be refused, so the first one doesn't begin. %s",
				r.pass, r.Detail)
			out = append(out, r.Diagnostic)
		}
	}
	return out
}
