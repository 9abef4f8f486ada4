package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/image"
)

// describe writes the metadata files of all images that this run has read, whether it built them
// or not.
func (s *session) describe() diag.List {
	var ds diag.List
	for _, h := range run.Images(s.res) {
		f, read := s.Builders().Last(h.Builder.Name, h.Product)
		digest := image.DigestOf(h.Product, f)
		if !read || digest == "" || h.Product.Metadata == "" {
			continue
		}
		if err := output.Metadata(h.Product, digest); err != nil {
			ds = append(ds, diag.Errorf(h.Product.Recipe.At, "Metadata could not be written", "%s: %s.", h.Product.Metadata, reason(err))...)
		}
	}
	return ds
}

func (a *app) imageInspect() *cobra.Command {
	var f hostFlags
	var files bool
	c := &cobra.Command{Use: "inspect IMAGE|REFERENCE|PATH", Short: "Shows the contents of an image, and what it doesn't need",
		Args: argsBetween(1, 1, "an image of the configuration, a reference of a registry, or the path of an OCI layout or an archive"),
		Long: `Shows the layers, sizes, configuration and origin of an image, and checks it for
unneeded and missing files, for each of its platforms. Pass an image of the
configuration (its last build on this machine), the path of an OCI layout or archive,
or a reference in a registry.

The exit code is 7 if the image can't start or is larger than max_size.`,
		Example: `  clusterform image inspect web
  clusterform image inspect registry.example.com/web:1.0
  clusterform image inspect -files web | grep libssl
  clusterform image inspect -json ./out/web`}
	f.register(c.Flags())
	c.Flags().BoolVar(&files, "files", false, "list every file, and why it is in the image")
	c.ValidArgsFunction = a.imageOrPath
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		asJSON := f.objects()
		f.empty = true
		return a.with(ctx, f, ".", "image inspect", func(s *session) int {
			got, err := s.inspect(args[0], files)
			if err != nil {
				return s.report(ended(s.ctx, imageFault(err, "Image cannot be examined")))
			}
			if asJSON || len(got.Platforms) == 0 {
				a.out.PrintInspection(got, asJSON)
			} else {
				for i := range got.Platforms {
					if i > 0 {
						a.out.Print("\n")
					}
					a.out.PrintInspection(&got.Platforms[i], false)
				}
			}
			if got.Worst() == minimal.Error {
				return exitRefused
			}
			return exitOK
		})
	})
	return c
}

// inspect examines the last build of an image of the configuration, or an image in a registry,
// layout or archive.
func (s *session) inspect(what string, files bool) (*buildkit.Inspection, error) {
	builder, p := s.imageNamed(what)
	if p == nil {
		return s.Builders().InspectAt(s.ctx, builder, what, files)
	}
	got, err := s.Builders().InspectKept(s.ctx, p, files)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s isn't in the local store: it was never built here, or it was pruned. "+
			"Build it with \"clusterform image build %s\"", p.Recipe.Addr, what)
	}
	return got, err
}

// imageNamed returns an image of the configuration with its builder. For a reference or a path,
// it returns only a builder, whose settings for registries count.
func (s *session) imageNamed(what string) (builder string, p *images.Product) {
	all := run.Images(s.res)
	if list, ds := chosenImages(all, []string{what}); ds == nil && len(list) == 1 {
		return list[0].Builder.Name, list[0].Product
	} else if len(all) > 0 {
		return all[0].Builder.Name, nil
	}
	return images.DefaultBuilder, nil
}

// imageOrPath completes the names of images, and paths.
func (a *app) imageOrPath(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	return startingWith(a.words(imageNames), begun), cobra.ShellCompDirectiveDefault
}

