package app

import (
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

const routes = "routes"

var routeType = cty.Object(map[string]cty.Type{"name": cty.String, "host": cty.String, "path": cty.String, "port": cty.Number, "health": cty.String})

// RouteName is what proxies call the route with this index in Routes: letters, digits and dashes.
func (p Port) RouteName(app string, index int) string {
	name := strings.NewReplacer("/", "-", ".", "-").Replace(strings.Trim(app, "/") + "-" + p.Name)
	if index > 0 {
		name += fmt.Sprint("-", index+1)
	}
	return name
}

// routes returns what a proxy needs to serve an app. The port on the hosts of its tasks is null
// if each task gets any free one; health is the path that must answer, "" for none.
func (s *Spec) routes(name string) cty.Value {
	var out []cty.Value
	for _, p := range s.programs() {
		out = append(out, p.routes(name)...)
	}
	if len(out) == 0 {
		return cty.ListValEmpty(routeType)
	}
	return cty.ListVal(out)
}

func (g *Program) routes(name string) (out []cty.Value) {
	for i, p := range g.Ports {
		port, health := cty.NullVal(cty.Number), ""
		if p.Host.Set {
			port = cty.NumberIntVal(int64(p.Host.V))
		}
		if h := g.Health; h != nil && !h.TLS.V && (h.Port.V == p.Name || !h.Port.Set && i == 0) {
			health = h.HTTP.V
		}
		for n, r := range p.Routes {
			if r.Host.Set {
				out = append(out, cty.ObjectVal(map[string]cty.Value{"name": cty.StringVal(p.RouteName(name, n)),
					"host": cty.StringVal(r.Host.V), "path": cty.StringVal(r.Path.Or("/")), "port": port,
					"health": cty.StringVal(health)}))
			}
		}
	}
	return out
}

// declaredPort is a TCP port of an app with one of its routes, if it has any, or a route of a proxy.
type declaredPort struct {
	app               plan.Addr // "" for a route that is written out
	platform, claim   string    // of the app
	route, host, path string    // "" for a port without a route
	port              int       // on the agents, 0 if it isn't fixed
	share             int       // of the app's traffic, in percent
	routeAt, portAt   diag.Range

	name        string // of the port
	index       int    // among the app's ports
	ordinal     int    // of declared, among the routes of the port
	container   int    // its number in the container, 0 if that isn't declared
	inContainer bool
	declared    *Route
	labels      map[string]string // of the app
}

type portKey struct {
	app   plan.Addr
	route string
	port  int
}

func (e declaredPort) key() portKey { return portKey{e.app, e.route, e.port} }

func (e declaredPort) address() string { return strings.ToLower(e.host) + e.path }

// named says whose it is, and where that is written unless at is zero.
func (e declaredPort) named(at diag.Range) string {
	switch {
	case e.app == "":
		return fmt.Sprintf("the route %q", e.route)
	case at.IsZero():
		return string(e.app)
	}
	return fmt.Sprintf("%s (%s:%d)", e.app, at.File, at.Start.Line)
}

// declaredPorts returns the ports of an app on one platform, where it has this name and gets share
// percent of its traffic. Resources with the same addr are back ends of the same routes.
func (s *Spec) declaredPorts(addr plan.Addr, platform, name string, share int,
	labels map[string]string) (out []declaredPort) {
	index := 0
	for i, g := range s.programs() {
		for _, p := range g.Ports {
			e := declaredPort{app: addr, platform: platform, claim: claimID(platform, name), share: share,
				port: p.Host.V, portAt: p.Host.At, name: p.Name, index: index, inContainer: i > 0, labels: labels,
				container: p.Container.V}
			index++
			for n, r := range p.Routes {
				e := e
				e.declared, e.ordinal = &r, n
				if r.Host.Set {
					e.route, e.host, e.path, e.routeAt = p.RouteName(name, n), r.Host.V, r.Path.Or("/"), r.Range
				}
				out = append(out, e)
			}
			if len(p.Routes) == 0 && p.Protocol.V != "udp" {
				out = append(out, e)
			}
		}
	}
	return out
}
