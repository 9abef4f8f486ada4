package workloads

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps/kube"
)

var allNodes = kube.List{Kind: kube.Kind{APIVersion: "v1", Name: "Node"}, Optional: true}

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
	workload     workload
	dirs         []string
	next         object // the template of the new pods
	predecessors []plan.Orphan
}

// secondWriters returns the finder for the directories that the next template of an app adds to the present one.
func (w workload) secondWriters(in plan.Input, present, next object) []plan.Guard {
	dirs := providers.Filter(writtenDirs(next), func(dir string) bool {
		return providers.UseOf(dir) == providers.DataPath && !slices.Contains(writtenDirs(present), dir)
	})
	if dirs == nil || w.instances == 0 {
		return nil
	}
	return []plan.Guard{secondWriter{w, dirs, next, in.Predecessors}}
}

// Effects implements plan.Guard. Many logins can't list the pods of other namespaces.
func (h secondWriter) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	near := kube.List{Kind: podKind, Namespace: h.workload.namespace, Optional: true}
	f, _ := q.Ask(lane, near, allPods, allNodes)
	nodes, _ := allNodes.In(f)
	here, _ := near.In(f)
	everywhere, _ := allPods.In(f)
	for _, dir := range h.dirs {
		overlaps := func(other string) bool {
			a, b := path.Clean(dir)+"/", path.Clean(other)+"/"
			return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
		}
		var writers []string
		for _, pod := range append(here.All(), everywhere.All()...) {
			node, known := nodes.ByName[pod.Text("spec.nodeName")]
			admitted := !known || kubernetes.Admits(node, h.next)
			if h.rivals(pod) && admitted && slices.ContainsFunc(writtenDirs(pod), overlaps) {
				writers = append(writers, pod.Title())
			}
		}
		if writers != nil && !app.Portable(q, lane, h.workload.shown, dir) {
			effects = append(effects, app.SecondWriter("the directory "+dir, "the app "+h.workload.shown, writers))
		}
	}
	return effects
}

// rivals reports whether a pod runs, and belongs neither to the app nor to one that it replaces.
func (h secondWriter) rivals(pod object) bool {
	name, namespace := pod.Label(kube.NameLabel), pod.Ref().Namespace
	isPredecessor := func(c plan.Orphan) bool { return c.Data[nameKey] == name && c.Data[namespaceKey] == namespace }
	own := name == h.workload.name && namespace == h.workload.namespace ||
		slices.ContainsFunc(h.predecessors, isPredecessor)
	return pod.Text("status.phase") == "Running" && !own
}