func (a *app) imagePush() *cobra.Command {
	var f hostFlags
	c := &cobra.Command{Use: "push IMAGE [REFERENCE...]", Short: "Pushes an image without building it",
		Args: argsBetween(1, 1<<20, "an image of the configuration, and references if not its own tags"),
		Long: `Pushes an image that was built on this machine to its tags, or to the given references.
It doesn't build. If the configuration has changed since, it pushes the last build and
warns. It skips layers that the registry already has.`,
		Example: `  clusterform image push web
  clusterform image push web registry.example.com/web:tested`}
	f.register(c.Flags())
	c.ValidArgsFunction = completions(func() []string { return a.words(imageNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		s, list, code := a.openImages(ctx, f, args[:1], "image push")
		if s == nil {
			return code
		}
		defer s.close()
		var ds diag.List
		for _, h := range list {
			refs := args[1:]
			if len(refs) == 0 {
				refs = h.Product.Tags
			}
			if len(refs) == 0 {
				ds = append(ds, diag.Errorf(h.Product.Recipe.At, "Nowhere to push to", "%s has no tags. Give it some, or name references after it.", h.Product.Recipe.Addr)...)
				continue
			}
			digest, stale, err := s.Builders().PushKept(s.ctx, h.Builder.Name, h.Product, refs)
			if stale {
				ds = append(ds, diag.Warnf(h.Product.Recipe.At, "Image is out of date", "%s doesn't match the present configuration. clusterform pushes the earlier build; \"clusterform image build\" builds it again.", h.Product.Recipe.Addr)...)
			}
			if err != nil {
				ds = append(ds, imageFault(err, "Image could not be pushed")...)
				continue
			}
			v := view.Image{Addr: h.Product.Recipe.Addr, Digest: digest}
			for _, r := range refs {
				v.Outputs = append(v.Outputs, view.ImageOutput{Kind: string(images.Push), Where: r})
			}
			s.view.Images([]view.Image{v})
		}
		return s.report(ended(s.ctx, ds))
	})
	return c
}

func (a *app) imagePrune() *cobra.Command {
	var f hostFlags
	var all, sure bool
	var keep time.Duration
	most := ""
	c := &cobra.Command{Use: "prune", Short: "Deletes build caches and old images", Args: argsBetween(0, 0, ""),
		Long: `Deletes the caches of builders, and outdated images from the local store. Later builds
take longer, but nothing is lost.

A builder that clusterform didn't start may have other users, whose builds become
slower too, so the command asks before it deletes such a cache.`,
		Example: `  clusterform image prune                     everything that no running build uses
  clusterform image prune -all -keep-duration=48h
  clusterform image prune -keep-storage=10GB`}
	f.register(c.Flags())
	c.Flags().BoolVar(&all, "all", false, "also delete shared records and the latest images")
	c.Flags().BoolVar(&sure, "auto-approve", false, "delete the caches of shared builders without asking")
	c.Flags().DurationVar(&keep, "keep-duration", 0, "keep what was used within `DURATION`, such as 48h")
	c.Flags().StringVar(&most, "keep-storage", "", "keep at most `SIZE`, such as 10GB")
	c.RunE = a.run(func(ctx context.Context, _ []string) int {
		o := buildkit.PruneOptions{All: all, Keep: keep}
		if most != "" {
			n, err := providers.ParseSize(most)
			if err != nil {
				return a.fail(problem("Invalid flag value", "-keep-storage: %s.", err))
			}
			o.Most = int64(n)
		}
		s, code := a.open(ctx, f, ".", "image prune")
		if s == nil {
			return code
		}
		defer s.close()
		var list []buildkit.Pruned
		var ds diag.List
		for _, name := range s.Builders().Names() {
			got, err := s.Builders().Prune(s.ctx, name, o, func(address string) error {
				if sure {
					return nil
				}
				if !f.input || f.json || !a.interactive() {
					return problem("Builder may be shared", "The builder at %s may have other users, and its cache would be freed for all of them. Nothing of it was freed. Add -auto-approve to free it without being asked.", address)
				}
				if ds := a.confirm(s.ctx, true, fmt.Sprintf("Free the cache of the builder at %s, for all who use it?", address)); ds != nil {
					return ds
				}
				return nil
			})
			if refused, ok := errors.AsType[diag.List](err); ok {
				ds = append(ds, refused...)
			} else if err != nil {
				ds = append(ds, builderProblem(name, err))
			}
			list = append(list, got...)
		}
		if kept, err := s.Builders().PruneKept(o); err != nil {
			ds = append(ds, asList(err, "Kept images could not be freed")...)
		} else {
			list = append(list, kept)
		}
		a.out.PrintFreed(list, f.json)
		return s.report(ended(s.ctx, ds))
	})
	return c
}

func (a *app) imageDoctor() *cobra.Command {
	var f hostFlags
	c := &cobra.Command{Use: "doctor", Short: "Checks whether this machine can build images", Args: argsBetween(0, 0, ""),
		Long: `Looks for a builder as image build does, and shows the answer of each address. It also
checks what buildkitd needs to run without root: user namespaces, newuidmap, subordinate
ids, cgroups and access to sockets. The exit code is 1 if no builder works.`,
		Example: "  clusterform image doctor"}
	f.register(c.Flags())
	c.RunE = a.run(func(ctx context.Context, _ []string) int {
		b := buildkit.New([]images.Builder{{Name: images.DefaultBuilder}}, buildkit.Options{Env: a.env, Version: version})
		ctx, end := withTimeout(ctx, f.timeout)
		defer end()
		defer b.Close()
		list, usable, err := b.Diagnose(ctx, images.DefaultBuilder)
		if err != nil {
			return a.fail(ended(ctx, asList(err, "Builder failed")))
		}
		a.out.PrintDoctor(list, usable, f.json)
		if !usable {
			return exitError
		}
		return exitOK
	})
	return c
}

// builderProblem is an error about one builder.
func builderProblem(name string, err error) diag.Diagnostic {
	d := hostProblem(name, err)
	d.Summary = map[string]string{"Host cannot be reached": "No builder", "Host failed": "Builder failed"}[d.Summary]
	d.Summary = cmp.Or(d.Summary, "Interrupted")
	return d
}
