package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
	apps "github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
)

const baseImageUsage = "the `IMAGE` for apps and jobs that have none; default: base_image of the platform"

func (a *app) appCheckMove() *cobra.Command {
	f := loadFlags{reads: true}
	var to, base, page string
	var asJSON bool
	c := &cobra.Command{Use: "check-move -to=PLATFORM", Short: "Shows what it takes to move to another platform",
		Args: argsBetween(0, 0, "no arguments"),
		Long: `Reports for every app and job whether it moves as it is, moves with differences, or
needs work first. PLATFORM is a kind of platform, which doesn't have to exist yet,
or the address of a platform's block. It contacts no host.`,
		Example: `  clusterform app check-move -to=swarm -base-image=debian:12
  clusterform app check-move -to=swarm.main -html=move.html`}
	f.register(c.Flags())
	c.Flags().StringVar(&to, "to", "", "the `PLATFORM` to move to")
	c.Flags().StringVar(&base, "base-image", "", baseImageUsage)
	c.Flags().StringVar(&page, "html", "", "also write the report to `FILE` as one HTML page")
	c.Flags().BoolVar(&asJSON, "json", false, "one JSON object per line, the summary first")
	c.RunE = a.run(func(ctx context.Context, _ []string) int {
		if to == "" {
			return a.fail(problem("Missing flag", "Name the platform to move to, such as -to=swarm."))
		}
		res, ds := a.load(ctx, f, a.dir, true)
		if a.err.PrintDiagnostics(ds.WithoutStanding(), sourcesOf(res)); ds.HasErrors() {
			return exitCode(ds)
		}
		judged, err := report.CheckMove(res.Desired.Resources, apps.Target{To: to, BaseImage: base}, res.Files())
		if err != nil {
			return a.fail(problem("Unknown platform", "%v", err))
		}
		if len(judged.Outlooks) == 0 {
			return a.fail(problem("Nothing to move", "The configuration in this directory declares no app or job. "+
				"clusterform adopt writes them for a running cluster."))
		}
		m := view.Move{Name: res.Name, To: to, Report: judged}
		if a.out.PrintMove(m, asJSON); page == "" {
			return exitOK
		}
		b, err := view.MovePage(m, a.secrets)
		if err == nil {
			err = replacePage(page, b)
		}
		if err != nil {
			return a.fail(fileProblem(page, "Page cannot be written", err))
		}
		return exitOK
	})
	return c
}
