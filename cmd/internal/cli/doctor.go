package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
)

func (a *app) doctorCommand() *cobra.Command {
	var f hostFlags
	var shown view.ReportOptions
	c := &cobra.Command{Use: "doctor [DIR]", Short: "Diagnoses problems that keep the configuration from working",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Checks what apply and the platform depend on: the connection from this machine to every
host (name, port, host key, login, sudo), free space, clocks, package sources, kernels,
and whether the hosts reach each other on the ports they need. Run it before the first
apply. Later, doctor also shows all problems that status reports. It changes nothing.

Each finding comes with its remedy. The exit code is 2 if there are findings.`,
		Example: `  clusterform doctor
  clusterform doctor -json       one object per line: check`}
	f.register(c.Flags())
	c.Flags().BoolVar(&shown.All, "all", false, "show all rows, and problems caused by other problems")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		shown.JSON = f.objects()
		f.anyway = true
		s, code := a.open(ctx, f, dirOf(args), "")
		if s == nil {
			return code
		}
		defer s.close()
		list, ds := s.Doctor(s.ctx)
		findings := view.Reports(a.out, "check", list, shown)
		s.view.Diagnostics(ds)
		switch {
		case ds.HasErrors():
			return exitCode(ds)
		case code != exitOK:
			return code // the configuration is broken
		case findings:
			return exitChanges
		}
		return exitOK
	})
	return c
}
