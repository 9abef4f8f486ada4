package run

import (
	"net/netip"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// StandIns are made-up addresses by host name, for evaluations that must not resolve names.
type StandIns map[string]netip.Addr

// Lookup gives each name its own address. The last parts of the addresses also differ as long as
// there are enough, because ZooKeeper servers are numbered by them. The addresses are from the
// network for benchmarks (RFC 2544), which real hosts don't use.
func (s StandIns) Lookup(name string) (netip.Addr, error) {
	if a, ok := s[name]; ok {
		return a, nil
	}
	n := len(s)
	s[name] = netip.AddrFrom4([4]byte{198, 18, byte(n / 254), byte(254 - n%254)})
	return s[name], nil
}

// Concern reports whether a message is about an address that isn't real.
func (s StandIns) Concern(d diag.Diagnostic) bool {
	for _, a := range s {
		if strings.Contains(d.Detail, a.String()) {
			return true
		}
	}
	return false
}

// namesStandIn reports whether the registry of an image has such an address.
func namesStandIn(ref string) bool { return strings.HasPrefix(ref, "198.18.") }
