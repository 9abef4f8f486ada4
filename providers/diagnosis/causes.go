package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// origin is a finding in its report.
type origin struct {
	report  *plan.Report
	finding *plan.Finding
}

// causes follows what findings lack, from routes down to hosts.
type causes struct {
	members map[string][]*plan.Report // by service
	// cut has, by host, the finding that it can't be read, or else one about a connection from it or to it.
	cut map[string]origin
	// outages has the origins of the services that were looked at; zero for one that works, or is being looked at.
	outages map[string]origin
}

// withCauses sets the Cause of each finding that another one explains, and the Impact of that one. A finding that
// names nothing it lacks is its own cause.
func withCauses(list []plan.Report) []plan.Report {
	c := causesIn(list)
	affected, routes := map[origin][]plan.Report{}, map[origin][]string{}
	for i := range list {
		r := &list[i]
		if lost, is := c.cut[r.Host]; is && r.Unknown && r != lost.report {
			affected[lost] = append(affected[lost], *r)
		}
		for n := range r.Findings {
			own := origin{r, &r.Findings[n]}
			if root := c.root(own); root != own {
				own.finding.Cause = subject(*root.report)
				affected[root] = append(affected[root], *r)
				if r.Kind == "proxy" && own.finding.Symptom != plan.Fault { // failing requests are never left out
					routes[root] = union(routes[root], []string{"\nRequests fail: " + own.finding.Problem + "."})
				}
			}
		}
	}
	serving := stillServing(list)
	for root, others := range affected {
		root.finding.Cause = "" // it must be shown, even in a cycle
		root.finding.Impact = "Affected: " + enumerate(others) + "." + strings.Join(routes[root], "") + serving
	}
	return list
}

func causesIn(list []plan.Report) causes {
	c := causes{map[string][]*plan.Report{}, map[string]origin{}, map[string]origin{}}
	for i := range list {
		r := &list[i]
		if r.Service != "" {
			c.members[r.Service] = append(c.members[r.Service], r)
		}
		if r.Kind == "agent" {
			c.members[app.HostService(r.Host)] = []*plan.Report{r}
		}
		if len(r.Findings) == 0 {
			continue
		}
		last := origin{r, &r.Findings[len(r.Findings)-1]}
		if r.Kind == "host" && r.Unknown {
			c.cut[r.Host] = last
		} else if r.Kind == "connection" {
			for _, host := range append([]string{r.Host}, r.Peers...) {
				if _, known := c.cut[host]; !known && host != "" {
					c.cut[host] = last
				}
			}
		}
	}
	return c
}

// root returns the finding that explains another one, or that one itself.
func (c causes) root(of origin) origin {
	// A proxy has one finding for several routes, so an app that serves leaves a part of it unexplained.
	if of.report.Kind == "proxy" && slices.ContainsFunc(of.finding.Lacks, c.serves) {
		return of
	}
	for _, service := range of.finding.Lacks {
		if outage := c.outage(service); outage.report != nil && outage != of {
			return outage
		}
	}
	if cut, is := c.cut[of.report.Host]; is && of.report.Service != "" && len(of.finding.Lacks) > 0 {
		return cut
	}
	return of
}

func (c causes) serves(service string) bool {
	return slices.ContainsFunc(c.members[service], func(r *plan.Report) bool { return r.Serves })
}

// outage returns the finding that explains why no member of a service serves.
func (c causes) outage(service string) (found origin) {
	found, seen := c.outages[service]
	if seen || c.serves(service) {
		return found
	}
	c.outages[service] = origin{}
	for _, r := range c.members[service] {
		own := c.cut[r.Host]
		if len(r.Findings) > 0 {
			own = c.root(origin{r, &r.Findings[0]})
		}
		// A member that only lacks its peers explains least.
		if found.report == nil || own.report != nil && len(own.finding.Lacks) == 0 && len(found.finding.Lacks) > 0 {
			found = own
		}
	}
	c.outages[service] = found
	return found
}

// stillServing says what agents and proxies see themselves, which needs no master.
func stillServing(list []plan.Report) string {
	var parts []string
	if tasks := plan.Total(list, "agent", "tasks"); tasks > 0 {
		parts = append(parts, "agents run "+plan.CountTasks(int(tasks)))
	}
	if all := plan.Total(list, "proxy", "servers"); all > 0 {
		up := plan.Total(list, "proxy", "servers_up")
		parts = append(parts, fmt.Sprintf("%g of %g servers passed the proxy's last check", up, all))
	}
	if parts == nil {
		return ""
	}
	return "\nMeanwhile, " + strings.Join(parts, ", and ") + "."
}

// subject names a thing with its host: "master on m1".
func subject(r plan.Report) string {
	if r.About() == "" || r.Host == "" {
		return r.About() + r.Host
	}
	return r.About() + " on " + r.Host
}

// enumerate names things by their kinds: "master m1; apps web, api".
func enumerate(list []plan.Report) string {
	var parts, kinds []string
	for _, first := range list {
		if slices.Contains(kinds, first.Kind) || first.Kind == "cluster" || first.Kind == "check" {
			continue // the last two repeat their members
		}
		kinds = append(kinds, first.Kind)
		same := providers.Filter(list, func(r plan.Report) bool { return r.Kind == first.Kind })
		switch names := slices.Compact(providers.Map(same, func(r plan.Report) string { return r.Name })); {
		case len(names) > 1:
			parts = append(parts, strings.Replace(first.Kind+"s ", "proxys", "proxies", 1)+diag.Listed(names, 6))
		case names[0] == first.Host:
			parts = append(parts, subject(first))
		default:
			parts = append(parts, cmp.Or(first.About(), names[0]))
		}
	}
	return cmp.Or(strings.Join(parts, "; "), "the cluster")
}
