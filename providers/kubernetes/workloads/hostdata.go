package workloads

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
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

// writtenDirs returns the directories of its node that a pod can write to.
func writtenDirs(pod object) (dirs []string) {
	for _, volume := range pod.Items("spec.volumes") {
		if dir := pod.WrittenHostPath(volume); dir != "" {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// secondWriter finds the pods that write to directories which an app begins to use. The removal of a predecessor names
// its data itself.
type secondWriter struct {
	hostData
	predecessors []plan.Orphan
}

// secondWriters returns the finder for the directories that the next template of an app adds to the present one.
func (w workload) secondWriters(in plan.Input, present, next object) []plan.EffectFinder {
	dirs := providers.Filter(writtenDirs(next), func(dir string) bool {
		return providers.UseOf(dir) == providers.DataPath && !slices.Contains(writtenDirs(present), dir)
	})
	if dirs == nil || w.instances == 0 {
		return nil
	}
	return []plan.EffectFinder{secondWriter{hostData{w, dirs, next}, in.Predecessors}}
}

// Effects implements plan.EffectFinder. Many logins can't list the pods of other namespaces.
func (h secondWriter) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	near := kube.List{Kind: podKind, Namespace: h.namespace, Optional: true}
	far := kube.List{Kind: podKind, Namespace: kube.Everywhere, Optional: true}
	f, _ := q.Facts(lane, near, far, allNodes)
	nodes, _ := allNodes.In(f)
	here, _ := near.In(f)
	everywhere, _ := far.In(f)
	for _, dir := range h.dirs {
		overlaps := func(other string) bool {
			a, b := path.Clean(dir)+"/", path.Clean(other)+"/"
			return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
		}
		var writers []string
		for _, pod := range append(here.All(), everywhere.All()...) {
			node, known := nodes.ByName[pod.Text("spec.nodeName")]
			if h.rivals(pod) && (!known || h.admits(node)) && slices.ContainsFunc(writtenDirs(pod), overlaps) {
				writers = append(writers, pod.Title())
			}
		}
		if writers != nil && !app.Portable(q, lane, h.shown, dir) {
			effects = append(effects, app.SecondWriter("the directory "+dir, "the app "+h.shown, writers))
		}
	}
	return effects
}

// rivals reports whether a pod runs, and belongs neither to the app nor to one that it replaces.
func (h secondWriter) rivals(pod object) bool {
	name, namespace := pod.Label(kube.NameLabel), pod.Ref().Namespace
	isPredecessor := func(c plan.Orphan) bool { return c.Data[nameKey] == name && c.Data[namespaceKey] == namespace }
	own := name == h.name && namespace == h.namespace || slices.ContainsFunc(h.predecessors, isPredecessor)
	return pod.Text("status.phase") == "Running" && !own
}
