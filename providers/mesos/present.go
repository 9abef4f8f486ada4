package mesos

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// present refuses a plan for a host that lacks a file, unless a resource that present depends on
// may create it.
type present struct {
	Path, Why string
}

func (s present) Queries() []plan.Query { return []plan.Query{steps.File{Path: s.Path}} }

// Claim implements plan.Spec: nothing is owned.
func (s present) Claim() plan.Claim { return plan.Claim{} }

func (s present) Diff(in plan.Input) plan.Change {
	have, ok := steps.File{Path: s.Path}.In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	c := plan.NoChange()
	if have.Kind == steps.Absent && len(in.Earlier)+len(in.Changed) == 0 {
		c.Refusal = plan.Impossiblef("There is no %s on this host. %s", s.Path, s.Why)
	}
	return c
}
