package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	apps "github.com/clusterform/clusterform/providers/app"
)

func (a *app) jobCommand() *cobra.Command {
	return a.parentOf("job", "Lists, starts and stops jobs, and shows their runs and logs",
		`Operations on the jobs of a configuration. NAME is the label of a job block, with the key
of its instance if it has several, or the job's name on its platform.`,
		a.inDirectories(a.jobList(), a.jobRun(), a.jobHistory(), a.jobLogs(), a.jobStop())...)
}

func (a *app) jobList() *cobra.Command {
	var f hostFlags
	c := &cobra.Command{Use: "list", Short: "Shows the state and the next run of each job",
		Args: argsBetween(0, 0, "no arguments"),
		Long: "Shows for every job whether it runs now, how many runs succeeded and failed, and\n" +
			"when the next one is due.",
		Example: "  clusterform job list\n  clusterform job list -json"}
	f.register(c.Flags())
	c.RunE = a.run(func(ctx context.Context, _ []string) int {
		f.reads = true
		return list(ctx, a, f, a.dir, nil, func(s *session) ([]view.Job, diag.List) { return s.Jobs(s.ctx) })
	})
	return c
}

func (a *app) jobRun() *cobra.Command {
	var f hostFlags
	var wait time.Duration
	c := &cobra.Command{Use: "run NAME", Short: "Starts a run of a job now", Args: argsBetween(1, 1, "the name of a job"),
		Long: `Starts a run of a job now, regardless of its schedule, and shows the run. With -wait,
the command waits for the run to finish. If the run failed, the command fails and
shows the last lines of the run's output.`,
		Example: `  clusterform job run report
  clusterform job run report -wait=30m`}
	f.register(c.Flags())
	c.Flags().DurationVar(&wait, "wait", 0, "wait at most `DURATION` for the run to finish")
	bound(c.Flags(), "wait", true)
	c.ValidArgsFunction = completions(func() []string { return a.words(run.JobNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		return list(ctx, a, f, a.dir, nil, func(s *session) ([]view.JobRun, diag.List) {
			return s.RunJob(s.ctx, args[0], wait)
		})
	})
	return c
}

func (a *app) jobHistory() *cobra.Command {
	var f hostFlags
	last := 20
	c := &cobra.Command{Use: "history NAME", Short: "Shows the last runs of a job", Args: argsBetween(1, 1, "the name of a job"),
		Long:    "Shows the last runs of a job, the newest first: how each ended, when it started, and\nhow long it took.",
		Example: `  clusterform job history report -last=5`}
	f.register(c.Flags())
	c.Flags().IntVar(&last, "last", last, "show at most `N` runs")
	bound(c.Flags(), "last", false)
	c.ValidArgsFunction = completions(func() []string { return a.words(run.JobNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		f.reads = true
		return list(ctx, a, f, a.dir, nil, func(s *session) ([]view.JobRun, diag.List) {
			return s.JobHistory(s.ctx, args[0], last)
		})
	})
	return c
}

func (a *app) jobLogs() *cobra.Command {
	return a.logs(apps.Jobs, run.JobNames, &cobra.Command{
		Use: "logs NAME [RUN]", Short: "Shows the logs of a job run",
		Args: argsBetween(1, 2, "the name of a job, and at most one run"),
		Long: `Shows the end of the standard output of the run with this ID. Without an ID, it shows
the active runs or, if there are none, the run that ended last.`,
		Example: `  clusterform job logs report
  clusterform job logs report -failed -stderr`})
}

func (a *app) jobStop() *cobra.Command {
	var f hostFlags
	var l lockFlags
	c := &cobra.Command{Use: "stop NAME [RUN]", Short: "Stops one or all active runs of a job",
		Args: argsBetween(1, 2, "the name of a job, and at most one run"),
		Long: `Stops the active runs of a job, or the run with this ID. Stopped runs count as
failed, and the schedule stays enabled. Shows a plan and asks first.`,
		Example: `  clusterform job stop report`}
	f.register(c.Flags())
	l.registerDryRun(c.Flags())
	c.ValidArgsFunction = completions(func() []string { return a.words(run.JobNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		return a.with(ctx, f, a.dir, "apply", func(s *session) int {
			one := argument(args, 1)
			return exitCode(s.StopJob(s.ctx, args[0], one, plan.Options{Parallelism: f.parallelism}, a.how(f, l)))
		})
	})
	return c
}
