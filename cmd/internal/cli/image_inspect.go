package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/imageops"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/images/sbom"
)

func (a *app) imageInspect() *cobra.Command {
	var f hostFlags
	var files bool
	var platform string
	c := &cobra.Command{Use: "inspect IMAGE|REFERENCE|PATH", Short: "Shows the contents of an image, and what it doesn't need",
		Args: argsBetween(1, 1, "an image of the configuration, a reference of a registry, or the path of an OCI layout or an archive"),
		Long: `Shows the layers, sizes, configuration and origin of an image, and checks it for
unneeded and missing files, for each of its platforms. Pass an image of the
configuration (its build on this machine), the path of an OCI layout or archive,
or a reference in a registry. Of a reference, it downloads only this machine's
platform unless you set -platform.

The exit code is 7 if the image can't start or is larger than max_size.`,
		Example: `  clusterform image inspect web
  clusterform image inspect registry.example.com/web:1.0
  clusterform image inspect -files web | grep libssl
  clusterform image inspect -json ./out/web`}
	f.register(c.Flags())
	c.Flags().StringVar(&platform, "platform", "", "show only `PLATFORM`, such as linux/arm64, or all")
	c.Flags().BoolVar(&files, "files", false, "list every file, and why it is in the image")
	c.ValidArgsFunction = a.imageOrPath
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		asJSON := f.objects()
		f.empty = true
		return a.with(ctx, f, ".", "image inspect", func(s *session) int {
			got, ds := imageops.Inspect(s.ctx, s.Session, args[0], platform, files)
			if ds != nil {
				return s.report(ds)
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

func (a *app) imageSBOM() *cobra.Command {
	var f hostFlags
	format, platform := sbom.Formats[0], ""
	c := &cobra.Command{Use: "sbom IMAGE|REFERENCE|PATH", Short: "Lists the software in an image as SPDX or CycloneDX",
		Args: argsBetween(1, 1, "an image of the configuration, a reference of a registry, or the path of an OCI layout or an archive"),
		Long: `Prints the software bill of materials (SBOM) of an image for vulnerability and licence
scanners: packages of Debian, Ubuntu, Alpine and related distributions, modules of Go
binaries, jars, and packages of Python, npm, Ruby, .NET, R, PHP, conda and others. It
warns of binaries that belong to no package, and of packages that it can't read.

Pass an image of the configuration (its build on this machine), the path of an OCI
layout or archive, or a reference in a registry.

To attach the SBOM to pushed images, set sbom = "spdx" or "cyclonedx" in the image
block.`,
		Example: `  clusterform image sbom web > web.spdx.json
  clusterform image sbom -format=cyclonedx -platform=linux/arm64 registry.example.com/web:1.0`}
	f.register(c.Flags())
	c.Flags().StringVar(&format, "format", format, "`FORMAT`: "+strings.Join(sbom.Formats, " or "))
	c.Flags().StringVar(&platform, "platform", "",
		"`PLATFORM` of a multi-platform image, such as linux/arm64; default: that of this machine")
	c.ValidArgsFunction = a.imageOrPath
	_ = c.RegisterFlagCompletionFunc("format", completions(func() []string { return slices.Clone(sbom.Formats) }))
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		f.empty = true
		return a.with(ctx, f, ".", "image sbom", func(s *session) int {
			text, ds := imageops.SBOM(s.ctx, s.Session, args[0], platform, format)
			if code := s.report(ds); code != exitOK {
				return code
			}
			a.out.Print(string(text))
			return exitOK
		})
	})
	return c
}

// imageOrPath completes the names of images, and paths.
func (a *app) imageOrPath(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	return startingWith(a.words(imageNames), begun), cobra.ShellCompDirectiveDefault
}
