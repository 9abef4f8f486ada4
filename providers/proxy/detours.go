package proxy

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// A protection covers an address, and not the pages of an app. A route with another host name, prefix or port block
// can lead to the same pages.

// detour is an address that leads to the pages behind a protected one.
type detour struct{ protected, address string }

// detours returns the protections that each detour lacks.
func (s served) detours() map[detour][]string {
	byApp := map[string][]table.Choice{}
	for _, c := range s.choices {
		if len(c.Hosts) > 0 && len(c.Backends) > 0 && !c.VIP {
			byApp[c.Backends[0].String()] = append(byApp[c.Backends[0].String()], c)
		}
	}
	found := map[detour][]string{}
	for _, choices := range byApp {
		for _, front := range choices {
			for _, side := range choices {
				for _, host := range side.Hosts {
					if d, lacks := s.detour(front, side, host); lacks != nil {
						found[d] = lacks
					}
				}
			}
		}
	}
	return found
}

// detour returns the address by which a host of side leads to the pages of front, and the protections that it lacks.
func (s served) detour(front, side table.Choice, host string) (d detour, lacks []string) {
	if front.Route == side.Route || !s.sameListener(front.Backends[0], side.Backends[0]) {
		return d, nil
	}
	page := taskPath(front.Route, front.Path)
	if first := taskPath(side.Route, side.Path); strings.HasPrefix(first, page) { // side has only a part of the pages
		d.address = host + side.Path
	} else {
		d.address = host + strings.TrimSuffix(side.Strip, "/") + page
	}
	d.protected = front.Hosts[0] + front.Path
	protected, other := s.at(d.protected), s.at(d.address)
	if !protected.answers() || !other.answers() || other.Name() != side.Name() {
		return d, nil
	}
	return d, protected.keepsOut(other)
}

// sameListener reports whether two ports of one app lead to the same port of its container.
func (s served) sameListener(a, b table.Backend) bool {
	numbers := s.numbers[app.ClaimID(a)]
	return a.Index == b.Index || numbers[a.Index] != 0 && numbers[a.Index] == numbers[b.Index]
}

// newDetours names the protected addresses that get a detour. Like any new route, that needs no consent.
func (f *forecast) newDetours() (out []plan.Effect) {
	before := f.before.detours()
	for d, lacks := range f.after.detours() {
		exposed := f.before.at(d.address).beyond(f.after.at(d.address)) != nil // that is an effect already
		if !exposed && !slices.Equal(before[d], lacks) {
			out = append(out, plan.Effect{Kind: plan.Opens, Object: "the pages of " + f.after.spell(d.protected) +
				" at " + f.after.spell(d.address), Detail: "without " + strings.Join(lacks, ", ")})
		}
	}
	slices.SortFunc(out, func(a, b plan.Effect) int { return strings.Compare(a.Object, b.Object) })
	return out
}

// taskPath returns the path that a task gets for a request.
func taskPath(r *table.Route, path string) string {
	prefix := strings.TrimSuffix(r.Strip, "/")
	if rest, stripped := strings.CutPrefix(path, prefix); stripped {
		return "/" + strings.TrimPrefix(rest, "/")
	}
	return path
}
