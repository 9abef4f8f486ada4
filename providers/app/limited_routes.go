package app

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// LimitedRoute is a route that admits only some networks.
type LimitedRoute struct {
	App             plan.Addr
	hosts, Networks []string
	ports           []int
}

// LimitedRoutes returns those of route blocks and of labels.
func LimitedRoutes(callees []Callee) (routes []LimitedRoute) {
	for _, c := range callees {
		for i, p := range c.Ports {
			labels := table.Settings{}.ReadLabels(c.Labels, i, p.Service.V)
			routes = append(routes, LimitedRoute{c.App, labels.Hosts, labels.Allow, []int{p.Service.V, labels.Listen}})
			for _, r := range p.Routes {
				for _, networks := range [][]string{r.Networks.V, labels.Allow} {
					routes = append(routes, LimitedRoute{c.App, r.inTable().Hosts, networks, []int{r.Listen.V}})
				}
			}
		}
	}
	return providers.Filter(routes, func(r LimitedRoute) bool { return len(r.Networks) > 0 })
}

// IsCalledIn reports whether a text has one of its host names or ports.
func (r LimitedRoute) IsCalledIn(t Text) bool {
	return !hostLabel.MatchString(t.Name) && t.HasAddress(func(host string, port int) bool {
		return slices.Contains(r.hosts, host) || port != 0 && slices.Contains(r.ports, port)
	})
}
