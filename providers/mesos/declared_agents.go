package mesos

import "strings"

// DeclaredAgents is what the masters don't know about agents: how many there should be, and which
// images any of them can run.
type DeclaredAgents struct {
	Count int
	// Docker says that one has the Docker containerizer, Images that one has an image provider for
	// the Mesos containerizer.
	Docker, Images bool
}

// DeclaredAgents describes the agents of all groups.
func (h *Handle) DeclaredAgents() (out DeclaredAgents) {
	for _, g := range h.cluster.Groups {
		out.Count += len(g.Nodes)
		out.Docker = out.Docker || strings.Contains(g.Flags["containerizers"].Value, "docker")
		out.Images = out.Images || g.Flags["image_providers"].Value != ""
	}
	return out
}
