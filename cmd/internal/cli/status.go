package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

func (a *app) statusCommand() *cobra.Command {
	var f hostFlags
	var watch time.Duration
	var name, metrics string
	var shown view.ReportOptions
	c := &cobra.Command{Use: "status [NAME] [DIR]", Short: "Shows the health of the platform, an app, a job or a host",
		Args: argsBetween(0, 2, "at most one name and one directory"),
		Long: `Shows the overall health, then each problem with its cause and its remedy, then tables of
hosts, daemons, agents and apps. It changes nothing.

NAME is an app, a job or a host, declared or not. For an app, status shows its tasks with
their memory and CPU usage, its deployment, its last ended tasks and its versions. For a
host, status shows its daemons, its tasks and its last changes. If a directory with a
configuration has the same name, write app.NAME, job.NAME or host.NAME.

The exit code is 2 if there is a problem. Notes, such as those about undeclared apps,
don't affect the exit code.`,
		Example: `  clusterform status
  clusterform status web
  clusterform status a1 -watch=10s
  clusterform status -json       one object per line: status
  clusterform status -prometheus=/var/lib/prometheus/node-exporter/clusterform.prom`}
	f.register(c.Flags())
	registerLimit(c.Flags(), &f.limit)
	c.ValidArgsFunction = completions(func() []string { return a.words(run.Subjects) })
	c.Flags().BoolVar(&shown.All, "all", false, "show all rows, and problems caused by other problems")
	c.Flags().DurationVar(&watch, "watch", 0, "refresh the status every `DURATION`, until ^C")
	bound(c.Flags(), "watch", true)
	c.Flags().StringVar(&metrics, "prometheus", "",
		"also write metrics in Prometheus text format to `FILE`; - prints only the metrics")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		shown.JSON = f.objects()
		if shown.JSON && metrics == "-" {
			return a.fail(problem("Wrong command line",
				"-json and -prometheus=- both write to standard output. Give -prometheus a file."))
		}
		// The names of Marathon's apps look like paths.
		if len(args) == 2 || len(args) == 1 && !isConfiguration(args[0]) && isConfiguration(".") {
			name, args = args[0], args[1:]
		}
		if shown.One = name != ""; shown.One && metrics != "" {
			return a.fail(problem("Conflicting flags", "-prometheus is for the whole platform. "+
				"Remove it, or the name %q.", name))
		}
		return a.with(ctx, f, dirOf(args), "", func(s *session) int {
			for {
				rows, ds := s.status(name, f.limit)
				if metrics != "-" && (rows != nil || ds == nil) {
					if watch > 0 && !shown.JSON {
						a.out.Page(time.Now().Format(time.TimeOnly))
					}
					view.Reports(a.out, "status", rows, shown)
				}
				if metrics != "" && !ds.HasErrors() {
					ds = append(ds, a.writeMetrics(metrics, s.Config().Desired.Name, rows)...)
				}
				s.view.Diagnostics(ds)
				switch {
				case ds.HasErrors():
					return exitCode(ds)
				case watch > 0 && readerLeft(a.Stdout):
					return exitOK
				case watch > 0:
					select {
					case <-s.ctx.Done():
						return exitOK
					case <-time.After(watch):
					}
				case slices.ContainsFunc(rows, func(r plan.Report) bool { return len(r.Findings) > 0 }):
					return exitChanges
				default:
					return exitOK
				}
			}
		})
	})
	return c
}

func (s *session) status(name string, limit []string) ([]plan.Report, diag.List) {
	if name != "" {
		return s.Inspect(s.ctx, name, limit...)
	}
	return s.Status(s.ctx, limit...)
}

// writeMetrics replaces a file at once, because node exporter may read it at any time.
func (a *app) writeMetrics(file, configuration string, rows []plan.Report) diag.List {
	text := a.out.Metrics(configuration, rows, time.Now())
	if file == "-" {
		a.out.Reveal(text)
	} else if err := replaceFile(file, []byte(text), 0o644); err != nil {
		return diag.List{{Summary: "Cannot write the metrics", Detail: fmt.Sprintf("Writing %s failed: %s. "+
			"Give -prometheus a file in a directory that you may write to.", file, err)}}
	}
	return nil
}
