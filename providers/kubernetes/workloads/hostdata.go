package workloads

import (
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps/kube"
)

var allNodes = kube.List{Kind: kube.Kind{APIVersion: "v1", Name: "Node"}, Optional: true}

// hostData finds the directories of nodes that the new pods of an app may start without. The scheduler doesn't
// consider hostPath volumes.
type hostData struct {
	workload
	dirs []string // that the present pods write to
	next object   // the template of the new pods
}

// Effects implements plan.EffectFinder.
func (h hostData) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Facts(lane, h.own(podKind), allNodes)
	nodes, _ := allNodes.In(f)
	holders := map[string]bool{}
	for _, pod := range h.among(f, h.own(podKind)) {
		if name := pod.Text("spec.nodeName"); name != "" {
			holders[name] = true
		}
	}
	mayMove := slices.ContainsFunc(nodes.All(), func(n object) bool { return !holders[n.Name()] && h.admits(n) })
	if len(nodes.All()) == 0 { // the login can't list them, so any constraint counts
		mayMove = h.admits(nil)
	}
	for _, dir := range h.dirs {
		e := plan.Effect{Kind: plan.LeavesBehind, Object: "the data in " + dir, Needs: plan.AllowDataLoss}
		isDir := func(volume object) bool { return path.Clean(volume.Text("hostPath.path")) == path.Clean(dir) }
		switch {
		case len(holders) == 0 || !app.HoldsData(dir) || app.Portable(q, lane, h.shown, dir):
			continue
		case !slices.ContainsFunc(h.next.Items("spec.volumes"), isDir):
			e.Detail = "the new pods don't mount it"
			e.Needs = "" // the plan shows the edit
		case mayMove:
			e.Detail = "a new pod may start without it on another node"
			e.Remedy = `Add a constraint such as "kubernetes.io/hostname=NODE". If pods can move without this data, ` +
				`set data = "shared" or "disposable" in the volume block.`
		default:
			continue
		}
		effects = append(effects, e)
	}
	return effects
}

// admits reports whether a new pod may start on a node. A pod with any toleration counts as tolerating all taints.
func (h hostData) admits(node object) bool {
	spec := h.next.Part("spec")
	repels := func(taint object) bool { return taint["effect"] != "PreferNoSchedule" }
	if name := spec.Text("nodeName"); name != "" {
		return name == node.Name()
	}
	if spec["tolerations"] == nil && slices.ContainsFunc(node.Items("spec.taints"), repels) {
		return false
	}
	terms := spec.Items("affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms")
	return node.Matches(object{"matchLabels": spec["nodeSelector"]}) &&
		(len(terms) == 0 || slices.ContainsFunc(terms, node.Matches))
}
