package diagnosis

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/steps"
)

// Only a request shows whether users are served. Status has nothing to compare with, so it asks on the proxy's own
// host, where no firewall is in the way. An app's own error counts only if it repeats, and nobody else gets good
// answers.

// A host sends 16 requests at a time, so its routes take 10 seconds at most.
const mostRoutes, routeTimeout = 32, 5 * time.Second

// askRoutes adds to the report of each proxy the routes that have tasks, and yet give no answer.
func (c *Config) askRoutes(s *Survey) {
	read := c.facts
	routes, asked := map[*plan.Resource][]connection{}, map[string][]plan.Query{}
	for _, r := range s.reporters {
		proxy, advertises := r.Spec.(reach.Advertiser)
		if !advertises || s.facts[r.Lane] == nil {
			continue
		}
		for _, server := range proxy.Advertised(plan.Input{Facts: s.facts[r.Lane], Lanes: s.facts}) {
			if server.Site != "" && len(server.Apps) > 0 && len(routes[r]) < mostRoutes {
				server.Address = net.JoinHostPort(c.Hosts[r.Lane].Address, server.Address[1:])
				x := connection{Server: server, from: r.Lane, timeout: routeTimeout}
				routes[r], asked[r.Lane] = append(routes[r], x), append(asked[r.Lane], x.query())
			}
		}
	}
	if len(asked) == 0 {
		return
	}
	facts := read(asked)
	for _, list := range routes {
		repeat(providers.Filter(list, func(x connection) bool { return !x.InUse }), facts, read)
	}
	for r, list := range routes {
		found := plan.Finding{Symptom: plan.RouteDown, Remedy: "Look at their apps: clusterform app list"}
		var failing []string
		for _, x := range list {
			a, _ := facts[r.Lane][x.query().Key()].(steps.HTTPFact)
			switch {
			case a.Late && a.Taken:
				failing = append(failing, fmt.Sprintf("%s (no answer within %s)", x.Site, routeTimeout))
			case unanswered(a.Status), errs(a) && !x.InUse && !s.reportsErrors(r.Lane, x.Apps):
				failing = append(failing, fmt.Sprintf("%s (status %d)", x.Site, a.Status))
			default:
				continue
			}
			found.Lacks = append(found.Lacks, x.services()...)
		}
		own := reach.Proxy(r.Lane)
		if slices.ContainsFunc(s.Reports, func(x plan.Report) bool { return x.Service == own && !x.Serves }) {
			found.Lacks = []string{own}
		}
		at := slices.IndexFunc(s.Reports, func(x plan.Report) bool { return x.Of == r.Addr && x.Host == r.Lane })
		if found.Problem = "users aren't served by " + diag.Listed(failing, 12); failing != nil && at >= 0 {
			s.Reports[at].Findings = append(s.Reports[at].Findings, found)
		}
	}
}

// errs reports whether an app has answered with an error.
func errs(a steps.HTTPFact) bool { return reach.IsError(a.Status) && !unanswered(a.Status) }

// mostRepeats is how often a request is repeated. Some apps always fail a part of theirs.
const mostRepeats = 5

// repeat replaces such errors with later answers.
func repeat(list []connection, facts map[string]plan.Facts, read plan.Reader) {
	for range mostRepeats {
		asked := map[string][]plan.Query{}
		for _, x := range list {
			if a, _ := facts[x.from][x.query().Key()].(steps.HTTPFact); errs(a) {
				asked[x.from] = append(asked[x.from], x.query())
			}
		}
		if len(asked) == 0 {
			return
		}
		for lane, more := range read(asked) {
			maps.Copy(facts[lane], more)
		}
	}
}

// reportsErrors reports whether the proxy on a host has counted the errors of some apps.
func (s *Survey) reportsErrors(host string, apps []plan.Addr) bool {
	return slices.ContainsFunc(s.Reports, func(r plan.Report) bool {
		return r.Kind == reach.Route && r.Host == host && slices.Contains(r.Findings[0].Lacks, string(apps[0]))
	})
}
