package swarm

import (
	"cmp"
	"math"
	"slices"

	"github.com/clusterform/clusterform/providers"
)

// This file has the rules by which Swarm chooses nodes (SwarmKit, manager/scheduler/filter.go). What a node that has
// yet to join will offer is unknown, so it offers everything.

// Resources are what a node has, or what a task reserves.
type Resources struct {
	NanoCPUs, MemoryBytes float64
	GenericResources      []genericResource
}

// genericResource is a number of things such as GPUs, or one of them by name.
type genericResource struct {
	NamedResourceSpec    struct{ Kind string }
	DiscreteResourceSpec struct {
		Kind  string
		Value float64
	}
}

func (r Resources) count(kind string) (sum float64) {
	for _, g := range r.GenericResources {
		if g.NamedResourceSpec.Kind == kind {
			sum++
		} else if g.DiscreteResourceSpec.Kind == kind {
			sum += g.DiscreteResourceSpec.Value
		}
	}
	return sum
}

func (s ServiceSpec) reserves() Resources { return s.TaskTemplate.Resources.Reservations }

// demand is the amount of a resource that one task takes, and the total that a node has.
type demand struct {
	resource      string
	amount, total float64
}

func (x service) demands(n node) []demand {
	wants, has := x.Spec.reserves(), n.Description.Resources
	all := []demand{{"CPUs", wants.NanoCPUs, has.NanoCPUs}, {"memory", wants.MemoryBytes, has.MemoryBytes}}
	for _, g := range wants.GenericResources {
		kind := g.DiscreteResourceSpec.Kind
		all = append(all, demand{kind, g.DiscreteResourceSpec.Value, has.count(kind)})
	}
	if n.ID == "" {
		for i := range all {
			all[i].total = math.Inf(1)
		}
	}
	for _, port := range providers.SortedSet(x.Spec.fixedPorts(hostMode)) {
		all = append(all, demand{port, 1, 1})
	}
	most := x.Spec.TaskTemplate.Placement.MaxReplicas
	if x.Spec.Mode.Global != nil {
		most = 1
	}
	if most > 0 {
		all = append(all, demand{"the limit per node of " + x.Spec.Name, 1, float64(most)})
	}
	return slices.DeleteFunc(all, func(d demand) bool { return d.amount <= 0 })
}

func overlap(a, b []demand) bool {
	return slices.ContainsFunc(a, func(d demand) bool {
		return slices.ContainsFunc(b, func(other demand) bool { return other.resource == d.resource })
	})
}

// suits reports whether a node meets the constraints, can run the image, and has the plugins.
func (s ServiceSpec) suits(n node) bool {
	if !s.admits(n) {
		return false
	}
	platforms, engine := s.TaskTemplate.Placement.Platforms, n.Description.Engine
	runs := len(platforms) == 0 || slices.ContainsFunc(platforms, n.Description.Platform.runs)
	lacks := func(p Plugin) bool {
		latest := Plugin{p.Type, p.Name + ":latest"}
		return !slices.Contains(engine.Plugins, p) && !slices.Contains(engine.Plugins, latest)
	}
	return n.ID == "" || runs && (engine.Plugins == nil || !slices.ContainsFunc(s.plugins(), lacks))
}

// Platform is that of a node or an image.
type Platform struct{ Architecture, OS string }

// architectures has the names in images for those that kernels report.
var architectures = map[string]string{"x86_64": "amd64", "aarch64": "arm64"}

func (p Platform) runs(image Platform) bool {
	normal := func(name string) string { return cmp.Or(architectures[name], name) }
	sameCPU := image.Architecture == "" || normal(image.Architecture) == normal(p.Architecture)
	return sameCPU && (image.OS == "" || image.OS == p.OS)
}

// Plugin is a driver of an engine. It may be built in.
type Plugin struct{ Type, Name string }

func (s ServiceSpec) plugins() (plugins []Plugin) {
	for _, m := range s.mounts() {
		if name := m.VolumeOptions.DriverConfig.Name; m.isVolume() && name != "" && name != "local" {
			plugins = append(plugins, Plugin{"Volume", name})
		}
	}
	if name := s.TaskTemplate.LogDriver.Name; name != "" && name != "none" {
		plugins = append(plugins, Plugin{"Log", name})
	}
	return plugins
}
