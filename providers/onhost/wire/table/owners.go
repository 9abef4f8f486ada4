package table

import (
	"cmp"
	"fmt"
	"slices"
)

// rank orders the routes that ask for one address. The lowest gets it.
type rank int

const (
	ofBlock rank = iota
	ofLabels
	ofUnprovenBlock
	ofStoppedApp
)

// claim is a route that asks for its addresses.
type claim struct {
	Route
	rank rank
	// shared are the hosts that the labels of a block's port also name. There, other apps keep the paths
	// that they have in marathon-lb, so that apps can be adopted one by one.
	shared []string
}

// assign gives each address to one route: by rank, then by BACKEND_WEIGHT, then to the first that was added.
func (c *Compiler) assign() {
	c.owners = Owners{}
	slices.SortStableFunc(c.claims, func(a, b claim) int {
		if a.rank == ofLabels && b.rank == ofLabels {
			return cmp.Compare(b.Priority, a.Priority)
		}
		return cmp.Compare(a.rank, b.rank)
	})
	for _, x := range c.claims {
		switch x.rank {
		case ofBlock:
			c.add(x.Route)
			x.Hosts = slices.DeleteFunc(slices.Concat(x.Hosts, x.Redirects),
				func(host string) bool { return slices.Contains(x.shared, host) })
			c.exclusive = append(c.exclusive, x.Route)
		case ofUnprovenBlock:
			c.add(x.Route)
		default:
			for _, part := range c.freeParts(x.Route) {
				c.add(c.behindBlocks(part))
			}
		}
	}
}

// freeParts returns a labelled route without the addresses that belong to others. Hosts that keep different
// paths become separate routes. The first has the port.
func (c *Compiler) freeParts(r Route) (parts []Route) {
	for _, host := range r.Hosts {
		paths := slices.DeleteFunc(slices.Clone(r.Prefixes()), func(path string) bool { return c.taken(r, host, path) })
		if len(paths) == 0 {
			continue
		}
		at := slices.IndexFunc(parts, func(p Route) bool { return slices.Equal(p.Prefixes(), paths) })
		if at < 0 {
			part := r
			part.Hosts, part.Listen = nil, 0
			if r.Paths != nil {
				part.Paths = paths
			}
			at = len(parts)
			parts = append(parts, part)
		}
		parts[at].Hosts = append(parts[at].Hosts, host)
	}
	if parts == nil {
		r.Hosts = nil
		return []Route{r}
	}
	parts[0].Listen = r.Listen
	return parts
}

// taken reports whether an address belongs to another route, and records that as a problem.
func (c *Compiler) taken(r Route, host, path string) bool {
	owner, taken := c.owners[host+path]
	for _, block := range c.exclusive {
		covers := slices.Contains(block.Hosts, host) && below(path, block.Paths, r.IgnoreCase || block.IgnoreCase)
		if covers && !taken && !block.leadsTo(r.Backends[0].App) {
			owner, taken = block, true
		}
	}
	if taken {
		c.lose(r, host+path, owner)
	}
	return taken
}

// lose records that a route doesn't get an address. That is no problem if its app has the address anyway: it may
// have a route block and, from its time with marathon-lb, labels with the same one.
func (c *Compiler) lose(r Route, address string, owner Route) {
	if b := r.Backends[0]; !r.Closed && !owner.leadsTo(b.App) {
		text := fmt.Sprintf("doesn't get %s, which belongs to %s", address, owner.Backends[0])
		c.Problems = append(c.Problems, Problem{Backend: b, Text: text, Lost: address})
	}
}

// behindBlocks removes a priority with which a labelled route would take requests from a block's longer path.
func (c *Compiler) behindBlocks(r Route) Route {
	for _, block := range c.exclusive {
		sameHost := slices.ContainsFunc(r.Hosts, func(host string) bool { return slices.Contains(block.Hosts, host) })
		if r.Priority > 0 && sameHost && below(block.Prefixes()[0], r.Paths, r.IgnoreCase || block.IgnoreCase) {
			c.problem(r.Backends[0], "loses its BACKEND_WEIGHT, which would take requests from %s", block.Backends[0])
			r.Priority = 0
		}
	}
	return r
}

func (r Route) leadsTo(app string) bool {
	return slices.ContainsFunc(r.Backends, func(b Backend) bool { return b.App == app })
}
