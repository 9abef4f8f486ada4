package planner

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// claimed reports declared objects that another configuration owns. Often that is the same
// configuration under another name: a second checkout, named after its directory, has its own
// ledgers and locks, and would make everything again.
func (p *Plan) claimed(kept []*plan.Resource) diag.List {
	if len(p.Read.Others) == 0 {
		return nil
	}
	owner := map[claimKey]string{}
	var ds diag.List
	for _, lane := range slices.Sorted(maps.Keys(p.Read.Others)) {
		others, err := ledger.ParseAll(p.Read.Others[lane])
		if err != nil {
			ds = append(ds, diag.Warnf(diag.Range{}, "Ledger of another configuration is damaged",
				"It is unknown whether another configuration owns resources on %s that this one declares: %v.",
				lane, err)...)
		}
		for _, l := range others {
			for _, e := range l.Owned {
				if l.Name != p.Name && (!e.Adopted || e.Group != "") { // both may have found a package, but not a daemon
					owner[claimKey{lane, e.Kind, e.ID}] = l.Name
				}
			}
		}
	}
	things := map[string][]string{}
	var names []string
	for _, r := range kept {
		c := r.Spec.Claim()
		name := owner[claimKey{r.Lane, c.Kind, c.ID}]
		if name == "" || c.IsZero() {
			continue
		}
		if things[name] == nil {
			names = append(names, name)
		}
		things[name] = append(things[name], fmt.Sprintf("the %s %s on %s", c.Kind, c.ID, r.Where()))
	}
	slices.Sort(names)
	for _, name := range names {
		d := diag.Diagnostic{Severity: diag.Warning, Summary: "Owned by another configuration",
			Detail: fmt.Sprintf("The configuration %q owns resources that this one also declares: %s. "+
				"Each run of one would undo the other. If %[1]q is a former name of this configuration, keep using "+
				"it: a new name doesn't take over what was made under the old one. "+
				"Otherwise declare each thing in one configuration only.", name, diag.Listed(things[name], 5))}
		if p.declared.Unnamed {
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
