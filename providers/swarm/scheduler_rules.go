package swarm

import (
	"cmp"
	"math"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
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

// amounts returns the resources by their names in messages.
func (r Resources) amounts() map[string]float64 {
	amounts := map[string]float64{"CPUs": r.NanoCPUs, "memory": r.MemoryBytes}
	for _, g := range r.GenericResources {
		if kind := g.NamedResourceSpec.Kind; kind != "" {
			amounts[kind]++
		} else {
			amounts[g.DiscreteResourceSpec.Kind] += g.DiscreteResourceSpec.Value
		}
	}
	return amounts
}

func (n node) offer() placement.Node {
	if n.ID == "" {
		return placement.Node{ID: n.key()}
	}
	return placement.Node{ID: n.key(), Has: n.Description.Resources.amounts()}
}

func (s ServiceSpec) reserves() Resources { return s.TaskTemplate.Resources.Reservations }

// uses returns what a task of the service takes, with its own reservations.
func (s ServiceSpec) uses(reserved Resources) (all []placement.Demand) {
	for resource, amount := range reserved.amounts() {
		if amount > 0 {
			all = append(all, placement.Demand{Resource: resource, Amount: amount})
		}
	}
	for _, port := range providers.SortedSet(s.fixedPorts(hostMode)) {
		all = append(all, placement.Demand{Resource: port, Amount: 1, Limit: 1})
	}
	most := cmp.Or(s.TaskTemplate.Placement.MaxReplicas, math.MaxInt32)
	if s.Mode.Global != nil {
		most = 1
	}
	return append(all, placement.Demand{Resource: "the limit per node of " + s.Name, Amount: 1, Limit: float64(most)})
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
	for _, name := range s.networkDrivers {
		plugins = append(plugins, Plugin{"Network", name})
	}
	if name := s.TaskTemplate.LogDriver.Name; name != "" && name != "none" {
		plugins = append(plugins, Plugin{"Log", name})
	}
	return plugins
}

// networkDrivers returns those of the networks that a spec joins. The predefined networks need none.
func (s *Swarm) networkDrivers(f plan.Facts, spec ServiceSpec) (names []string) {
	for _, joined := range spec.TaskTemplate.Networks {
		if name, _ := s.network(f, joined.Target).Driver.(string); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// networkDrivers returns those of the networks that a task has joined.
func (t task) networkDrivers() (names []string) {
	for _, joined := range t.NetworksAttachments {
		if name := joined.Network.DriverState.Name; name != "" {
			names = append(names, name)
		}
	}
	return names
}
