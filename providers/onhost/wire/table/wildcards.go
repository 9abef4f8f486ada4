package table

import "slices"

// keepWildcards adds a host to the routes and guards of its wildcard, if only labels name it, and only with some
// paths. HAProxy tries a wildcard only for unknown hosts, so those labels would close all other paths.
func (c *Compiler) keepWildcards() {
	named := map[string]bool{}
	for _, x := range c.claims {
		if x.rank == ofBlock || x.rank == ofUnprovenBlock {
			for _, host := range slices.Concat(x.Hosts, x.Redirects) {
				named[host] = true
			}
		}
	}
	for _, r := range c.routes {
		for _, host := range r.Hosts {
			if _, whole := c.owners[host+"/"]; !whole && !named[host] && named[Wildcard(host)] {
				named[host] = true
				c.addToWildcard(host)
			}
		}
	}
}

func (c *Compiler) addToWildcard(host string) {
	for i, r := range c.routes {
		if _, taken := c.owners[host+r.Prefixes()[0]]; !taken && slices.Contains(r.Hosts, Wildcard(host)) {
			c.routes[i].Hosts = append(slices.Clone(r.Hosts), host)
		}
	}
	for i, g := range c.guards {
		if slices.Contains(g.Hosts, Wildcard(host)) {
			c.guards[i].Hosts = append(slices.Clone(g.Hosts), host)
		}
	}
}
