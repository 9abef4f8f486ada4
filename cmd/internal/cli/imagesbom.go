package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/images/sbom"
)

func (a *app) imageSBOM() *cobra.Command {
	var f hostFlags
	format, platform := sbom.Formats[0], ""
	c := &cobra.Command{Use: "sbom IMAGE|REFERENCE|PATH", Short: "Lists the software in an image as SPDX or CycloneDX",
		Args: argsBetween(1, 1, "an image of the configuration, a reference of a registry, or the path of an OCI layout or an archive"),
		Long: `Prints the software bill of materials (SBOM) of an image for vulnerability and licence
scanners: packages of Debian, Ubuntu, Alpine and related distributions, modules of Go
programs, jars, and packages of Python, npm and Ruby. It warns of programs that belong
to none of them.

Pass an image of the configuration (its last build on this machine), the path of an OCI
layout or archive, or a reference in a registry.

To attach this list to pushed images, set sbom = "spdx" or "cyclonedx" in the image
block.`,
		Example: `  clusterform image sbom web > web.spdx.json
  clusterform image sbom -format=cyclonedx -platform=linux/arm64 registry.example.com/web:1.0`}
	f.register(c.Flags())
	c.Flags().StringVar(&format, "format", format, "`FORMAT`: "+strings.Join(sbom.Formats, " or "))
	c.Flags().StringVar(&platform, "platform", "", "`PLATFORM` of an image for several, such as linux/arm64; default: that of this machine")
	c.ValidArgsFunction = a.imageOrPath
	_ = c.RegisterFlagCompletionFunc("format", completions(func() []string { return slices.Clone(sbom.Formats) }))
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		f.empty = true
		return a.with(ctx, f, ".", "image sbom", func(s *session) int {
			builder, p := s.imageNamed(args[0])
			text, err := s.Builders().Bill(s.ctx, builder, p, args[0], platform, format)
			if err != nil {
				return s.report(ended(s.ctx, imageFault(err, "Image cannot be examined")))
			}
			s.view.Diagnostics(s.Builders().Warnings())
			a.out.Print(string(text))
			return exitOK
		})
	})
	return c
}
