package kubeadm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/steps"
)

// localData finds the data on a node that its drain deletes or leaves behind.
type localData struct {
	node  Node
	block string // the address of the cluster
	admin string
	// declared are the nodes of the block.
	declared []Node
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

var localDataIsUnknown = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A node is drained, and its pods or the volumes of the cluster can't be listed."}

// Effects implements plan.Guard.
func (d localData) Effects(q *plan.Inquiry, lane string) (out []plan.Effect) {
	f, _ := q.Ask(d.admin, podsOn(d.node), volumesList, appsTable)
	pods, noPods := items(f, podsOn(d.node))
	volumes, noVolumes := items(f, volumesList)
	if why := cmp.Or(noPods, noVolumes); why != "" {
		e := localDataIsUnknown.On("the local data of the pods on "+d.node.Host, "it is unknown: "+why, "")
		return []plan.Effect{e.Assumed(cmp.Or(silence(f, podsOn(d.node)), silence(f, volumesList)))}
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
			if e, has := d.podVolume(q, pod, v, ours); has && !slices.ContainsFunc(out, e.Equal) {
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

var (
	drainDeletesScratch = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
		When: "A drain evicts a pod with an `emptyDir` volume.",
		Unless: "None if that is in memory, if the pod belongs to a Job or to this configuration, or if it is [safe " +
			"to evict](../platforms/kubernetes-clusters.md#local-data)."}
	drainLeavesDirectory = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "A drain evicts a pod with a writable `hostPath`, and no `volume` block sets `data` for it.",
		Unless: "None for logs, caches and temporary files, if the pod waits for a node that returns, or if it is " +
			"[safe to evict](../platforms/kubernetes-clusters.md#local-data)."}
)

// podVolume returns what becomes of a volume in the spec of a pod. The configuration's own workloads lose their
// emptyDir volumes with every deployment, and Jobs with every run, so that needs no consent.
func (d localData) podVolume(q *plan.Inquiry, pod, v object, ours bool) (e plan.Effect, has bool) {
	kind, name := controllerOf(pod)
	const remedy = "If a pod can do without its local data, give it the annotation " + safeToEvict + "=true."
	lost := false
	switch dir := pod.WrittenHostPath(v); {
	case v["emptyDir"] != nil:
		e = drainDeletesScratch.On(fmt.Sprintf("the emptyDir volume %s of the %s %s", v["name"], kind, name), "", remedy)
		lost = !ours && kind != "Job" && v.Text("emptyDir.medium") == ""
	case dir != "" && placement.MayHoldData(dir) && !d.returns(q, pod):
		e = drainLeavesDirectory.On(dir+" on "+d.node.Host,
			fmt.Sprintf("a hostPath volume of the %s %s; other nodes don't have its data", kind, name), remedy)
		e = placement.Excuse(dir, e)
		lost = d.moves || d.leaves
	default:
		return e, false
	}
	if !lost || strings.HasPrefix(name, systemPrefix) || pod.Annotation(safeToEvict) == "true" {
		e = e.Waived()
	}
	return e, true
}

// returns reports whether a pod comes back to the node although other workers have room: it selects none of them,
// neither now nor with their declared labels.
func (d localData) returns(q *plan.Inquiry, pod object) bool {
	if !d.moves || d.leaves {
		return false
	}
	f, _ := q.Ask(d.admin, nodesList)
	nodes, _ := items(f, nodesList)
	for _, n := range d.declared {
		node, listed := providers.First(nodes, func(o object) bool { return o.Name() == n.name() })
		if !listed { // it joins, with unknown labels
			return false
		}
		node = node.Clone()
		for name, value := range n.Labels {
			node.Make("metadata.labels")[name] = value
		}
		nodes = append(nodes, node)
	}
	return confined(pod, d.node, nodes)
}

func claimOf(volume object) string {
	return volume.Text("spec.claimRef.namespace") + "/" + volume.Text("spec.claimRef.name")
}

func pathOf(volume object) string {
	return cmp.Or(volume.Text("spec.local.path"), volume.Text("spec.hostPath.path"))
}

var volumeStaysOnNode = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When:   "A drained or removed node has the data of a PersistentVolume.",
	Unless: "None if its pod waits for a node that returns, or if the whole cluster is removed."}

func leftBehind(volume object) plan.Effect {
	e := volumeStaysOnNode.On("the PersistentVolume "+volume.Name(), "the data of the claim "+claimOf(volume),
		"Move the data to a volume that other nodes reach.")
	if dir := pathOf(volume); dir != "" {
		e.Detail += ", in " + dir
	}
	return e
}

// persistent returns what becomes of a PersistentVolume. mounted says that a drained pod has it.
func (d localData) persistent(v, node object, mounted bool) (e plan.Effect, has bool) {
	e = leftBehind(v)
	pinned := d.pins(v, node)
	switch here := pinned || mounted && pathOf(v) != ""; {
	case !here || v.Text("status.phase") != "Bound":
		return e, false
	case d.leaves || d.moves && !pinned:
		e.Detail += "; other nodes don't have it"
		return e, true
	}
	e.Detail += "; its pod waits until " + d.node.Host + " is back"
	return e.Waived(), mounted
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

// Effects implements plan.Guard.
func (abandoned) Effects(q *plan.Inquiry, lane string) (out []plan.Effect) {
	f, _ := q.Ask(lane, volumesList)
	volumes, _ := items(f, volumesList) // the plan notes that the users of the cluster are unknown
	for _, v := range volumes {
		if v.Text("status.phase") == "Bound" {
			out = append(out, leftBehind(v).Waived())
		}
	}
	return out
}
