package mesos

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// guardImageStore keeps an agent from relying on an engine that is unfit. One that already does stays open to changes.
func guardImageStore(g *cluster.Group, svc *plan.Resource) {
	store := g.ImageStore()
	if store == nil || g.Engine.DeclaresClassicStore() {
		return
	}
	svc.Refuse(func(lanes map[string]plan.Facts) *plan.Refusal {
		proc, _ := process.Listener{Service: g.Service}.Process().In(lanes[svc.Lane])
		if !store.Unfit(lanes[svc.Lane]) || slices.Contains(proc.Env, minimum.DockerAPI) {
			return nil
		}
		return plan.Impossible(minimum.ClassicStore.Refusal(process.InContainerd))
	}, store.Output)
	svc.AlsoVerify(func(in plan.Input) []plan.Operation {
		if unit, _ := (steps.Service{Name: g.Service}).In(in.Facts); unit.Running() && store.Answers(in.Facts) {
			return nil
		}
		return []plan.Operation{store.Verify()}
	})
}
