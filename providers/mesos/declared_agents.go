package mesos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// DeclaredAgents is what the files say about the agents of a cluster. All its users share it.
type DeclaredAgents struct {
	Hosts  []string
	Groups []DeclaredGroup
	// Runtimes has those that any agent has.
	Runtimes workload.Runtimes
	// Cgroup2 says that one is of ClusterD, which needs control groups of version 2.
	Cgroup2 bool
	// anyClusterD says that the release of one is ClusterD's.
	anyClusterD bool
}

// DeclaredGroup is the agents of one block, which differ only in their names.
type DeclaredGroup struct {
	Hostnames []string
	Runtimes  workload.Runtimes
	// Agent is each of them as masters would list it, with more of what it measures itself than any task needs.
	Agent workload.Agent
}

// DeclaredAgents describes the agents of all groups.
func (h *Handle) DeclaredAgents() DeclaredAgents { return h.agents }

func declaredAgents(c *cluster.Cluster) (out DeclaredAgents) {
	for _, g := range c.Groups {
		if len(g.Nodes) == 0 {
			continue
		}
		flags, _ := c.CommandLine(&g.Daemons, g.Nodes[0])
		group := DeclaredGroup{Runtimes: workload.RuntimesOf(flags), Agent: asListed(flags)}
		for _, n := range g.Nodes {
			out.Hosts, group.Hostnames = append(out.Hosts, n.Host.Name), append(group.Hostnames, n.Hostname)
		}
		_, isFork := release.OfClusterD(g.Version)
		out.Groups = append(out.Groups, group)
		out.Runtimes |= group.Runtimes
		out.Cgroup2 = out.Cgroup2 || g.From.Family() == source.ClusterD
		out.anyClusterD = out.anyClusterD || isFork
	}
	return out
}

// asListed returns an agent with these flags. It fills in the resources that they don't name
// (Containerizer::resources).
func asListed(flags map[string]string) workload.Agent {
	const plenty = "1000000000"
	defaults := map[string]string{"cpus": plenty, "mem": plenty, "disk": plenty, "ports": "[31000-32000]"}
	if slices.Contains(strings.Split(flags["isolation"], ","), "gpu/nvidia") {
		defaults["gpus"] = plenty
	}
	resources := message.ParseResources(flags["resources"])
	for key := range resources {
		delete(defaults, message.BareName(key))
	}
	for name, value := range defaults {
		resources[name] = amount.Parse(value)
	}

	// A resource without a role counts for all roles, even if default_role reserves it.
	all, byRole := map[string]amount.Value{}, map[string]map[string]amount.Value{}
	for key, value := range resources {
		withRole, _, _ := strings.Cut(key, " at ") // the place of a disk
		name, role, _ := strings.Cut(strings.TrimSuffix(withRole, ")"), "(")
		if byRole[role] == nil {
			byRole[role] = map[string]amount.Value{}
		}
		all[name], byRole[role][name] = amount.Plus(all[name], value), amount.Plus(byRole[role][name], value)
	}
	a := workload.Agent{Attributes: listed(message.ParsePairs(flags["attributes"])), Resources: listed(all),
		Unreserved: listed(byRole[""]), Reserved: map[string]map[string]any{}}
	for role, values := range byRole {
		a.Reserved[role] = listed(values)
	}
	return a
}

// listed returns values as masters write them in JSON.
func listed(values map[string]amount.Value) map[string]any {
	out := map[string]any{}
	for name, v := range values {
		if v.Kind == amount.Scalar {
			out[name] = v.Scalar
		} else {
			out[name] = cmp.Or(v.Show(), v.Text)
		}
	}
	return out
}

// IsNew reports whether it is certain that no master has been installed yet.
func (h *Handle) IsNew(lanes map[string]plan.Facts) bool {
	return !slices.ContainsFunc(h.cluster.Masters.Nodes, func(n cluster.Node) bool {
		unit, read := steps.Service{Name: h.cluster.Masters.Service}.In(lanes[n.Host.Name])
		return !read || unit.Loaded
	})
}

// HostNames returns the addresses of the masters and the agents, by their names in Mesos-DNS without the domain.
func (h *Handle) HostNames() map[string][]string {
	out := map[string][]string{}
	for i, n := range h.cluster.Masters.Nodes {
		ip, _ := n.Reached(h.cluster.Masters.Flags)
		out["master"], out[fmt.Sprint("master", i)] = append(out["master"], ip), []string{ip}
	}
	for _, g := range h.cluster.Groups {
		for _, n := range g.Nodes {
			ip, _ := n.Reached(g.Flags)
			out["slave"] = append(out["slave"], ip)
		}
	}
	return out
}
