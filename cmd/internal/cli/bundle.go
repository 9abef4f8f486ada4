package cli

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/cmd/internal/collect"
	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps/bundle"
)

func (a *app) bundleCommand() *cobra.Command {
	var f hostFlags
	var o collect.Request
	var check string
	c := &cobra.Command{Use: "bundle [DIR]", Short: "Collects everything a configuration needs, for networks without internet access", Args: argsBetween(0, 1, "at most one directory"),
		Long: `Downloads everything that the hosts of a configuration would download, and writes it to one
file: packages with their dependencies for each distribution, archives and other files,
modules, images, and clusterform itself. apply -bundle=FILE uses the bundle where hosts have
no internet access. The bundle contains neither secrets nor the configuration: copy the
configuration separately.

bundle detects the distribution of each host. Use -os for hosts that this machine can't
reach.

If the file exists, bundle downloads only what is new. Content for other configurations is
kept. An interrupted run can be resumed.`,
		Example: `  clusterform bundle -out=site.bundle                      detect the hosts' distributions
  clusterform bundle -out=site.bundle -os=debian:12        all hosts run Debian 12 on amd64
  clusterform bundle -os=debian:12 -os='a*=ubuntu:22.04/arm64'
  clusterform bundle -check=site.bundle                    verify and list a file that was copied
  clusterform apply -bundle=site.bundle                    on the offline network`}
	f.register(c.Flags())
	c.Flags().StringVar(&o.File, "out", "clusterform.bundle", "write or extend `FILE`")
	c.Flags().StringArrayVar(&o.Systems, "os", nil,
		"distribution of the hosts: `[HOSTS=]DISTRIBUTION:RELEASE[/ARCHITECTURE]`, for example debian:12; "+
			"can be repeated, and the last match for a host wins")
	registerTarget(c.Flags(), &o.Plan.Targets)
	c.Flags().StringSliceVar(&o.Plan.Limit, "limit", nil,
		"only these `HOSTS`, names separated by commas; !NAME excludes a host")
	c.Flags().StringSliceVar((*[]string)(&o.Near), "near", nil,
		"don't bundle downloads from these `SERVERS` (comma-separated), which hosts reach without the internet")
	c.Flags().StringVar(&check, "check", "", "verify `FILE` and list what it contains, without making a bundle")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		if check != "" {
			return a.checkBundle(check, f.json)
		}
		f.loginless = true
		return list(ctx, a, f, dirOf(args), nil, func(s *session) ([]view.BundleItem, diag.List) {
			o.Modules = a.modules.Used()
			return collect.Bundle(s.ctx, s.Session, o)
		})
	})
	return c
}

// checkBundle verifies a bundle, and lists what it contains for all configurations.
func (a *app) checkBundle(file string, asJSON bool) int {
	b, err := bundle.Open(file)
	if err != nil {
		return a.fail(unusableBundle(file, err))
	}
	defer b.Close()
	if err := b.Check(); err != nil {
		return a.fail(unusableBundle(file, err))
	}
	var all []bundle.Item
	for _, name := range b.Configurations() {
		for _, it := range b.Of(name).All() {
			if !slices.Contains(all, it) {
				all = append(all, it)
			}
		}
	}
	view.List(a.out, view.BundleItems(all), asJSON)
	return exitOK
}

func unusableBundle(file string, err error) diag.List {
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return fileProblem(file, "Bundle can't be used", err)
	}
	return problem("Bundle can't be used", "%s", run.Sentence(err))
}

// bundleFlag is the flag of commands that use a bundle.
type bundleFlag struct{ file string }

func (b *bundleFlag) register(f *pflag.FlagSet) {
	f.StringVar(&b.file, "bundle", "", "take the hosts' downloads from `FILE`, created by the bundle command")
}

// useBundle opens the bundle of a run. Modules come from it too, if they aren't in the cache.
func (a *app) useBundle(file string) (*bundle.File, diag.List) {
	if file == "" {
		return nil, nil
	}
	b, err := bundle.Open(file)
	if err != nil {
		return nil, unusableBundle(file, err)
	}
	a.modules.Offer(func(pin string) (io.Reader, error) {
		if it, ok := b.Module(pin); ok {
			return b.Open(it.Digest)
		}
		return nil, nil
	})
	return b, nil
}
