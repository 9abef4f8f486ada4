package kubernetes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// Network policies and Routes name the ports of pods directly. This file finds those that a change of a port leaves
// behind, even if the Service follows it.

// podPort is a port that a container declares.
type podPort struct {
	name, protocol string
	number         int
}

func podPorts(workload kube.Object) (ports []podPort) {
	for _, c := range containers(podOf(workload)) {
		for _, p := range c.Items("ports") {
			ports = append(ports, podPort{p.Text("name"), cmp.Or(p.Text("protocol"), "TCP"), p.Int("containerPort")})
		}
	}
	return ports
}

type portChange struct{ before, after podPort }

// changedPorts pairs each port that goes with the new one of its name or number, or with its only replacement.
func changedPorts(old, next kube.Object) (changes []portChange) {
	before, after := podPorts(old), podPorts(next)
	gone := providers.Filter(before, func(p podPort) bool { return !slices.Contains(after, p) })
	added := providers.Filter(after, func(p podPort) bool { return !slices.Contains(before, p) })
	if len(gone) == 1 && len(added) == 1 {
		return []portChange{{gone[0], added[0]}}
	}
	for _, was := range gone {
		will, found := providers.First(added, func(p podPort) bool { return p.name != "" && p.name == was.name })
		if !found {
			will, found = providers.First(added, func(p podPort) bool {
				return p.number == was.number && p.protocol == was.protocol
			})
		}
		if found {
			changes = append(changes, portChange{was, will})
		}
	}
	return changes
}

// at returns the peers that may reach one port.
func (t traffic) at(p podPort) traffic {
	peers := traffic{policies: t.policies}
	byName := kube.Object{"protocol": p.protocol, "port": p.name}
	byNumber := kube.Object{"protocol": p.protocol, "port": float64(p.number)}
	for _, g := range t.grants {
		if coversPort(g.port, byName) || coversPort(g.port, byNumber) {
			peers.grants = append(peers.grants, grant{peer: g.peer})
		}
	}
	return peers
}

var (
	portLosesClients = plan.Rule{Kind: plan.Closes, Needs: plan.AllowInUse,
		When: "A container's declared port gets a name or number for which its NetworkPolicies admit fewer " +
			"clients.",
		Unchecked: "the `egress` rules of clients"}
	portGetsClients = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When:      "A container's declared port gets a name or number for which its NetworkPolicies admit more clients.",
		Unchecked: "the `egress` rules of clients"}
)

// portTraffic returns the ports that gain or lose clients with their new name or number. before and after are policies.
func portTraffic(before, after []kube.Object, old, next kube.Object) (effects []plan.Effect) {
	for _, change := range changedPorts(old, next) {
		was, will := incoming.traffic(before, old).at(change.before), incoming.traffic(after, next).at(change.after)
		under := " incoming traffic under " + strings.Join(will.policies, ", ")
		object := port(change.after.number) + " of " + next.Title()
		const remedy = "Keep the name and number of the port, or first change the policies."
		if was.exceeds(will) {
			effects = append(effects, portLosesClients.On(object, "it loses"+under, remedy))
		}
		if will.exceeds(was) {
			effects = append(effects, portGetsClients.On(object, "it gets more"+under, remedy))
		}
	}
	return effects
}

// routePort is the field of a Route that selects endpoints. A number is a port of the pods, not of the Service.
const routePort = "spec.port.targetPort"

var routeLosesPort = plan.Rule{Kind: plan.Closes, Needs: plan.AllowInUse,
	When:      "A Route has a number as `targetPort`, and the endpoints of its Service lack that port after the change.",
	Unchecked: "Routes that the login can't list"}

// misrouted returns the Routes whose port number no endpoint has after a change of a Route, a Service or a workload.
func (p prospect) misrouted(old, next kube.Object) (effects []plan.Effect) {
	if !changesRoutePorts(old, next) {
		return nil
	}
	namespace := namespaceOf(next)
	routes, _ := p.then(Routes, namespace)
	for _, route := range routes {
		number := route.Int(routePort)
		if number == 0 {
			continue
		}
		before, _ := p.now(services, namespace)
		after, _ := p.then(services, namespace)
		for _, l := range backends(route) {
			ref := kube.Ref{Kind: services, Namespace: namespace, Name: l.name}
			service := withRef(after, ref)
			behind := ref == next.Ref() || podOf(next) != nil && p.leadsTo(service, next)
			affected := route.Ref() == next.Ref() || behind && p.forwards(p.now, withRef(before, ref), number)
			if affected && !p.forwards(p.then, service, number) {
				effects = append(effects, routeLosesPort.On(l.address,
					fmt.Sprintf("%s leads to the port %d, which the endpoints of %s lack",
						route.Title(), number, service.Title()),
					"Set the targetPort of the Route to the name of the Service's port."))
			}
		}
	}
	return distinct(effects)
}

// changesRoutePorts reports whether a change can affect the port of a Route. Other changes cost no query.
func changesRoutePorts(old, next kube.Object) bool {
	switch kindOf(next) {
	case routeKind:
		return old.Int(routePort) != next.Int(routePort) ||
			!slices.EqualFunc(backends(old), backends(next), link.sameTarget)
	case serviceKind:
		return !slices.EqualFunc(endpoints(old), endpoints(next), link.sameTarget)
	}
	return changedPorts(old, next) != nil
}

// forwards reports whether the endpoints of a Service may have a port. Without a selector, they may have any.
func (p prospect) forwards(list func(kube.Kind, string) ([]kube.Object, bool), service kube.Object, number int) bool {
	links := endpoints(service)
	return links == nil || slices.ContainsFunc(links[1:], func(l link) bool {
		if l.part == port(number) {
			return true
		}
		resolves := func(x podPort) bool { return port(x.name) == l.part && x.number == number }
		all, _ := workloads(list, l.namespace)
		return slices.ContainsFunc(all, func(o kube.Object) bool {
			return p.holds(l, o) && slices.ContainsFunc(podPorts(o), resolves)
		})
	})
}
