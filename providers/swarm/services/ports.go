package services

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
)

const onlyInternal = "Docker publishes no host port of a task that has only internal networks, so no route reaches it"

// isolated reports whether the tasks of a spec have only internal networks. An ingress port adds the ingress network.
func (a App) isolated(f plan.Facts, spec object) bool {
	external := func(n object) bool { return !a.swarm.IsInternal(f, text(n, "Target")) }
	ingress := func(p object) bool { return p["PublishMode"] != "host" }
	joined := items(spec, networks)
	return len(joined) > 0 && !slices.ContainsFunc(joined, external) &&
		!slices.ContainsFunc(items(spec, ports), ingress)
}

// portNames names the fixed ports of a spec. With picked, it also names those whose number Docker picks.
func portNames(spec object, picked bool) (names []string) {
	for _, p := range as[[]relay.Port](get(spec, ports)) {
		name := swarm.PortName(p)
		if (picked || p.PublishedPort != 0) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// namesPorts reports whether a proxy may serve a spec; see writer.proxied.
func namesPorts(spec object) bool { return member(spec, container+"Labels")[relay.PortsLabel] != nil }

var portPublished = plan.Rule{Kind: plan.Opens,
	When: "An app begins to publish a port."}

var portUnpublished = plan.Rule{Kind: plan.Drops,
	When: "An app that has only `internal` networks declares a new port or route. Docker publishes no host port of " +
		"such a task."}

// portEffects names the ports that a change closes and opens. have is nil for a new service.
func (a App) portEffects(f plan.Facts, have, want object) []plan.Effect {
	effects := slices.Concat(a.closedPorts(f, have, want), a.hostNetworkEffects(have, want), shadowEffects(have, want))
	was, will := a.isolated(f, have), a.isolated(f, want)
	for _, name := range portNames(want, have != nil || will) {
		switch added := !slices.Contains(portNames(have, true), name); {
		case slices.Contains(shadowed(want), name):
		case will && (added || was && namesPorts(want) && !namesPorts(have)):
			effects = append(effects, portUnpublished.On(name, onlyInternal, ""))
		case !will && (added || was || slices.Contains(shadowed(have), name)):
			effects = append(effects, portPublished.On(name, "", ""))
		}
	}
	return effects
}

// shadowed names the fixed host ports that Docker doesn't publish, because a later port has the same target
// (portBindings in daemon/cluster/executor/container/container.go).
func shadowed(spec object) (names []string) {
	type target struct {
		port     int
		protocol string
	}
	published := map[target]int{}
	for _, p := range slices.Backward(as[[]relay.Port](get(spec, ports))) {
		at := target{p.TargetPort, cmp.Or(p.Protocol, "tcp")}
		switch number, taken := published[at]; {
		case p.PublishMode != "host":
		case !taken:
			published[at] = p.PublishedPort
		case p.PublishedPort != 0 && p.PublishedPort != number:
			names = append(names, swarm.PortName(p))
		}
	}
	return names
}

var newPortShadowed = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When: "A new fixed port wouldn't answer, because Docker publishes only the last host port of each `container` " +
		"port."}

var portShadowed = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When: "A fixed port stops answering, because a later `port` block has the same `container` port."}

// shadowEffects names the ports that a change shadows.
func shadowEffects(have, want object) (effects []plan.Effect) {
	const (
		detail = "Docker publishes only the last host port of each port in the container"
		remedy = "Keep one port block for it, and add routes there; listen gives a route its own port."
	)
	for _, name := range shadowed(want) {
		switch {
		case slices.Contains(shadowed(have), name):
		case slices.Contains(portNames(have, false), name):
			effects = append(effects, portShadowed.On(name, detail, remedy))
		default:
			effects = append(effects, newPortShadowed.On(name, detail, remedy))
		}
	}
	return effects
}

var portRemoved = plan.Rule{Kind: plan.Closes,
	When: "An app no longer declares a published port."}

var portIsolated = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When: "An app keeps a port, but is left with only `internal` networks, so Docker no longer publishes it."}

// closedPorts names the ports that stop answering. That needs consent if want still declares the port.
func (a App) closedPorts(f plan.Facts, have, want object) (effects []plan.Effect) {
	if a.isolated(f, have) {
		return nil
	}
	isolated := a.isolated(f, want)
	for _, name := range portNames(have, want != nil) {
		switch {
		case !slices.Contains(portNames(want, true), name):
			effects = append(effects, portRemoved.On(name, "", ""))
		case isolated:
			effects = append(effects, portIsolated.On(name, onlyInternal,
				"Add a network that isn't internal, or remove the port."))
		}
	}
	return effects
}

