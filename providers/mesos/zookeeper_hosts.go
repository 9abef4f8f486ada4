package mesos

import (
	"net"
	"net/netip"
	"strings"
)

// zooKeeperHosts returns those of the cluster's hosts that its zk URL names, by any of their
// names or addresses. A loopback address names every host.
func (c *deployment) zooKeeperHosts(hosts []*hostResources) map[string]bool {
	named, local := map[string]bool{}, false
	for _, s := range c.Election.Servers {
		name, _, _ := net.SplitHostPort(s.Address)
		named[strings.ToLower(name)] = true
		if ip, _, err := c.in.World.IPv4(name); err == nil {
			named[ip] = true
		}
		ip, _ := netip.ParseAddr(name)
		local = local || name == "localhost" || ip.IsLoopback()
	}
	out := map[string]bool{}
	for _, r := range hosts {
		h := r.node.Host
		for _, name := range []string{h.Name, h.Address, h.Internal(), r.node.Hostname, r.node.IP} {
			out[h.Name] = out[h.Name] || local || name != "" && named[strings.ToLower(name)]
		}
	}
	return out
}
