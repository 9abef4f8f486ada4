package cli

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/image"
)

func (a *app) imageCommand() *cobra.Command {
	return a.parentOf("image", "Builds, inspects and pushes the images of a configuration", `Builds, inspects and pushes the images of a configuration. plan and apply also build
images, together with everything else.`,
		a.imageBuild(), a.imageRun(), a.imageInspect(), a.imageSBOM(), a.imagePush(), a.imagePrune(), a.imageDoctor())
}

func (a *app) imageBuild() *cobra.Command {
	var f planFlags
	var twice, detailed, load bool
	engine := ""
	c := &cobra.Command{Use: "build [IMAGE...]", Short: "Builds and delivers changed images",
		Args: argsBetween(0, 1<<20, "addresses or names of images"),
		Long: `Builds all images of the configuration that changed, or only the given ones, and
delivers them to registries and files. It doesn't rebuild an image from the same
recipe, files and base images. Uses the configuration of this directory (or of
-chdir).

With -check-reproducible, it builds every image twice without a cache and compares
them. If they differ, it shows the first file, delivers nothing, and exits with 7.

With -load, it also loads the images into the local Docker or podman, under their tags
or as localhost/NAME.

It uses the image's builder, BUILDKIT_HOST, a running buildkitd, one that it starts
itself, or Docker's; "clusterform image doctor" checks them.`,
		Example: `  clusterform image build                      all of them
  clusterform image build web                  image.web and the images it is based on
  clusterform image build -no-cache web        without the cache
  clusterform image build -check-reproducible  compare two builds`}
	f.hostFlags.register(c.Flags())
	c.ValidArgsFunction = completions(func() []string { return a.words(imageNames) })
	c.Flags().BoolVar(&f.noCache, "no-cache", false, "don't use the build cache")
	c.Flags().BoolVar(&twice, "check-reproducible", false, "build twice from nothing and compare, without delivering")
	c.Flags().BoolVar(&load, "load", false, "load the images into the local Docker or podman, too")
	engineFlag(c.Flags(), &engine)
	c.Flags().BoolVar(&f.expand, "expand", false, "show the operations")
	c.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit code 2 when something was built, 0 when nothing had to be")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		if twice {
			s, list, code := a.openImages(ctx, f.hostFlags, args, "image build")
			if s == nil {
				return code
			}
			defer s.close()
			return s.reproduce(list)
		}
		s, list, built, code := a.buildImages(ctx, f, args, "image build", func(*image.Handle) {})
		if s == nil {
			return code
		}
		defer s.close()
		if load {
			if ds := s.load(list, engine); ds != nil {
				return s.report(ds)
			}
		}
		if code := s.showImages(list); code != exitOK {
			return code
		}
		if ds := s.describe(); ds != nil {
			return s.report(ds)
		}
		if detailed && built {
			return exitChanges
		}
		return exitOK
	})
	return c
}

// buildImages builds and delivers the named images, or all images, unless they are up to date.
// adapt changes each image first. After an error, which was already shown, the
// session is nil.
func (a *app) buildImages(ctx context.Context, f planFlags, args []string, operation string, adapt func(*image.Handle)) (_ *session, list []*image.Handle, built bool, code int) {
	s, list, code := a.openImages(ctx, f.hostFlags, args, operation)
	if s == nil {
		return nil, nil, false, code
	}
	fail := func(ds diag.List) (*session, []*image.Handle, bool, int) {
		s.close()
		return nil, nil, false, exitCode(ds)
	}
	o := f.options()
	for _, h := range list {
		adapt(h)
		s.Builders().Expect(ctx, h.Builder.Name)
		o.Targets = append(o.Targets, h.Product.Recipe.Addr)
	}
	// No confirmation follows, so the plan takes the locks right away: what it reads stays true
	// until it is carried out.
	by := run.Holder()
	o.Lock = &by
	p, ds := s.Plan(s.ctx, o, view.PlanOptions{Expand: f.expand})
	defer func() { p.Release() }()
	if !ds.HasErrors() && len(s.Awaited(o, false)) > 0 {
		p.Release()
		if ds := s.Build(s.ctx, p.Options, false); ds.HasErrors() {
			return fail(ds)
		}
		s.renew()
		built = true
		list, _ = chosenImages(run.Images(s.res), args)
		for _, h := range list {
			adapt(h)
		}
		p, ds = s.Plan(s.ctx, o, view.PlanOptions{Expand: f.expand})
	}
	if ds.HasErrors() {
		return fail(ds)
	}
	if !p.Empty() {
		built = true
		if ds := s.Walk(s.ctx, p); ds.HasErrors() {
			return fail(ds)
		}
	}
	return s, list, built, exitOK
}

// imageFault is asList for an error about an image: it keeps the error's kind, which decides the
// exit code.
func imageFault(err error, summary string) diag.List {
	ds := asList(err, summary)
	if len(ds) == 1 && ds[0].Kind == 0 {
		ds[0].Kind = diag.KindOf(err)
	}
	return ds
}

