package planner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
)

// Only the block that declares a group rolls it. Any other block, of this configuration or of another one, can
// reach the same daemons. A stage notices the harm on the first host; see stages.go. But it drains nothing, and can't
// undo everything, so the changes that are known to harm a member need consent.

var disturbsMember = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "A change restarts or stops a daemon that another block or configuration rolls as a member of a group, " +
		"removes its user, or replaces its package, one of its files, or something in its data directory.",
	Unchecked: "whether the other members serve; units that depend on a restarted one; the scripts of other packages; " +
		"commands other than `systemctl`, `service` and init scripts with a literal name or pattern; " +
		"files that no ledger lists, and links to a file that have another name"}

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

type disturbances []disturbance

// guardMembers asks for consent to each disturbance. Finding out what a name stands for may cost a round trip.
func (p *draft) guardMembers(ctx context.Context) (found disturbances, ds diag.List) {
	parts := p.memberParts()
	fleet.Inquire(func() plan.Missing {
		q := &plan.Inquiry{Name: p.Name, Known: p.Read.Facts, Missing: plan.Missing{}}
		found = p.findDisturbances(q, parts)
		return q.Missing
	}, p.reading(ctx, &ds))
	for _, d := range found {
		d.announce()
	}
	return found, ds
}

// refuseAtOnce refuses those that could take down several members of a group at the same time.
func (all disturbances) refuseAtOnce(isUnordered func(disturbance) bool) {
	unordered := slices.DeleteFunc(slices.Clone(all), func(d disturbance) bool { return !isUnordered(d) })
	atOnce := map[string][]string{} // hosts, by the name of the group
	for _, d := range unordered {
		if name := d.part.groupName(); !slices.Contains(atOnce[name], d.item.Lane) {
			atOnce[name] = append(atOnce[name], d.item.Lane)
		}
	}
	for _, d := range unordered {
		if hosts := atOnce[d.part.groupName()]; len(hosts) > 1 && d.item.Change.Refusal == nil {
			d.item.Change.Refusal = plan.Unsafef("The %s %s belongs to %s, whose members on %s would go down "+
				"at the same time. %s Or change one host at a time, with -limit=HOST and -allow=takeover.",
				d.part.Kind, d.part.ID, d.part.groupName(), diag.Listed(slices.Sorted(slices.Values(hosts)), 5),
				d.remedy())
		}
	}
}

// memberParts returns the parts of all members on the hosts that the plan changes, by host.
func (p *draft) memberParts() map[string][]memberPart {
	parts := map[string][]memberPart{}
	for _, it := range p.Items {
		if it.Change.IsChange() {
			parts[it.Lane] = slices.Clip(p.others.parts[it.Lane])
		}
	}
	for _, r := range p.Desired.Resources {
		if _, changes := parts[r.Lane]; !changes || r.Group == "" {
			continue
		}
		if c := r.Spec.Claim(); !c.IsZero() && !c.Shared {
			part := memberPart{Claim: c, group: r.Group, block: r.Addr.Block()}
			parts[r.Lane] = append(parts[r.Lane], part)
		}
	}
	return parts
}

func (p *draft) findDisturbances(q *plan.Inquiry, parts map[string][]memberPart) (found disturbances) {
	for _, it := range p.Items {
		if !it.Change.IsChange() || len(it.Change.Ops) == 0 || len(parts[it.Lane]) == 0 {
			continue
		}
		claim, change := it.Object(), plan.Planned{Resource: it.Resource, Change: it.Change}
		block := it.Addr.Block()
		for _, part := range parts[it.Lane] {
			same := claim.Kind == part.Kind && claim.ID == part.ID
			isPath, restarts := strings.HasPrefix(part.ID, "/"), it.Change.Risk.Level >= plan.Restart
			// A link that the configuration has made is its own, wherever it leads.
			if part.owner == "" && part.block == block || p.rolls(it, part, same) || isPath && !same && it.made() {
				continue
			}
			inData := part.HoldsData && strings.HasPrefix(claim.ID, part.ID+"/") && it.Change.Action != plan.Create
			if inData || same && (isPath || restarts) ||
				p.declared.Disturbs != nil && p.declared.Disturbs(q, change, part.Claim) {
				found = append(found, disturbance{item: it, part: part, down: restarts || !isPath})
			}
		}
	}
	return found
}

// rolls reports whether the plan already changes an item by the rules of a part's group. same says that both are
// the same object.
func (p *draft) rolls(it *Item, part memberPart, same bool) bool {
	if part.owner == "" {
		// Removals and maintenance are ordered by the groups that their hosts leave or have.
		return same || it.Removal || p.Options.Maintenance != "" || slices.Contains(it.Groups(), part.group)
	}
	// Both ledgers may list a member. A later one doesn't lock out the configuration that made the object.
	if it.Group != "" && it.made() && it.Entry.Kind == part.Kind {
		return true
	}
	// A renamed configuration has the same rules as before, once it has taken the member over.
	own, listed := p.Read.Ledgers[it.Lane].EntryOf(it.Resource, part.Claim)
	return listed && own.Group == part.group && slices.Contains(it.Groups(), part.group)
}

// made reports whether this configuration has created the object of an item.
func (it *Item) made() bool { return !it.New && !it.Entry.Adopted && !it.Entry.Existed }

// unordered reports whether the member may go down before another one is back. A stage sees that only for the members
// of this configuration. A destroy of its own group has no order to keep.
func (p *draft) unordered(d disturbance) bool {
	it := d.item
	switch {
	case !d.down, it.Removal && it.Entry.Group != "", it.Group == d.part.group:
		return false
	case it.Group != "":
		return it.Ungated
	}
	return !it.Gated || d.part.owner != "" || p.Rules(d.part.group) == nil
}

// announce marks the item, and adds the effect to its change, unless that already takes the object over.
func (d disturbance) announce() {
	d.item.reachesMember = true
	detail := "it belongs to a member of " + d.part.groupName() + ", whose rollout doesn't order this change"
	if path := d.item.Path(); strings.HasPrefix(path, d.part.ID+"/") {
		detail = path + " is in it, and " + detail
	}
	if d.down {
		detail += ". It goes down even if other members are down, which can cost a quorum"
	}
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
