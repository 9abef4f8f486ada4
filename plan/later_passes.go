package plan

import (
	"context"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
)

// provePasses refuses the first of several passes if a later one would be refused: a system that
// stops halfway may be worse off than at either end.
//
// The facts after a pass aren't known before it. So each later pass is compared with today's
// facts, and only what the earlier passes can't put right counts: the problems of resources that
// react to no change, such as a package that doesn't exist, and what it would do to tasks and apps.
func (p *Plan) provePasses(ctx context.Context, later []Pass, read *reading, lanes Lanes) diag.List {
	var ds diag.List
	said := map[string]bool{}
	for _, pass := range later {
		rs, _ := p.Options.selected(AssignReachableLanes(pass.Resources, read.planned))
		ds = append(ds, p.readMore(ctx, rs, read, lanes)...)
		now := *p.now
		now.Resources, now.Groups = pass.Resources, pass.Groups
		trial := &Plan{Name: p.Name, Options: p.Options, desired: p.desired, now: &now, ledgers: p.ledgers}
		trial.planApply(rs, nil, read)
		if more, sds := trial.readShared(ctx, trial.disturbed(), read, lanes); more {
			ds = append(ds, sds...)
			trial.planApply(rs, nil, read)
		}
		found := append(trial.kills(), trial.harmsApps(read)...)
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
func (p *Plan) harmsApps(read *reading) (ds diag.List) {
	groups := p.groupMembers(read)
	for _, g := range p.disturbed() {
		if g.Apps == nil {
			continue
		}
		var list []Member
		for _, lane := range groups[g.Name].names {
			list = append(list, groups[g.Name].lane[lane].Member)
		}
		_, more := g.Apps(list, read.facts)
		ds = append(ds, more...)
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
func (p *Plan) refusedLater(now diag.List) (out diag.List) {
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
