package cli

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	apps "github.com/clusterform/clusterform/providers/app"
)

func (a *app) appCommand() *cobra.Command {
	return a.parentOf("app",
		"Lists, restarts and scales apps, shows their logs, and prepares their move",
		`Operations on the apps of the configuration of this directory (or of -chdir). NAME is
the address of an app as plans show it, such as app.web or app.web["eu"]. You can leave
out "app.", or give the app's name on its platform.`, a.appList(), a.appLogs(), a.appExec(), a.appRestart(), a.appScale(), a.appRollback(),
		a.appCheckMove(), a.appExport(), a.appRewrite())
}

func (a *app) appList() *cobra.Command {
	var f hostFlags
	c := &cobra.Command{Use: "list", Short: "Shows the health and the URLs of the apps",
		Args:    argsBetween(0, 0, "no arguments"),
		Long:    "Shows for every app its ready tasks, their age, recent failures and URLs,\nand why it is ill.",
		Example: "  clusterform app list\n  clusterform app list -json"}
	f.register(c.Flags())
	c.RunE = a.run(func(ctx context.Context, _ []string) int {
		f.reads = true
		asJSON := f.objects()
		return a.with(ctx, f, ".", "", func(s *session) int {
			list, ds := s.Apps(s.ctx)
			view.Apps(a.out, list, asJSON)
			return s.report(ds)
		})
	})
	return c
}

func (a *app) appLogs() *cobra.Command {
	return a.logs(apps.Apps, run.AppNames, &cobra.Command{
		Use: "logs NAME", Short: "Shows the logs of an app's tasks", Args: argsBetween(1, 1, "the name of an app"),
		Long: `Shows the end of the standard output of every running task, each line prefixed
with its host. If no task runs, it shows the task that ended last. clusterform's
user needs access to the sandboxes on the agents.`,
		Example: `  clusterform app logs web -follow
  clusterform app logs web -failed -stderr -bytes=100000`})
}

// logs completes the command that shows the output of an app or a job.
func (a *app) logs(block string, names func(*eval.Result) []string, c *cobra.Command) *cobra.Command {
	var f hostFlags
	var follow, stderr bool
	o := apps.LogOptions{Stream: apps.Stdout, Bytes: 4096}
	f.register(c.Flags())
	c.Flags().BoolVar(&follow, "follow", false, "keep showing new output, until ^C")
	c.Flags().BoolVar(&stderr, "stderr", false, "the standard error instead")
	c.Flags().BoolVar(&o.Failed, "failed", false, "the task that failed last, instead of those that run")
	c.Flags().IntVar(&o.Bytes, "bytes", o.Bytes, "begin at most `N` bytes before the end")
	c.ValidArgsFunction = completions(func() []string { return a.words(names) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		if o.Bytes < 0 {
			return a.fail(problem("Invalid flag value", "-bytes=%d: must not be negative.", o.Bytes))
		}
		if stderr {
			o.Stream = apps.Stderr
		}
		o.Run = argument(args, 1)
		var wait time.Duration
		if follow {
			wait = time.Second
		}
		asJSON := f.objects()
		f.reads = true
		return a.with(ctx, f, ".", "", func(s *session) int {
			rest := map[string]view.AppLog{} // lines that aren't complete yet, by task
			ds := s.Logs(s.ctx, block, args[0], o, wait, func(chunks []apps.LogChunk) {
				var rows []view.AppLog
				for _, c := range chunks {
					t := c.Task
					row := view.AppLog{Task: t.ID, Host: t.Host, Container: t.Container, File: o.Stream}
					for row.Text = range strings.SplitSeq(rest[t.ID].Text+string(c.Text), "\n") {
						rows = append(rows, row)
					}
					rows, rest[t.ID] = rows[:len(rows)-1], rows[len(rows)-1]
				}
				view.List(a.out, rows, asJSON)
			})
			var open []view.AppLog // lines that don't end in a newline
			for _, task := range slices.Sorted(maps.Keys(rest)) {
				if rest[task].Text != "" {
					open = append(open, rest[task])
				}
			}
			view.List(a.out, open, asJSON)
			return s.report(ds)
		})
	})
	return c
}

func (a *app) appRestart() *cobra.Command {
	c := &cobra.Command{Use: "restart NAME", Short: "Replaces the tasks of an app by new ones", Args: argsBetween(1, 1, "the name of an app"),
		Long: `Replaces all tasks of an app without changing its definition, at the same pace as a
deployment. Shows a plan and asks first.`,
		Example: `  clusterform app restart web`}
	return a.acting(c, func([]string) (run.Act, diag.List) {
		return func(r apps.Resource, _ apps.Ask) (plan.Spec, error) { return r.Restarted(), nil }, nil
	})
}

func (a *app) appRollback() *cobra.Command {
	c := &cobra.Command{Use: "rollback NAME", Short: "Returns to the previous version of an app", Args: argsBetween(1, 1, "the name of an app"),
		Long: `Deploys the version that an app had before the present one, with as many tasks as it
has now. Run it again to go back further. The configuration still declares the newer
version, and the next apply returns to it. Shows a plan and asks first.`,
		Example: `  clusterform app rollback web`}
	return a.acting(c, func([]string) (run.Act, diag.List) { return apps.Resource.Earlier, nil })
}

func (a *app) appScale() *cobra.Command {
	c := &cobra.Command{Use: "scale NAME INSTANCES", Short: "Changes the number of tasks of an app", Args: argsBetween(2, 2, "the name of an app and a number"),
		Long: `Starts or stops tasks until the app has INSTANCES of them. If the block of the app sets
instances, the next apply returns to that number. Shows a plan and asks first.`,
		Example: `  clusterform app scale web 5`}
	return a.acting(c, func(args []string) (run.Act, diag.List) {
		n, err := strconv.Atoi(args[1])
		if err != nil || n < 0 {
			return nil, problem("Invalid number of instances", "%q isn't a whole number of 0 or more.", args[1])
		}
		return func(r apps.Resource, _ apps.Ask) (plan.Spec, error) { return r.Scaled(n), nil }, nil
	})
}

// acting completes a command that changes the app that its first argument names.
func (a *app) acting(c *cobra.Command, of func(args []string) (run.Act, diag.List)) *cobra.Command {
	var f hostFlags
	var l lockFlags
	var force bool
	var consent planFlags
	f.register(c.Flags())
	l.register(c.Flags())
	registerForce(c.Flags(), &force)
	consent.registerAllow(c.Flags())
	registerUnreachable(c.Flags(), &consent.allowUnreachable)
	c.ValidArgsFunction = completions(func() []string { return a.words(run.AppNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		act, ds := of(args)
		if ds != nil {
			return a.fail(ds)
		}
		return a.with(ctx, f, ".", "apply", func(s *session) int {
			o := plan.Options{Parallelism: f.parallelism, Force: force, Allow: consent.allow,
				AllowUnreachable: consent.allowUnreachable}
			return exitCode(s.Act(s.ctx, args[0], act, o, a.how(f, l)))
		})
	})
	return c
}

// how says how to apply a plan for a single resource.
func (a *app) how(f hostFlags, l lockFlags) run.How {
	return run.How{Approved: l.autoApprove, LockTimeout: l.lockTimeout, Confirm: func(ctx context.Context, question string) diag.List {
		return a.confirm(ctx, f.input && !f.json, question)
	}}
}
