package mesos

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// World is the cluster in memory, for tests with providers that import this package.
type World struct{ *world }

func NewWorld(t *testing.T, more ...providers.Provider) World {
	w := newWorld(t)
	w.providers = more
	return World{w}
}

func (w World) Hosts() conformance.Hosts { return w.hosts }

// Declare sets the further blocks within the mesos block and beside it, and the flags of the masters.
func (w World) Declare(within, beside []string, masterFlags string) {
	w.more, w.beside, w.masterFlags = within, beside, masterFlags
}

// Connect sets the principals of the frameworks that the master lists, by name.
func (w World) Connect(named map[string]string) { w.named, w.frameworks = named, len(named) }

func (w World) Plan(o plan.Options) (*planner.Plan, diag.List) { return w.plan(nil, o) }

func (w World) AllPasses(look func(title string)) []string { return w.allPasses(look) }
