package services

import (
	"fmt"
	"net/http"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

var _ app.Keeper = App{}

// noCopy stops Docker from giving an empty volume the files, the owner and the mode of the image's directory.
const noCopy = "VolumeOptions.NoCopy"

// volumeName is that of the local volume that stands for a persistent one.
func (a App) volumeName(v app.Volume) string {
	return fmt.Sprintf("%s-%.8s", a.name, plan.Hash([]byte(app.InTask(v.Path))))
}

// persistent mounts a persistent volume.
func (w *writer) persistent(v app.Volume) {
	name := w.service.volumeName(v)
	if !v.Data.Set && !v.Node.Set {
		w.errorf(v.Range, "Persistent volume needs a node", "Swarm doesn't keep a task with its data: on another "+
			`node, it would start empty. Set node in the block volume %q, and data = "copy" if the app moves.`, v.Path)
	}
	if v.Movable() && !v.Node.Set {
		name += "-{{.Task.Slot}}" // tasks on one node must not share it
	}
	for _, dir := range v.Paths() {
		mount := object{"Type": "volume", "Source": name, "Target": escaped(dir), "ReadOnly": v.ReadOnly.V}
		if v.Copied() {
			set(mount, noCopy, true)
		}
		add(w.out, mounts, mount)
	}
	w.movable(name, v.Movable())
}

// keepNoCopy leaves that option of each persistent volume as the service has it. It must outlast data = "copy",
// because Docker would fill the volume at any start that finds it empty.
func (a App) keepNoCopy(have, want object) {
	for _, old := range items(have, mounts) {
		name := a.volumeName(app.Volume{Path: text(old, "Target")})
		for _, m := range items(want, mounts) {
			switch {
			case old["Source"] != name || m["Source"] != name:
			case get(old, noCopy) == true:
				set(m, noCopy, true)
			case old["VolumeOptions"] == nil && get(m, noCopy) == true: // no restart only for this
				delete(m, "VolumeOptions")
			}
		}
	}
}

// pin keeps the task on the node of its volumes.
func (w *writer) pin() {
	if w.s.Node() == "" {
		return
	}
	const constraints = template + "Placement.Constraints"
	set(w.out, constraints, append(as[[]string](get(w.out, constraints)), swarm.OnHost(w.s.Node())))
	if !w.b.Global.V {
		set(w.out, template+"Placement.MaxReplicas", 1) // whoever scales it
	}
	if text(w.out, updateOrder) != "stop-first" {
		w.errorf(w.b.UpdateOrder.Place(w.b.Range), "App must not run twice",
			"Two tasks would write to the volume on %s. Remove the order of updates.", w.s.Node())
	}
}

// CheckNode implements app.Keeper.
func (a App) CheckNode(_ app.Ask, host *providers.Host) error {
	if !slices.ContainsFunc(a.swarm.Nodes, func(n swarm.Node) bool { return n.Name == host.Name && !n.Drained }) {
		return fmt.Errorf("%s runs no tasks of %s. Choose another node", host.Name, a.swarm.Name)
	}
	return nil
}

// Provide implements app.Keeper. Unless a copy comes first, Docker creates the volume with the task.
func (a App) Provide(v app.Volume) []plan.Operation {
	if !v.Copied() {
		return nil
	}
	exists := func(f plan.Facts) (bool, string) {
		answer, _ := a.askVolume(v).In(f)
		return answer.Succeeded(), "the engine doesn't show it"
	}
	request := swarm.Post(a.swarm.Engines(v.Node.V), "/volumes/create", object{"Name": a.volumeName(v)})
	return []plan.Operation{steps.Call{What: "create the volume " + a.volumeName(v),
		Watch: []plan.Query{a.askVolume(v)}, Next: steps.Ensure(exists, request.Always)}}
}

func (a App) askVolume(v app.Volume) steps.Ask {
	return swarm.Get(a.swarm.Engines(v.Node.V), "/volumes/"+a.volumeName(v))
}

// Directory implements app.Keeper.
func (a App) Directory(ask app.Ask, v app.Volume) (string, error) {
	askInfo := swarm.Get(a.swarm.Engines(v.Node.V), "/info")
	f, err := ask(askInfo, a.askVolume(v))
	if err != nil {
		return "", err
	}
	info, err := swarm.Read[struct{ DockerRootDir string }](f, askInfo)
	if err != nil {
		return "", fmt.Errorf("the engine on %s doesn't answer (%w). Add the node first", v.Node.V, err)
	}
	dir := path.Join(info.DockerRootDir, "volumes", a.volumeName(v), "_data")
	if answer, _ := a.askVolume(v).In(f); answer.Status == http.StatusNotFound {
		return dir, nil
	}
	found, err := swarm.Read[object](f, a.askVolume(v))
	if err == nil && (found["Mountpoint"] != dir || len(member(found, "Options")) > 0) {
		err = fmt.Errorf("the volume %s on %s has a driver or options. Remove it", a.volumeName(v), v.Node.V)
	}
	return dir, err
}
