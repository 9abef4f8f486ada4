package proxy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Marathon gives each port without a service port one of its own choice, and a proxy serves it by its labels alone.

// unchosen stands for the number of such a port.
const unchosen = 65535

var chosenPortOpens = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "A proxy begins to serve a service port whose number Marathon has yet to choose, as in a move back " +
		"to Marathon.",
	Unless: "None unless all earlier addresses of the app's port had a login or networks that the service port " +
		"lacks."}

// chosenPorts names the service ports that a change opens, and whose numbers the plan can't know.
func (f *forecast) chosenPorts(c appChange) (out []plan.Effect) {
	chooses := f.declared.proxy != nil && slices.Contains(f.declared.numbering, c.App.Platform)
	known := c.Change.Action == plan.Create || slices.Contains(f.known, c.App.Platform)
	if !chooses || !known || c.Removed {
		return nil
	}
	a := f.after.apps[c.App.ID()]
	for i, p := range a.Ports {
		l := f.after.settings.ReadLabels(a.Labels, i, unchosen)
		if p.Service != 0 || l.Listen != unchosen || !f.after.settings.Selects(l) || l.Refusal() != nil {
			continue
		}
		b := table.Backend{Platform: a.Platform, App: a.Name, Index: i}
		port := access{Backends: []table.Backend{b}, Allow: l.Allow}
		e := chosenPortOpens.On("a service port of "+a.Name,
			fmt.Sprintf("to its port with the index %d; Marathon chooses the number", i),
			"Give the port a service port in the marathon block, and the same number as listen of its route.")
		if lacks := providers.SortedSet(slices.Concat(f.bypassedBy(f.after, port)...)); len(lacks) > 0 {
			e.Detail += "; unlike its routes, it lacks " + strings.Join(lacks, ", ")
		}
		before := f.bypassedBy(f.before, port)
		if before == nil || slices.ContainsFunc(before, func(lacks []string) bool { return lacks == nil }) {
			e = e.Waived()
		}
		out = append(out, e)
	}
	return out
}

// bypassedBy returns the protections that a port lacks, for each address that leads to its back end or a predecessor.
func (f *forecast) bypassedBy(s served, port access) (all [][]string) {
	for address, r := range s.owners {
		if f.samePort(access{Route: r}, port) && s.at(address).answers() {
			all = append(all, s.at(address).keepsOut(port))
		}
	}
	return all
}
