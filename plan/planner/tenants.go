package planner

import (
	"context"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Any change of a host can break the members that serve there. So every such change is gated, except for those
// that this file exempts. stages.go orders them.

// tenant is a serving member on a host that the plan changes.
type tenant struct {
	group string      // as in a sentence
	rules *plan.Group // nil for a group of another configuration
	part  string      // see plan.Words
	tasks int
	// hasGates: it belongs to a cluster. Otherwise it is a service that runs independently on each host.
	hasGates bool
	// quorum: the hosts of its group change one at a time.
	quorum bool
}

// tenants has them by host. The walk checks them.
type tenants map[string][]tenant

// ChangesHost reports whether an item has operations that change its host, and not an API.
func (it *Item) ChangesHost() bool {
	return it.Change.IsChange() && len(it.Change.Ops) > 0 && !it.Gate && !it.NotAHost && len(it.Via) == 0 &&
		!it.Object().Shared
}

// findTenants returns those of the plan. Only a plan with -target has to read them first.
func (p *draft) findTenants(ctx context.Context) (found tenants, ds diag.List) {
	changed := map[string]bool{}
	for _, it := range p.Items {
		if it.ChangesHost() && !p.Read.Drained[it.Lane] {
			changed[it.Lane] = true
		}
	}
	for _, lane := range p.toRecheck() {
		changed[lane] = true
	}
	if len(changed) == 0 || p.Desired.Examiner == nil || p.Options.Destroy {
		return nil, nil
	}
	parts := slices.DeleteFunc(slices.Clone(p.Desired.Resources), func(r *plan.Resource) bool {
		return r.Group == "" || !changed[r.Lane]
	})
	if len(p.Options.Targets) > 0 {
		ds = p.Read.ReadMore(ctx, parts)
	}
	found = tenants{}
	gates, seen := p.groupsWithGates(), map[string]bool{}
	for _, r := range parts {
		g, member := p.Rules(r.Group), plan.MemberKey(r.Group, r.Lane)
		if seen[member] || g == nil {
			continue
		}
		seen[member] = true
		if h := g.HealthOf(r.Lane, p.Read.Facts); h.Counts() {
			found[r.Lane] = append(found[r.Lane], tenant{group: g.Name, rules: g, tasks: h.Tasks,
				part: r.Words.Part, hasGates: gates[g.Name], quorum: g.Together})
		}
	}
	found.addForeign(p.others, changed)
	return found, ds
}

func (p *draft) groupsWithGates() map[string]bool {
	gates := map[string]bool{}
	for _, r := range p.Desired.Resources {
		if r.Gate && r.Group != "" {
			gates[r.Group] = true
		}
	}
	return gates
}

// addForeign adds the members of other configurations. Ledgers don't say which groups are quorums, so all small
// ones count as such.
func (all tenants) addForeign(o others, changed map[string]bool) {
	hosts := map[string][]string{} // by group
	for _, lane := range slices.Sorted(maps.Keys(o.parts)) {
		for _, part := range o.parts[lane] {
			hosts[part.groupName()] = append(hosts[part.groupName()], lane)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(hosts)) {
		lanes := slices.Compact(hosts[group])
		t := tenant{group: group, hasGates: true, quorum: len(lanes) <= smallGroup}
		for _, lane := range lanes {
			if changed[lane] {
				all[lane] = append(all[lane], t)
			}
		}
	}
}

// markGated sets Item.Gated, and notes what blocks exempt from it.
func (p *draft) markGated() {
	if len(p.tenants) == 0 || p.Options.Maintenance != "" {
		return
	}
	gates, needPeers := p.groupsWithGates(), map[string]bool{}
	hasMember := map[string]bool{} // by block and host: such a block knows when its other parts may change
	for _, it := range p.Items {
		if it.Group == "" {
			continue
		}
		hasMember[plan.MemberKey(it.Addr.Block(), it.Lane)] = true
		if it.Change.NeedsPeers {
			needPeers[plan.MemberKey(it.Group, it.Lane)] = true
		}
	}
	for _, it := range p.Items {
		serving := p.tenants[it.Lane]
		switch {
		case len(serving) == 0 || !it.ChangesHost():
		case it.Ungated:
			it.Change.Notes = append(slices.Clip(it.Change.Notes), ungatedNote(it))
		case it.harmAccepted():
		case slices.ContainsFunc(it.Groups(), func(group string) bool { return gates[group] }):
		case it.reachesMember:
			it.Gated = true
		case it.Change.NeedsPeers, needPeers[plan.MemberKey(it.Group, it.Lane)]:
		case it.Group == "":
			it.Gated = !hasMember[plan.MemberKey(it.Addr.Block(), it.Lane)]
		default:
			it.Gated = slices.ContainsFunc(serving, func(t tenant) bool { return t.outranks(p.Rules(it.Group)) })
		}
	}
}

// outranks reports whether the tenant's safety comes before the pace that the rollout of a service has asked for.
func (t tenant) outranks(service *plan.Group) bool {
	toleratesFailures := service != nil && service.Budget != nil && *service.Budget > 0
	return t.quorum || t.hasGates && !toleratesFailures
}

func ungatedNote(it *Item) string {
	const unchecked = "apply doesn't check whether the members' hosts are worse than before"
	if it.Group != "" {
		return "gate = false: " + unchecked
	}
	return "gate = false: all hosts change at once, and " + unchecked
}

// harmAccepted reports whether the user has asked for a change although something works less well after it.
func (it *Item) harmAccepted() bool {
	stopsMember := len(it.Change.Ends) > 0 && it.reachesMember
	return it.Ungated || len(it.Change.UsedBy) > 0 || stopsMember
}
