package kubernetes

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/steps/kube"
)

// One rule holds for all workloads: a mount point that stops showing its data needs consent. This file compares the
// mounts of pods, and placement.go their nodes.

// MovableAnnotation is an annotation of workloads. It lists the directories of nodes that pods don't need to stay with,
// with commas between them.
const MovableAnnotation = Bookkeeping + "movable"

// DisposableAnnotation lists the mount points of a workload whose data it can do without, in the same way.
const DisposableAnnotation = Bookkeeping + "disposable"

// The types of volumes that have no data of their own. All others count as storage, also unknown ones. Source: Volume
// in the API reference of Kubernetes 1.34.
var (
	scratchVolumes   = []string{"emptyDir", "ephemeral"}
	projectedVolumes = []string{"configMap", "secret", "projected", "downwardAPI", "image", "gitRepo"}
)

// accessFields are the fields of a volume that don't choose its data.
var accessFields = []string{"readOnly", "secretRef", "nodePublishSecretRef", "fsType"}

// mount is what a container has at a path.
type mount struct {
	container, path string
	volumeType      string
	// data names the files, "" if no data outlives the pod there. dir is their directory on the node, and claim
	// their claim, if any.
	data, dir, claim string
	readOnly         bool
}

func mountsOf(workload kube.Object) (all []mount) {
	pod := podOf(workload)
	volumes := map[string]kube.Object{}
	for _, volume := range pod.Items("spec.volumes") {
		volumes[volume.Text("name")] = volume
	}
	for _, name := range volumesOf(workload) {
		volumes[name] = kube.Object{"volumeClaimTemplate": kube.Object{"name": name}}
	}
	for _, c := range containers(pod) {
		for _, use := range slices.Concat(c.Items("volumeMounts"), c.Items("volumeDevices")) {
			m := mount{container: c.Text("name"), readOnly: use["readOnly"] == true,
				path: path.Clean(cmp.Or(use.Text("mountPath"), use.Text("devicePath")))}
			all = append(all, m.showing(volumes[use.Text("name")], subPath(c, use), namespaceOf(workload)))
		}
	}
	return all
}

// subPath fills in the variables that have a plain value.
func subPath(container, use kube.Object) string {
	expression := use.Text("subPathExpr")
	for _, variable := range container.Items("env") {
		if value := variable.Text("value"); value != "" {
			expression = strings.ReplaceAll(expression, "$("+variable.Text("name")+")", value)
		}
	}
	return path.Join(".", use.Text("subPath"), expression)
}

// showing returns the mount with the data of a volume.
func (m mount) showing(volume kube.Object, subPath, namespace string) mount {
	m.volumeType = "emptyDir" // the server's default
	for field := range volume {
		if field != "name" {
			m.volumeType = field
		}
	}
	source := maps.Clone(volume.Part(m.volumeType))
	m.readOnly = m.readOnly || source["readOnly"] == true
	switch m.volumeType {
	case "hostPath":
		dir := path.Join(source.Text("path"), subPath)
		if providers.UseOf(dir) == providers.DataPath || placement.MayHoldData(dir) && !m.readOnly {
			m.dir = dir
			m.data = "the data in " + dir
		}
		return m
	case "persistentVolumeClaim":
		m.claim = source.Text("claimName")
		m.data = "the PersistentVolumeClaim " + namespace + "/" + m.claim
	case "volumeClaimTemplate":
		m.data = "the claims of the template " + source.Text("name")
	default:
		if m.projected() || slices.Contains(scratchVolumes, m.volumeType) {
			return m
		}
		maps.DeleteFunc(source, func(field string, _ any) bool { return slices.Contains(accessFields, field) })
		m.data = "the " + m.volumeType + " volume " + plan.Hash([]byte(source.JSON()))[:8] // it may be sensitive
	}
	if subPath != "." {
		m.data = "the directory " + subPath + " of " + m.data
	}
	return m
}

// projected reports whether the mount has settings or programs. A read-only CSI volume in a pod has secrets.
func (m mount) projected() bool {
	return slices.Contains(projectedVolumes, m.volumeType) || m.volumeType == "csi" && m.readOnly
}

// remount compares the mounts of a workload with those of its next version, or of its successor.
type remount struct {
	before, after []mount
	// had and has are the names of the containers.
	had, has []string
}

func containerNames(workload kube.Object) []string {
	return providers.Map(containers(podOf(workload)), func(c kube.Object) string { return c.Text("name") })
}

