package mesos

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// apart refuses a cluster that elects its masters at the same ZooKeeper path as another one.
func (c *deployment) apart() diag.List {
	b := c.block
	place := electedAt(c.Election.ZK.Reveal())
	if place == "" {
		return nil
	}
	at := b.ZKPath.Place(c.in.Range)
	if b.ZK.Set {
		at = b.ZK.At
	}
	for _, id := range slices.Sorted(maps.Keys(c.in.World.Handles)) {
		h, ok := c.in.World.Handles[id].(*Handle)
		if !ok || h.Name == string(c.in.Addr) || len(h.Masters) == 0 || electedAt(h.ZK.Reveal()) != place {
			continue
		}
		return diag.Errorf(at, "Two clusters use the same ZooKeeper path",
			"%s and %s would both elect their masters at %s: a single master would lead the agents of both, and their logs would be mixed. Give each its own zk_path.", h.Name, c.in.Addr, c.Election.Shown)
	}
	return nil
}

// electedAt returns a ZooKeeper address without credentials and with its servers sorted, so that
// two can be compared; "" when url isn't one.
func electedAt(url string) string {
	rest, ok := strings.CutPrefix(url, "zk://")
	if !ok {
		return ""
	}
	rest = rest[strings.LastIndex(rest, "@")+1:]
	hosts, path, _ := strings.Cut(rest, "/")
	list := strings.Split(hosts, ",")
	slices.Sort(list)
	return strings.Join(list, ",") + "/" + path
}

// agentsMeetAt returns the addresses at which the running agents look for the leader.
func (c *deployment) agentsMeetAt(lanes map[string]plan.Facts) (urls []string) {
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			proc, _ := process.Listener{Service: g.Service}.Process().In(lanes[n.Host.Name])
			if flags, read := settings.Running(proc); read {
				urls = append(urls, flags["master"])
			}
		}
	}
	return urls
}
