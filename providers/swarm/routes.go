package swarm

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// A proxy finds the port of a route by its name, or else by its index. So a route that outlives its port closes,
// or leads to a port that the route doesn't know; see table.Backend.PortIn. It also follows a name to another number.

var proxyTable = steps.File{Path: table.ConfigDir + "/" + table.TableFile, Content: 16 << 20}

// targets returns census.Workload.Targets.
func (s ServiceSpec) targets() []census.Target {
	list := []census.Target{}
	for _, p := range relay.Named(s.TaskTemplate.ContainerSpec.Labels, s.EndpointSpec.Ports) {
		target := census.Target{Name: p.Name}
		if p.Protocol == "" || p.Protocol == "tcp" {
			target.Port = p.TargetPort
		}
		list = append(list, target)
	}
	return list
}

// targetOf returns the port that a proxy chooses for a back end. Its number is 0 if there is none.
func targetOf(b table.Backend, targets []census.Target) census.Target {
	var a feed.App
	for _, t := range targets {
		a.Ports = append(a.Ports, feed.Port{Name: t.Name})
	}
	if i := b.PortIn(a); i >= 0 && i < len(targets) {
		return targets[i]
	}
	return census.Target{}
}

// DivertedRoutes finds the routes that lead to another port after an update, until the proxies get their new routes.
func (s *Swarm) DivertedRoutes(u Update) plan.Guard {
	return diversion{swarm: s, service: u.From.Name, from: u.From.targets(), to: u.To.targets()}
}

// diversion compares the ports that the present routes reach before and after a change of a service.
type diversion struct {
	swarm    *Swarm
	service  string // "" for a new one
	from, to []census.Target
	restores bool
	reverts  bool // a restore or a rollback, whose ports aren't the declared ones
}

// Effects implements plan.Guard.
func (d diversion) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	if d.service == "" || slices.Equal(d.from, d.to) {
		return nil
	}
	declared := app.Routes(q.Declared)
	d.reverts = d.restores || q.Rollback
	named := map[string]bool{}
	for _, host := range d.swarm.Proxies {
		f, _ := q.AskBeyond(host, proxyTable)
		file, _ := proxyTable.In(f)
		var routes table.Table
		_ = json.Unmarshal(file.Content, &routes) // a proxy that is new or down must not block the plan
		for _, r := range routes {
			for _, b := range r.Backends {
				if e, found := d.effect(declared, r, b); found && !named[e.Name()] {
					effects, named[e.Name()] = append(effects, e), true
				}
			}
		}
	}
	return effects
}

var routeDiverted = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "An update or a restore renames, renumbers or removes a port, so that a proxy's present route leads to " +
		"another port of the container.",
	Unless: "None if the port is new, and may only be the old one with another name and number."}

var routeHasGap = plan.Rule{Kind: plan.Closes,
	When: "A route's port gets a new name and a new number in one run, so the route closes until a new task is " +
		"healthy."}

var routeLosesPort = plan.Rule{Kind: plan.Closes,
	When: "A backup lacks the app or the port of a route, which closes until the next apply."}

