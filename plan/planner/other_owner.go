package planner

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// claimed reports declared objects that another configuration owns. Often that is the same
// configuration under another name: a second checkout, named after its directory, has its own
// ledgers and locks, and would make everything again. It also sets p.OtherOwners.
func (p *draft) claimed(kept []*plan.Resource) (ds diag.List) {
	if len(p.others.owners) == 0 {
		return nil
	}
	things := map[string][]string{}
	var names []string
	arrives := map[string]bool{} // by owner: this configuration owns nothing yet on one of its hosts
	for _, r := range kept {
		c, name := r.Spec.Claim(), ""
		for _, e := range p.others.owners[claimKey{r.Lane, c.Kind, c.ID}] {
			// Both may have found a package or a file, but not a daemon, and not different contents.
			if !e.Adopted || e.Group != "" || e.Data["sha256"] != c.Data["sha256"] {
				name = e.by
			}
		}
		if name == "" || c.IsZero() {
			continue
		}
		if things[name] == nil {
			names = append(names, name)
		}
		if own := p.Read.Ledgers[r.Lane]; own == nil || len(own.Owned) == 0 {
			arrives[name] = true
		}
		things[name] = append(things[name], fmt.Sprintf("the %s %s on %s", c.Kind, c.ID, r.Where()))
	}
	slices.Sort(names)
	p.OtherOwners = names
	for _, name := range names {
		d := diag.Diagnostic{Severity: diag.Warning, Summary: "Owned by another configuration",
			Detail: fmt.Sprintf("The configuration %q owns resources that this one also declares: %s. "+
				"Each run of one would undo the other. If %[1]q is a former name of this configuration, keep using "+
				"it: a new name doesn't take over what was made under the old one. "+
				"Otherwise declare each thing in one configuration only.", name, diag.Listed(things[name], 5))}
		if p.declared.Unnamed && arrives[name] {
			d.Severity, d.Kind = diag.Error, diag.Refused
			d.Detail = fmt.Sprintf("The configuration %q owns resources that this one also declares: %s. "+
				"This configuration has no name, so it is called %q after its directory. "+
				"If both are the same configuration in two directories, set the name so that they share ledgers and "+
				"locks:\n\nclusterform {\n  name = %[1]q\n}\n\nIf they are two configurations, give this one "+
				"its own name.", name, diag.Listed(things[name], 5), p.Name)
		}
		ds = append(ds, d)
	}
	return ds
}

var (
	removesSharedMember = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
		When: "A part of a group's member is removed, and another configuration also declares it."}
	removesBesideDamage = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
		When: "Something is removed from a host on which the ledger of another configuration is damaged."}
	undoesShared = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
		When: "A rollback changes something that another configuration also declares."}
)

// spare keeps a removal from taking an object away from another configuration on its host.
// A member of a group can't just stay, because the others no longer count it, so it needs consent.
// So does every removal on a host where it is unknown what the others declare.
// A rollback needs consent for each change of such an object.
func (o others) spare(it *Item, rollback bool) {
	undoes := rollback && it.Change.IsChange()
	if !it.Removal && !undoes || len(it.Change.Ops) == 0 {
		return
	}
	c, claim := &it.Change, it.Object()
	object := fmt.Sprintf("the %s %s", claim.Kind, claim.ID)
	name := o.declarer(claimKey{it.Lane, claim.Kind, claim.ID})
	why := fmt.Sprintf("the configuration %q also declares it", name)
	switch {
	case name == "":
		if removes := it.Removal || c.Action == plan.Delete; removes && o.damaged[it.Lane] && !claim.Shared {
			c.Effects = append(c.Effects, removesBesideDamage.On(object,
				"a configuration whose ledger is damaged may also declare it",
				"Restore that ledger, or remove it if its configuration is gone."))
		}
	case undoes:
		c.Effects = append(c.Effects, undoesShared.On(object, why,
			"To undo only the other changes, restore the previous configuration, and apply."))
	case it.Entry.Group == "":
		it.Spec = forget{it.Entry.Claim, why + ", so it stays"}
		it.Change = it.Spec.Diff(plan.Input{})
	default:
		c.Effects = append(c.Effects, removesSharedMember.On(object, why+", and loses it",
			"Declare it in one configuration only."))
	}
}
