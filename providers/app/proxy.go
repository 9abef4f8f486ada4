package app

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/gocty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// proxyBlock tells which routes a proxy serves. Other blocks install and configure the proxy.
type proxyBlock struct {
	Routes providers.Attr[routeList] `cf:"routes" doc:"routes that the proxy serves on fixed ports of the agents; if unset, the proxy follows the platform and serves all routes"`
}

// routeList is a list in the form of the attribute routes of apps.
type routeList []declaredPort

func (l *routeList) FromCty(v cty.Value) error {
	var list []struct {
		Name   string `cty:"name"`
		Host   string `cty:"host"`
		Path   string `cty:"path"`
		Port   *int   `cty:"port"`
		Health string `cty:"health"`
	}
	v, err := convert.Convert(v, cty.List(routeType))
	if err == nil {
		err = gocty.FromCtyValue(v, &list)
	}
	if err != nil {
		return fmt.Errorf("expected a list of routes, such as app.web.routes: %w", err)
	}
	for _, r := range list {
		if strings.ContainsFunc(r.Name+r.Host+r.Path+r.Health, unicode.IsControl) {
			return fmt.Errorf("the route %q contains a control character", r.Name)
		}
		e := declaredPort{route: r.Name, host: r.Host, path: r.Path}
		if r.Port != nil {
			e.port = *r.Port
		}
		*l = append(*l, e)
	}
	return nil
}

// proxy is a resource that changes nothing: it makes a proxy's routes known to the checks.
type proxy struct {
	routes  []declaredPort
	follows bool
}

func (proxy) Queries() []plan.Query       { return nil }
func (proxy) Diff(plan.Input) plan.Change { return plan.NoChange() }
func (proxy) Claim() plan.Claim           { return plan.Claim{} }

func proxyKind() providers.Block {
	const doc = "The routes of a proxy that other blocks set up, so that conflicts are rejected; " +
		"declared by the discovery module"
	return providers.Define("external_proxy", doc, true, expandProxy)
}

func expandProxy(in *providers.Instance, b *proxyBlock) (providers.Expansion, diag.List) {
	if in.On == nil {
		return providers.Expansion{}, diag.Errorf(in.Range, "No hosts", "Set on to the hosts that run the proxy.")
	}
	var x providers.Expansion
	for i := range b.Routes.V {
		b.Routes.V[i].routeAt = b.Routes.At
	}
	if len(in.On) > 0 {
		x.Resources = append(x.Resources, in.Resource("", in.On[0].Name, proxy{b.Routes.V, !b.Routes.Set}))
	}
	return x, nil
}

// routing has the ports of all declared apps, and the resources of all proxies.
type routing struct {
	ports   []declaredPort
	proxies []*plan.Resource // external ones
	routers []Router
}

func routingOf(rs []*plan.Resource) (out routing) {
	for _, r := range rs {
		switch s := r.Spec.(type) {
		case Resource:
			out.ports = append(out.ports, s.ports...)
		case proxy:
			out.proxies = append(out.proxies, r)
		case Router:
			out.routers = append(out.routers, s)
		}
	}
	return out
}

// served returns the routes of a proxy, each with the app that it comes from, if any.
func (g routing) served(p proxy) []declaredPort {
	free := slices.DeleteFunc(slices.Clone(g.ports), func(e declaredPort) bool { return e.route == "" })
	if p.follows {
		return free
	}
	out := slices.Clone(p.routes)
	for _, sameHost := range []bool{true, false} { // a configuration may give a route another host
		for i, r := range out {
			at := slices.IndexFunc(free, func(e declaredPort) bool {
				return r.app == "" && e.route == r.route && e.port == r.port && (e.host == r.host || !sameHost)
			})
			if at >= 0 {
				out[i] = free[at]
				free = slices.Delete(free, at, at+1)
				out[i].host, out[i].path = r.host, r.path
			}
		}
	}
	return out
}

// checkRoutes finds routes whose requests would reach another app, or none.
func checkRoutes(rs []*plan.Resource) diag.List {
	g := routingOf(rs)
	var ds diag.List
	var fixed []declaredPort // routes on fixed ports
	reached := map[portKey]bool{}
	for _, r := range g.proxies {
		p := r.Spec.(proxy)
		served := g.served(p)
		ds = append(ds, clashes(served, p.follows)...)
		var enforced []string
		if p.follows {
			enforced = Traefik2Labels()
		}
		for _, e := range served {
			ds = append(ds, e.unprotectedBy(string(r.Addr), enforced...)...)
			reached[e.key()] = true
		}
		if !p.follows {
			fixed = append(fixed, served...)
		}
	}
	for _, e := range g.ports {
		at := slices.IndexFunc(fixed, func(r declaredPort) bool { return e.port != 0 && r.port == e.port })
		if !reached[e.key()] && at >= 0 && fixed[at].platform == e.platform && fixed[at].app != e.app {
			ds = append(ds, diag.Warnf(e.portAt, "Host port of another app's route",
				"%s has the host port %d, as %s has. The proxy knows tasks by agent and port only: if this app runs on "+
					"one of its agents, it gets requests for %s. Use another port.",
				e.app, e.port, fixed[at].named(fixed[at].portAt), fixed[at].address())...)
		}
		ds = append(ds, g.unfollowed(e, reached[e.key()] || at >= 0)...)
		if g.followed(e) {
			ds = append(ds, e.declared.checkPatterns()...)
		}
	}
	return Unique(ds)
}

// clashes refuses routes of one proxy that it can't tell apart.
func clashes(served []declaredPort, follows bool) (ds diag.List) {
	seen := map[[3]string]declaredPort{}
	earlier := func(e declaredPort, kind, value string) (declaredPort, bool) {
		key := [3]string{kind, value}
		if follows {
			key[2] = e.platform // it follows one of them
		}
		first, there := seen[key]
		if !there {
			seen[key] = e
		}
		return first, there
	}
	for _, e := range served {
		if o, clash := earlier(e, "name", e.route); clash {
			ds = append(ds, diag.Errorf(e.routeAt, "Two routes with one name",
				"Both %s and %s have a route that the proxy knows as %q. Rename one of the apps or ports, or give "+
					"the proxy the route only once.", e.named(diag.Range{}), o.named(o.routeAt), e.route)...)
		}
		if o, clash := earlier(e, "address", e.address()); clash && o.route != e.route {
			ds = append(ds, diag.Errorf(e.routeAt, "Two routes with one address",
				"Both %s and %s serve %s, and one of them would get all requests. Change host or path in one route.",
				e.named(diag.Range{}), o.named(o.routeAt), e.address())...)
		}
		if follows || e.app == "" || e.port == 0 {
			continue
		}
		if o, clash := earlier(e, "port", fmt.Sprint(e.port)); clash && o.app != e.app {
			ds = append(ds, diag.Errorf(e.portAt, "Two apps with one host port",
				"Both %s and %s have the host port %d. The proxy knows tasks by agent and port only, so each app would "+
					"get requests for the other. Use another port for one of them.",
				e.app, o.named(o.portAt), e.port)...)
		}
	}
	return ds
}

// Unique drops what several proxies say alike.
func Unique(ds diag.List) diag.List {
	said := map[string]bool{}
	return slices.DeleteFunc(ds, func(d diag.Diagnostic) bool {
		again := said[d.Error()]
		said[d.Error()] = true
		return again
	})
}

// Routers returns the proxy blocks among the resources.
func Routers(rs []*plan.Resource) []Router { return routingOf(rs).routers }
