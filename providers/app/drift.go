package app

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// lostDrift names the settings of a running app that its successor doesn't get, such as an image that a pipeline has
// deployed. Like the differences in an update, they need no consent. It shows no values, which may be secret.
func (r Resource) lostDrift(f plan.Facts, next Resource) []plan.Effect {
	old, compares := r.App.(Comparer)
	if !compares || next.Written == nil {
		return nil
	}
	in, s := next.Written.In, new(Spec)
	_ = providers.Decode(in.Body, s) // the block has been accepted
	fields, ok := old.Undeclared(f, Successor{next.App, &in, s})
	return r.dropped(r.App, next.ID, slices.DeleteFunc(fields, next.Written.generates), ok)
}

// lostDrift does for a job what it does for an app. It also finds a schedule that somebody has paused.
func (r JobResource) lostDrift(f plan.Facts, next JobResource) []plan.Effect {
	old, compares := r.Job.(JobComparer)
	if !compares || next.Written == nil {
		return nil
	}
	in, s := next.Written.In, new(JobSpec)
	_ = providers.Decode(in.Body, s) // the block has been accepted
	fields, ok := old.Undeclared(f, &in, s)
	return r.dropped(r.Job, next.ID, fields, ok)
}

var (
	driftDropped = plan.Rule{Kind: plan.Drops,
		When: "An app or a job moves, and a setting of the running one differs from its block, such as an " +
			"image that a pipeline deployed or a schedule that was paused by hand.",
		Unchecked: "apps and jobs that leave Kubernetes or Chronos"}
	driftUnknown = plan.Rule{Kind: plan.Drops,
		When: "An app or a job moves, and the plan can't compare its block with the running one, as when it " +
			"leaves Swarm."}
)

// dropped takes the ID of the successor.
func (m managed) dropped(w Workload, next string, fields []string, compared bool) []plan.Effect {
	if !compared {
		return []plan.Effect{driftUnknown.On("any undeclared settings of "+w.Name(),
			"the plan can't compare its block with what runs on "+PlatformOf(m.ID), "")}
	}
	_, renames := w.(Renamer)
	return providers.Map(fields, func(field string) plan.Effect {
		e := driftDropped.On("the present "+field+" of "+w.Name(), "its block has another value, or none", "")
		e.InEdits = renames && PlatformOf(next) == PlatformOf(m.ID) // see since
		return e
	})
}
