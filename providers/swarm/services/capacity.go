package services

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
)

// eligible returns the nodes that take new tasks of a spec.
func eligible(spec object, nodes map[string]node) (out []node) {
	conditions := as[[]string](get(spec, template+"Placement.Constraints"))
	for _, n := range nodes {
		traits := swarm.Traits{ID: n.ID, Address: n.Address(), Role: n.Spec.Role, Labels: n.Spec.Labels,
			Description: n.Description}
		if n.Status.State == "ready" && n.Spec.Availability == "active" && traits.Meet(conditions) {
			out = append(out, n)
		}
	}
	return out
}

// hostsOf returns the names of the declared ones among some nodes.
func (p Platform) hostsOf(nodes []node) (hosts []string) {
	for _, declared := range p.swarm.Nodes {
		if slices.ContainsFunc(nodes, func(n node) bool { return n.Address() == declared.Address }) {
			hosts = append(hosts, declared.Name)
		}
	}
	return hosts
}

var _ app.Placer = App{}

// Hosts implements app.Placer. While the swarm doesn't answer, all declared nodes count.
func (a App) Hosts(q *plan.Inquiry, lane string) []string {
	v, err := a.view(q.Known[lane], a.everything())
	if err != nil {
		return providers.Map(a.swarm.Nodes, func(n swarm.Node) string { return n.Name })
	}
	return a.hostsOf(eligible(a.spec(), v.nodes))
}

// Capacity implements app.App.
func (a App) Capacity(in plan.Input, s app.State) (c app.Capacity) {
	v, _ := a.view(in.Facts, a.everything())
	want, missing := a.resolved(in.Facts, v)
	scales := len(s.Deltas) == 1 && s.Deltas[0].Field == "instances" && !s.Replaces
	if s.Exists && (scales || s.Restarts) {
		want, missing = v.Spec, ""
	}
	c.Least, c.Accepted = min(s.Running, s.Wanted), s.Wanted == 0 || a.acceptsGaps
	swarmChanges := slices.Contains(in.Earlier, a.swarm.Ready)
	if s.Unread == "" {
		c.Effects = a.effects(in, s, v, want)
		c.Finders = append(a.unnamedVolumes(s, v), a.secondWriters(in, s, v, want)...)
		c.Finders = append(c.Finders, a.swarm.ExistingVolumes(in.Facts, v.update(s, want)),
			a.listeners(in.Facts, s, v, want))
		c.Finders = append(c.Finders, naming{a, in.Facts, v.Spec, want}, a.swarm.DivertedRoutes(v.update(s, want)))
		c.Finders = slices.Concat(c.Finders, a.reruns(s, v), a.unusableNetworks(in.Facts, v.Spec, want))
		if swarmChanges {
			c.Finders = append(c.Finders, a.swarm.LostNodes(in.Facts, v.update(s, want)))
		}
	}
	c.NoHealthCheck = !hasHealthCheck(want)
	startsFirst := s.Replaces && text(want, updateOrder) == "start-first"
	if s.Replaces && !startsFirst {
		c.Least = max(0, c.Least-cmp.Or(int(amount(want, "UpdateConfig.Parallelism")), c.Least))
	}
	if startsFirst && s.Running > 0 && len(fixedPorts(want, "host")) == 0 {
		c.Effects = append(c.Effects, a.contestedPorts(v.Spec, want)...)
	}
	isGlobal := get(want, global) != nil
	switch c.Impossible = a.withoutIPVS(in, want); {
	case c.Impossible != "":
	case s.Unread != "":
		c.Unchecked = "the swarm doesn't answer"
	case !s.Exists && a.twin(in.Facts) != "":
		c.Impossible = fmt.Sprintf("Swarm ignores the case of names, and has the service %s. Use another name.",
			a.twin(in.Facts))
	case missing != "":
		c.Impossible = fmt.Sprintf("The swarm has no %s. Declare it in %s.", missing, a.swarm.Name)
	case s.Exists && isGlobal != (get(v.Spec, global) != nil):
		c.Impossible = "Swarm can't switch a service between global and a number of instances. " +
			"Also change name: apply then removes the old service when the new one is healthy, unless it was adopted."
	case s.Exists && isGlobal && s.Wanted != s.Instances:
		c.Impossible = "A global app has one task on each node, so it can't be scaled. Change its constraints."
	case s.Exists && !s.Replaces && s.Wanted <= s.Instances:
	default:
		c.Impossible = a.unplaceable(in, v, want, s.Wanted, startsFirst && s.Running > 0)
		if c.Impossible != "" && swarmChanges {
			c.Impossible, c.Unchecked = "", "they don't fit now, but this plan changes the swarm first"
		} else if rival := a.sharesPort(in, v, want); rival != "" && swarmChanges {
			c.Unchecked = "this plan changes the swarm first, which may move " + rival + " with the same host port"
		}
	}
	return c
}

