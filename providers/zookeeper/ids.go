package zookeeper

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// The numbers that the administrator's guide allows; only the low byte of a
// number goes into session ids.
const minID, maxID = 1, 255

// assignIDs gives every host its number. An entry of ids wins; otherwise it is
// the last part of the host's IPv4 address, which is what people write by hand
// and, unlike a place in a list, does not move when other hosts come or go. addresses has
// those of hosts that are declared with a name.
func assignIDs(hosts []*providers.Host, addresses map[string]string, ids providers.Attr[map[string]string], at diag.Range) (map[string]int, diag.List) {
	var ds diag.List
	out := map[string]int{}
	holder := map[int]string{}
	names := providers.Map(hosts, func(h *providers.Host) string { return h.Name })
	var without []string // hosts whose address has no number
	for _, h := range hosts {
		written, declared := ids.V[h.Name]
		place := ids.Item(h.Name)
		n, err := strconv.Atoi(written)
		if declared && err != nil {
			ds = append(ds, diag.Errorf(place, "Number of a ZooKeeper server out of range",
				"The number of %[1]s must be a whole number from %[3]d to %[4]d; it is %[2]q.", h.Name, written, minID, maxID)...)
			continue
		}
		if !declared {
			place = at
			var ok bool
			if n, ok = lastOctet(addresses[h.Name]); !ok {
				without = append(without, h.Name)
				continue
			}
		}
		if (n < minID || n > maxID) && (n != 0 || !declared) { // ZooKeeper also runs with 0, which playbooks use
			ds = append(ds, diag.Errorf(place, "Number of a ZooKeeper server out of range",
				"%s would be server %d, but numbers must be from %d to %d. %s", h.Name, n, minID, maxID, declare(h.Name, declared))...)
			continue
		}
		if other, taken := holder[n]; taken {
			ds = append(ds, diag.Errorf(place, "Two ZooKeeper servers with the same number",
				"%s and %s would both be server %d. %s", other, h.Name, n, declare(h.Name, declared))...)
			continue
		}
		holder[n], out[h.Name] = h.Name, n
	}
	if len(without) > 0 {
		var has, numbers []string
		n := minID
		for _, name := range without {
			for holder[n] != "" {
				n++
			}
			has, numbers = append(has, fmt.Sprintf("%s (%s)", name, addresses[name])), append(numbers, fmt.Sprintf("%s = %d", name, n))
			n++
		}
		ds = append(ds, diag.Errorf(at, "No number for a ZooKeeper server",
			"The number of a ZooKeeper server is the last part of its IPv4 address, but this machine can't resolve the address of %s. Declare the numbers, and never change them afterwards:\n\n    ids = { %s }", strings.Join(has, ", "), strings.Join(numbers, ", "))...)
	}
	for _, name := range slices.Sorted(maps.Keys(ids.V)) {
		if slices.Contains(names, name) {
			continue
		}
		// Numbers of former hosts may stay, so that nobody reuses them by mistake. A warning is
		// enough.
		ds = append(ds, diag.Warnf(ids.Item(name), "Number for a host outside the ensemble",
			"ids sets %s for %s, which isn't a host of this ensemble.%s", ids.V[name], name,
			diag.DidYouMean(name, names))...)
	}
	return out, ds
}

func declare(host string, declared bool) string {
	if declared {
		return "Give it another number."
	}
	return "Declare its number: ids = { " + host + " = … }."
}

func lastOctet(address string) (int, bool) {
	a, err := netip.ParseAddr(address)
	if err != nil || !a.Unmap().Is4() {
		return 0, false
	}
	b := a.Unmap().As4()
	return int(b[3]), true
}
