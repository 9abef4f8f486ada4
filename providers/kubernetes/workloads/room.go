package workloads

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps/kube"
)

// The deployment of an app fails if its pods find no node. That of a job starts no pod, so the plan checks the nodes.

var allPods = kube.List{Kind: podKind, Namespace: kube.Everywhere, Optional: true}

// reserved are the resources that the scheduler reserves for pods.
var reserved = []string{"cpu", "memory", "ephemeral-storage"}

// pendingRuns finds that no node can take the runs of a job.
type pendingRuns struct {
	pod      object
	replaces bool // another job, which can run
}

var runsStayPending = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "None of the present nodes can take a run of a new or changed job.",
	Unless:    "None unless it replaces another job.",
	Unchecked: "the pods of apps, and everything if the login can't list nodes and all pods"}

// Effects implements plan.Guard. It finds nothing if the login can't list the nodes.
func (p pendingRuns) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	f, _ := q.Ask(lane, allNodes, allPods)
	nodes, _ := allNodes.In(f)
	pods, _ := allPods.In(f)
	byNode := q.Once("lasting pods of "+lane, func() map[string][]object { return lastingPods(pods.All()) })
	admitted := providers.Filter(nodes.All(), func(node object) bool { return kubernetes.Admits(node, p.pod) })
	hasRoom := func(node object) bool { return fits(p.pod, node, byNode[node.Name()]) }
	if len(nodes.All()) == 0 || slices.ContainsFunc(admitted, hasRoom) {
		return nil
	}
	e := runsStayPending.On("its runs", "they stay pending, because no node has enough CPUs, memory and disk left",
		"Lower cpus, memory or disk, or first add a node.")
	if len(admitted) == 0 {
		e.Detail = "they stay pending, because a taint or a constraint keeps them from every node"
		e.Remedy = "Change its constraints, or first add a node that meets them."
	}
	if !p.replaces {
		e = e.Waived()
	}
	return []plan.Effect{e}
}

// lastingPods returns the pods that don't end by themselves, by the names of their nodes.
func lastingPods(pods []object) map[string][]object {
	byNode := map[string][]object{}
	for _, pod := range pods {
		if pod.Text("spec.restartPolicy") == "Always" && pod.Text("status.phase") != "Failed" {
			node := pod.Text("spec.nodeName")
			byNode[node] = append(byNode[node], pod)
		}
	}
	return byNode
}

// fits reports whether a node has room for a pod beside others.
func fits(pod, node object, others []object) bool {
	for _, name := range reserved {
		left, unknown := resource.ParseQuantity(node.Text("status.allocatable." + name))
		needed := requested(name, pod)
		left.Sub(requested(name, others...))
		if unknown == nil && !needed.IsZero() && left.Cmp(needed) < 0 {
			return false
		}
	}
	return true
}

// requested returns how much of a resource the containers of some pods reserve.
func requested(name string, pods ...object) (sum resource.Quantity) {
	for _, pod := range pods {
		for _, c := range pod.Items("spec.containers") {
			one, _ := resource.ParseQuantity(c.Text("resources.requests." + name)) // a missing one is 0
			sum.Add(one)
		}
	}
	return sum
}
