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

// missingPrograms warns if the apply of a plan would stop at loadPrograms, on a machine like this one.
func (s *Session) missingPrograms(ctx context.Context, p *planner.Plan) diag.List {
	checked := map[string]bool{}
	for _, it := range p.Items {
		for _, program := range s.programsOf(it.Change) {
			if checked[program.Digest] {
				continue
			}
			checked[program.Digest] = true
			if err := program.Check(ctx); err != nil && ctx.Err() == nil {
				return diag.Warnf(diag.Range{}, "A part of clusterform is missing",
					"This plan can't be applied here. %s.", err)
			}
		}
	}
	return nil
}

func (s *Session) programsOf(c plan.Change) (needed []*programs.Program) {
	_, connected := s.lanes.Hosts.(connector) // hosts in memory only take digests
	for _, op := range c.Ops {
		if build, ok := op.(images.Make); ok {
			needed = append(needed, build.Programs()...)
		}
		if p := steps.ProgramOf(op); p != nil && connected && (s.o.Bundle == nil || !s.o.Bundle.Has(p.Digest)) {
			needed = append(needed, p)
		}
	}
	return needed
}
