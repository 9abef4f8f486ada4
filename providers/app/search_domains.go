package app

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Tasks on Mesos get the search domains of their agent, which no definition shows.

var (
	askSearchDomains = steps.Output{Script: `grep -E '^(search|domain)' /etc/resolv.conf | tail -n 1`}
	zoneOfMesos      = regexp.MustCompile(`(^|\.)(mesos|marathon|thisdcos)(\.|$)`)
)

// start returns what the platform gives the first container, as far as it tells.
func (r Resource) start() Start {
	if s, tells := r.App.(Starter); tells {
		return s.Starts("")
	}
	return Start{}
}

// withSearchDomains notes the domains of Mesos that an app stops searching when it moves. It skips unreadable hosts.
func (r Resource) withSearchDomains(c plan.Change, in plan.Input) plan.Change {
	if c.Action != plan.Create || r.written == nil || len(c.Wants) > 0 {
		return c
	}
	sh := &shipment{Resource: r, in: in, wants: map[string][]plan.Query{}}
	for _, host := range sh.oldHosts() {
		f, _ := sh.ask(host)(askSearchDomains)
		line, _ := askSearchDomains.In(f)
		lost := slices.DeleteFunc(strings.Fields(string(line.Stdout)), func(domain string) bool {
			return !zoneOfMesos.MatchString(domain) || slices.Contains(r.start().SearchDomains, domain)
		})
		if len(lost) > 0 {
			c.Notes = append(c.Notes, fmt.Sprintf("%s searches %s for short names, and the new tasks don't inherit "+
				"that. If the app uses short names, give it these search domains; see docs/apps/names.md", host,
				strings.Join(lost, ", ")))
			break
		}
	}
	if len(sh.wants) > 0 {
		c.Wants = sh.wants
	}
	return c
}

// oldHosts returns the declared hosts that run the app on a platform of Mesos that it leaves.
func (sh *shipment) oldHosts() []string {
	found := map[string]bool{}
	for _, claim := range sh.in.Predecessors {
		if claim.Removal == nil || platformOf(claim.ID) == platformOf(sh.id) {
			continue
		}
		old, _ := claim.Removal.Spec.(Resource)
		if _, isSource := old.App.(Source); !isSource {
			continue
		}
		tasks, _ := old.App.Tasks(sh.ask(claim.Removal.Lane), false) // its removal reports an unreadable platform
		for name, host := range sh.written.in.World.Hosts {
			if slices.ContainsFunc(tasks, func(t Instance) bool { return t.Host == name || t.Host == host.Address }) {
				found[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}
