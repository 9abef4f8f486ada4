package kubeadm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// localData finds the data on a node that its drain deletes or leaves behind.
type localData struct {
	node  Node
	block string // the address of the cluster
	admin string
	// moves says that the pods start on other nodes, and leaves that the node doesn't return.
	moves, leaves bool
}

func listing(arguments string) steps.Output {
	return steps.Output{Timeout: time.Minute, Script: asAdmin + "get -o json " + arguments}
}

var volumesList = listing("persistentvolumes")

func podsOn(node Node) steps.Output {
	return listing("pods --all-namespaces " +
		"--field-selector=status.phase!=Succeeded,status.phase!=Failed,spec.nodeName=" + node.name())
}

// items returns the answer to a listing, or why it is unknown.
func items(f plan.Facts, q steps.Output) (_ []object, why string) {
	text, why := answer(f, q)
	var list struct{ Items []object }
	if json.Unmarshal([]byte(text), &list) != nil {
		return nil, cmp.Or(why, "the answer of kubectl is incomplete")
	}
	return list.Items, ""
}

// Effects implements plan.EffectFinder.
func (d localData) Effects(q *plan.Inquiry, lane string) (out []plan.Effect) {
	f, _ := q.Facts(d.admin, podsOn(d.node), volumesList, appsTable)
	pods, noPods := items(f, podsOn(d.node))
	volumes, noVolumes := items(f, volumesList)
	if why := cmp.Or(noPods, noVolumes); why != "" {
		return []plan.Effect{{Kind: plan.Deletes, Object: "the local data of the pods on " + d.node.Host,
			Detail: "it is unknown: " + why, Needs: plan.AllowDataLoss}}
	}
	apps, _ := rows(f, appsTable)
	mounted := map[string]bool{} // by namespace/claim
	for _, pod := range pods {
		kind, name := controllerOf(pod)
		if kind == "DaemonSet" || kind == "Node" { // a drain leaves them
			continue
		}
		ours := slices.ContainsFunc(apps, func(a []string) bool { return a[0] == name && a[4] == q.Name })
		appName := strings.TrimPrefix(name, "default/") // the namespace of an installed cluster's block
		for _, v := range pod.Items("spec.volumes") {
			mounted[pod.Ref().Namespace+"/"+v.Text("persistentVolumeClaim.claimName")] = true
			if ours && app.Portable(q, d.block, appName, pod.WrittenHostPath(v)) {
				continue
			}
			if e, has := d.podVolume(pod, v, ours); has && !slices.ContainsFunc(out, e.Equal) {
				out = append(out, e)
			}
		}
	}
	node, _ := stateOf(q.Known[lane]).node()
	for _, v := range volumes {
		if e, has := d.persistent(v, node, mounted[claimOf(v)]); has {
			out = append(out, e)
		}
	}
	return out
}

// controllerOf returns the kind and namespace/name of what made a pod, or those of a pod without a controller.
func controllerOf(pod object) (kind, name string) {
	kind, name = "Pod", pod.Name()
	if owners := pod.Items("metadata.ownerReferences"); len(owners) > 0 {
		kind, name = workloadOf(owners[0].Text("kind"), owners[0].Text("name"))
	}
	return kind, pod.Ref().Namespace + "/" + name
}

// safeToEvict is the annotation with which pods tell the cluster autoscaler that their local data may go.
const safeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict"

// podVolume returns what becomes of a volume in the spec of a pod. The configuration's own workloads lose their
// emptyDir volumes with every deployment, and Jobs with every run, so that needs no consent.
func (d localData) podVolume(pod, v object, ours bool) (e plan.Effect, has bool) {
	kind, name := controllerOf(pod)
	lost := false
	switch dir := pod.WrittenHostPath(v); {
	case v["emptyDir"] != nil:
		e = plan.Effect{Kind: plan.Deletes,
			Object: fmt.Sprintf("the emptyDir volume %s of the %s %s", v["name"], kind, name)}
		lost = !ours && kind != "Job" && v.Text("emptyDir.medium") == ""
	case dir != "" && app.HoldsData(dir):
		e = plan.Effect{Kind: plan.LeavesBehind, Object: dir + " on " + d.node.Host,
			Detail: fmt.Sprintf("a hostPath volume of the %s %s; other nodes don't have its data", kind, name)}
		lost = d.moves || d.leaves
	default:
		return e, false
	}
	if lost && !strings.HasPrefix(name, systemPrefix) && pod.Annotation(safeToEvict) != "true" {
		e.Needs = plan.AllowDataLoss
		e.Remedy = "If a pod can do without its local data, give it the annotation " + safeToEvict + "=true."
	}
	return e, true
}

func claimOf(volume object) string {
	return volume.Text("spec.claimRef.namespace") + "/" + volume.Text("spec.claimRef.name")
}

func pathOf(volume object) string {
	return cmp.Or(volume.Text("spec.local.path"), volume.Text("spec.hostPath.path"))
}

func leftBehind(volume object) plan.Effect {
	e := plan.Effect{Kind: plan.LeavesBehind, Object: "the PersistentVolume " + volume.Name(),
		Detail: "the data of the claim " + claimOf(volume)}
	if dir := pathOf(volume); dir != "" {
		e.Detail += ", in " + dir
	}
	return e
}

// persistent returns what becomes of a PersistentVolume. mounted says that a drained pod has it.
func (d localData) persistent(v, node object, mounted bool) (e plan.Effect, has bool) {
	e = leftBehind(v)
	e.Remedy = "Move the data to a volume that other nodes reach."
	pinned := d.pins(v, node)
	switch here := pinned || mounted && pathOf(v) != ""; {
	case !here || v.Text("status.phase") != "Bound":
		return e, false
	case d.leaves || d.moves && !pinned:
		e.Detail += "; other nodes don't have it"
		e.Needs = plan.AllowDataLoss
		return e, true
	}
	e.Detail += "; its pod waits until " + d.node.Host + " is back"
	return e, mounted
}

// pins reports whether the affinity of a volume selects the node: by its name, or for a directory by any label.
func (d localData) pins(volume, node object) bool {
	for _, term := range volume.Items("spec.nodeAffinity.required.nodeSelectorTerms") {
		for _, rule := range slices.Concat(term.Items("matchExpressions"), term.Items("matchFields")) {
			values, _ := rule["values"].([]any)
			labelled := pathOf(volume) != "" && slices.Contains(values, any(node.Label(rule.Text("key"))))
			if rule["operator"] == "In" && (labelled || slices.Contains(values, any(d.node.name()))) {
				return true
			}
		}
	}
	return false
}

// abandoned finds the volumes of a cluster that ends. Nothing deletes their data.
type abandoned struct{}

// Effects implements plan.EffectFinder.
func (abandoned) Effects(q *plan.Inquiry, lane string) (out []plan.Effect) {
	f, _ := q.Facts(lane, volumesList)
	volumes, _ := items(f, volumesList) // the plan notes that the users of the cluster are unknown
	for _, v := range volumes {
		if v.Text("status.phase") == "Bound" {
			out = append(out, leftBehind(v))
		}
	}
	return out
}
