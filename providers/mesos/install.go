package mesos

import (
	daemons "github.com/clusterform/clusterform/providers/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/daemon"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
)

// afterEngine makes the image wait for a Docker engine that the same cluster installs on the host.
func (r *hostResources) afterEngine() {
	if r.image == nil {
		return
	}
	r.image.Follows = append(r.image.Follows, daemons.Engine(r.node.Host.Name))
}

// bring makes the programs and the start wrapper, and returns the key of the resource that
// everything else needs.
func bring(r *hostResources, version string) string {
	a := r.add(r.sub, r.from.Brings(), nil, r.group)
	r.from.Programs(r.node.Host.Name, source.Program{Path: "sbin/mesos-master", Version: version}, a)
	if r.from.Kind == source.Container {
		r.image = a
	}
	a.Preinstall = true
	w := r.add(r.sub, "start", linux.File{Path: daemon.StartPath, Content: r.from.StartScript(), Mode: 0o755, Parents: true}, r.group, a.Key())
	r.watch = append(r.watch, daemon.StartPath)
	r.shared = append(r.shared, w.Key())
	return a.Key()
}

// start makes the unit of a role, and returns the keys of its resources.
func start(r *hostResources, ro role) []string {
	u := daemon.Unit{Service: ro.service, Title: "Mesos master", Verb: "master", Config: r.in.World.Name}
	if ro.Of == release.Agent {
		u.Title, u.Verb = "Mesos agent", r.from.Layout().AgentVerb
	}
	if r.from.OwnUnits() {
		u.Docker = r.from.Kind == source.Container
	} else {
		u.Packaged, u.Own = true, ro.service == ro.Packaged()
	}
	keys := []string{r.add(ro.sub, "unit", u, ro.group, r.pkg).Key()}
	if ro.Foreign {
		keys = append(keys, r.add(ro.sub, "drop_in", u.DropIn(ro.Of), ro.group, r.pkg).Key())
	}
	return keys
}
