package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
)

func (a *app) statusCommand() *cobra.Command {
	var f hostFlags
	var watch time.Duration
	c := &cobra.Command{Use: "status [DIR]", Short: "Shows how the platform is doing, problems first", Args: argsBetween(0, 1, "at most one directory"),
		Long: `Shows the problems that need attention, each with its remedy, and then the state
of hosts, ZooKeeper, masters, agents with their free resources, frameworks,
certificates, apps, and the last change. It asks every host once and changes nothing.

The exit code is 2 if there is a problem. To find out why something can't work,
use clusterform doctor.`,
		Example: `  clusterform status
  clusterform status -watch=10s
  clusterform status -json       one object per line: status`}
	f.register(c.Flags())
	c.Flags().DurationVar(&watch, "watch", 0, "show it again every `DURATION`, until ^C")
	bound(c.Flags(), "watch", true)
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		asJSON := f.objects()
		return a.with(ctx, f, dirOf(args), "", func(s *session) int {
			for {
				rows, ds := s.Status(s.ctx)
				if watch > 0 && !asJSON {
					a.out.Page(time.Now().Format(time.TimeOnly))
				}
				problems := view.Reports(a.out, "status", rows, asJSON)
				s.view.Diagnostics(ds)
				switch {
				case ds.HasErrors():
					return exitCode(ds)
				case watch > 0:
					select {
					case <-s.ctx.Done():
						return exitOK
					case <-time.After(watch):
					}
				case problems:
					return exitChanges
				default:
					return exitOK
				}
			}
		})
	})
	return c
}
