package imageops

import (
	"context"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/image"
)

// Survey probes the original of a draft. The session must have the draft's file.
func Survey(ctx context.Context, s *run.Session, d *Draft) (*buildkit.Survey, diag.List) {
	list, ds := Choose(s, []string{d.Name})
	if ds != nil {
		return nil, ds
	}
	h := list[0]
	s.View().Say("Reading the original image.")
	survey, failure := s.Builders().Survey(ctx, h.Builder.Name, h.Product, progressOf(s, h))
	return survey, run.Ended(ctx, failed(failure, "Image can't be shrunk"))
}

// Compare runs the probes of a survey on the small image. The result is nil if one fails.
func Compare(ctx context.Context, s *run.Session, d *Draft, survey *buildkit.Survey) (*view.Shrunk, diag.List) {
	list, ds := Choose(s, []string{d.Name})
	if ds != nil {
		return nil, ds
	}
	h := list[0]
	got, failure := s.Builders().Compare(ctx, h.Builder.Name, h.Product, survey, progressOf(s, h))
	if failure != nil {
		return nil, run.Ended(ctx, failed(failure, "Small image doesn't work"))
	}
	r := h.Product.Recipe
	out := &view.Shrunk{Addr: r.Addr, File: d.File, Probes: got.Probes, Outcome: survey.Outcome,
		OriginalSize: survey.Original.Size, Size: got.Small.Size, Packages: got.Small.Packages,
		RemovedPackages: slices.DeleteFunc(slices.Clone(survey.Original.Packages), func(name string) bool {
			return slices.Contains(got.Small.Packages, name)
		})}
	if d.usedOnly {
		ds = diag.Warnf(r.Final().Steps[0].At, "Image has only what the probes used", "%s", risksOf(survey))
	}
	for _, p := range got.Probes {
		if p.Difference != "" {
			refusal := diag.Errorf(r.At, "Small image answers differently", "In the %s, %s. Add the files that the "+
				"app lacks to the block in %s, or choose a probe whose answer doesn't list files.",
				p.Name, p.Difference, d.File)
			refusal[0].Kind = diag.Refused
			return out, append(ds, refusal...)
		}
	}
	return out, ds
}

// risksOf says what an image with only the used files may lack.
func risksOf(survey *buildkit.Survey) string {
	var text strings.Builder
	text.WriteString("The app fails when it needs a program or a file that no probe used, or that the original gains later.")
	if survey.Omitted != nil {
		text.WriteString(" The image also lacks these, which were added on purpose:")
	}
	for _, o := range survey.Omitted {
		text.WriteString("\n    " + o.String())
	}
	return text.String() + "\n\nGive a probe for each feature of the app, or shrink without -used-only."
}

func progressOf(s *run.Session, h *image.Handle) func(string) {
	addr := h.Product.Recipe.Addr
	event := plan.Event{Type: plan.ApplyStart, Lane: h.Builder.Name, Key: addr, Addr: plan.Addr(addr), Action: plan.None}
	s.View().Event(event)
	event.Type, event.Log = plan.ApplyLine, true
	return func(line string) {
		e := event
		e.Line = line
		s.View().Event(e)
	}
}

func failed(f *solve.Failure, summary string) diag.List {
	if f == nil {
		return nil
	}
	ds := problems(f.Err, summary)
	diag.Refine(&ds[0], f.Err)
	if f.Output != "" {
		ds[0].Detail += "\n    " + strings.ReplaceAll(f.Output, "\n", "\n    ")
	}
	return ds
}
