package relay

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/clusterform/clusterform/providers/proxy/feed"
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

// service is an app as a relay tells it. Its endpoints lack the ports that the managers have lost.
type service struct {
	feed.App
	Bindings []binding `json:"bindings,omitempty"`
}

// binding is a TCP port of a serving task.
type binding struct {
	taskPort
	Port   int    `json:"port"`             // index in App.Ports
	Node   string `json:"node"`             // its IP address
	Number int    `json:"number,omitempty"` // on the node; 0 if the managers don't know it
}

// taskPort identifies a binding. Its number never changes, because a task's container starts only once.
type taskPort struct {
	Task   string `json:"task"`
	Target int    `json:"target"`
}

func (s *relay) servePorts(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	var containers []Container
	list, err := s.get(ctx, ContainersPath)
	if err == nil {
		err = json.Unmarshal(list, &containers)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(PortsOf(containers)) // the client asks again
}
