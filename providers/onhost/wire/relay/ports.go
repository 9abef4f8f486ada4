package relay

import (
	"cmp"
	"slices"
)

// The managers don't keep the ports that Docker picks. When the leader changes or restarts, the nodes
// report their running tasks again, without PortStatus (seen with Docker 20.10 and 26.1). Only the
// engine of a task's node always knows its ports, so each node has a relay that tells them.

// ContainersPath lists the running containers of an engine.
const ContainersPath = "/containers/json"

// Container is an item of that list.
type Container struct {
	Labels map[string]string
	Ports  []containerPort
}

type containerPort struct {
	PrivatePort, PublicPort int
	IP, Type                string
}

func byAddress(a, b containerPort) int { return cmp.Compare(a.IP, b.IP) }

// TaskPorts are the published ports on one node, by the id of their task.
type TaskPorts map[string][]Port

// PortsOf leaves out the containers that aren't tasks.
func PortsOf(containers []Container) TaskPorts {
	out := TaskPorts{}
	for _, c := range containers {
		id := c.Labels["com.docker.swarm.task.id"]
		if id == "" {
			continue
		}
		out[id] = []Port{}
		// The number for IPv6 may be another one. 0.0.0.0 sorts before ::.
		for _, p := range slices.SortedFunc(slices.Values(c.Ports), byAddress) {
			out[id] = append(out[id], Port{Protocol: p.Type, TargetPort: p.PrivatePort, PublishedPort: p.PublicPort})
		}
	}
	return out
}
