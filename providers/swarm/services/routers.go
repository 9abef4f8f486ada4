package services

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// This file names the routes that proxies without a block begin or cease to serve. The user has edited these labels,
// so that needs no consent.

// traefikRoutes names the routes that the labels of a spec ask Traefik for.
func traefikRoutes(spec object) (routes []string) {
	labels := traefikLabels(spec)
	if (table.Settings{}).ReadLabels(labels, 0, 0).DisabledBy != "" {
		return nil
	}
	for name, rule := range labels {
		if strings.HasSuffix(name, ".rule") {
			if strings.Contains(rule, "Header") || strings.Contains(rule, "Query") { // it may have a token
				rule = "in " + name
			}
			routes = append(routes, "the route "+rule+" of Traefik")
		}
	}
	if routes == nil && (labels["traefik.enable"] != "" || hasPortLabel(labels)) {
		return []string{"the default route of Traefik"}
	}
	return routes
}

func hasPortLabel(labels map[string]string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(labels)), func(name string) bool {
		return strings.HasSuffix(name, ".port")
	})
}

// labelRoutes names the routes of all proxies that read the labels of a spec.
func labelRoutes(spec object) []string {
	routes := traefikRoutes(spec)
	for _, p := range labelProxies {
		if served, _ := p.read(spec); served {
			routes = append(routes, "the routes of "+p.name)
		}
	}
	return providers.SortedSet(routes)
}

// unservedByTraefik says why Traefik may stop serving the rules that a service keeps; "" if it doesn't.
func unservedByTraefik(have, want object) string {
	before, after := traefikLabels(have), traefikLabels(want)
	network := cmp.Or(after["traefik.swarm.network"], after["traefik.docker.network"])
	switch {
	case before["traefik.enable"] != "" && after["traefik.enable"] == "":
		return "without traefik.enable, it needs exposedByDefault in Traefik"
	case hasPortLabel(before) && !hasPortLabel(after):
		return "no label tells Traefik the port"
	case has(have, networks, "Target", network) && !has(want, networks, "Target", network):
		return "its tasks leave the network " + network
	}
	return ""
}

var labelRouteOpens = plan.Rule{Kind: plan.Opens,
	When: "An app gains a rule of Traefik, or its first route of Caddy or Docker Flow Proxy."}

// routeEffects names the routes that a change closes and opens. have is nil for a new service.
func (a App) routeEffects(have, want object) []plan.Effect {
	effects, before := a.closedRoutes(have, want), labelRoutes(have)
	for _, route := range labelRoutes(want) {
		if !slices.Contains(before, route) {
			effects = append(effects, labelRouteOpens.On(route+" to "+a.name, "", ""))
		}
	}
	return effects
}

var labelRouteCloses = plan.Rule{Kind: plan.Closes,
	When: "An app loses a rule of Traefik, `traefik.enable`, its last label for a port, the network in " +
		"`traefik.docker.network`, or its last route of Caddy or Docker Flow Proxy.",
	Unchecked: "whether a router loses an entry point, or refers to a middleware that ends"}

// closedRoutes names the routes that stop answering. want is nil for a removal.
func (a App) closedRoutes(have, want object) (effects []plan.Effect) {
	for _, route := range labelRoutes(have) {
		e := labelRouteCloses.On(route+" to "+a.name, "", "")
		if slices.Contains(traefikRoutes(want), route) {
			e.Detail = unservedByTraefik(have, want)
		}
		if e.Detail != "" || !slices.Contains(labelRoutes(want), route) {
			effects = append(effects, e)
		}
	}
	return effects
}
