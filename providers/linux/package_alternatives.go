package linux

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// others asks for the alternatives of the package.
func (s Package) others() (qs []steps.Package) {
	for _, name := range s.Alternatives {
		if name != s.Name {
			qs = append(qs, steps.Package{Name: name})
		}
	}
	return qs
}

// replaceOthers makes an installation remove the installed alternatives first, once the new file is
// on the host. Their configuration stays and their services keep running: the resource of a service
// decides when it may stop.
func (s Package) replaceOthers(c *plan.Change, in plan.Input) {
	for _, q := range s.others() {
		have, _ := q.In(in.Facts)
		if have.Version == "" {
			continue
		}
		c.Action, c.Risk = plan.Update, s.risk()
		c.Why = append(c.Why, fmt.Sprintf("it replaces the package %s %s", q.Name, have.Version))
		c.Deltas = append([]plan.Delta{{Field: "name", Before: q.Name, After: s.Name}}, c.Deltas...)
		c.Notes = append(c.Notes,
			fmt.Sprintf("don't purge %s afterwards: that deletes files that %s uses", q.Name, s.Name))
		remove := []plan.Operation{steps.Uninstall{Names: []string{q.Name}, NoStop: true}}
		if have.Held {
			remove = slices.Insert(remove, 0, plan.Operation(steps.Hold{Name: q.Name}))
		}
		at := slices.IndexFunc(c.Ops, func(op plan.Operation) bool { _, is := op.(steps.Install); return is })
		c.Ops = slices.Insert(c.Ops, at, remove...)
	}
}
