package swarm

import (
	"net/netip"
	"slices"
)

// pools are the ranges for overlay networks, beginning with Docker's default. The others avoid the ranges of Docker's
// bridges (172.17.0.0 to 172.31.255.255, and 192.168.0.0/16), and the defaults of clouds and of Kubernetes.
var pools = []string{"10.0.0.0/8", "172.16.0.0/16", "10.208.0.0/14", "10.216.0.0/14"}

// newPool returns the address pool for the creation of the swarm; nil is Docker's default. A task can't reach a host
// whose address is in the subnet of one of its networks.
func (s *Swarm) newPool() []string {
	at := slices.IndexFunc(pools, func(pool string) bool {
		return !slices.ContainsFunc(s.Nodes, func(n Node) bool {
			address, _ := netip.ParseAddr(n.Address) // an invalid one is in no range
			return netip.MustParsePrefix(pool).Contains(address)
		})
	})
	if len(s.rules.pool) > 0 || at <= 0 {
		return s.rules.pool
	}
	return pools[at : at+1]
}
