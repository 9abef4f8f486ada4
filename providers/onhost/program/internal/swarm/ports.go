package swarm

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
)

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

func (s *server) servePorts(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	var containers []relay.Container
	list, err := s.get(ctx, relay.ContainersPath)
	if err == nil {
		err = json.Unmarshal(list, &containers)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(relay.PortsOf(containers)) // the client asks again
}
