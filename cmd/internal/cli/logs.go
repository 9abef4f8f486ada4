package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/providers"
	apps "github.com/clusterform/clusterform/providers/app"
)

// logFlags are the flags of all commands that show logs.
type logFlags struct {
	hostFlags
	run.LogRequest
	follow, stderr bool
}

func (f *logFlags) register(set *pflag.FlagSet) {
	f.hostFlags.register(set)
	registerLimit(set, &f.Limit)
	set.BoolVar(&f.follow, "follow", false, "keep showing new output, until ^C")
	set.BoolVar(&f.Failed, "failed", false, "show the last failed task instead of the running tasks")
}

// request completes the request from the flags.
func (f *logFlags) request(name string) run.LogRequest {
	r := f.LogRequest
	if r.Name = name; f.follow {
		r.Follow = time.Second
	}
	if f.stderr {
		r.Stream = apps.Stderr
	}
	return r
}

// The lines of each log that the command logs shows without and with -since, and at most.
const fewLines, manyLines, mostLines = 50, 10_000, 100_000

// leastBytes is how far it looks into the log of a task at least: most lines may be those of health checks.
const leastBytes = 256 << 10

func (a *app) logsCommand() *cobra.Command {
	var f logFlags
	c := &cobra.Command{Use: "logs NAME [DIR]", Short: "Shows the logs of an app, a job, a host or a daemon",
		Args: argsBetween(1, 2, "the name of an app, a job, a host or a daemon, and at most one directory"),
		Long: `Shows stdout and stderr of the tasks of an app or a job, declared or not. For a host, or
several separated by commas, it shows the declared daemons; for a daemon, all its hosts.
The lines are merged by time, and the secrets of the configuration are hidden.

Task output is ordered by the timestamps that the task wrote, read as UTC unless they
include a time zone.`,
		Example: `  clusterform logs web -follow
  clusterform logs web -failed               the task that failed last
  clusterform logs a1 -daemon=docker
  clusterform logs mesos-master -since=15m   all masters`}
	f.register(c.Flags())
	c.Flags().BoolVar(&f.stderr, "stderr", false,
		"only the standard error of tasks, with the routine lines of their executors")
	c.Flags().StringVar(&f.Daemon, "daemon", "", "only this `SERVICE` of the hosts")
	c.Flags().IntVar(&f.Lines, "lines", 0, "show the last `N` lines of each log; default: 50, or 10000 with -since")
	bound(c.Flags(), "lines", false)
	c.Flags().Func("since", "only lines since a `TIME`, such as 15m, 2h or 2026-03-01T09:00:00Z", f.setSince)
	c.ValidArgsFunction = completions(func() []string { return a.words(run.Subjects) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		switch {
		case f.Lines > mostLines:
			return a.fail(problem("Invalid flag value", "-lines=%d: must be at most %d.", f.Lines, mostLines))
		case f.Lines == 0 && f.Since.IsZero():
			f.Lines = fewLines
		case f.Lines == 0:
			f.Lines = manyLines
		}
		f.Bytes = max(f.Lines*run.LogLineBytes, leastBytes)
		asJSON := f.objects()
		return a.with(ctx, f.hostFlags, dirOf(args[1:]), "", func(s *session) int {
			return a.showLogs(s, f.request(args[0]), func(lines []view.LogLine) { view.List(a.out, lines, asJSON) })
		})
	})
	return c
}

// showLogs follows logs only as long as somebody reads them.
func (a *app) showLogs(s *session, r run.LogRequest, show func([]view.LogLine)) int {
	ctx, stop := context.WithCancel(s.ctx)
	defer stop()
	return s.report(s.Logs(ctx, r, func(lines []view.LogLine) {
		if show(lines); readerLeft(a.Stdout) {
			stop()
		}
	}))
}

func (f *logFlags) setSince(text string) (err error) {
	if ago, err := providers.ParseDuration(text); err == nil && ago > 0 {
		f.Since = time.Now().Add(-ago)
		return nil
	}
	if f.Since, err = time.Parse(time.RFC3339, text); err != nil {
		return errors.New("neither a duration nor a time")
	}
	return nil
}

// logs completes the command that shows one stream of an app or a job.
func (a *app) logs(block string, names func(*eval.Result) []string, c *cobra.Command) *cobra.Command {
	var f logFlags
	f.Block, f.Stream, f.reads = block, apps.Stdout, true
	f.register(c.Flags())
	c.Flags().BoolVar(&f.stderr, "stderr", false, "show standard error instead of standard output")
	c.Flags().IntVar(&f.Bytes, "bytes", 4096, "begin at most `N` bytes before the end")
	c.ValidArgsFunction = completions(func() []string { return a.words(names) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		if f.Bytes < 0 {
			return a.fail(problem("Invalid flag value", "-bytes=%d: must not be negative.", f.Bytes))
		}
		f.Run = argument(args, 1)
		asJSON := f.objects()
		return a.with(ctx, f.hostFlags, a.dir, "", func(s *session) int {
			return a.showLogs(s, f.request(args[0]), func(lines []view.LogLine) {
				view.List(a.out, providers.Map(lines, view.LogLine.OfApp), asJSON)
			})
		})
	})
	return c
}
