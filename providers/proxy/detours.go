package proxy

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// A protection covers an address, and not the pages of an app. A route with another host name, prefix, port block or
// port of the proxy can lead to the same pages.

// entrance is one address of a route.
type entrance struct {
	table.Route
	host, path string // both are "" for its own port
}

func (e entrance) backend() table.Backend { return e.Backends[0] }

// addressOf returns the address by which it leads to the pages of another entrance.
func (e entrance) addressOf(other entrance) string {
	page := taskPath(other.Route, other.path)
	switch {
	case e.host == "":
		return table.Route{Listen: e.Listen}.Addresses()[0]
	case strings.HasPrefix(taskPath(e.Route, e.path), page): // it has only a part of the pages
		return e.host + e.path
	}
	return e.host + strings.TrimSuffix(e.Strip, "/") + page
}

// taskPath returns the path that a task gets for a request.
func taskPath(r table.Route, path string) string {
	prefix := strings.TrimSuffix(r.Strip, "/")
	if rest, stripped := strings.CutPrefix(path, prefix); stripped {
		return "/" + strings.TrimPrefix(rest, "/")
	}
	return path
}

// entrances returns them by the ID of their app. It leaves VIPs and implied ports to sideDoors.
func (s served) entrances() map[string][]entrance {
	byApp := map[string][]entrance{}
	add := func(e entrance) {
		if len(e.Backends) > 0 && !e.VIP && (e.host != "" || !e.Implied) {
			id := app.ClaimID(e.backend())
			byApp[id] = append(byApp[id], e)
		}
	}
	for _, c := range s.choices {
		for _, host := range c.Hosts {
			add(entrance{*c.Route, host, c.Path})
		}
	}
	for address, r := range s.owners {
		if isPort(address) {
			add(entrance{Route: r})
		}
	}
	return byApp
}

// detour is an address that leads to the pages behind a protected one.
type detour struct{ protected, address string }

// detours returns the protections that each detour lacks. The protected addresses are those of guarded, which is s or
// the state before it. lineage returns the back ends that one of s has there.
func (s served) detours(guarded served, lineage func(table.Backend) []table.Backend) map[detour][]string {
	found := map[detour][]string{}
	fronts := guarded.entrances()
	for _, sides := range s.entrances() {
		for _, side := range sides {
			for _, b := range lineage(side.backend()) {
				for _, front := range fronts[app.ClaimID(b)] {
					// The first host stands for the others.
					if front.host == "" || front.host != front.Hosts[0] ||
						!s.sameListener(side.backend(), front.backend().Index) {
						continue
					}
					d := detour{front.host + front.path, side.addressOf(front)}
					protected, other := guarded.at(d.protected), s.at(d.address)
					lacks := protected.keepsOut(other)
					if lacks != nil && other.answers() && other.Name() == side.Name() {
						found[d] = lacks
					}
				}
			}
		}
	}
	return found
}

func itself(b table.Backend) []table.Backend { return []table.Backend{b} }

// sameListener reports whether the port with an index leads to the same port of the container as a back end.
func (s served) sameListener(b table.Backend, index int) bool {
	numbers := s.numbers[app.ClaimID(b)]
	return b.Index == index || numbers[index] != 0 && numbers[index] == numbers[b.Index]
}

var (
	detourOpens = plan.Rule{Kind: plan.Opens,
		When: "Another host, alias, `strip_prefix` or `listen` begins to lead to the pages of a protected " +
			"address, without its login or allowed networks.",
		Unchecked: "routes of different `port` blocks, unless these have the same `container` number"}
	detourReplaces = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "A protected address ends, and another address leads to its pages without its login or allowed " +
			"networks."}
)

// newDetours names the protected pages that another address begins to lead to. Like any new route, that needs no
// consent, unless the protected address ends.
func (f *forecast) newDetours() (out []plan.Effect) {
	before := f.before.detours(f.before, itself)
	for d, lacks := range f.after.detours(f.after, itself) {
		if !f.exposes(d.address) && !slices.Equal(before[d], lacks) {
			out = append(out, detourOpens.On(f.pagesAt(d), "without "+strings.Join(lacks, ", "), ""))
		}
	}
	bypassed := map[string][]string{} // protections, by address
	for d, lacks := range before {
		bypassed[d.protected] = append(bypassed[d.protected], lacks...)
	}
	for d, lacks := range f.after.detours(f.before, f.lineage) {
		wasOpen := !slices.ContainsFunc(lacks, func(name string) bool {
			return !slices.Contains(bypassed[d.protected], name)
		})
		if f.ends(d.protected) && !wasOpen && !f.exposes(d.address) {
			out = append(out, detourReplaces.On(f.pagesAt(d), "without "+strings.Join(lacks, ", "),
				"To keep these pages protected, give the new address a route with that protection."))
		}
	}
	slices.SortFunc(out, func(a, b plan.Effect) int { return strings.Compare(a.Object, b.Object) })
	return out
}

func (f *forecast) pagesAt(d detour) string {
	return "the pages of " + f.after.spell(d.protected) + " at " + f.after.spell(d.address)
}

// ends reports whether an address stops leading to its port.
func (f *forecast) ends(address string) bool {
	after := f.after.at(address)
	return !after.answers() || !f.samePort(f.before.at(address), after)
}

// exposes reports whether compare names a lost protection of an address.
func (f *forecast) exposes(address string) bool {
	before, after := f.before.at(address), f.after.at(address)
	if after.own && !before.own && !f.samePort(before, after) {
		before = f.formerly(address, after)
	}
	return before.beyond(after) != nil
}
