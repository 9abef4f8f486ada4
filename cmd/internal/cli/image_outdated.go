package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/imageops"
)

func (a *app) imageOutdated() *cobra.Command {
	var f hostFlags
	var platform, archive string
	c := &cobra.Command{Use: "outdated IMAGE|REFERENCE|PATH",
		Short: "Lists the packages of an image that have newer versions",
		Args: argsBetween(1, 1,
			"an image of the configuration, a reference of a registry, or the path of an OCI layout or an archive"),
		Long: `Lists the packages of an image for which the package repository has a newer version. It
runs apt in the builder, in the stages that the image took its files from, or else in
the image itself. It changes no image. Only packages of Debian, Ubuntu and related
distributions are compared.

Pass an image of the configuration (its build on this machine, or else its first tag),
a reference in a registry, or the path of an OCI layout or archive.

The exit code is 2 if a package is outdated, or if the tag of a base image has moved.`,
		Example: `  clusterform image outdated web
  clusterform image outdated -archive=debian:12 registry.example.com/web:1.0`}
	f.register(c.Flags())
	c.Flags().StringVar(&archive, "archive", "", "run apt in this `IMAGE` from a registry instead")
	c.Flags().StringVar(&platform, "platform", "",
		"`PLATFORM` of a multi-platform image, such as linux/arm64; default: that of this machine")
	c.ValidArgsFunction = a.imageOrPath
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		asJSON := f.objects()
		f.empty, f.onlyImages = true, true
		return a.with(ctx, f, ".", "image outdated", func(s *session) int {
			report, ds := imageops.Outdated(s.ctx, s.Session, args[0], platform, archive)
			if code := s.report(ds); code != exitOK {
				return code
			}
			a.out.PrintOutdated(report, asJSON)
			if len(report.Outdated)+len(report.MovedBases) > 0 {
				return exitChanges
			}
			return exitOK
		})
	})
	return c
}
