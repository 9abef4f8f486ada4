package proxy

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// hasHost reports whether a route names a host, so that no wildcard stands for it.
func (s served) hasHost(host string) bool {
	return slices.ContainsFunc(s.byHost[host], func(c table.Choice) bool { return c.Matches(host, c.Path) })
}

// throughWildcard reports whether a route has an address only because the compiler added a host to its wildcard.
func (s served) throughWildcard(address string, r table.Route) bool {
	host, _ := splitAddress(address)
	pattern := table.Wildcard(host)
	return table.IsWildcard(pattern) && slices.Contains(r.Hosts, pattern) && !s.declared[address]
}

// leavingWildcards returns the effects on the paths of a wildcard, for each host that gets a route of its own.
// No route names those addresses, so they aren't among the compared ones.
func (f *forecast) leavingWildcards(compared []string) (out []plan.Effect) {
	for _, wildcard := range compared {
		if _, stays := f.after.owners[wildcard]; !stays || !table.IsWildcard(wildcard) {
			continue
		}
		pattern, path := splitAddress(wildcard)
		for _, address := range compared {
			host, _ := splitAddress(address)
			if table.Wildcard(host) == pattern && f.after.hasHost(host) && !slices.Contains(compared, host+path) {
				out = append(out, f.leavingWildcard(host, path)...)
			}
		}
	}
	return out
}

var wildcardPathCloses = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When: "A host name gets a `route` block of its own, so that a path of its wildcard closes for that name."}

func (f *forecast) leavingWildcard(host, path string) []plan.Effect {
	before, after := f.before.at(host+path), f.after.at(host+path)
	object, pattern := f.after.spell(host+path), table.Wildcard(host)
	var e plan.Effect
	switch lost := before.beyond(after); {
	case !slices.Contains(before.Hosts, pattern):
		return nil
	case !after.answers():
		e = wildcardPathCloses.On(object, "it led to "+before.Backends[0].String(), "")
	case lost != nil && f.samePort(before, after):
		e = exposure(object, lost)
	default:
		return nil
	}
	e.Remedy = "A wildcard doesn't stand for a name with a route of its own. " +
		"To keep a path, add the name to aliases in the wildcard's route for that path."
	return []plan.Effect{e}
}
