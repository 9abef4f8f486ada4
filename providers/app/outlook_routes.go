package app

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// proxiedRoutes returns the routes that proxies get from a translated block. They also have a back end on the platform
// of now, because no proxy has to follow the new platform yet.
func (d *declaration) proxiedRoutes(b providers.Body, now *declaration) (out []Routed) {
	for _, nested := range b.Blocks {
		own, _ := nested.Body.Attrs[d.kind.OwnRoutes].Value.Unmark()
		if nested.Type == d.kind.Block && !own.IsNull() && own.RawEquals(cty.True) {
			return nil
		}
	}
	s := new(Spec)
	_ = providers.Decode(b, s) // the report has named its errors
	for _, e := range s.declaredPorts("", "", "", 0, s.Labels.V) {
		if e.declared == nil {
			continue
		}
		r := Routed{Route: e.declared.inTable(), Declared: e.declared, App: now.in.Addr}
		for _, platform := range []string{now.address, d.address} {
			r.Backends = append(r.Backends, table.Backend{Platform: platform, Port: e.name, Index: e.index,
				Labels: table.Limiting(e.labels, e.index)})
		}
		out = append(out, r)
	}
	return out
}

// nameRefusedRoutes adds work for the routes that a proxy refuses after the move. It only warns while they are labels.
func nameRefusedRoutes(all []party, routers []Router) {
	var routes []Routed
	var owners []party
	for _, p := range all {
		for _, r := range p.routes {
			routes, owners = append(routes, r), append(owners, p)
		}
	}
	refusals := make([]diag.List, len(routes))
	for _, router := range routers {
		for i, ds := range router.Refusals(routes) {
			refusals[i] = unique(slices.Concat(refusals[i], ds))
		}
	}
	for i, r := range routes {
		if owners[i].There {
			continue
		}
		for _, e := range refusals[i] {
			owners[i].add(Setting{Name: fmt.Sprintf("route of port %q", r.Backends[0].Port),
				At: *cmp.Or(e.Subject, &r.Declared.Range), Fit: Impossible, Says: e.Detail})
		}
	}
}
