package app

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// limitedRoute is a route that admits only some networks.
type limitedRoute struct {
	app             plan.Addr
	hosts, networks []string
	ports           []int
}

// limitedRoutes returns those of route blocks and of labels.
func limitedRoutes(callees []Callee) (routes []limitedRoute) {
	for _, c := range callees {
		for i, p := range c.Ports {
			labels := table.Settings{}.ReadLabels(c.Labels, i, p.Service.V)
			routes = append(routes, limitedRoute{c.App, labels.Hosts, labels.Allow, []int{p.Service.V, labels.Listen}})
			for _, r := range p.Routes {
				for _, networks := range [][]string{r.Networks.V, labels.Allow} {
					routes = append(routes, limitedRoute{c.App, r.inTable().Hosts, networks, []int{r.Listen.V}})
				}
			}
		}
	}
	return providers.Filter(routes, func(r limitedRoute) bool { return len(r.networks) > 0 })
}

// isCalledIn reports whether a text has one of its host names or ports.
func (r limitedRoute) isCalledIn(t text) bool {
	return !hostLabel.MatchString(t.name) && t.hasAddress(func(host string, port int) bool {
		return slices.Contains(r.hosts, host) || port != 0 && slices.Contains(r.ports, port)
	})
}
