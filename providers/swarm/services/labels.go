package services

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
)

var (
	_ app.Labeller   = App{}
	_ app.PortHolder = App{}
)

// HeldPorts implements app.PortHolder.
func (a App) HeldPorts(host string) (out []int) {
	if !slices.ContainsFunc(a.swarm.Nodes, func(n swarm.Node) bool { return n.Name == host }) {
		return nil
	}
	for _, p := range fixedPorts(a.spec(), "host", "ingress") {
		if cmp.Or(p.Protocol, "tcp") == "tcp" {
			out = append(out, p.PublishedPort)
		}
	}
	return out
}

// Shown implements app.Labeller.
func (a App) Shown() feed.App {
	var spec struct {
		Labels       map[string]string
		Mode         struct{ Replicated struct{ Replicas *int } }
		EndpointSpec struct{ Ports []relay.Port }
		TaskTemplate struct {
			ContainerSpec struct{ Labels map[string]string }
		}
	}
	_ = json.Unmarshal([]byte(a.text.Reveal()), &spec) // an app whose block is gone has none
	out := feed.App{Name: a.name, Labels: spec.Labels, Wanted: 1}
	if n := spec.Mode.Replicated.Replicas; n != nil {
		out.Wanted = *n
	}
	for _, p := range relay.Named(spec.TaskTemplate.ContainerSpec.Labels, spec.EndpointSpec.Ports) {
		out.Ports = append(out.Ports, feed.Port{Name: p.Name})
	}
	return out
}
