package configtest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// Whatever adapts a block can make two versions of it alike, and their test would pass without having tried the edit.
// So the site compares the runs before and after it has adapted them.

// argument is one of an instance, or of a block in it.
type argument struct {
	of   plan.Addr
	name string
}

// adaptedValue is an argument in one run. A missing one is null.
type adaptedValue struct{ declared, used cty.Value }

// record notes the arguments of an instance as they were declared, and as they are now.
func (s *site) record(in *providers.Instance, declared providers.Body) {
	values := func(b providers.Body) map[string]cty.Value {
		all := map[string]cty.Value{}
		edited(b, "", func(path, name string, v providers.Value) providers.Value {
			all[strings.ReplaceAll(path, "/", ".")+"."+name] = v.Value
			return v
		})
		return all
	}
	used := values(in.Body)
	for name, v := range values(declared) {
		now, stays := used[name]
		if !stays {
			now = cty.NullVal(cty.DynamicPseudoType)
		}
		key := argument{in.Addr, name}
		s.arguments[key] = append(s.arguments[key], adaptedValue{v, now})
	}
}

// erased names the arguments that differ between two runs only as they are declared.
func (s *site) erased() (names []string) {
	for key, runs := range s.arguments {
		isErased := func(v adaptedValue) bool {
			return v.used.RawEquals(runs[0].used) && !v.declared.RawEquals(runs[0].declared)
		}
		if slices.ContainsFunc(runs[1:], isErased) {
			names = append(names, string(key.of)+key.name)
		}
	}
	return providers.SortedSet(names)
}

// hostAddress is the declared address of a host in the first run that has the host.
type hostAddress struct {
	address string
	run     int
}

// compareAddress notes the changes of hosts that machines can't show, because each belongs to a name.
func (s *site) compareAddress(run int, h *providers.Host) {
	if first, known := s.addresses[h.Name]; known {
		if first.address != h.Address {
			s.remark("The new address of %s isn't tested: it keeps its machine.", h.Name)
		}
		return
	}
	for name, other := range s.addresses {
		if other.address == h.Address && other.run != run {
			s.remark("%s has the address that %s had, but gets a new machine.", h.Name, name)
		}
	}
	s.addresses[h.Name] = hostAddress{h.Address, run}
}

// compareName notes a new name of the configuration. No plan shows it, because each name has its own ledger.
func (s *site) compareName(name string) {
	if s.name = cmp.Or(s.name, name); name != "" && name != s.name {
		s.remark("The name changes from %s to %s, so no plan removes what only %[1]s has installed.", s.name, name)
	}
}
