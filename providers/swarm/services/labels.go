package services

import (
	"encoding/json"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
)

var _ app.Labeller = App{}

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
