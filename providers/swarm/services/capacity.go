package services

import (
	"cmp"
	"fmt"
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
	u := v.update(s, want)
	u.AfterNodes = slices.Contains(in.Earlier, a.swarm.Ready)
	if s.Unread == "" {
		change := transition{a, v.Spec, want, u}
		c.Effects, c.Transition = a.effects(in, s, v, want), change
		c.Guards = append(a.unnamedVolumes(s, v),
			deployment{a.swarm.Deployment(in.Facts, u, a.writers(in, v, u)), a.swarm},
			a.listeners(in.Facts, s, v, want), naming{change, in.Facts},
			a.swarm.DivertedRoutes(u))
		c.Guards = slices.Concat(c.Guards, a.reruns(s, v), a.unusableNetworks(in.Facts, v.Spec, want))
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
		c.Impossible = a.unplaceable(in, u, want, startsFirst && s.Running > 0)
		if c.Impossible != "" && u.AfterNodes {
			c.Impossible, c.Unchecked = "", "they don't fit now, but this plan changes the swarm first"
		} else if rivals := a.portHolders(in, want); rivals != nil && u.AfterNodes {
			c.Unchecked = "this plan changes the swarm first, which may move " + rivals[0].name() +
				" with the same host port"
		}
	}
	return c
}

// portHolders returns the other services that have one of the host ports of a spec.
func (a App) portHolders(in plan.Input, want object) []service {
	others, _ := a.neighbours(in)
	wanted := func(p daemon.Port) bool { return slices.Contains(hostPorts(want), p) }
	return providers.Filter(others, func(x service) bool { return slices.ContainsFunc(hostPorts(x.Spec), wanted) })
}

// twin returns the service whose name differs from the app's at most in case; "" for none.
func (a App) twin(f plan.Facts) string {
	services, _ := swarm.Shared[[]service](f, a.everything().services) // Compare reports the error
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

// neighbours returns the other services that exist when the app starts. An app that must not run twice starts after
// the end of the one that it replaces, which ending names.
func (a App) neighbours(in plan.Input) (others []service, ending string) {
	services, _ := swarm.Shared[[]service](in.Facts, a.everything().services) // Compare reports the error
	others = providers.Filter(services, func(x service) bool { return x.name() != a.name })
	old, _ := providers.First(others, func(x service) bool { return a.exclusive && x.precedes(in) })
	return providers.Filter(others, func(x service) bool { return x.ID != old.ID }), old.name()
}

// precedes reports whether the app with this input replaces the service.
func (x service) precedes(in plan.Input) bool { return slices.ContainsFunc(in.Predecessors, x.is) }

func (x service) is(c plan.Orphan) bool { return c.Data[nameKey] == x.name() }

// unplaceable says why the nodes can't run the tasks of an update to a spec, "" if they can. spare says that a new
// task must also fit beside the old ones.
func (a App) unplaceable(in plan.Input, u swarm.Update, want object, spare bool) string {
	others, ending := a.neighbours(in)
	if conflict := portConflict(want, others); conflict != "" {
		return conflict
	}
	room := a.swarm.Room(in.Facts, u, ending)
	lacksRoom := room.All.Room < room.All.Moving
	precedes := func(x service) bool { return x.precedes(in) }
	switch {
	case u.Tasks == 0 && room.All.Moving == 0:
	case room.Admitted == 0:
		return "No active node meets the app's constraints. Change them, or the labels of the nodes."
	case room.Suited == 0:
		return "The nodes that meet its constraints lack the app's platform, or a plugin for its volumes, networks " +
			"or logs. Install the plugin, or change these settings."
	case lacksRoom && slices.ContainsFunc(a.portHolders(in, want), precedes):
		return "The app that it replaces still has its fixed port. Set overlap = false to stop that first, or use " +
			"another port."
	case lacksRoom:
		return fmt.Sprintf("The nodes have room for %d of the app's %s, because of %s. Ask for less, or add nodes.",
			room.All.Room, providers.Count(room.All.Moving, "task"), strings.Join(room.All.Scarce, " and "))
	case spare && room.Spare.Room == 0:
		return fmt.Sprintf("No new task fits beside the old ones, because of %s, so the update would never end. "+
			`Set update_order = "stop-first" in swarm { … }, or add a node.`,
			strings.Join(room.Spare.Scarce, " and "))
	}
	return ""
}

// portConflict names a service that has a fixed port of a spec, if that is an ingress port of either; "" for none.
func portConflict(want object, others []service) string {
	for _, p := range fixedPorts(want, "host", "ingress") {
		conflicts := func(x relay.Port) bool {
			same := x.PublishedPort == p.PublishedPort && x.Protocol == cmp.Or(p.Protocol, "tcp")
			return same && (p.PublishMode != "host" || x.PublishMode != "host")
		}
		for _, s := range others {
			if slices.ContainsFunc(s.Endpoint.Ports, conflicts) {
				return fmt.Sprintf("The service %s has the port %d. Use another one.", s.name(), p.PublishedPort)
			}
		}
	}
	return ""
}
