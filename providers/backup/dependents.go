package backup

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

// dependents are the units of one host that stop with the services of a restore.
type dependents struct {
	active steps.Output
	// record has their names until they are started, because a killed run leaves them stopped.
	record steps.File
}

// resume returns the steps that record the dependents of a host's services, and start them after all of these.
// An earlier start would start the services too.
func (r Restore) resume(configuration string, services []*plan.Resource) []*plan.Resource {
	var names, keys []string
	for _, res := range services {
		names = append(names, res.Spec.(daemon.Service).Name)
		keys = append(keys, res.Key())
	}
	d := dependents{
		active: daemon.Dependents(names...),
		record: steps.File{Path: own(configuration, "restore-dependents"), Content: 1 << 20},
	}
	queries := []plan.Query{d.active, d.record}
	seq := r.sequence(configuration, services[0], "dependents")
	seq.add("dependents", step{queries: queries, optional: true, change: d.note}, unpacked).Group = ""
	seq.add("resume", step{queries: queries, optional: true, change: d.start}, "", keys...).Group = ""
	return seq.list
}

func (d dependents) units(f plan.Facts) []string {
	active, _ := d.active.In(f)
	recorded, _ := d.record.In(f)
	return providers.SortedSet(slices.Concat(strings.Fields(active.String()), strings.Fields(string(recorded.Content))))
}

var (
	dependentUnitStops = plan.Rule{Kind: plan.Stops,
		When: "A unit of systemd requires a restored daemon."}
	dependentUnitStarts = plan.Rule{Kind: plan.Starts,
		When: "A unit has stopped with a restored daemon; the restore starts it without waiting for it."}
)

func (d dependents) effects(f plan.Facts, rule plan.Rule) []plan.Effect {
	return providers.Map(d.units(f), func(unit string) plan.Effect {
		return rule.On("the unit "+unit, "", "")
	})
}

func (d dependents) note(f plan.Facts) plan.Change {
	write := steps.WriteFile{Path: d.record.Path, Content: []byte(strings.Join(d.units(f), "\n")), Mode: 0o600}
	return plan.Change{Ops: []plan.Operation{write}, Effects: d.effects(f, dependentUnitStops),
		Why: []string{"other units require a daemon that stops"}}
}

// start doesn't wait: the failure of somebody else's unit is no reason to restore again.
func (d dependents) start(f plan.Facts) plan.Change {
	c := plan.Change{Effects: d.effects(f, dependentUnitStarts), Why: []string{"they ran before the restore"}}
	for _, unit := range d.units(f) {
		const noSuchUnit = 5
		c.Ops = append(c.Ops, steps.Command{Label: "start " + unit, OK: []int{0, noSuchUnit},
			Script: "systemctl start --no-block -- " + steps.Quote(unit)})
	}
	c.Ops = append(c.Ops, steps.Remove{Path: d.record.Path})
	return c
}
