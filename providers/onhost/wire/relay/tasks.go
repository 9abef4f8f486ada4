// Package relay has the types that the Swarm provider shares with the relay on each node: Docker's
// tasks and their ports, and the file that admits a proxy.
package relay

import (
	"cmp"
	"encoding/json"
	"net"
	"slices"
	"time"
)

// PortsLabel is a label of containers that names their ports: a list of Port in JSON. Each task has
// its own, so the ports of an old task stay known during an update.
const PortsLabel = "clusterform.ports"

// Port is a published port, as Docker's API has it.
type Port struct {
	Name          string `json:",omitempty"`
	Protocol      string
	TargetPort    int
	PublishedPort int    `json:",omitempty"`
	PublishMode   string `json:",omitempty"`
}

// Task is a task, as Docker's API lists it. S is the part of its spec that the reader needs.
type Task[S any] struct {
	ID, ServiceID, NodeID string
	CreatedAt             time.Time
	Spec                  S
	DesiredState          string
	Status                struct {
		Timestamp       time.Time
		State, Err      string
		PortStatus      struct{ Ports []Port }
		ContainerStatus struct{ ContainerID string }
	}
}

// Runs reports whether the task's container runs. With a health check, it has also passed that.
func (t Task[S]) Runs() bool { return t.Status.State == "running" }

// Serves reports whether the task runs, and isn't being stopped.
func (t Task[S]) Serves() bool { return t.Runs() && t.DesiredState == "running" }

// Published returns the number of a port on the task's node, 0 if it is unknown. all are the ports of its
// service: a task doesn't report ingress ports, or any port in the host's network.
func (t Task[S]) Published(p Port, all []Port) int {
	if p.PublishMode == "host" { // during an update, the service may have another number than an old task
		all = []Port{p}
	}
	return PublishedAmong(p, slices.Concat(t.Status.PortStatus.Ports, all))
}

// PublishedAmong returns the number that the list has for a port, 0 if it has none.
func PublishedAmong(p Port, among []Port) int {
	for _, known := range among {
		if known.TargetPort == p.TargetPort && known.Protocol == p.Protocol && known.PublishedPort != 0 {
			return known.PublishedPort
		}
	}
	return 0
}

// Named returns the ports that the labels of a container name, or else the given ones.
func Named(labels map[string]string, otherwise []Port) (ports []Port) {
	if json.Unmarshal([]byte(labels[PortsLabel]), &ports) != nil {
		return otherwise
	}
	return ports
}

// NodeStatus is what Docker's API says of how a node is reached.
type NodeStatus struct {
	ID            string
	Status        struct{ State, Addr string }
	ManagerStatus struct{ Addr string }
}

// Address returns the node's IP address. For a leader, Status may have 0.0.0.0 or 127.0.0.1.
func (n NodeStatus) Address() string {
	host, _, _ := net.SplitHostPort(n.ManagerStatus.Addr)
	return cmp.Or(host, n.Status.Addr)
}
