package cli

import (
	"context"

	"github.com/spf13/cobra"
)

func (a *app) driftCommand() *cobra.Command {
	var f planFlags
	c := &cobra.Command{Use: "drift [DIR]", Short: "Shows what changed on the hosts since the last apply",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Reads all hosts and shows where they differ from the last apply: files, packages,
services, and processes that run with outdated files. It changes nothing.

Exit code 2 means drift. Configuration changes that aren't applied yet don't count
as drift; plan shows them.`,
		Example: `  clusterform drift              exit code 0: none, 2: drift, 5: a host is unreachable
  clusterform drift -json        one object per line: resource_drift`}
	f.register(c.Flags())
	c.RunE = a.run(func(ctx context.Context, args []string) int { return a.drift(ctx, f, dirOf(args), true) })
	return c
}

// drift reads and compares. detailed asks for exit code 2 when there is drift.
func (a *app) drift(ctx context.Context, f planFlags, dir string, detailed bool) int {
	return a.with(ctx, f.hostFlags, dir, "drift", func(s *session) int {
		found, ds := s.Drift(s.ctx, f.options(), f.expand)
		if code := exitCode(ds); code != exitOK {
			return code
		}
		if detailed && found {
			return exitChanges
		}
		return exitOK
	})
}
