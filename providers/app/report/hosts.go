package report

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// nameHostCalls adds the calls that depend on the hosts of an app: those to its old hosts, and its own calls to routes
// that admit only these.
func nameHostCalls(all []party, callees []app.Callee) {
	routes := app.LimitedRoutes(callees)
	moving := map[int][]plan.Addr{} // by their fixed host ports
	for _, c := range callees {
		for _, p := range c.Ports {
			if p.Host.V != 0 && app.WrittenOf(c.Resources[0]).OnMesos() {
				moving[p.Host.V] = append(moving[p.Host.V], c.App)
			}
		}
	}
	for _, p := range all {
		for _, t := range p.texts {
			p.nameLimitedRoute(t, routes)
			p.nameHostPorts(t, moving)
		}
	}
}

func (p party) nameLimitedRoute(t app.Text, routes []app.LimitedRoute) {
	r, calls := providers.First(routes, func(r app.LimitedRoute) bool { return r.App != p.Addr && r.IsCalledIn(t) })
	if calls && !p.There {
		p.add(app.Setting{Name: fmt.Sprintf("%s, for %s", t.Name, r.App), At: t.At, Fit: app.Differs,
			Says:   "It calls a route that admits only some networks.",
			Advice: app.Remind("Check that the routes of %s admit the new nodes, and on Kubernetes their pods.", r.App)})
	}
}

func (p party) nameHostPorts(t app.Text, moving map[int][]plan.Addr) {
	for _, m := range app.AddressInText.FindAllStringSubmatch(t.Value, -1) {
		port, _ := strconv.Atoi(m[2])
		for _, callee := range moving[port] {
			hosts := slices.Collect(maps.Values(p.written.In.World.Hosts))
			if slices.ContainsFunc(hosts, func(h *providers.Host) bool { return h.Is(m[1]) }) {
				p.add(app.Setting{Name: fmt.Sprintf("%s, for port %d of %s", t.Name, port, callee), At: t.At,
					Given: m[0], Fit: app.Differs,
					Says: "It has the address of a host with the fixed port of an app. That ends when the app " +
						"leaves the host.",
					Advice: app.Advise("Call %s by its name in the dns block of a proxy, or by a route with listen.",
						callee)})
			}
		}
	}
}
