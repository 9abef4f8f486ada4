package workloads

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// Kubernetes picks node ports without regard to the host ports of pods, and its range includes that of Mesos. The
// Service then gets the connections to such a port, while the pod still passes a TCP check.

var allServices = kube.List{Kind: service, Namespace: kube.Everywhere, Optional: true}

// hiddenPort returns one of the host ports that a Service has as a node port, "" for none.
func hiddenPort(of object, hostPorts []string) string {
	for _, p := range of.Items("spec.ports") {
		if name := p.Port("nodePort"); slices.Contains(hostPorts, name) {
			return name
		}
	}
	return ""
}

var nodePortHidesHostPort = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "An app gets a host port that a Service has as a node port.",
	Unchecked: "later Services of others, Mesos' tasks on a node, and namespaces that the login can't list"}

// hiddenPorts returns an effect for each Service of others that hides one of the app's host ports.
func (w workload) hiddenPorts(services kube.Objects, hostPorts []string) (effects []plan.Effect) {
	if len(hostPorts) == 0 {
		return nil
	}
	for _, other := range services.All() {
		if name := hiddenPort(other, hostPorts); name != "" && other.Ref() != w.ref(service) {
			effects = append(effects, nodePortHidesHostPort.On("the host port "+name,
				other.Title()+" has it as a node port, and gets its connections",
				"First give that Service another nodePort, with kubectl edit."))
		}
	}
	return effects
}

// newHostPorts finds the Services that hide the host ports which an app gets, and the programs that these hide.
type newHostPorts struct {
	workload      workload
	present, next object // the templates of its pods
}

// Effects implements plan.Guard. Many logins can't list the Services of other namespaces.
func (n newHostPorts) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	added := providers.Filter(n.next.HostPorts(), func(name string) bool {
		return !slices.Contains(n.present.HostPorts(), name)
	})
	if len(added) == 0 {
		return nil
	}
	near := kube.List{Kind: service, Namespace: n.workload.namespace, Optional: true}
	f, _ := q.Ask(lane, near, allServices)
	services, _ := allServices.In(f)
	if services.Unread {
		services, _ = near.In(f)
	}
	return append(n.workload.hiddenPorts(services, added), n.hiddenListeners(q, lane, added)...)
}

// avoidingHostPorts returns the move that gives up a new node port which is a declared host port. The Service of a new
// app has no clients yet, so it is made again.
func (c change) avoidingHostPorts(v view) (_ steps.Move, ok bool) {
	live := v.found[service].ByName[c.App.name]
	isNew := v.main == nil && !kubernetes.Foreign(live)
	opens := slices.ContainsFunc(c.Deltas, func(d plan.Delta) bool {
		return d.Field == "Service.type" && d.Before == "ClusterIP"
	})
	if live == nil || c.goal == app.GoBack || !isNew && !opens {
		return steps.Move{}, false
	}
	switch name := hiddenPort(live, c.App.cluster.HostPorts()); {
	case name == "":
		return steps.Move{}, false
	case !isNew:
		return steps.Move{Fail: fmt.Sprintf("Kubernetes has picked the node port %s, which a pod needs as its host "+
			"port. Apply again to get another one", name)}, true
	case live.Deleting():
		return steps.Move{State: "waiting for the end of " + live.Title()}, true
	}
	return steps.Move{Send: v.found[service].Delete(live)}, true
}