// sharesPort returns another service that has one of the host ports of a spec; "" for none.
func (a App) sharesPort(in plan.Input, v view, want object) string {
	services, _ := a.neighbours(in)
	wanted := func(p daemon.Port) bool { return slices.Contains(hostPorts(want), p) }
	other, _ := providers.First(services, func(x service) bool {
		return x.ID != v.ID && slices.ContainsFunc(hostPorts(x.Spec), wanted)
	})
	return other.name()
}

// twin returns the service whose name differs from the app's at most in case; "" for none.
func (a App) twin(f plan.Facts) string {
	services, _ := read[[]service](a.Platform, f, a.everything().services) // Compare reports the error
	other, _ := providers.First(services, func(x service) bool { return strings.EqualFold(x.name(), a.name) })
	return other.name()
}

func hasHealthCheck(spec object) bool {
	return get(spec, health+"Test") != nil && !onlyAwaitsFiles(spec)
}

// withoutIPVS says what to declare instead of settings that need IPVS, if a node lacks it.
func (a App) withoutIPVS(in plan.Input, want object) string {
	var lacking []string
	for _, n := range a.swarm.Nodes {
		if swarm.LacksIPVS(in.Lanes[n.Name]) {
			lacking = append(lacking, n.Name)
		}
	}
	ingress := slices.ContainsFunc(items(want, ports), func(p object) bool { return p["PublishMode"] != "host" })
	joins := slices.ContainsFunc(items(want, networks), func(n object) bool {
		return needsDeclaration(text(n, "Target"))
	})
	const problem = "The kernel of %s has no IPVS, so %s would refuse connections while the tasks look healthy. " +
		"Install the module ip_vs, or set %s."
	switch hosts := strings.Join(lacking, ", "); {
	case hosts == "":
	case ingress:
		return fmt.Sprintf(problem, hosts, "ingress ports", `publish_mode = "host" and serve the app through a route`)
	case joins && text(want, "EndpointSpec.Mode") != "dnsrr":
		return fmt.Sprintf(problem, hosts, "its virtual IP", `endpoint_mode = "dnsrr"`)
	}
	return ""
}

// withoutProbe returns a note for each node that may get tasks which need the probe, and isn't declared.
func (a App) withoutProbe(v view, want object) (notes []string) {
	if !has(want, mounts, "Source", probePath) {
		return nil
	}
	for _, n := range eligible(want, v.nodes) {
		if !slices.ContainsFunc(a.swarm.Nodes, func(x swarm.Node) bool { return x.Address == n.Address() }) {
			notes = append(notes, fmt.Sprintf("tasks can't start on %s: only declared nodes get the program for "+
				"health checks; declare the node, or exclude it with a constraint", n.Description.Hostname))
		}
	}
	return providers.SortedSet(notes)
}

// neighbours returns the services and tasks that exist when the app starts. An app that must not run twice starts
// after the end of the one that it replaces.
func (a App) neighbours(in plan.Input) ([]service, []task) {
	services, _ := read[[]service](a.Platform, in.Facts, a.everything().services) // Compare reports the errors
	tasks, _ := read[[]task](a.Platform, in.Facts, a.everything().tasks)
	old, found := providers.First(services, func(x service) bool {
		return a.exclusive && x.name() != a.name && x.precedes(in)
	})
	if !found {
		return services, tasks
	}
	return providers.Filter(services, func(x service) bool { return x.ID != old.ID }),
		providers.Filter(tasks, func(t task) bool { return t.ServiceID != old.ID })
}

