package run

import (
	"context"
	"runtime"
	"slices"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/providers/image"
	"github.com/clusterform/clusterform/steps"
)

// This file finds all that this machine lacks for a run, before the run changes anything: clusterform's own programs,
// and the builders and tools of images.

const missingPart = "A part of clusterform is missing"

// equip gets what a plan needs on this machine. It shows its errors.
func (s *Session) equip(ctx context.Context, p *planner.Plan) diag.List {
	needed := s.programsOf(p)
	ds := unbuildable(ctx, needed...)
	for _, it := range p.Items {
		if s.lanes.builders.Has(it.Lane) && !s.lanes.imaginary {
			waits := it.Input() == nil || len(it.Input().Earlier)+len(it.Input().Changed) > 0
			ds = append(ds, s.lanes.builders.Lacks(ctx, it.Lane, it.Change.Ops, waits)...)
		}
	}
	for _, program := range needed {
		if ds == nil {
			_, err := program.Bytes(ctx, s.view.Say)
			ds = missing(err)
		}
	}
	if ds == nil {
		return nil
	}
	ds = Ended(ctx, OncePerLack(ds))
	s.view.Diagnostics(ds)
	s.view.Say("This plan wasn't started.")
	return ds
}

// missingPrograms warns if the apply of a plan would lack a program, on a machine like this one.
func (s *Session) missingPrograms(ctx context.Context, p *planner.Plan) diag.List {
	for _, program := range s.programsOf(p) {
		if err := program.Check(ctx); err != nil && ctx.Err() == nil {
			return diag.Warnf(diag.Range{}, missingPart, "This plan can't be applied here. %s.", err)
		}
	}
	return nil
}

// programsOf returns those of clusterform's own programs that a plan needs, each once.
func (s *Session) programsOf(p *planner.Plan) (needed []*programs.Program) {
	_, connected := s.lanes.Hosts.(connector) // hosts in memory only take digests
	for _, it := range p.Items {
		for _, op := range it.Change.Ops {
			if build, ok := op.(images.Make); ok {
				needed = append(needed, build.Programs()...)
			} else if program := steps.ProgramOf(op); program != nil && connected && !s.o.isBundled(program) {
				needed = append(needed, program)
			}
		}
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(needed, func(p *programs.Program) bool {
		again := seen[p.ID]
		seen[p.ID] = true
		return again
	})
}

func (o *Options) isBundled(p *programs.Program) (has bool) {
	if o.Bundle != nil {
		_, has = o.Bundle.Program(p)
	}
	return has
}

// unbuildable reports only the first program that can't be had, because the remedy is the same for all.
func unbuildable(ctx context.Context, needed ...*programs.Program) diag.List {
	for _, p := range needed {
		if ds := missing(p.Check(ctx)); ds != nil {
			return ds
		}
	}
	return nil
}

func missing(err error) diag.List {
	if err == nil {
		return nil
	}
	return Problem(missingPart, "%s.", err)
}

// OncePerLack keeps the first of the diagnostics that name the same lack, such as a builder that many images need.
func OncePerLack(ds diag.List) diag.List {
	seen := map[string]bool{}
	return slices.DeleteFunc(ds, func(d diag.Diagnostic) bool {
		lack := d.Detail
		if d.Summary == missingPart {
			lack = missingPart
		}
		again := seen[lack]
		seen[lack] = true
		return again
	})
}

// Lacks returns what this machine lacks to apply a configuration to hosts that it has yet to make. These still have
// the addresses of StandIns.
func (o *Options) Lacks(ctx context.Context, res *eval.Result) (ds diag.List) {
	for _, r := range res.Desired.Resources {
		if spec, is := r.Spec.(steps.ProgramInstaller); is && spec.Installs() != nil {
			if p := spec.Installs().For(runtime.GOARCH); p != nil && !o.isBundled(p) {
				ds = unbuildable(ctx, p)
				break // hosts have only one program
			}
		}
	}
	builders := buildkit.New(buildersOf(res), buildkit.Options{Env: o.Env, Secrets: res.Secrets, Version: o.Version})
	defer builders.Close()
	for _, h := range Images(res) {
		build := images.Make{Product: h.Product}
		ops := []plan.Operation{build, images.Scan{Product: h.Product}}
		lacks := append(unbuildable(ctx, build.Programs()...), builders.Lacks(ctx, h.Builder.Name, ops, true)...)
		if lacks != nil && !isBuilt(ctx, builders, h) {
			ds = append(ds, lacks...)
		}
	}
	return ds
}

// isBuilt reports whether the current version of an image exists without the hosts, which can't be asked yet.
func isBuilt(ctx context.Context, builders *buildkit.Builders, h *image.Handle) bool {
	if slices.ContainsFunc(h.Product.Recipe.Bases(), namesStandIn) {
		return false
	}
	p := *h.Product
	p.Outputs = slices.DeleteFunc(slices.Clone(p.Outputs), func(o images.Output) bool { return namesStandIn(o.Ref) })
	facts, err := builders.Status(ctx, h.Builder.Name, &p)
	if err != nil {
		return false
	}
	f := facts[0]
	return f.Stored != "" || slices.ContainsFunc(p.Outputs, func(o images.Output) bool {
		return f.Outputs[o.Key()].Holds(f.Input)
	})
}
