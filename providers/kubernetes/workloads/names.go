package workloads

import (
	"encoding/json"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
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
	if len(a.ports) == 0 && !a.native && a.Starts("").HostNetwork {
		return a.withPlaceholder()
	}
	listed := slices.ContainsFunc(a.ports, func(p port) bool { return p.protocol() == "TCP" })
	if a.ingress || a.native || !listed {
		return a
	}
	d := a.definition()
	for _, o := range d.Objects {
		if o.Ref().Kind != service {
			continue
		}
		if kind := o.Text("spec.type"); kind != "" {
			if kind != "ClusterIP" {
				a.records = anyPod
			}
			continue
		}
		if guarded {
			a.records = eachPod
			return a
		}
		o.Set("spec.type", "NodePort")
		a.records = anyPod
		if !a.cluster.NodePorts { // a node port would choose the pod, also for a sticky route
			o.Make("metadata.annotations")[feed.ToPodsAnnotation] = "true"
		}
	}
	return a.withDefinition(d)
}

// srvTarget says where the SRV records of an app lead.
type srvTarget int

const (
	eachPod srvTarget = iota + 1 // the addresses of pods, because a route restricts access to the app
	anyPod                       // node ports, which balance over all pods
)

// discardPort is the number of the protocol Discard (RFC 863).
const discardPort = 9

// withPlaceholder gives an app without ports a Service, because a proxy finds pods only through those. Its port is for
// UDP, which has no SRV records. A headless Service needs no port, but can't get an address later.
func (a App) withPlaceholder() App {
	o := a.ref(service).New()
	if a.cluster.Declares(o.Ref()) {
		return a
	}
	o.Set("metadata.labels", a.selector())
	o.Set("spec.selector", a.selector())
	o.Add("spec.ports", object{"name": "unused", "port": discardPort, "targetPort": discardPort, "protocol": "UDP"})
	d := a.definition()
	d.Objects = append(d.Objects, o)
	return a.withDefinition(d)
}

func (a App) withDefinition(d definition) App {
	text, _ := json.Marshal(d) // it has only values of JSON
	a.text = secret.New(string(text))
	return a
}
