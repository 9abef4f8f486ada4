package swarm

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/docker"
)

// unnamedVolumes finds the files that the tasks on a node keep in volumes without a name. Only the node's engine
// knows them: the images of most databases bring one with VOLUME, which no spec of a service shows.
type unnamedVolumes struct {
	swarm    *Swarm
	host     string
	services map[string]ServiceSpec // by name
	spared   map[string]bool        // the ids of tasks that keep running
}

func (m member) unnamedOf(w workload) unnamedVolumes {
	u := unnamedVolumes{swarm: m.Swarm, host: m.Node.Name, services: map[string]ServiceSpec{}}
	for _, x := range w.services {
		u.services[x.Spec.Name] = x.Spec
	}
	return u
}

// drainedVolumes finds the unnamed volumes of all services on a node.
type drainedVolumes struct{ operator }

// Effects implements plan.EffectFinder.
func (d drainedVolumes) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	w, _ := d.survey(q, lane)
	return d.unnamedOf(w).Effects(q, lane)
}

// UnnamedVolumes returns the finders of the data that ends with the tasks of a service on the declared nodes.
func (s *Swarm) UnnamedVolumes(of ServiceSpec) (finders []plan.EffectFinder) {
	for _, n := range s.Nodes {
		finders = append(finders, unnamedVolumes{swarm: s, host: n.Name, services: map[string]ServiceSpec{of.Name: of}})
	}
	return finders
}

// Effects implements plan.EffectFinder. An engine that doesn't answer runs no tasks.
func (u unnamedVolumes) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	type container struct {
		Labels map[string]string
		Mounts []struct{ Name, Destination string }
	}
	list := u.swarm.local("/containers/json")
	f, _ := q.FactsBeyond(u.host, list, u.swarm.local("/info"))
	engine, _ := Read[struct{ DockerRootDir string }](f, u.swarm.local("/info"))
	containers, _ := Read[[]container](f, list)
	for _, c := range containers {
		if u.spared[c.Labels["com.docker.swarm.task.id"]] {
			continue
		}
		spec, concerned := u.services[c.Labels[serviceLabel]]
		for _, m := range c.Mounts {
			disposable := m.Destination == app.Sandbox || spec.movable(mount{Source: m.Destination})
			if concerned && !disposable && docker.HasUnnamedData(q, u.host, engine.DockerRootDir, m.Name) {
				effects = append(effects, u.effect(spec, m.Destination))
			}
		}
	}
	slices.SortFunc(effects, func(a, b plan.Effect) int { return cmp.Compare(a.Object, b.Object) })
	return slices.CompactFunc(effects, plan.Effect.Equal)
}

// effect needs no consent for an app with a sandbox: clusterform has made it, and it loses these files with every
// deployment. An adopted one may have had them for years.
func (u unnamedVolumes) effect(s ServiceSpec, dir string) plan.Effect {
	e := plan.Effect{Kind: plan.LeavesBehind, Object: fmt.Sprintf("the data in %s of the service %s", dir, s.Name),
		Detail: "its volume on " + u.host + " has no name, so Swarm deletes it with the old task", FollowsTask: true}
	hasSandbox := slices.ContainsFunc(s.mounts(), func(m mount) bool { return m.Target == app.Sandbox })
	if s.Labels[OwnerLabel] == "" || !hasSandbox && providers.UseOf(dir) == providers.DataPath {
		e.Needs = plan.AllowDataLoss
		e.Remedy = fmt.Sprintf("Copy the data to a named volume. If tasks can do without it, first give %s the "+
			"label %s=%s.", s.Name, MovableLabel, dir)
	}
	return e
}

// bypassedByImage returns the data on a host in whose place a new image has a volume without a name: below its mount,
// or instead of the VOLUME that it has been. It adds the data that the image's variables lead away from, and finds
// nothing until the host has both images.
func (e existingVolumes) bypassedByImage(q *plan.Inquiry, host string) (effects []plan.Effect) {
	u := e.update
	from, to := u.From.TaskTemplate.ContainerSpec.Image, u.To.TaskTemplate.ContainerSpec.Image
	data := providers.Filter(u.From.mounts(), mount.hasData)
	if from == to || len(data) == 0 {
		return nil
	}
	old, hasOld := e.swarm.imageOn(q, host, from)
	next, hasNext := e.swarm.imageOn(q, host, to)
	if !hasOld || !hasNext {
		return nil
	}
	before, after := old.volumes(), next.volumes()
	for _, dir := range after {
		mounted := slices.ContainsFunc(u.To.mounts(), func(m mount) bool { return path.Clean(m.Target) == dir })
		if mounted || slices.Contains(before, dir) {
			continue
		}
		for _, m := range data {
			target := path.Clean(m.Target)
			abandoned := slices.Contains(before, target) && !slices.Contains(after, target)
			if (abandoned || strings.HasPrefix(dir, target+"/")) && !slices.Contains(u.Disposable, target) {
				effects = append(effects, plan.Effect{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
					Object: fmt.Sprintf("%s of the service %s", m, u.From.Name),
					Detail: fmt.Sprintf("the new image has VOLUME %s, which starts empty on %s", dir, host),
					Remedy: "Mount the data at that path."})
			}
		}
	}
	return append(effects, u.movedByImage(old, next)...)
}

// imageOn returns an image, and whether a host has it.
func (s *Swarm) imageOn(q *plan.Inquiry, host, image string) (storedImage, bool) {
	f, _ := q.FactsBeyond(host, s.askImage(image))
	have, err := Read[storedImage](f, s.askImage(image))
	return have, err == nil
}

// volumes returns the paths of the image's VOLUME lines.
func (i storedImage) volumes() []string {
	return providers.Map(slices.Sorted(maps.Keys(i.Config.Volumes)), path.Clean)
}
