package apps

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

var _ app.Source = App{}

// localVolume is a persistent volume of a task.
type localVolume struct{ ContainerPath, PersistenceID string }

// mountsOf returns the directories of the host of an app, and its persistent volumes by their first path.
func mountsOf(def object) (mounts []app.Mount) {
	container := member(def, "container")
	all := objects(container["volumes"])
	for _, v := range all {
		inside, source := text(v["containerPath"]), text(v["hostPath"])
		switch {
		case v["persistent"] != nil:
			mounts = append(mounts, app.Mount{Path: definition.PersistentPaths(all, v)[0], Name: inside})
		case path.IsAbs(source):
			mounts = append(mounts, app.Mount{Path: app.InTask(inside), Host: source})
		}
	}
	for _, p := range objects(member(container, "docker")["parameters"]) {
		parts := strings.Split(text(p["value"]), ":")
		if p["key"] == "volume" && len(parts) > 1 && path.IsAbs(parts[0]) {
			mounts = append(mounts, app.Mount{Path: app.InTask(parts[1]), Host: parts[0]})
		}
	}
	return mounts
}

// Locate implements app.Source.
func (a App) Locate(ask app.Ask, m app.Mount) (host []string, dir string, err error) {
	now, err := a.deployed(ask)
	if err != nil {
		return nil, "", err
	}
	running := now.running()
	if len(running) != 1 || len(now.Deployments) > 0 {
		return nil, "", fmt.Errorf("%s is being deployed. Wait until it has exactly one task", a.id)
	}
	t := running[0]
	cluster, _, err := a.cluster(ask)
	if err != nil {
		return nil, "", err
	}
	address, workDir, err := cluster.Agent(ask, app.Instance{ID: t.ID, Host: t.Host, Node: t.SlaveID})
	host = []string{t.Host, address}
	if err != nil || m.Host != "" {
		return host, m.Host, err
	}
	declared, _ := providers.First(volumes(now.def), func(v object) bool { return v["containerPath"] == m.Name })
	disk := cmp.Or(text(member(declared, "persistent")["type"]), "root")
	v, listed := providers.First(t.LocalVolumes, func(v localVolume) bool { return v.ContainerPath == m.Name })
	switch {
	case disk != "root":
		return nil, "", fmt.Errorf("the volume %s is on a disk of the type %s, which isn't supported", m.Name, disk)
	case !listed:
		return nil, "", fmt.Errorf("the task of %s doesn't have the volume %s", a.id, m.Name)
	}
	role := strings.ReplaceAll(cmp.Or(t.Role, a.role()), "/", " ") // Mesos, src/slave/paths.cpp
	return host, path.Join(workDir, "volumes/roles", role, v.PersistenceID), nil
}

// Neighbours implements app.Source.
func (a App) Neighbours(ask app.Ask, host []string) (map[string][]app.Mount, error) {
	f, err := ask(a.each())
	if err != nil {
		return nil, err
	}
	all, mounts := a.overview(f, a.each()), map[string][]app.Mount{}
	runsThere := func(t task) bool { return t.mayRun() && slices.Contains(host, t.Host) }
	for id, raw := range all.apps {
		other, err := parse(raw)
		if err != nil {
			return nil, err
		}
		if id != a.id && slices.ContainsFunc(other.Tasks, runsThere) {
			mounts[id] = mountsOf(other.def)
		}
	}
	return mounts, explained(all.err)
}

// Suspend implements app.Source.
func (a App) Suspend(host []string) plan.Operation {
	return a.call("stop "+a.id, func(f plan.Facts, turn steps.Turn) steps.Move {
		now, why := a.now(f)
		left := providers.Filter(now.Tasks, task.mayRun)
		moved := slices.ContainsFunc(left, func(t task) bool { return !slices.Contains(host, t.Host) })
		switch {
		case why != "" || turn.Expired:
			return steps.Move{State: why}
		case now.def == nil:
			return steps.Move{Fail: "somebody has removed it"}
		case now.Instances > 1, now.Instances > 0 && moved:
			return steps.Move{Fail: "it has been scaled, or its task has moved to another host"}
		case now.Instances > 0 && turn.Sent == 0:
			return steps.Move{Send: new(a.put(now.scaled(0), true))}
		}
		why = a.lingers(now, f)
		return steps.Move{Done: now.Instances == 0 && why == "", State: cmp.Or(why, "it isn't scaled down yet")}
	})
}