// loses says why the data of a mount no longer shows, "" if it still does.
func (r remount) loses(old mount) string {
	stays := slices.Contains(r.has, old.container)
	heirs := providers.Filter(r.after, func(m mount) bool {
		return m.container == old.container || !stays && !slices.Contains(r.had, m.container)
	})
	same := func(m mount) bool { return m.path == old.path && m.data == old.data }
	// A container may end, such as one for backups, if another one still has the data.
	keeps := func(m mount) bool { return m.data == old.data && slices.Contains(r.before, m) }
	hides := func(m mount) bool {
		known := slices.ContainsFunc(r.before, func(x mount) bool { return x.path == m.path })
		below := strings.HasPrefix(m.path, old.path+"/")
		return below && !known && !m.projected() && (m.data != "" || m.volumeType != "hostPath")
	}
	if cover, hidden := providers.First(heirs, hides); hidden {
		return "a new volume hides its files in " + cover.path
	}
	if slices.ContainsFunc(heirs, same) || !stays && slices.ContainsFunc(r.after, keeps) {
		return ""
	}
	if next, replaced := providers.First(heirs, func(m mount) bool { return m.path == old.path }); replaced {
		return "the new pods have " + cmp.Or(next.data, "a volume of the type "+next.volumeType) + " at " + old.path
	}
	return "the new pods don't have it at " + old.path
}

var (
	mountLosesData = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "A mount point of a workload or its successor stops showing its data: it gets another claim, " +
			"directory, `subPath`, type of volume or path, or a new volume below it.",
		Unless: "None if [its data is disposable](../platforms/kubernetes.md#data-in-pods), and for a `hostPath` " +
			"with logs, caches or temporary files.",
		Unchecked: "`emptyDir` and ephemeral volumes, ConfigMaps, Secrets, and paths such as `/run` or `/dev`"}
	podStraysFromData = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "New pods may start on another node than their `hostPath`; for jobs and DaemonSets, only new " +
			"constraints count.",
		Unless: "None if [any node will do](../platforms/kubernetes.md#data-in-pods), and for logs, caches and " +
			"temporary files.",
		Unchecked: "`app restart`"}
)

// leftBehind returns the data that the pods of a workload have, and those of its next version or successor lack.
func (p prospect) leftBehind(old kube.Object, next planned) (effects []plan.Effect) {
	if podOf(old) == nil || old.Ref() == next.after.Ref() && podOf(old).JSON() == podOf(next.after).JSON() {
		return nil
	}
	r := remount{mountsOf(old), mountsOf(next.after), containerNames(old), containerNames(next.after)}
	for _, m := range r.before {
		if m.data == "" {
			continue
		}
		e := mountLosesData.On(m.data, r.loses(m), "Keep the volume and its path, or copy the data first.")
		if e.Detail == "" && m.dir != "" && !movable(next.declared, m.dir) {
			e = podStraysFromData.On(m.data, p.strays(old, next, m),
				"Keep the pods on their node, with a constraint or a nodeSelector for "+hostnameLabel+". "+howToMove)
		}
		if listsPath(next.declared.Annotation(DisposableAnnotation), m.path) {
			e = e.Waived()
		}
		if e.Detail != "" {
			effects = append(effects, placement.Excuse(m.dir, e))
		}
	}
	return distinct(effects)
}

const howToMove = `If any node will do, set data = "shared" or "disposable" in the volume block of an app, or list ` +
	"the directory in the annotation " + MovableAnnotation + " of another workload."

func listsPath(list, wanted string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(listed string) bool {
		return path.Clean(strings.TrimSpace(listed)) == wanted
	})
}

func movable(workload kube.Object, dir string) bool {
	return slices.ContainsFunc(strings.Split(workload.Annotation(MovableAnnotation), ","), func(listed string) bool {
		listed = path.Clean(strings.TrimSpace(listed))
		return dir == listed || strings.HasPrefix(dir, listed+"/")
	})
}

var hostDataStays = plan.Rule{Kind: plan.LeavesBehind,
	When: "A deleted workload of a manifest has a writable `hostPath`."}

// hostData returns the directories that the pods of a deleted workload leave on their nodes.
func hostData(workload kube.Object) (effects []plan.Effect) {
	for _, m := range mountsOf(workload) {
		if m.dir != "" && !m.readOnly {
			effects = append(effects, hostDataStays.On(m.data, "it stays on the nodes of the pods", ""))
		}
	}
	return distinct(effects)
}
