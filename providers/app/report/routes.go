package report

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/app"
)

// nameRefusedRoutes adds work for the routes that a proxy refuses after the move. It only warns while they are labels.
func nameRefusedRoutes(all []party, routers []app.Router) {
	var routes []app.Routed
	var owners []party
	for _, p := range all {
		for _, r := range p.routes {
			routes, owners = append(routes, r), append(owners, p)
		}
	}
	refusals := make([]diag.List, len(routes))
	for _, router := range routers {
		for i, ds := range router.Refusals(routes) {
			refusals[i] = app.Unique(slices.Concat(refusals[i], ds))
		}
	}
	for i, r := range routes {
		if owners[i].There {
			continue
		}
		for _, e := range refusals[i] {
			owners[i].addError(fmt.Sprintf("route of port %q", r.Backends[0].Port), e, r.Declared.Range)
		}
	}
}
