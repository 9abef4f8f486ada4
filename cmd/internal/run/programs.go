package run

import (
	"context"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/steps"
)

// loadPrograms gets those of clusterform's own programs that a plan needs, so that a missing one stops the run
// before its first change. It shows its errors.
func (s *Session) loadPrograms(ctx context.Context, p *planner.Plan) diag.List {
	for _, it := range p.Items {
		for _, program := range s.programsOf(it.Change) {
			if _, err := program.Bytes(ctx, s.view.Say); err != nil {
				ds := Ended(ctx, nil)
				if ds == nil {
					ds = Problem("A part of clusterform is missing", "This plan wasn't started. %s.", err)
				}
				s.view.Diagnostics(ds)
				return ds
			}
		}
	}
	return nil
}

func (s *Session) programsOf(c plan.Change) (needed []*programs.Program) {
	_, connected := s.lanes.Hosts.(connector) // hosts in memory only take digests
	for _, op := range c.Ops {
		switch op := op.(type) {
		case images.Make:
			needed = append(needed, op.Programs()...)
		case steps.WriteFile:
			if connected && op.Upload != nil && op.Upload.Program != nil {
				needed = append(needed, op.Upload.Program)
			}
		}
	}
	return needed
}
