package planner

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Only the block that declares a group rolls it. Any other block, of this configuration or of another one, can
// reach the same daemons, and the simulation wouldn't know that they go down.

var disturbsMember = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "A change restarts or stops a daemon that another block or configuration rolls as a member of a group, " +
		"or replaces its package or one of its files.",
	Unchecked: "units that depend on a restarted one, the scripts of other packages, " +
		"commands that don't name the service literally, and what `patch` and `reboot` take down"}

// memberPart is an object on a host that belongs to the member of a group.
type memberPart struct {
	plan.Claim
	group string
	// owner is the configuration whose ledger lists it, "" for this one.
	owner string
	// block declares it, if this configuration does.
	block string
}

// groupName names the group in a sentence.
func (m memberPart) groupName() string {
	if m.owner == "" {
		return m.group
	}
	return fmt.Sprintf("%s of the configuration %q", m.group, m.owner)
}

// disturbance is a change of a member that the rules of its group don't bound.
type disturbance struct {
	item *Item
	part memberPart
	// down: the member stops. Otherwise only a file changes.
	down bool
}

// guardMembers asks for consent to each disturbance. It refuses those that no rollout orders at all, if they would
// take down several members at once. Finding out what a name stands for may cost a round trip.
func (p *Plan) guardMembers(ctx context.Context) (ds diag.List) {
	parts, tried := p.memberParts(), map[string]bool{}
	var found []disturbance
	for {
		q := &plan.Inquiry{Name: p.Name, Known: p.Read.Facts, Missing: map[string][]plan.Query{}}
		found = p.disturbances(q, parts)
		more := untried(q, tried, p.Read.Answered)
		if len(more) == 0 {
			break
		}
		ds = append(ds, p.Read.ReadAlso(ctx, more)...)
	}
	atOnce := map[string][]string{} // hosts, by the name of the group
	for _, d := range found {
		d.announce()
		if name := d.part.groupName(); d.unordered() && !slices.Contains(atOnce[name], d.item.Lane) {
			atOnce[name] = append(atOnce[name], d.item.Lane)
		}
	}
	for _, d := range found {
		if hosts := atOnce[d.part.groupName()]; d.unordered() && len(hosts) > 1 && d.item.Change.Refusal == nil {
			d.item.Change.Refusal = plan.Unsafef("The %s %s belongs to %s, whose members on %s would go down "+
				"at the same time. %s Or change one host at a time, with -limit=HOST and -allow=takeover.",
				d.part.Kind, d.part.ID, d.part.groupName(), diag.Listed(slices.Sorted(slices.Values(hosts)), 5),
				d.remedy())
		}
	}
	return ds
}

// memberParts returns the parts of all members on the hosts that the plan changes, by host.
func (p *Plan) memberParts() map[string][]memberPart {
	parts := map[string][]memberPart{}
	for _, it := range p.Items {
		if it.Change.IsChange() {
			parts[it.Lane] = slices.Clip(p.foreignParts[it.Lane])
		}
	}
	for _, r := range p.Desired.Resources {
		if _, changes := parts[r.Lane]; !changes || r.Group == "" {
			continue
		}
		if c := r.Spec.Claim(); !c.IsZero() && !c.Shared {
			parts[r.Lane] = append(parts[r.Lane], memberPart{Claim: c, group: r.Group, block: r.Addr.Block()})
		}
	}
	return parts
}

// noteMembers records the parts of members that another configuration's ledger lists.
func (p *Plan) noteMembers(lane, owner string, owned map[string]plan.Entry) {
	for _, addr := range slices.Sorted(maps.Keys(owned)) {
		if e := owned[addr]; e.Group != "" && !e.Shared {
			p.foreignParts[lane] = append(p.foreignParts[lane], memberPart{Claim: e.Claim, group: e.Group, owner: owner})
		}
	}
}

func (p *Plan) disturbances(q *plan.Inquiry, parts map[string][]memberPart) (found []disturbance) {
	for _, it := range p.Items {
		if !it.Change.IsChange() || len(it.Change.Ops) == 0 || len(parts[it.Lane]) == 0 {
			continue
		}
		claim, change := it.claim(), plan.Planned{Resource: it.Resource, Change: it.Change}
		for _, part := range parts[it.Lane] {
			same := claim.Kind == part.Kind && claim.ID == part.ID
			if p.rolls(it, part, same) {
				continue
			}
			down := same && it.Change.Risk.Level >= plan.Restart ||
				p.declared.Disturbs != nil && p.declared.Disturbs(q, change, part.Claim)
			if down || same && it.Path() != "" {
				found = append(found, disturbance{it, part, down})
			}
		}
	}
	return found
}

// rolls reports whether the plan already changes an item by the rules of a part's group. same says that both are
// the same object.
func (p *Plan) rolls(it *Item, part memberPart, same bool) bool {
	if part.owner == "" {
		// Removals and maintenance are ordered by the groups that their hosts leave or have.
		return same || it.Removal || p.Options.Maintenance != "" ||
			slices.Contains(it.Groups(), part.group) || it.Addr.Block() == part.block
	}
	// Both ledgers may list a member. A later one doesn't lock out the configuration that made the object.
	if own := it.Entry; it.Group != "" && !it.New && own.Kind == part.Kind && !own.Adopted && !own.Existed {
		return true
	}
	// A renamed configuration has the same rules as before, once it has taken the member over.
	own, listed := p.Read.Ledgers[it.Lane].EntryOf(it.Resource, part.Claim)
	return listed && own.Group == part.group && slices.Contains(it.Groups(), part.group)
}

// unordered reports whether the member goes down outside any rollout. A destroy of its own group has no order to keep.
func (d disturbance) unordered() bool {
	destroyed := d.item.Removal && d.item.Entry.Group != ""
	return d.down && d.item.Group == "" && !destroyed
}

// announce adds the effect to the change, unless that already takes the object over.
func (d disturbance) announce() {
	detail := "it belongs to a member of " + d.part.groupName() + ", whose rollout doesn't order this change"
	effect := disturbsMember.On(fmt.Sprintf("the %s %s", d.part.Kind, d.part.ID), detail, d.remedy())
	c := &d.item.Change
	if !slices.ContainsFunc(c.Effects, func(e plan.Effect) bool { return e.Name() == effect.Name() }) {
		c.Effects = append(slices.Clip(c.Effects), effect)
	}
}

func (d disturbance) remedy() string {
	if d.part.owner == "" {
		return fmt.Sprintf("Make the change in %s.", d.part.block)
	}
	return fmt.Sprintf("Make the change in the configuration %q.", d.part.owner)
}