// precedes reports whether the app with this input replaces the service.
func (x service) precedes(in plan.Input) bool { return slices.ContainsFunc(in.Predecessors, x.is) }

func (x service) is(c plan.Orphan) bool { return c.Data[nameKey] == x.name() }

// unplaceable says why the nodes can't run this many tasks of a spec, "" if they can. spare says that a
// new task must also fit beside the old ones.
func (a App) unplaceable(in plan.Input, v view, want object, tasks int, spare bool) string {
	services, all := a.neighbours(in)
	holders := map[string]bool{} // ids of the services that have one of its fixed ports
	for _, p := range fixedPorts(want, "host", "ingress") {
		for _, s := range services {
			at := slices.IndexFunc(s.Endpoint.Ports, func(x relay.Port) bool {
				return x.PublishedPort == p.PublishedPort && x.Protocol == cmp.Or(p.Protocol, "tcp")
			})
			if at >= 0 && s.ID != v.ID && (p.PublishMode != "host" || s.Endpoint.Ports[at].PublishMode != "host") {
				return fmt.Sprintf("The service %s has the port %d. Use another one.", s.name(), p.PublishedPort)
			}
			holders[s.ID] = holders[s.ID] || at >= 0 && p.PublishMode == "host"
		}
	}
	others, present := map[string][]task{}, map[string][]task{}
	for _, t := range all {
		if t.DesiredState != "remove" {
			if present[t.NodeID] = append(present[t.NodeID], t); t.ServiceID != v.ID {
				others[t.NodeID] = append(others[t.NodeID], t)
			}
		}
	}
	nodes, fit, beside, limits := eligible(want, v.nodes), 0, 0, []string(nil)
	for _, n := range nodes {
		room, limit := n.room(want, v.ID, others[n.ID], holders)
		if get(want, global) != nil {
			room, tasks = min(room, 1), len(nodes)
		}
		more, _ := n.room(want, v.ID, present[n.ID], holders)
		fit, beside, limits = fit+room, beside+more, append(limits, limit)
	}
	limit := strings.Join(providers.SortedSet(limits), " and ")
	switch {
	case tasks == 0:
	case len(nodes) == 0:
		return "No active node meets the app's constraints. Change them, or the labels of the nodes."
	case fit < tasks && slices.ContainsFunc(services, func(x service) bool { return holders[x.ID] && x.precedes(in) }):
		return "The app that it replaces still has its fixed port. Set overlap = false to stop that first, or use " +
			"another port."
	case fit < tasks:
		return fmt.Sprintf("The nodes have room for %d of the app's %s, because of %s. Ask for less, or add nodes.",
			fit, providers.Count(tasks, "task"), limit)
	case spare && beside == 0:
		return fmt.Sprintf("No new task fits beside the old ones, because of %s, so the update would never end. "+
			`Set update_order = "stop-first" in swarm { … }, or add a node.`, limit)
	}
	return ""
}

// room returns how many tasks of a service fit on the node beside some tasks, and what limits that.
func (n node) room(want object, id string, tasks []task, holders map[string]bool) (room int, limit string) {
	room = math.MaxInt16
	bound := func(what string, need, have float64, uses func(task) float64) {
		for _, t := range tasks {
			have -= uses(t)
		}
		if need > 0 && have/need < float64(room) {
			room, limit = max(0, int(have/need)), what
		}
	}
	one := func(is bool) float64 { return map[bool]float64{true: 1}[is] }
	reserves := func(field string) func(task) float64 {
		return func(t task) float64 { return amount(t.Spec, "Resources.Reservations."+field) }
	}
	total, most := n.Description.Resources, amount(want, maxPerNode)
	bound("cpus", amount(want, reserved+"NanoCPUs"), total.NanoCPUs, reserves("NanoCPUs"))
	bound("memory", amount(want, reserved+"MemoryBytes"), total.MemoryBytes, reserves("MemoryBytes"))
	bound("max_per_node", one(most > 0), most, func(t task) float64 { return one(t.ServiceID == id) })
	bound("its fixed port", one(len(fixedPorts(want, "host")) > 0), 1, func(t task) float64 {
		return one(holders[t.ServiceID])
	})
	return room, limit
}