func (d diversion) effect(declared []app.Routed, r table.Route, b table.Backend) (e plan.Effect, found bool) {
	if b.Platform != d.swarm.Name || b.App != d.service {
		return e, false
	}
	before, after := targetOf(b, d.from), targetOf(b, d.to)
	// Ports without a declared number get one by their position, so names count before numbers.
	known := slices.ContainsFunc(d.from, func(t census.Target) bool { return t.Name != "" && t.Name == after.Name })
	taken := slices.ContainsFunc(d.from, func(t census.Target) bool { return t.Port == after.Port })
	bypasses := !d.reverts && d.bypasses(declared, r, b)
	e = routeDiverted.On(fmt.Sprintf("container port %d of %s through %s", after.Port, d.service, routeName(r)),
		"no port has the name "+b.Port+" any more, so the proxy uses the one in its position",
		"First remove that route or move it to another port, keep all ports, and apply.")
	switch {
	case after.Name != "" && after.Name == b.Port:
		e.Detail = "the name " + b.Port + " moves to this port before the route changes"
		e.Remedy = "Use two runs: protect the route first, or give the ports names that the app doesn't have yet."
		moves := before.Port != 0 && after.Port != 0 && after.Port != before.Port
		chosen := !automatic(before, d.from) || !automatic(after, d.to)
		if d.restores {
			e.Detail = fmt.Sprintf("the name %s goes back to it from container port %d", b.Port, before.Port)
			e.Remedy = "First remove or protect that route, and apply."
			return e, moves && chosen
		}
		return e, moves && (bypasses || taken && chosen && (d.reverts || !d.intended(declared, r, b)))
	case after == before, after.Port == before.Port && !known:
		return e, false
	case d.intended(declared, r, b):
		gap := routeHasGap.On(routeName(r)+" to "+d.service,
			"until a new task is healthy, because old tasks have neither the name nor the number of its port. "+
				"To avoid that, change one in each run", "")
		return gap, !known && before.Name != ""
	case after.Port == 0: // in an apply, the proxy names the routes that close
		return routeLosesPort.On(routeName(r)+" to "+d.service,
			"until the next apply, because the backup lacks that app or its port "+b.Port, ""), d.restores
	}
	// A port that the service doesn't have yet may be the same one, with a new name and a new number.
	if !known && !taken && !bypasses {
		e.Detail = "possibly, because " + e.Detail
		return e.Waived(), true
	}
	return e, true
}

// automatic reports whether the number of a port may come from its position; see app.PortNumbers.
func automatic(t census.Target, all []census.Target) bool {
	return t.Port >= app.FirstPort && t.Port < app.FirstPort+len(all)
}

// routesTo returns the declared routes of the port that a back end reaches after the change.
func (d diversion) routesTo(declared []app.Routed, b table.Backend) []app.Routed {
	leadsThere := func(o table.Backend) bool { return o.String() == b.String() && o.Port == targetOf(b, d.to).Name }
	return slices.DeleteFunc(slices.Clone(declared), func(x app.Routed) bool {
		return !slices.ContainsFunc(x.Backends, leadsThere)
	})
}

// bypasses reports whether a route reaches a port whose declared routes all admit fewer clients.
func (d diversion) bypasses(declared []app.Routed, r table.Route, b table.Backend) bool {
	routes := d.routesTo(declared, b)
	return len(routes) > 0 && !slices.ContainsFunc(routes, func(x app.Routed) bool {
		refuses := func(network string) bool { return !table.Admits(x.Allow, network) }
		narrower := len(x.Allow) > 0 && (len(r.Allow) == 0 || slices.ContainsFunc(r.Allow, refuses))
		return !narrower && (len(x.Login) == 0 || len(r.Login) > 0)
	})
}

// intended reports whether the configuration moves a route to the port that it is diverted to, with equal protections.
func (d diversion) intended(declared []app.Routed, r table.Route, b table.Backend) bool {
	return slices.ContainsFunc(d.routesTo(declared, b), func(x app.Routed) bool {
		return routeName(x.Route) == routeName(r) && slices.Equal(x.Login, r.Login) && slices.Equal(x.Allow, r.Allow)
	})
}

func routeName(r table.Route) string {
	if len(r.Hosts) == 0 {
		return fmt.Sprint("the route on port ", r.Listen)
	}
	return "the route " + r.Hosts[0] + strings.Join(r.Paths, ", ")
}

// revertedPorts finds the routes that a restore closes or diverts. Proxies keep their routes in a restore.
func (c comparison) revertedPorts() (effects []plan.Effect) {
	now := map[string][]census.Target{}
	for _, x := range c.now.services {
		now[x.Spec.Name] = x.Spec.targets()
	}
	compare := func(name string, then []census.Target) {
		d := diversion{swarm: c.Swarm, service: name, from: now[name], to: then, restores: true}
		effects = append(effects, d.Effects(c.q, c.lane)...)
	}
	for _, w := range c.backup {
		if w.Targets != nil {
			compare(w.Name, w.Targets)
		}
		delete(now, w.Name)
	}
	for _, newer := range slices.Sorted(maps.Keys(now)) {
		compare(newer, nil)
	}
	return effects
}
