package run

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/steps"
)

// Only a request shows whether users are served. Status has nothing to compare with, so it asks on the proxy's own
// host, where no firewall is in the way, and takes any answer of an app for a good one.

// A host sends 16 requests at a time, so its routes take 10 seconds at most.
const mostRoutes, routeTimeout = 32, 5 * time.Second

// askRoutes adds to the report of each proxy the routes that have tasks, and yet give no answer.
func (o *opened) askRoutes(s *survey, read plan.Reader) {
	routes, asked := map[*plan.Resource][]connection{}, map[string][]plan.Query{}
	for _, r := range s.reporters {
		proxy, advertises := r.Spec.(reach.Advertiser)
		if !advertises || s.facts[r.Lane] == nil {
			continue
		}
		for _, server := range proxy.Advertised(plan.Input{Facts: s.facts[r.Lane], Lanes: s.facts}) {
			if server.Site != "" && len(server.Apps) > 0 && len(routes[r]) < mostRoutes {
				server.Address = net.JoinHostPort(o.config.Hosts[r.Lane].Address, server.Address[1:])
				c := connection{Server: server, timeout: routeTimeout}
				routes[r], asked[r.Lane] = append(routes[r], c), append(asked[r.Lane], c.query())
			}
		}
	}
	if len(asked) == 0 {
		return
	}
	facts := read(asked)
	for r, list := range routes {
		found := plan.Finding{Symptom: plan.RouteDown, Remedy: "Look at their apps: clusterform app list"}
		var failing []string
		for _, c := range list {
			a, _ := facts[r.Lane][c.query().Key()].(steps.HTTPFact)
			switch {
			case a.Late && a.Taken:
				failing = append(failing, fmt.Sprintf("%s (no answer within %s)", c.Site, routeTimeout))
			case a.Status >= http.StatusBadGateway && a.Status <= http.StatusGatewayTimeout:
				failing = append(failing, fmt.Sprintf("%s (status %d)", c.Site, a.Status))
			default:
				continue
			}
			found.Lacks = append(found.Lacks, providers.Map(c.Apps, func(a plan.Addr) string { return string(a) })...)
		}
		own := reach.Proxy(r.Lane)
		if slices.ContainsFunc(s.reports, func(x plan.Report) bool { return x.Service == own && !x.Serves }) {
			found.Lacks = []string{own}
		}
		at := slices.IndexFunc(s.reports, func(x plan.Report) bool { return x.Of == r.Addr && x.Host == r.Lane })
		if found.Problem = "users aren't served by " + diag.Listed(failing, 12); failing != nil && at >= 0 {
			s.reports[at].Findings = append(s.reports[at].Findings, found)
		}
	}
}
