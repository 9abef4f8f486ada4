package planner

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
)

// This file says what the walk compares before and after it changes the hosts of serving members.

// Watched returns the hosts on which nothing may be worse after the run than before it.
func (p *Plan) Watched() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.tenants)), func(lane string) bool {
		return slices.ContainsFunc(p.On(lane), func(it *Item) bool { return it.ChangesHost() && it.harmAccepted() })
	})
}

// Undone returns the blocks that can't judge a rollback, because they expect what is declared now: those that it
// changes, and those with nothing but gates, such as probes.
func (p *Plan) Undone() map[string]bool {
	if !p.Options.Rollback {
		return nil
	}
	undone := map[string]bool{}
	for _, r := range p.Desired.Resources {
		onlyGates, seen := undone[r.Addr.Block()]
		undone[r.Addr.Block()] = r.Gate && (onlyGates || !seen)
	}
	for _, it := range p.Items {
		if it.Change.IsChange() {
			undone[it.Addr.Block()] = true
		}
	}
	return undone
}

// Examiner begins the checks of a run; nil if it changes no host of a serving member, and none are pending.
func (p *Plan) Examiner() plan.Examiner {
	if len(p.tenants) == 0 && p.Recheck == nil {
		return nil
	}
	foreign := map[string][]plan.Claim{}
	for lane := range p.tenants {
		for _, part := range p.others.parts[lane] {
			foreign[lane] = append(foreign[lane], part.Claim)
		}
	}
	return p.Desired.Examiner(p.Desired, foreign)
}

// Test has a member do its job once; see plan.Group.Test.
type Test struct {
	plan.Operation
	OfQuorum bool
}

// Tests returns a function that reads what the tests of the members on some hosts need, and returns them by host. It
// may run beside the walk. A member that doesn't serve is tested only for its pending checks.
func (p *Plan) Tests(lanes []string) func(plan.Reader) map[string][]Test {
	known, groups := maps.Clone(p.Read.Facts), map[string][]*plan.Group{}
	var needed []*plan.Resource
	for _, lane := range lanes {
		for _, c := range p.groups {
			m, g := c.Member(lane), p.Rules(c.Name)
			if m != nil && g.Test != nil && (m.Serving || p.pendingChecks(lane) != nil) {
				groups[lane], needed = append(groups[lane], g), append(needed, g.Shared...)
			}
		}
	}
	for _, r := range p.Desired.Resources {
		if r.Group != "" && len(groups) > 0 && (groups[r.Lane] != nil || r.Gate && p.Options.Partial()) {
			needed = append(needed, r)
		}
	}
	needed = plan.AssignReachableLanes(needed, func(lane string) bool { return p.Read.Errs[lane] == nil })
	return func(read plan.Reader) map[string][]Test {
		for lane, f := range read(fleet.QueriesByLane(needed)) {
			known[lane] = fleet.Merged(known[lane], f)
		}
		tests := map[string][]Test{}
		for lane, list := range groups {
			for _, g := range list {
				for _, op := range g.Test(lane, plan.Input{Facts: known[lane], Lanes: known}) {
					tests[lane] = append(tests[lane], Test{op, g.Together})
				}
			}
		}
		return tests
	}
}

// Drift returns an examiner of the files and packages of the members on the hosts of a stage. A daemon runs on without
// them, and only fails at its next start.
func (p *Plan) Drift(s *Stage) plan.Examiner {
	parts, known := map[string][]*plan.Resource{}, maps.Clone(p.Read.Facts)
	for _, r := range p.Desired.Resources {
		if r.Group == "" || s.nodes[r.Lane] == nil || p.Options.Rollback {
			continue
		}
		consented := slices.ContainsFunc(s.nodes[r.Lane], func(n int) bool { return p.item[n].reachesMember })
		if c := r.Spec.Claim(); !consented && (c.Kind == "package" || strings.HasPrefix(c.ID, "/")) {
			parts[r.Lane] = append(parts[r.Lane], r)
		}
	}
	return func(read plan.Reader, hosts []string) (reports []plan.Report) {
		var rs []*plan.Resource
		for _, lane := range hosts {
			rs = append(rs, parts[lane]...)
		}
		facts := read(fleet.QueriesByLane(rs))
		for lane, f := range facts {
			facts[lane] = fleet.Merged(known[lane], f)
		}
		for _, r := range rs {
			claim := r.Spec.Claim()
			report := plan.Report{Of: r.Addr, Kind: claim.Kind, Name: claim.ID, Host: r.Lane,
				Unknown: facts[r.Lane] == nil}
			if c := r.Verified(facts[r.Lane]); c.IsChange() || c.Refusal != nil {
				report.Findings = []plan.Finding{{Problem: "it is no longer as " + r.Addr.Block() + " declares it"}}
			}
			reports = append(reports, report)
		}
		return reports
	}
}
