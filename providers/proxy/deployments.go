package proxy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// checkDeployments makes the deployments of routed apps wait until each host of the proxy can connect to their new
// tasks. A platform checks a task from its own host, so it also calls one healthy that listens only on loopback.
// Then their answers must be no worse than those of the old tasks.
// The followers change first: with an old password, they wouldn't learn of the new tasks. So do the protections
// of routes, which the new version may rely on.
func (p *proxy) checkDeployments(declared table.Table, rs []*plan.Resource) {
	routed, sites := map[string][]int{}, map[string][]string{} // indexes of ports, and sites, by ID of an app
	for _, r := range declared {
		if r.Implied {
			continue
		}
		for _, b := range r.Backends {
			routed[app.ClaimID(b)] = append(routed[app.ClaimID(b)], b.Index)
			if site := siteOf(r); site != "" {
				sites[app.ClaimID(b)] = append(sites[app.ClaimID(b)], site)
			}
		}
	}
	for _, res := range rs {
		for _, platform := range p.platforms {
			if res.Group == "" && strings.HasPrefix(string(res.Addr), platform+".") {
				staleAccess{proxy: p, platform: platform, early: true}.guard(res)
			}
		}
		s, isApp := res.Spec.(app.Resource)
		a, _ := app.DeployedBy(res.Spec)
		if !isApp || !slices.Contains(p.platforms, a.Platform) {
			continue
		}
		var ports []string
		for i := range a.Ports {
			// A group alone doesn't count: it covers all ports of an app, also those on which nothing listens.
			if l := p.settings.ReadPort(a.App, i); p.settings.Selects(l) && l.Refusal() == nil && len(l.Hosts) > 0 {
				ports = append(ports, strconv.Itoa(i))
			}
		}
		for _, i := range routed[a.ID()] {
			ports = append(ports, strconv.Itoa(i))
		}
		if ports == nil {
			continue
		}
		staleAccess{proxy: p, platform: a.Platform}.guard(res)
		slices.Sort(ports)
		for _, t := range p.tables {
			reached := awaitReached(t.Lane, a, slices.Compact(slices.Clone(ports)))
			if !res.Ungated {
				v := p.verdictOn(t.Lane, a, sites[a.ID()])
				s, reached.Ops = s.Compared(v.before()), append(reached.Ops, v.after()...)
			}
			s = s.Reached(reached)
			res.Watchers = append(res.Watchers, p.follower(t.Lane))
		}
		for _, r := range p.protections {
			res.Watchers = append(res.Watchers, r.Key())
		}
		res.Spec = s
	}
}

// awaitReached asks the follower on a host. One that is down, isn't installed yet, or is from an earlier release has no
// status with a pid. That must not keep an app from being deployed.
func awaitReached(host string, a app.Deployed, ports []string) steps.Delegate {
	what := fmt.Sprintf("wait until the proxy on %s reaches %s", host, a.Name)
	script := fmt.Sprintf("grep -qs '\"pid\":' %s || exit 0\nexec %s reach %s %s %s\n", table.StatusPath,
		followerPath, steps.Quote(a.Platform), steps.Quote(a.Name), strings.Join(ports, " "))
	return steps.Delegate{What: what, Lane: host, Optional: true,
		Ops: []plan.Operation{steps.Command{Label: what, Script: script, Timeout: 2 * table.ReachTimeout}}}
}
