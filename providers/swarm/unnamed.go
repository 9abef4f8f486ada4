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
	"github.com/clusterform/clusterform/providers/kit/placement"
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

// UnnamedVolumes returns the finders of the data that ends with the tasks of a service on the declared nodes.
func (s *Swarm) UnnamedVolumes(of ServiceSpec) (finders []plan.Guard) {
	for _, n := range s.Nodes {
		finders = append(finders, unnamedVolumes{swarm: s, host: n.Name, services: map[string]ServiceSpec{of.Name: of}})
	}
	return finders
}

// Effects implements plan.Guard. An engine that doesn't answer runs no tasks.
func (u unnamedVolumes) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	type container struct {
		Labels map[string]string
		Mounts []struct{ Name, Destination string }
	}
	list := u.swarm.local("/containers/json")
	f, _ := q.AskBeyond(u.host, list, u.swarm.local("/info"))
	engine, _ := Read[struct{ DockerRootDir string }](f, u.swarm.local("/info"))
	containers, _ := Read[[]container](f, list)
	for _, c := range containers {
		if u.spared[c.Labels["com.docker.swarm.task.id"]] {
			continue
		}
		spec, concerned := u.services[c.Labels[serviceLabel]]
		for _, m := range c.Mounts {
			disposable := m.Destination == app.Sandbox || spec.movable(mount{Source: m.Destination})
			hasData := func() bool { return docker.HasUnnamedData(q, u.host, engine.DockerRootDir, m.Name) }
			if concerned && !disposable {
				effects = append(effects, ifFound(q, u.effect(spec, m.Destination), hasData)...)
			}
		}
	}
	slices.SortFunc(effects, func(a, b plan.Effect) int { return cmp.Compare(a.Object, b.Object) })
	return slices.CompactFunc(effects, plan.Effect.Equal)
}

var unnamedVolumeEnds = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A task ends that has files in a volume without a name, such as one from `VOLUME` in its image. Swarm " +
		"deletes that volume.",
	Unless: "None for an app that clusterform has deployed. An app with `variables = false`, such as an adopted " +
		"one, still needs consent, except for paths such as `/var/cache`, `/var/log` and `/tmp`."}

// effect needs no consent for an app with a sandbox: clusterform has made it, and it loses these files with every
// deployment. An adopted one may have had them for years.
func (u unnamedVolumes) effect(s ServiceSpec, dir string) plan.Effect {
	e := unnamedVolumeEnds.On(fmt.Sprintf("the data in %s of the service %s", dir, s.Name),
		"its volume on "+u.host+" has no name, so Swarm deletes it with the old task",
		fmt.Sprintf("Copy the data to a named volume. If tasks can do without it, first give %s the label %s=%s.",
			s.Name, MovableLabel, dir))
	e.FollowsTask = true
	hasSandbox := slices.ContainsFunc(s.mounts(), func(m mount) bool { return m.Target == app.Sandbox })
	if s.Labels[OwnerLabel] != "" && (hasSandbox || providers.UseOf(dir) != providers.DataPath) {
		return e.Waived()
	}
	return e
}

var imageBypassesMount = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When:      "A new image has a `VOLUME` below a mount or in its place, which starts empty.",
	Unless:    "None for logs, caches and temporary files.",
	Unchecked: "an image that the node hasn't pulled yet"}

// bypassedByImage returns the data on a host in whose place a new image has a volume without a name: below its mount,
// or instead of the VOLUME that it has been. It adds the data that the image's variables lead away from, and finds
// nothing until the host has both images.
func (d Deployment) bypassedByImage(q *plan.Inquiry, host string) (effects []plan.Effect) {
	u := d.update
	from, to := u.From.TaskTemplate.ContainerSpec.Image, u.To.TaskTemplate.ContainerSpec.Image
	data := providers.Filter(u.From.mounts(), mount.hasData)
	if from == to || len(data) == 0 {
		return nil
	}
	old, hasOld := d.swarm.imageOn(q, host, from)
	next, hasNext := d.swarm.imageOn(q, host, to)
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
				bypassed := imageBypassesMount.On(u.From.nameOf(m),
					fmt.Sprintf("the new image has VOLUME %s, which starts empty on %s", dir, host),
					"Mount the data at that path.")
				effects = append(effects, placement.Excuse(m.Source, bypassed))
			}
		}
	}
	return append(effects, u.movedByImage(old, next)...)
}

// imageOn returns an image, and whether a host has it.
func (s *Swarm) imageOn(q *plan.Inquiry, host, image string) (storedImage, bool) {
	f, _ := q.AskBeyond(host, s.askImage(image))
	have, err := Read[storedImage](f, s.askImage(image))
	return have, err == nil
}

// volumes returns the paths of the image's VOLUME lines.
func (i storedImage) volumes() []string {
	return providers.Map(slices.Sorted(maps.Keys(i.Config.Volumes)), path.Clean)
}
