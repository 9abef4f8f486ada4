package apps

import (
	"maps"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Usage implements app.App. Pods have no dependencies.
func (a App) Usage(f plan.Facts) app.Usage {
	s, why, _ := a.read(f)
	if why != "" || s.def == nil {
		return app.Usage{}
	}
	out := app.Usage{Dependents: map[string]string{}, Ports: hostPorts(s.def)}
	declared := a.seen.dependencies(a.Platform.Name)
	for id, raw := range a.overview(f, a.all()).apps {
		other, err := steps.DecodePart[struct {
			Dependencies []string
			Labels       map[string]any
		}](raw)
		if err != nil {
			continue
		}
		if now, isDeclared := declared[id]; isDeclared {
			other.Dependencies = now
		}
		if slices.ContainsFunc(other.Dependencies, func(on string) bool {
			return on == a.id || path.Join(path.Dir(id), on) == a.id && !path.IsAbs(on)
		}) {
			out.Dependents[id], _ = other.Labels[ownerLabel].(string)
		}
	}
	return out
}

// dependencies returns those of the declared apps of a Marathon, by id.
func (m *Marathons) dependencies(block string) map[string][]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.needs[block])
}
