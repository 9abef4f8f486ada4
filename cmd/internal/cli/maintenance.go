package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/providers/maintenance"
)

// maintenanceFlags are the flags of the commands that take whole hosts out of service.
type maintenanceFlags struct {
	planFlags
	lockFlags
	run.Maintenance
}

func (f *maintenanceFlags) register(set *pflag.FlagSet) {
	f.hostFlags.register(set)
	f.registerDryRun(set)
	set.BoolVar(&f.expand, "expand", false, "show every step with its operations")
	set.Func("allow", "accept a `DANGER` for this run, or with DANGER:ADDRESS for one resource: "+
		"kills (kill tasks that can't be moved), "+
		"data-loss (move a task away from its data) or in-use (break what depends on the host)", f.accept)
}

func (f *maintenanceFlags) registerRolling(set *pflag.FlagSet) {
	f.register(set)
	registerLimit(set, &f.limit)
	set.BoolVar(&f.allowUnreachable, "allow-unreachable", false, "skip unreachable hosts; groups count them as down")
}

func registerBootTimeout(set *pflag.FlagSet, r *maintenance.Request) {
	set.DurationVar(&r.BootTimeout, "boot-timeout", 15*time.Minute, "wait up to `DURATION` for a host to boot")
	bound(set, "boot-timeout", false)
}

const continues = `

A host with several roles is one step, under the rules of all its groups. The first
host that fails ends the run, and stays drained. After a failure or an interruption,
run the same command again: within 24 hours, it skips the hosts that are done.`

func (a *app) patchCommand() *cobra.Command {
	var f maintenanceFlags
	r := maintenance.Request{Operation: maintenance.Patch, Reboot: maintenance.Needed}
	c := &cobra.Command{Use: "patch [DIR]", Short: "Upgrades the packages of the hosts, as a rollout",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Updates the package lists, and shows the pending upgrades. Then patch takes each host
with pending upgrades through a rollout: drain, upgrade, reboot if needed or else
restart the declared services, wait until the host is healthy. Packages whose version
the configuration declares stay as they are, and so do packages on hold.` + continues,
		Example: `  clusterform patch -dry-run                 show what is pending
  clusterform patch -limit=a1                try one host first
  clusterform patch -reboot=never -auto-approve`}
	f.registerRolling(c.Flags())
	registerBootTimeout(c.Flags(), &r)
	c.Flags().BoolVar(&f.Refresh, "refresh", true, "don't update the hosts' package lists")
	c.Flags().Func("reboot", "the `RULE` for reboots: needed (the default), always or never", func(text string) error {
		all := []maintenance.When{maintenance.Needed, maintenance.Always, maintenance.Never}
		if r.Reboot = maintenance.When(text); !slices.Contains(all, r.Reboot) {
			return problem("Invalid flag value", "-reboot accepts needed, always or never, not %q", text)
		}
		return nil
	})
	c.RunE = a.run(func(ctx context.Context, args []string) int { return a.maintain(ctx, f, dirOf(args), r) })
	return c
}

func (a *app) rebootCommand() *cobra.Command {
	var f maintenanceFlags
	var ifNeeded bool
	r := maintenance.Request{Operation: maintenance.Reboot, Reboot: maintenance.Always}
	c := &cobra.Command{Use: "reboot [DIR]", Short: "Reboots the hosts, or restarts one daemon, as a rollout",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Takes each host through a rollout: drain, reboot, wait for a new boot id, start the
declared services, wait until the host is healthy.` + continues + `

With -daemon, only that service restarts, in the order and with the checks of an apply.
No configuration change is applied, and apply -rollback still rolls back the last change.`,
		Example: `  clusterform reboot -if-needed       hosts with a new kernel, or with /run/reboot-required
  clusterform reboot -limit=a1,a2
  clusterform reboot -daemon=mesos-master -limit=m2`}
	f.registerRolling(c.Flags())
	registerBootTimeout(c.Flags(), &r)
	c.Flags().BoolVar(&ifNeeded, "if-needed", false, "only hosts whose packages need a reboot")
	c.Flags().StringVar(&r.Daemon, "daemon", "", "don't reboot; only restart this `SERVICE`, such as mesos-agent")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		switch restarts := c.Flags().Changed("daemon"); {
		case restarts && r.Daemon == "":
			return a.fail(problem("Flag without its value", "-daemon needs the name of a service."))
		case restarts && ifNeeded:
			return a.fail(problem("Conflicting flags", "-daemon reboots no host. Remove -if-needed."))
		case restarts:
			r.Operation, r.Reboot = maintenance.Restart, maintenance.Never
		case ifNeeded:
			r.Reboot = maintenance.Needed
		}
		return a.maintain(ctx, f, dirOf(args), r)
	})
	return c
}

// longestReason keeps ledgers small.
const longestReason = 200

func (a *app) drainCommand() *cobra.Command {
	var f maintenanceFlags
	c := &cobra.Command{Use: "drain HOST [DIR]", Short: "Takes a host out of service",
		Args: argsBetween(1, 2, "the name of one host, and at most one directory"),
		Long: `Moves the tasks of a host to other hosts, and records who drained it, when and why.
The host's daemons keep running. Until undrain, plans leave the host as it is and
count it as down, and status shows the reason.`,
		Example: `  clusterform drain a3 -reason='replacing a disk, OPS-412'`}
	f.register(c.Flags())
	c.Flags().StringVar(&f.Reason, "reason", "", "the `TEXT` that status shows; required")
	c.ValidArgsFunction = completions(func() []string { return a.words(hostNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		f.Reason = strings.TrimSpace(f.Reason)
		if f.Reason == "" || len(f.Reason) > longestReason || strings.ContainsFunc(f.Reason, unicode.IsControl) {
			return a.fail(problem("Reason is needed", "Tell others why the host is out of service, in one line of at "+
				"most %d bytes: -reason='replacing a disk'.", longestReason))
		}
		return a.maintain(ctx, f, dirOf(args[1:]), maintenance.Request{Operation: maintenance.Drain, Hosts: args[:1]})
	})
	return c
}

func (a *app) undrainCommand() *cobra.Command {
	var f maintenanceFlags
	c := &cobra.Command{Use: "undrain HOST [DIR]", Short: "Returns a drained host to service",
		Args: argsBetween(1, 2, "the name of one host, and at most one directory"),
		Long: `Starts the daemons of a drained host, waits until they are healthy, and lets it take
tasks again. The next apply makes the changes that the host has missed.`,
		Example: `  clusterform undrain a3`}
	f.register(c.Flags())
	c.ValidArgsFunction = completions(func() []string { return a.words(hostNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		return a.maintain(ctx, f, dirOf(args[1:]), maintenance.Request{Operation: maintenance.Undrain, Hosts: args[:1]})
	})
	return c
}

func (a *app) maintain(ctx context.Context, f maintenanceFlags, dir string, r maintenance.Request) int {
	r.Reboot, r.Now = cmp.Or(r.Reboot, maintenance.Never), time.Now()
	f.Maintenance.Request = r
	how := a.how(f.hostFlags, f.lockFlags)
	how.Expand, how.Echo = f.expand, !f.json
	return a.with(ctx, f.hostFlags, dir, r.Operation, func(s *session) int {
		return exitCode(s.Maintain(s.ctx, f.Maintenance, f.options(), how))
	})
}
