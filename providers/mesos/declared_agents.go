package mesos

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/providers/source"
)

// DeclaredAgents is what the masters don't know about agents: how many there should be, and which
// images any of them can run.
type DeclaredAgents struct {
	Count int
	// Docker says that one has the Docker containerizer, Images that one has an image provider for
	// the Mesos containerizer.
	Docker, Images bool
	// Hosts are theirs. Cgroup2 says that one is of ClusterD, which needs control groups of version 2.
	Hosts   []string
	Cgroup2 bool
}

// DeclaredAgents describes the agents of all groups.
func (h *Handle) DeclaredAgents() (out DeclaredAgents) {
	for _, g := range h.cluster.Groups {
		out.Count += len(g.Nodes)
		out.Docker = out.Docker || strings.Contains(g.Flags["containerizers"].Value, "docker")
		out.Images = out.Images || g.Flags["image_providers"].Value != ""
		out.Cgroup2 = out.Cgroup2 || g.From.Family() == source.ClusterD
		for _, n := range g.Nodes {
			out.Hosts = append(out.Hosts, n.Host.Name)
		}
	}
	return out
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
