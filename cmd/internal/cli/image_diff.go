package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/imageops"
)

func (a *app) imageDiff() *cobra.Command {
	var f planFlags
	var pair imageops.Pair
	var files, detailed bool
	c := &cobra.Command{Use: "diff [BEFORE] AFTER", Short: "Compares two images, or a block with its original",
		Args: argsBetween(1, 2, "an image of the configuration, or two images, references or paths"),
		Long: `Shows the settings, packages and files in which two images differ. Each is an image of
the configuration, a reference in a registry, or the path of an OCI layout or archive. A
single block is compared with the image that it shrinks, takes from or is based on.
Blocks are built if necessary, but aren't pushed or exported.

For a file that a shrunk image lacks, -path shows why, and the line that restores the
file.`,
		Example: `  clusterform image diff shop
  clusterform image diff -path=make shop
  clusterform image diff -json registry.example.com/shop:1 registry.example.com/shop:2`}
	flags := c.Flags()
	f.hostFlags.register(flags)
	flags.BoolVar(&files, "files", false, "list every file that differs, instead of the largest directories")
	flags.StringArrayVar(&pair.Paths, "path", nil,
		"compare only this `PATH`, pattern or name of a file; can be repeated")
	flags.StringVar(&pair.Platform, "platform", "", "`PLATFORM` to compare, for multi-platform images")
	flags.BoolVar(&detailed, "detailed-exitcode", false, "exit code 2 when the images differ")
	c.ValidArgsFunction = a.imageOrPath
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		asJSON := f.objects()
		f.empty = true
		return a.with(ctx, f.hostFlags, ".", "image diff", func(s *session) int {
			unbuilt, ds := pair.Choose(s.ctx, s.Session, args)
			if ds != nil {
				return s.report(ds)
			}
			if unbuilt != nil {
				s.View().Say("Building the images for the comparison. Nothing is pushed or written.")
				request := imageops.Request{Names: unbuilt, Options: f.options(), Local: true}
				if _, _, ds := imageops.Build(s.ctx, s.Session, request); ds.HasErrors() {
					return exitCode(ds)
				}
				s.renew()
			}
			changes, ds := pair.Diff(s.ctx, s.Session)
			if ds != nil {
				return s.report(ds)
			}
			a.out.PrintImageDiff(changes, files || pair.Paths != nil, asJSON)
			if detailed && changes.Differ() {
				return exitChanges
			}
			return exitOK
		})
	})
	return c
}
