package proxy

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Routes change after all apps. Until then, a route whose port is gone leads nowhere, or to the port in its position.

const inTwoRuns = "Use two runs: first move or remove the routes, and keep all ports with their names. Then change " +
	"the ports."

// backendsOf returns the back ends that an app has in a table, by an address of their route.
func backendsOf(t table.Table, id string) map[string]table.Backend {
	found := map[string]table.Backend{}
	for _, r := range t {
		b, has := providers.First(r.Backends, func(b table.Backend) bool { return app.ClaimID(b) == id })
		if has && r.Addresses() != nil {
			found[r.Addresses()[0]] = b
		}
	}
	return found
}

var (
	portGone = plan.Rule{Kind: plan.Closes,
		When: "An update removes the port of a route that stays. The route answers 503 until all apps are " +
			"deployed."}
	wrongPort = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "An update removes the port of a route, and until all apps are deployed the route leads to " +
			"another port in that position, or a less protected route leads to its new port.",
		Unchecked: "a port that keeps its name and gets another number, except on Swarm"}
)

// renumbered returns what an update of an app does to the addresses that it keeps, while their ports change.
func (f *forecast) renumbered(c appChange) (out []plan.Effect) {
	if c.Change.Action != plan.Update {
		return nil
	}
	before, after := backendsOf(f.before.table, c.App.ID()), backendsOf(f.after.table, c.App.ID())
	addresses := slices.Sorted(maps.Keys(before))
	for _, address := range addresses {
		next, stays := after[address]
		names := next.Ports
		if names == nil {
			names = []string{next.Port}
		}
		updated := feed.App{Ports: providers.Map(names, func(name string) feed.Port { return feed.Port{Name: name} })}
		at := before[address].PortIn(updated)
		if !stays || at == next.Index || slices.Contains(names, before[address].Port) {
			continue
		}
		bypasses := func(other string) bool {
			return before[other].PortIn(updated) == next.Index && f.after.at(address).beyond(f.before.at(other)) != nil
		}
		object := f.before.spell(address)
		until := "until all apps are deployed, because its port " + before[address].Port + " is gone"
		e := portGone.On(object, until, inTwoRuns)
		if at >= 0 && at < len(names) {
			e = wrongPort.On(object, "it leads to the port "+names[at]+" "+until, inTwoRuns)
		} else if other, found := providers.First(addresses, bypasses); found {
			e = wrongPort.On(object, "it closes, and "+f.before.spell(other)+" leads to its new port "+until, inTwoRuns)
		}
		out = append(out, e)
	}
	return out
}
