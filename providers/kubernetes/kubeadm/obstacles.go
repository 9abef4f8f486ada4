package kubeadm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

var (
	budgetsList = listing("poddisruptionbudgets --all-namespaces")
	nodesList   = listing("nodes")
)

// obstacles finds the workloads that make the drain of a node wait until its timeout. They need no consent, because the
// same run may change a budget or add a node.
type obstacles struct {
	node  Node
	admin string
	// restarted are the Deployments that move without an eviction.
	restarted []string
}

var drainIsHeldUp = plan.Rule{Kind: plan.WaitsFor,
	When: "A drained node has a pod that selects no other node, or whose PodDisruptionBudget never allows an " +
		"eviction.",
	Unchecked: "taints, capacity, and affinities between pods"}

// Effects implements plan.Guard.
func (o obstacles) Effects(q *plan.Inquiry, _ string) (out []plan.Effect) {
	f, _ := q.Ask(o.admin, podsOn(o.node), budgetsList, nodesList)
	pods, _ := items(f, podsOn(o.node)) // localData reports an API server that doesn't answer
	budgets, _ := items(f, budgetsList)
	nodes, _ := items(f, nodesList)
	for _, pod := range pods {
		kind, name := controllerOf(pod)
		if kind == "DaemonSet" || kind == "Node" { // a drain leaves them
			continue
		}
		e := drainIsHeldUp.On("the "+kind+" "+name, "", "")
		evicted := kind != "Deployment" || !slices.Contains(o.restarted, name)
		budget, held := providers.First(budgets, func(b object) bool { return holds(b, pod) })
		switch {
		case held && evicted:
			e.Detail = "the PodDisruptionBudget " + budget.Name() + " allows no eviction, so the drain times out"
		case kind != "Pod" && confined(pod, o.node, nodes):
			e.Detail = "its node selector or affinity fits no other node, so its pods can't move"
		default:
			continue
		}
		if !slices.ContainsFunc(out, e.Equal) {
			out = append(out, e)
		}
	}
	return out
}

// holds reports whether a budget forbids the eviction of a pod even while all its pods are healthy.
func holds(budget, pod object) bool {
	selector := budget.Part("spec.selector")
	expected := budget.Int("status.expectedPods")
	covers := selector != nil && budget.Ref().Namespace == pod.Ref().Namespace && pod.Matches(selector)
	return covers && expected > 0 && budget.Int("status.desiredHealthy") >= expected
}

// confined reports whether the drained node is the only one of several that a pod selects.
func confined(pod object, drained Node, nodes []object) bool {
	return len(nodes) > 1 && !slices.ContainsFunc(nodes, func(node object) bool {
		return node.Name() != drained.name() && pod.SelectsNode(node)
	})
}
