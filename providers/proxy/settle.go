package proxy

import (
	"fmt"
	"iter"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/providers/tls"
)

// Serves implements app.Router.
func (p *proxy) Serves(platform string, r *app.Route) bool {
	return slices.Contains(p.platforms, platform) && inGroup(p.settings, r)
}

// Settings implements app.Router.
func (p *proxy) Settings() table.Settings { return p.settings }

// servesAny reports whether it serves one of a route's back ends.
func (p *proxy) servesAny(r app.Routed) bool {
	return slices.ContainsFunc(r.Backends, func(b table.Backend) bool {
		return p.Serves(b.Platform, r.Declared) && p.Excludes(b.Labels, b.Index) == nil
	})
}

func inGroup(s table.Settings, r *app.Route) bool {
	return !r.Group.Set || s.InGroup([]string{r.Group.V})
}

// ReadLabels implements app.Router.
func (p *proxy) ReadLabels(labels map[string]string, index int) table.Labels {
	return p.settings.ReadLabels(labels, index, 0)
}

// Excludes implements app.Router.
func (p *proxy) Excludes(labels map[string]string, index int) error {
	return p.settings.Exclusion(p.ReadLabels(labels, index))
}

// settle gives each proxy the routes that it serves. Apps and proxies don't refer to each other.
func settle(rs []*plan.Resource) (ds diag.List) {
	var proxies []*proxy
	for _, r := range rs {
		if s, ok := r.Spec.(routes); ok && !slices.Contains(proxies, s.proxy) {
			proxies = append(proxies, s.proxy)
		}
	}
	all, said := app.Routes(rs), map[string]bool{}
	ds = settleNames(proxies, all, rs)
	for _, p := range proxies {
		for _, d := range p.serve(all, rs) {
			if !said[d.Error()] { // several proxies may say the same
				said[d.Error()], ds = true, append(ds, d)
			}
		}
	}
	return ds
}

func (p *proxy) serve(all []app.Routed, rs []*plan.Resource) (ds diag.List) {
	spec := routes{proxy: p, unfollowed: map[string]app.Routed{}, blocks: map[string]app.Routed{}}
	var groups [][]app.Routed // each becomes one route
	owners := map[string]int{}
	if p.directory != nil {
		all = slices.Concat(all, p.directory.routes)
	}
	for _, r := range all {
		serves := p.servesAny(r)
		for _, address := range r.Addresses() {
			if _, taken := spec.blocks[address]; serves || !taken {
				spec.blocks[address] = r
			}
		}
		if !serves {
			if !slices.Contains(p.platforms, r.Backends[0].Platform) {
				spec.unfollowed[r.Name()] = r
			}
			continue
		}
		more := p.check(r)
		if more == nil {
			groups, more = join(groups, owners, r)
		}
		ds = append(ds, more...)
		for _, res := range r.Resources {
			res.In = append(slices.Clip(res.In), p.routedApps())
		}
	}
	var names []string
	for _, g := range groups {
		r := weighted(g)
		spec.list = append(spec.list, r)
		if !r.VIP { // every client can read a certificate
			names = append(names, r.Hosts...)
			names = append(names, r.Redirects...)
		}
	}
	slices.SortFunc(spec.list, func(a, b table.Route) int { return strings.Compare(a.Name(), b.Name()) })
	spec.file = fileOf(spec.list)
	for _, r := range p.tables {
		r.Spec, r.Words.Explain = spec, spec.explain(rs)
		r.Words.Undo = undoRoutes(rs).Undo
	}
	for _, r := range p.protections {
		r.Spec = newComingProtections(spec.list)
	}
	for _, r := range p.signed {
		c := r.Spec.(tls.Certificate)
		c.DNS = providers.SortedSet(names)
		r.Spec = c
	}
	p.checkDeployments(spec.list, rs)
	return slices.Concat(ds, p.checkLabels(spec.list, rs), p.checkPorts(spec.list, rs))
}

// Refusals implements app.Router. It joins the routes in both orders, so that both sides of a conflict have the error.
func (p *proxy) Refusals(all []app.Routed) []diag.List {
	out := make([]diag.List, len(all))
	for _, order := range []iter.Seq2[int, app.Routed]{slices.All(all), slices.Backward(all)} {
		var groups [][]app.Routed
		owners := map[string]int{}
		for i, r := range order {
			if !p.servesAny(r) {
				continue
			}
			ds := p.checkSettings(r)
			if ds == nil {
				groups, ds = join(groups, owners, r)
			}
			if out[i] == nil {
				out[i] = ds
			}
		}
	}
	return out
}

