package app

import (
	"strings"

	"github.com/zclconf/go-cty/cty"
)

const routes = "routes"

var routeType = cty.Object(map[string]cty.Type{"name": cty.String, "host": cty.String, "path": cty.String, "port": cty.Number, "health": cty.String})

// RouteName is what proxies call the route of a port: letters, digits and dashes.
func RouteName(app, port string) string {
	return strings.NewReplacer("/", "-", ".", "-").Replace(strings.Trim(app, "/") + "-" + port)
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
		if p.Route == nil {
			continue
		}
		port, health := cty.NullVal(cty.Number), ""
		if p.Host.Set {
			port = cty.NumberIntVal(int64(p.Host.V))
		}
		if h := g.Health; h != nil && (h.Port.V == p.Name || !h.Port.Set && i == 0) {
			health = h.HTTP.V
		}
		out = append(out, cty.ObjectVal(map[string]cty.Value{"name": cty.StringVal(RouteName(name, p.Name)), "host": cty.StringVal(p.Route.Host.V),
			"path": cty.StringVal(p.Route.Path.Or("/")), "port": port, "health": cty.StringVal(health)}))
	}
	return out
}