// openImages loads the configuration and finds the images that are named, or all.
func (a *app) openImages(ctx context.Context, h hostFlags, args []string, operation string) (*session, []*image.Handle, int) {
	s, code := a.open(ctx, h, ".", operation)
	if s == nil {
		return nil, nil, code
	}
	list, ds := chosenImages(run.Images(s.res), args)
	if ds != nil {
		defer s.close()
		return nil, nil, s.report(ds)
	}
	return s, list, exitOK
}

// chosenImages finds images by address or label: image.web, web, or image.web["a"]. A block with
// for_each stands for all of its instances. Without args, it returns all images except those that
// are only built as part of others.
func chosenImages(all []*image.Handle, args []string) ([]*image.Handle, diag.List) {
	if len(all) == 0 {
		return nil, problem("No images", "The configuration declares no image block.")
	}
	if len(args) == 0 {
		return slices.DeleteFunc(slices.Clone(all), func(h *image.Handle) bool { return !h.Product.Alone() }), nil
	}
	names := namesOf(all)
	var out []*image.Handle
	var ds diag.List
	for _, arg := range args {
		n := strings.TrimPrefix(arg, "image.")
		found := false
		for i, h := range all {
			if names[i] == n || strings.HasPrefix(names[i], n+"[") {
				out, found = append(out, h), true
				h.Product.Asked = true
			}
		}
		if !found {
			hint := cmp.Or(diag.DidYouMean(n, names), " There are: "+strings.Join(names, ", ")+".")
			ds = append(ds, problem("Unknown image", "The configuration declares no image %q.%s", arg, hint)...)
		}
	}
	return out, ds
}

// showImages says what the images are now.
func (s *session) showImages(list []*image.Handle) int {
	var out []view.Image
	for byLane := range groupByBuilder(list) {
		facts, ds := s.statusOf(byLane)
		if ds != nil {
			return s.report(ds)
		}
		for i, h := range byLane {
			f := facts[i]
			v := view.Image{Addr: h.Product.Recipe.Addr, Digest: image.DigestOf(h.Product, f), Ref: image.RefOf(h.Product, f)}
			for _, o := range h.Product.Outputs {
				v.Outputs = append(v.Outputs, view.ImageOutput{Kind: string(o.Kind), Where: o.String()})
			}
			out = append(out, v)
		}
	}
	s.view.Images(out)
	return exitOK
}

// statusOf returns the state of images that share a builder: as the plan or the walk read it last,
// or else read now.
func (s *session) statusOf(list []*image.Handle) ([]images.StatusFact, diag.List) {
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
	out, err := s.Builders().Status(s.ctx, name, productsOf(list)...)
	if err != nil {
		return nil, ended(s.ctx, asList(err, "Images could not be read"))
	}
	return out, nil
}

func productsOf(list []*image.Handle) (out []*images.Product) {
	for _, h := range list {
		out = append(out, h.Product)
	}
	return out
}

// groupByBuilder keeps the order of images within a builder.
func groupByBuilder(list []*image.Handle) iter.Seq[[]*image.Handle] {
	order := func(a, b *image.Handle) int { return cmp.Compare(a.Builder.Name, b.Builder.Name) }
	sorted := slices.SortedStableFunc(slices.Values(list), order)
	return view.RunsOf(sorted, func(a, b *image.Handle) bool { return order(a, b) == 0 })
}

// reproduce builds twice and compares.
func (s *session) reproduce(list []*image.Handle) int {
	var ds diag.List
	for group := range groupByBuilder(list) {
		name, ps := group[0].Builder.Name, productsOf(group)
		for _, p := range ps {
			s.view.Event(plan.Event{Type: plan.ApplyStart, Lane: name, Key: p.Recipe.Addr, Addr: plan.Addr(p.Recipe.Addr), Action: plan.None})
		}
		got, err := s.Builders().Reproduce(s.ctx, name, ps, func(addr, line string) {
			s.view.Event(plan.Event{Type: plan.ApplyLine, Lane: name, Key: addr, Addr: plan.Addr(addr), Line: line})
		})
		if err != nil {
			ds = append(ds, asList(err, "Builder failed")...)
			break
		}
		for i, r := range got {
			at := ps[i].Recipe.At
			switch {
			case r.Err != nil:
				text := run.Sentence(r.Err)
				if r.Output != "" {
					text += "\n    " + strings.ReplaceAll(r.Output, "\n", "\n    ")
				}
				d := diag.Diagnostic{Summary: "Image could not be built", Detail: fmt.Sprintf("%s: %s", r.Addr, text), Subject: at.Ptr(), Within: ps[i].Recipe.Within}
				diag.Refine(&d, r.Err)
				ds = append(ds, d)
			case r.Difference != nil:
				x := r.Difference
				ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Image isn't reproducible", Subject: at.Ptr(), Within: ps[i].Recipe.Within,
					Detail: fmt.Sprintf("%s was built twice from the same recipe and files, and became %s and %s. The first difference: %s.\n\n%s %s",
						r.Addr, images.ShortDigest(r.First), images.ShortDigest(r.Second), x, x.Why, x.Do)})
			default:
				s.view.Say(fmt.Sprintf("%s is the same bytes twice: %s", r.Addr, r.First))
			}
		}
	}
	return s.report(ended(s.ctx, ds))
}