// check finds what this proxy can't do for a route.
func (p *proxy) check(r app.Routed) diag.List {
	for _, b := range r.Backends {
		if !slices.Contains(p.platforms, b.Platform) {
			return diag.Errorf(r.Declared.Range, "Proxy doesn't follow the platform",
				"%s serves %s, but can't send requests to %s. Add %s to its platforms.", p.addr, r.Name(), b, b.Platform)
		}
	}
	return p.checkSettings(r)
}

func (p *proxy) checkSettings(r app.Routed) diag.List {
	switch d := r.Declared; {
	case slices.Contains(p.settings.OwnPorts(), r.Listen), p.dns != nil && r.Listen == dnsPort:
		return diag.Errorf(d.Listen.At, "Port of the proxy", "%s uses the port %d itself. Use another one.",
			p.addr, r.Listen)
	case r.HTTPSOnly && p.settings.HTTPSPort == 0 && !p.settings.TrustsHeaders():
		return diag.Errorf(d.HTTPSOnly.At, "Proxy without HTTPS", "%s has no tls block, so it can't serve %s. "+
			"Add one, or remove https_only.", p.addr, r.Name())
	case len(providers.SortedSet(r.Addresses())) < len(r.Addresses()):
		return diag.Errorf(d.RedirectFrom.Place(d.Aliases.At), "Host named twice",
			"host, aliases and redirect_from must not repeat a name. Remove it.")
	}
	return nil
}

// join adds a route to the group of those with the same addresses. owners has the group of each address.
func join(groups [][]app.Routed, owners map[string]int, r app.Routed) ([][]app.Routed, diag.List) {
	for _, address := range r.Addresses() {
		at, taken := owners[address]
		if !taken {
			continue
		}
		first := groups[at][0]
		both := fmt.Sprintf("Both %s and %s (%s:%d) serve %s", r.App, first.App, first.Declared.Range.File,
			first.Declared.Range.Start.Line, address)
		a, b := r.Route, first.Route
		switch a.Backends, b.Backends = nil, nil; {
		case !r.Declared.Weight.Set || !first.Declared.Weight.Set:
			return groups, diag.Errorf(r.Declared.Range, "Two routes with one address", "%s, and one of them would get "+
				"all requests. Change one route, or set weight in both to share the traffic.", both)
		case !reflect.DeepEqual(a, b):
			return groups, diag.Errorf(r.Declared.Range, "Shared route with different settings",
				"%s, but their routes differ in more than weight. Give them the same settings.", both)
		}
		groups[at] = append(groups[at], r)
		return groups, nil
	}
	for _, address := range r.Addresses() {
		owners[address] = len(groups)
	}
	return append(groups, []app.Routed{r}), nil
}

// weighted makes one route of those of several apps. If all weights are 0, they count as equal.
func weighted(group []app.Routed) table.Route {
	out, total := group[0].Route, 0
	for _, r := range group {
		total += r.Declared.Weight.V
	}
	out.Backends = nil
	for _, r := range group {
		part := 1 / float64(len(group))
		if total > 0 {
			part = float64(r.Declared.Weight.V) / float64(total)
		}
		for _, b := range r.Backends {
			b.Share = math.Round(b.Share*part*1000) / 1000
			out.Backends = append(out.Backends, b)
		}
	}
	slices.SortStableFunc(out.Backends, func(a, b table.Backend) int { return strings.Compare(a.String(), b.String()) })
	return out
}

// checkLabels says before an app is deployed what the follower will say of its labels.
func (p *proxy) checkLabels(declared []table.Route, rs []*plan.Resource) (ds diag.List) {
	in := inputs{settings: p.settings, table: declared, apps: map[string]app.Deployed{}}
	blocks := map[string]*plan.Resource{}
	for _, res := range rs {
		if a, ok := app.DeployedBy(res.Spec); ok && slices.Contains(p.platforms, a.Platform) {
			in.apps[a.ID()] = a
			blocks[a.ID()] = res
		}
	}
	for _, problem := range in.compile().problems {
		res := blocks[app.ClaimID(problem.Backend)]
		ds = append(ds, diag.Warnf(res.Source, "Problem with labels", "%s %s. Correct the labels or the route; "+
			"docs/reference/routes.md has the rules. If an unsupported label restricts nothing, name it in "+
			"ignore_labels of the proxy.", res.Addr, problem.Text)...)
	}
	return ds
}
