package proxy

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

var networksAdded = plan.Rule{Kind: plan.Opens,
	When: "You add a network to those that a route, its labels or the `dns` block allow, and a limit stays."}

// added returns the networks that only b admits, if both have a limit.
func (a access) added(b access) []string {
	admitsAll := func(network string) bool { return table.Network(network).Bits() == 0 }
	added := providers.Filter(b.Allow, func(network string) bool { return !table.Admits(a.Allow, network) })
	if len(added) == 0 || slices.ContainsFunc(added, admitsAll) {
		return nil
	}
	return added
}

// typed reports whether this edit names all added networks of an address. It doesn't if they only come into force
// because a narrower limit goes, or because another route takes the address.
func (f *forecast) typed(added []string, address string, before, after access) bool {
	if added == nil || f.q.Rollback || !f.samePort(before, after) {
		return false
	}
	if !after.own {
		address = after.Addresses()[0]
	}
	inBlock := func(s served) []string {
		r, _ := providers.First(s.table, func(r table.Route) bool { return slices.Contains(r.Addresses(), address) })
		return r.Allow
	}
	oldLabels, newLabels := f.before.labels(before.Backends[0]).Allow, f.after.labels(after.Backends[0]).Allow
	return !slices.ContainsFunc(added, func(network string) bool {
		names := func(list []string) bool { return len(list) > 0 && table.Admits(list, network) }
		byBlock := names(inBlock(f.after)) && !names(inBlock(f.before))
		byLabels := names(newLabels) && !names(oldLabels)
		return !byBlock && !byLabels
	})
}

// admitting is the effect of added networks.
func admitting(object string, added []string, before, after access) plan.Effect {
	verb := "it also admits "
	if after.added(before) != nil {
		verb = "it now admits "
	}
	return networksAdded.On(object, verb+strings.Join(added, ", "), "")
}

// gains says which protections an address gets, "" for none.
func gains(before, after access) string {
	var phrases []string
	users := strings.Join(after.users(), ", ")
	switch {
	case len(after.logins) < len(before.logins), slices.Equal(before.logins, after.logins):
	case len(after.logins) > len(before.logins):
		phrases = append(phrases, "it now asks for a login ("+users+")")
	case slices.Equal(before.users(), after.users()):
		changed := access{logins: providers.Filter(after.logins, func(login string) bool {
			return !slices.Contains(before.logins, login)
		})}
		phrases = append(phrases, "the password of "+strings.Join(changed.users(), ", ")+" changes")
	default:
		phrases = append(phrases, "it now asks for another login ("+users+")")
	}
	if (access{Allow: after.Allow}).beyond(before) != nil {
		phrases = append(phrases, "it now admits only "+strings.Join(after.Allow, ", "))
	}
	after.logins, after.Allow = nil, nil
	if others := after.beyond(before); others != nil {
		phrases = append(phrases, "it gets "+strings.Join(others, ", "))
	}
	return strings.Join(phrases, "; ")
}

// users are the names in the logins.
func (a access) users() []string {
	return providers.SortedSet(providers.Map(a.logins, func(login string) string {
		user, _, _ := strings.Cut(login, ":")
		return user
	}))
}
