package workloads

import (
	"encoding/json"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

var (
	_ app.Forwarder = Platform{}
	_ app.NameUser  = App{}
)

// Forward implements app.Forwarder.
func (p Platform) Forward(proxy *providers.Instance, zones, servers []string) []*plan.Resource {
	return p.cluster.Forward(proxy, zones, servers)
}

// UsingNames implements app.NameUser. SRV records need node ports: callers outside the cluster don't reach pods.
func (a App) UsingNames(_ []string, guarded bool) app.App {
	listed := slices.ContainsFunc(a.ports, func(p port) bool { return p.protocol() == "TCP" })
	if a.ingress || a.native || !listed {
		return a
	}
	d := a.definition()
	for _, o := range d.Objects {
		if o.Ref().Kind != service || o.Text("spec.type") != "" {
			continue
		}
		if guarded {
			a.onlyPods = true
			return a
		}
		o.Set("spec.type", "NodePort")
	}
	text, _ := json.Marshal(d) // it has only values of JSON
	a.text = secret.New(string(text))
	return a
}