var hostNetworkJoined = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When:   "An app joins the network `host`, where every port that a task listens on is open on its node.",
	Unless: "None for a new app."}

var hostNetworkLeft = plan.Rule{Kind: plan.Closes,
	When: "An app leaves the network `host`, so its undeclared ports close."}

// hostNetworkEffects names the ports that answer without being published, because tasks share their node's network.
func (a App) hostNetworkEffects(have, want object) []plan.Effect {
	undeclared := "every undeclared port of " + a.name
	e := hostNetworkJoined.On(undeclared, "in the network host, its tasks listen on the addresses of their nodes",
		"To open single ports, keep the networks and add port blocks.")
	switch was := has(have, networks, "Target", hostNetwork); {
	case was == has(want, networks, "Target", hostNetwork):
		return nil
	case was:
		e = hostNetworkLeft.On(undeclared, "its tasks leave the network host", "")
	case have == nil:
		e = e.Waived()
	}
	return []plan.Effect{e}
}

var oldTaskHoldsPort = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When: "An app without a `port` block updates `start-first` in the network `host`. The old task may hold the " +
		"port, and pass the new task's health check.",
	Unless: "None without `health`, or with `update_order`."}

// contestedPorts names the risk of an update that may start a task beside an old one in the network host. An app
// without a health check may listen nowhere, and one that sets update_order may share its ports.
func (a App) contestedPorts(have, want object) []plan.Effect {
	if !has(have, networks, "Target", hostNetwork) || !has(want, networks, "Target", hostNetwork) {
		return nil
	}
	e := oldTaskHoldsPort.On("any undeclared port of "+a.name,
		"an old task on the same node may hold the port, and answer the new task's health check",
		`Declare its ports, or set update_order = "stop-first".`)
	if !hasHealthCheck(want) || a.acceptsGaps {
		e = e.Waived()
	}
	return []plan.Effect{e}
}

// listeners finds the programs that have a new host port of an app. Swarm only knows the ports of services.
type listeners struct {
	hosts []string
	ports []daemon.Port
	// inHostNetwork: Docker doesn't reserve the ports, so a task starts although they are taken.
	inHostNetwork bool
	// runs: the service or its predecessor has tasks, which stop before the new ones fail.
	runs bool
}

// hostPorts returns the fixed TCP and UDP ports that the tasks of a spec have on their nodes.
func hostPorts(spec object) (ports []daemon.Port) {
	for _, p := range fixedPorts(spec, "host") {
		if p.Protocol != "sctp" {
			ports = append(ports, daemon.Port{Number: p.PublishedPort, UDP: p.Protocol == "udp"})
		}
	}
	return ports
}

// listeners leaves out the ports of services, including the app's own: Swarm avoids their nodes.
func (a App) listeners(f plan.Facts, s app.State, v view, want object) (l listeners) {
	if hostPorts(want) == nil {
		return l
	}
	l.inHostNetwork = has(want, networks, "Target", hostNetwork)
	l.runs = len(v.change().Nodes) > 0 || a.exclusive && s.Replacing
	services, _ := swarm.Shared[[]service](f, a.everything().services) // Compare reports the error
	l.ports = providers.Filter(hostPorts(want), func(p daemon.Port) bool {
		return !slices.ContainsFunc(services, func(x service) bool { return slices.Contains(hostPorts(x.Spec), p) })
	})
	candidates := eligible(want, v.nodes)
	if has(v.Spec, networks, "Target", hostNetwork) { // its own tasks may listen on undeclared ports
		candidates = providers.Filter(candidates, func(n node) bool { return !slices.Contains(v.change().Nodes, n.ID) })
	}
	l.hosts = a.hostsOf(candidates)
	return l
}

// Effects implements plan.Guard. A new app that can't start loses nothing, and the program may end in the same
// run, so that needs no consent.
func (l listeners) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	for _, host := range l.hosts {
		if l.inHostNetwork {
			effects = append(effects, daemon.TakenPorts(q, host, l.ports, "may answer for a task there")...)
			continue
		}
		for _, e := range daemon.TakenPorts(q, host, l.ports, "no task can start there until it ends") {
			if !l.runs {
				e = e.Waived()
			}
			effects = append(effects, e)
		}
	}
	return effects
}
