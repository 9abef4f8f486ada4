package workloads

import (
	"fmt"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/transfer"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// A persistent volume with a node is a claim that is bound to a local PersistentVolume. Like any claim of a
// StatefulSet, both outlive the app.

const (
	localVolumes  = "/var/lib/clusterform-volumes"
	hostnameLabel = "kubernetes.io/hostname"
)

var (
	volumeKind = kube.Kind{APIVersion: "v1", Name: "PersistentVolume"}
	claimKind  = kube.Kind{APIVersion: "v1", Name: "PersistentVolumeClaim"}
)

var _ app.Keeper = App{}

// volumeName depends only on the path, because it is a part of the names of claims.
func volumeName(v app.Volume) string {
	if !path.IsAbs(v.Path) {
		v.Path = path.Join(app.Sandbox, v.Path)
	}
	name := strings.Trim(notInName.ReplaceAllString(strings.ToLower(path.Base(v.Path)), "-"), "-")
	return strings.TrimPrefix(fmt.Sprintf("%.20s-%.4s", name, plan.Hash([]byte(v.Path))), "-")
}

// localName is that of the PersistentVolume on a node.
func (w workload) localName(v app.Volume) string {
	return strings.Join([]string{w.namespace, w.name, volumeName(v), v.Node.V}, ".")
}

// claimOf returns the spec of the claims of a persistent volume.
func (w *writer) claimOf(v app.Volume, class word) object {
	claim := object{"accessModes": []string{"ReadWriteOnce"}}
	claim.Set("resources.requests.storage", quantity(v.Size.V))
	put(claim, "storageClassName", class.V)
	if v.Node.Set {
		claim["storageClassName"], claim["volumeName"] = "", w.workload.localName(v)
	}
	if v.Node.Set && class.Set {
		w.errorf(class.At, "Storage class of a local volume", "A volume with node is a directory of that node, and "+
			"a copy into other storage isn't supported. Remove storage_class, or node and data.")
	}
	return claim
}

// pin keeps the pod on the node of its volumes, and keeps a second pod from there.
func (w *writer) pin(node string, b *Block) {
	if node == "" {
		return
	}
	w.pod.Make("nodeSelector")[hostnameLabel] = node
	w.pod.Add("affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution",
		object{"topologyKey": hostnameLabel, "labelSelector": object{"matchLabels": w.workload.selector()}})
	if b.MaxSurge.Set || b.MaxUnavailable.Set {
		w.errorf(b.MaxSurge.Place(b.MaxUnavailable.At), "App must not run twice",
			"Only one pod may have the volume on %s. Remove max_surge and max_unavailable.", node)
	}
}

// CheckNode implements app.Keeper.
func (a App) CheckNode(ask app.Ask, host *providers.Host) error {
	f, err := ask(allNodes)
	if err != nil {
		return err
	}
	nodes, _ := allNodes.In(f)
	node, found := providers.First(nodes.All(), func(n object) bool { return n.Label(hostnameLabel) == host.Name })
	pod := templateOf(a.definition().Objects[0])
	switch {
	case !found:
		return fmt.Errorf("the cluster shows no node with the label %s=%s. Add it first", hostnameLabel, host.Name)
	case !kubernetes.Admits(node, pod):
		return fmt.Errorf("a taint or a constraint keeps its pod from %s. Choose another node", host.Name)
	}
	return nil
}

// Directory implements app.Keeper.
func (a App) Directory(ask app.Ask, v app.Volume) (dir string, err error) {
	want, claim := a.localVolume(v)
	askVolume, askClaim := kube.One(want.Ref()), kube.One(claim)
	f, err := ask(askVolume, askClaim)
	if err != nil {
		return "", err
	}
	claims, _ := askClaim.In(f)
	if live := claims.ByName[claim.Name]; live != nil && live.Text("spec.volumeName") != want.Name() {
		return "", fmt.Errorf("%s holds other data. Delete it, or give the app another name", live.Title())
	}
	dir = want.Text("spec.local.path")
	volumes, _ := askVolume.In(f)
	live := volumes.ByName[want.Name()]
	if live != nil && (live.Text("spec.local.path") != dir || live.Text("status.phase") == "Released") {
		return "", fmt.Errorf("%s belongs to another claim. Delete it first", live.Title())
	}
	return dir, nil
}

// Provide implements app.Keeper.
func (a App) Provide(v app.Volume) []plan.Operation {
	want, _ := a.localVolume(v)
	dir, askVolume := want.Text("spec.local.path"), kube.One(want.Ref())
	// Only root gets past the parent, and the pod may run as any user.
	mkdir := fmt.Sprintf("mkdir -p -m 700 %s && mkdir -p -m 777 %s", localVolumes, steps.Quote(dir))
	return []plan.Operation{
		transfer.On(v.Node.V, steps.Command{Label: "create " + dir, Script: mkdir}),
		steps.Call{What: "create " + want.Title(), Watch: []plan.Query{askVolume},
			Next: func(f plan.Facts, t steps.Turn) steps.Move {
				found, _ := askVolume.In(f)
				if exists := found.ByName[want.Name()] != nil; exists || t.Expired || t.Sent > 0 {
					return steps.Move{Done: exists, State: "the cluster doesn't show it"}
				}
				return steps.Move{Send: found.Apply(want)}
			}}}
}

// localVolume returns a PersistentVolume, and the claim that it is reserved for.
func (a App) localVolume(v app.Volume) (volume object, claim kube.Ref) {
	claim = kube.Ref{Kind: claimKind, Namespace: a.namespace, Name: volumeName(v) + "-" + a.name + "-0"}
	volume = kube.Ref{Kind: volumeKind, Name: a.localName(v)}.New()
	volume["spec"] = object{"accessModes": []string{"ReadWriteOnce"}, "persistentVolumeReclaimPolicy": "Retain",
		"capacity": object{"storage": quantity(v.Size.V)},
		"local":    object{"path": path.Join(localVolumes, volume.Name())},
		"claimRef": object{"namespace": claim.Namespace, "name": claim.Name}}
	onNode := object{"key": hostnameLabel, "operator": "In", "values": []string{v.Node.V}}
	volume.Add("spec.nodeAffinity.required.nodeSelectorTerms", object{"matchExpressions": []object{onNode}})
	return volume, claim
}
