package planner

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// Maintenance takes a whole host out of service, with everything that any configuration runs there.

var maintainsForeignMember = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "`patch`, `reboot`, `exec -rolling` or `drain` works on a host that another configuration's ledger lists " +
		"as a member of a group."}

// orMaintained returns all groups for maintenance that has work to do, and otherwise the given ones. The gates of one
// group use what others share: a master is tested with a task on an agent.
func (p *draft) orMaintained(groups []*plan.Group) []*plan.Group {
	if p.Options.Maintenance != "" && !p.Empty() {
		return p.Desired.Groups
	}
	return groups
}

// guardMaintenance refuses to take down the members of other configurations. Consent overrides that, because two
// configurations with members on one host would otherwise block each other.
func (p *draft) guardMaintenance() {
	if slices.Contains([]string{"", plan.Undrain, plan.RestartDaemon, plan.FinishTurns}, p.Options.Maintenance) {
		return
	}
	named := map[string]bool{}
	for _, it := range p.Items {
		for _, part := range p.others.parts[it.Lane] {
			member := plan.MemberKey(part.groupName(), it.Lane)
			if !it.Change.IsChange() || named[member] || p.hasMember(it, part) {
				continue
			}
			named[member] = true
			remedy := fmt.Sprintf("Run this command in the configuration %q.", part.owner)
			if len(it.OtherGroups) > 0 {
				remedy = "Both configurations have members here. Give the consent in the one with the quorums."
			}
			it.Change.Effects = append(slices.Clip(it.Change.Effects), maintainsForeignMember.On(
				"a member of "+part.groupName(),
				"this run can't keep that group's quorum, move its tasks, or wait until the member serves again",
				remedy))
		}
	}
}

// hasMember reports whether this configuration rolls the same member, as it does after it got a new name.
func (p *draft) hasMember(step *Item, part memberPart) bool {
	return slices.Contains(step.Groups(), part.group) &&
		slices.ContainsFunc(p.others.parts[step.Lane], func(other memberPart) bool {
			own, listed := p.Read.Ledgers[step.Lane].EntryOf(step.Resource, other.Claim)
			return other.groupName() == part.groupName() && listed && own.Group == part.group
		})
}
