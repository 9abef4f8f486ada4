package imageops

import (
	"context"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/image"
)

// Request says which images to build, and how.
type Request struct {
	Names   []string // as for Choose
	Options plan.Options
	Expand  bool // the plan shows operations
	// Local builds the images without delivering them.
	Local bool
	// Tags are further tags, or whole references, to push the images to.
	Tags []string
}

// Build builds and delivers the images of a request, unless they are up to date. The view has
// already shown the diagnostics.
func Build(ctx context.Context, s *run.Session, r Request) (list []*image.Handle, built bool, ds diag.List) {
	if list, ds = r.choose(s); ds != nil {
		s.View().Diagnostics(ds)
		return nil, false, ds
	}
	o := r.Options
	for _, h := range list {
		s.Builders().Expect(ctx, h.Builder.Name)
		o.Targets = append(o.Targets, h.Product.Recipe.Addr)
	}
	// No confirmation follows, so the plan takes the locks right away: what it reads stays true
	// until it is carried out.
	by := run.Holder()
	o.Lock = &by
	p, ds := s.Plan(ctx, o, view.PlanOptions{Expand: r.Expand})
	defer func() { p.Release() }()
	if !ds.HasErrors() && len(s.Awaited(o, false)) > 0 {
		p.Release()
		if ds := s.Build(ctx, p.Options, false); ds.HasErrors() {
			return nil, false, ds
		}
		built = true
		list, _ = r.choose(s) // the configuration was evaluated again
		p, ds = s.Plan(ctx, o, view.PlanOptions{Expand: r.Expand})
	}
	if ds.HasErrors() {
		return list, built, ds
	}
	if !p.Empty() {
		built, ds = true, s.Walk(ctx, p)
	}
	return list, built, append(ds, unknown(s, p)...)
}

// unknown reports the images of which nobody can tell whether they are up to date.
func unknown(s *run.Session, p *planner.Plan) (ds diag.List) {
	for _, it := range p.Items {
		if _, is := it.Spec.(image.Image); is && it.Change.Action == plan.Unknown {
			ds = append(ds, diag.Errorf(it.Source, "Base image can't be checked", "%s may be out of date: %s.\n\n"+
				"Try again when the registry answers, or name the base by its digest.", it.Addr,
				strings.Join(it.Change.Notes, "; "))...)
		}
	}
	s.View().Diagnostics(ds)
	return ds
}

func (r Request) choose(s *run.Session) ([]*image.Handle, diag.List) {
	list, ds := Choose(s, r.Names)
	if r.Local {
		for _, h := range list {
			h.Product.Outputs = nil
			h.Product.Metadata = ""
			h.Product.Scanners = nil
		}
	}
	if ds == nil && r.Tags != nil {
		ds = addTags(productsOf(list), r.Tags)
	}
	return list, ds
}

// Show tells the view what the images are now.
func Show(ctx context.Context, s *run.Session, list []*image.Handle) diag.List {
	var out []view.Image
	for group := range byBuilder(list) {
		facts, err := statusOf(ctx, s, group)
		if err != nil {
			return run.Ended(ctx, run.Problems(err, "Images could not be read"))
		}
		for i, h := range group {
			v := view.Image{Addr: h.Product.Recipe.Addr, Digest: image.DigestOf(h.Product, facts[i]),
				Ref: image.RefOf(h.Product, facts[i])}
			for _, o := range h.Product.Outputs {
				v.Outputs = append(v.Outputs, view.ImageOutput{Kind: string(o.Kind), Where: o.String()})
			}
			out = append(out, v)
		}
	}
	s.View().Images(out)
	return nil
}

// statusOf returns the state of images that share a builder: as the plan or the walk read it last,
// or else read now.
func statusOf(ctx context.Context, s *run.Session, list []*image.Handle) ([]images.StatusFact, error) {
	name := list[0].Builder.Name
	var out []images.StatusFact
	for _, h := range list {
		if f, ok := s.Builders().Last(name, h.Product); ok {
			out = append(out, f)
		}
	}
	if len(out) == len(list) {
		return out, nil
	}
	return s.Builders().Status(ctx, name, productsOf(list)...)
}

// Reproduce builds images twice and compares.
func Reproduce(ctx context.Context, s *run.Session, list []*image.Handle) diag.List {
	var ds diag.List
	for group := range byBuilder(list) {
		name, products := group[0].Builder.Name, productsOf(group)
		for _, p := range products {
			s.View().Event(plan.Event{Type: plan.ApplyStart, Lane: name, Key: p.Recipe.Addr,
				Addr: plan.Addr(p.Recipe.Addr), Action: plan.None})
		}
		got, err := s.Builders().Reproduce(ctx, name, products, func(addr, line string) {
			s.View().Event(plan.Event{Type: plan.ApplyLine, Lane: name, Key: addr, Addr: plan.Addr(addr), Line: line,
				Log: true})
		})
		if err != nil {
			ds = append(ds, run.Problems(err, "Builder failed")...)
			break
		}
		for i, r := range got {
			d := diag.Diagnostic{Subject: products[i].Recipe.At.Ptr(), Within: products[i].Recipe.Within}
			switch x := r.Difference; {
			case r.Err != nil:
				d.Summary = "Image could not be built"
				d.Detail = r.Addr + ": " + run.Sentence(r.Err)
				if r.Output != "" {
					d.Detail += "\n    " + strings.ReplaceAll(r.Output, "\n", "\n    ")
				}
				diag.Refine(&d, r.Err)
				ds = append(ds, d)
			case x != nil:
				d.Kind = diag.Refused
				d.Summary = "Image isn't reproducible"
				d.Detail = fmt.Sprintf("%s was built twice from the same recipe and files, and became %s and %s. "+
					"The first difference: %s.\n\n%s %s",
					r.Addr, images.ShortDigest(r.First), images.ShortDigest(r.Second), x, x.Why, x.Do)
				ds = append(ds, d)
			case r.OnlyTimes:
				s.View().Say(r.Addr + " is the same twice, except for the times of its files. " +
					"For equal digests, set source_date_epoch.")
			default:
				s.View().Say(fmt.Sprintf("%s is the same bytes twice: %s", r.Addr, r.First))
			}
		}
	}
	return run.Ended(ctx, ds)
}

// Debug runs the steps of images, with their log in plain lines. A step that fails opens a shell.
func Debug(ctx context.Context, s *run.Session, names []string, terminal *solve.Terminal, say func(string)) diag.List {
	list, ds := Choose(s, names)
	for i := 0; i < len(list) && ds == nil; i++ {
		failure := s.Builders().Debug(ctx, list[i].Builder.Name, list[i].Product.Recipe, say, terminal)
		ds = run.Ended(ctx, failed(failure, "Image could not be built"))
	}
	return ds
}
