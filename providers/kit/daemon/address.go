package daemon

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// ownAddresses prints the IPv4 addresses of a host, which need not have the program ip.
var ownAddresses = steps.Output{Script: `awk '/32 host LOCAL/ { print last } { last = $2 }' /proc/net/fib_trie`}

// RequireAddress refuses the change of a resource if its host lacks the address that a daemon will listen on. It
// doesn't check names.
func RequireAddress(r *plan.Resource, address string) {
	if ip, err := netip.ParseAddr(address); err != nil || !ip.Is4() || ip.IsLoopback() {
		return
	}
	r.Refuse(func(lanes map[string]plan.Facts) *plan.Refusal {
		answer, _ := ownAddresses.In(lanes[r.Lane])
		return plan.Impossible(LacksAddress(address, strings.Fields(answer.String())))
	}, ownAddresses)
}

// LacksAddress says why a daemon can't listen on an address; "" if it can, or if the host's addresses are unknown.
func LacksAddress(address string, own []string) string {
	if len(own) == 0 || slices.Contains(own, address) {
		return ""
	}
	own = providers.Filter(providers.SortedSet(own), func(a string) bool { return !strings.HasPrefix(a, "127.") })
	return fmt.Sprintf("The daemon would listen on %s, but the host has only %s, so it would fail to start. "+
		"Behind NAT, set the address that the other hosts reach as private_address in its host block.",
		address, strings.Join(own, ", "))
}

// connections prints both ends of the established TCP connections, as in Listeners.
var connections = steps.Output{Script: `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "01" { print $2, $3 }'`}

// Clients returns the addresses that are connected to ports of some hosts, except for the known ones.
func Clients(q *plan.Inquiry, hosts []string, ports []int, known []string) (clients []string) {
	for _, host := range hosts {
		f, _ := q.Ask(host, connections)
		answer, _ := connections.In(f)
		for line := range strings.Lines(answer.String()) {
			own, other, _ := strings.Cut(strings.TrimSpace(line), " ")
			port := linux.KernelAddress(own).Port()
			from := linux.KernelAddress(other).Addr()
			if slices.Contains(ports, int(port)) && from.IsValid() && !from.IsLoopback() &&
				!slices.Contains(known, from.String()) {
				clients = append(clients, from.String())
			}
		}
	}
	return providers.SortedSet(clients)
}

// DeclaredAddresses returns a function that lists all addresses of a configuration's hosts.
func DeclaredAddresses(w *providers.World) func() []string {
	return func() (all []string) {
		for _, h := range w.Hosts {
			all = append(all, h.Names()...)
		}
		return all
	}
}
