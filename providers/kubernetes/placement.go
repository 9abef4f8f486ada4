package kubernetes

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps/kube"
)

// The scheduler doesn't consider hostPath volumes, or who writes to a volume. This file finds the pods that may start
// away from their directories, or beside another writer.

const hostnameLabel = "kubernetes.io/hostname"

var (
	nodes  = kube.Kind{APIVersion: "v1", Name: "Node"}
	pods   = kube.Kind{APIVersion: "v1", Name: "Pod"}
	claims = kube.Kind{APIVersion: "v1", Name: "PersistentVolumeClaim"}
)

// constraintsOf returns the settings that limit the nodes of a pod, "" for none.
func constraintsOf(pod kube.Object) string {
	terms := pod.NodeTerms()
	if pod.Text("spec.nodeName") == "" && len(pod.Part("spec.nodeSelector")) == 0 && terms == nil {
		return ""
	}
	return kube.Object{"": []any{pod.Get("spec.nodeName"), pod.Get("spec.nodeSelector"), terms}}.JSON()
}

// meets reports whether a node meets the constraints of a pod.
func meets(node, pod kube.Object) bool {
	if name := pod.Text("spec.nodeName"); name != "" {
		return name == node.Name()
	}
	return pod.SelectsNode(node)
}

// Admits reports whether a new pod may start on a node. A pod with any toleration counts as tolerating all taints.
func Admits(node, pod kube.Object) bool {
	repels := func(taint kube.Object) bool { return taint["effect"] != "PreferNoSchedule" }
	tolerates := pod.Get("spec.tolerations") != nil || pod.Text("spec.nodeName") != ""
	return meets(node, pod) && (tolerates || !slices.ContainsFunc(node.Items("spec.taints"), repels))
}

// holders returns the nodes with the directories of a workload: those of its pods, or else all that meet its
// constraints. Of a node that the login can't list, only the name is known.
func (p prospect) holders(workload kube.Object, all []kube.Object) (holders []kube.Object) {
	running, _ := p.now(pods, namespaceOf(workload)) // without them, more nodes count
	selector := workload.Part("spec.selector")
	for _, pod := range running {
		name := pod.Text("spec.nodeName")
		if name == "" || selector == nil || workload.Ref().Kind.Group() == "batch" || !pod.Matches(selector) {
			continue
		}
		node := withRef(all, kube.Ref{Kind: nodes, Name: name})
		if node == nil {
			node = kube.Ref{Kind: nodes, Name: name}.New()
			node.Make("metadata.labels")[hostnameLabel] = name
		}
		holders = append(holders, node)
	}
	if holders == nil {
		return providers.Filter(all, func(node kube.Object) bool { return meets(node, podOf(workload)) })
	}
	return holders
}

// strays says why the new pods of a workload may start without a directory of its nodes, "" if they can't.
func (p prospect) strays(old kube.Object, next planned, m mount) string {
	was, will := podOf(old), podOf(next.after)
	changes := constraintsOf(was) != constraintsOf(will)
	switch {
	case !p.reaches(next.lane):
		return "the new pods start in another cluster"
	case m.readOnly && (constraintsOf(was) == "" || !changes): // every node has the files, as far as anybody knows
		return ""
	}
	all, _ := p.now(nodes, kube.Everywhere)
	holders := p.holders(old, all)
	if node, found := providers.First(holders, func(n kube.Object) bool { return !meets(n, will) }); found && changes {
		return "it is on the node " + node.Name() + ", which the new pods may not use"
	}
	isOther := func(node kube.Object) bool { return withRef(holders, node.Ref()) == nil && Admits(node, will) }
	switch {
	case holders == nil && changes && constraintsOf(was) != "":
		return "the new pods have other constraints, so they may start without it on another node"
	case holders == nil || kindOf(next.after) == "apps/DaemonSet":
	case slices.ContainsFunc(all, isOther), all == nil && constraintsOf(will) == "":
		return "a new pod may start without it on another node"
	}
	return ""
}

// crowding finds the data that has one writer, and gets a second one because its workload grows.
type crowding struct{ before, after kube.Object }

// Effects implements plan.Guard.
func (c crowding) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	p := prospect{q, lane}
	for _, m := range mountsOf(c.after) {
		if !m.readOnly && c.shares(p, m) {
			e := app.SecondWriter(m.data, c.before.Title(), []string{"another of its pods"})
			e.Remedy = "Keep one pod, or use a claim with the access mode ReadWriteMany. " + howToMove
			effects = append(effects, e)
		}
	}
	return distinct(effects)
}

// shares reports whether two pods must use the data of a mount, although it isn't made for that.
func (c crowding) shares(p prospect, m mount) bool {
	pod := podOf(c.after)
	switch {
	case m.claim != "":
		all, _ := p.then(claims, namespaceOf(c.before))
		claim := withRef(all, kube.Ref{Kind: claims, Namespace: namespaceOf(c.before), Name: m.claim})
		return !slices.Contains(texts(claim.Get("spec.accessModes")), "ReadWriteMany")
	case m.dir == "" || providers.UseOf(m.dir) != providers.DataPath || movable(c.after, m.dir):
		return false
	}
	all, _ := p.now(nodes, kube.Everywhere)
	admitted := providers.Filter(all, func(node kube.Object) bool { return Admits(node, pod) })
	return len(admitted) < c.after.Int("spec.replicas") && (all != nil || constraintsOf(pod) != "")
}
