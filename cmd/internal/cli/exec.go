package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan/diag"
)

func (a *app) sshCommand() *cobra.Command {
	f := hostFlags{loadFlags: loadFlags{hostsOnly: true}, anyway: true, apart: true}
	c := &cobra.Command{Use: "ssh HOST [-- COMMAND...]", Short: "Opens a shell on a host",
		Args: commandAfter(1, false),
		Long: `Logs in to a host with the address, user, keys and jump hosts of the configuration in
this directory (or of -chdir), without sudo. As with ssh, the user's shell runs the
command, and clusterform exits with its status. Errors in other blocks don't stop it.`,
		Example: `  clusterform ssh m1
  clusterform ssh m1 -- sudo journalctl -u mesos-master -n 50`}
	f.loadFlags.register(c.Flags())
	c.ValidArgsFunction = completions(func() []string { return a.words(hostNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		return a.with(ctx, f, ".", "", func(s *session) int {
			if ds := s.Unknown(args[:1]); ds != nil {
				return s.report(ds)
			}
			status, ds := s.Login(s.ctx, args[0], strings.Join(args[1:], " "), a.terminal())
			if ds != nil {
				return s.report(ds)
			}
			return status
		})
	})
	return c
}

func (a *app) execCommand() *cobra.Command {
	f := hostFlags{loadFlags: loadFlags{hostsOnly: true}}
	var limit []string
	var sure bool
	c := &cobra.Command{Use: "exec -- COMMAND [ARGUMENT...]", Short: "Runs a command on several hosts at once",
		Args: commandAfter(0, true),
		Long: `Runs a command on the hosts of the configuration in this directory (or of -chdir), with
sudo if the configuration uses it, and shows each line of output with its host. The
command gets no input and no shell: for pipes, use sh -c. ^C and -timeout end it.

exec takes no lock, drains nothing and doesn't protect a quorum. It therefore asks for
confirmation unless -limit names the hosts. The exit code is 1 if the command fails on a host.`,
		Example: `  clusterform exec -limit=m1,m2,m3 -- df -h /var/lib
  clusterform exec -auto-approve -json -- uname -r    on all hosts, one object per line`}
	f.register(c.Flags())
	registerLimit(c.Flags(), &limit)
	c.Flags().BoolVar(&sure, "auto-approve", false, "run on all hosts without asking")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		asJSON := f.objects()
		return a.with(ctx, f, ".", "", func(s *session) int {
			hosts, ds := s.Limited(limit)
			named := slices.ContainsFunc(limit, func(name string) bool { return !strings.HasPrefix(name, "!") })
			switch {
			case ds != nil || sure || named:
			case !f.input || asJSON || !a.interactive():
				ds = problem("Nobody to ask", "The command would run on %s, and there is no terminal to confirm that "+
					"(or -input=false or -json is set). Name the hosts with -limit, or add -auto-approve.",
					diag.Listed(hosts, 10))
			default:
				question := fmt.Sprintf("Run %s on %s?", strings.Join(args, " "), diag.Listed(hosts, 10))
				ds = a.confirm(s.ctx, true, question)
			}
			if ds != nil {
				return s.report(ds)
			}
			width := len(slices.MaxFunc(hosts, func(a, b string) int { return len(a) - len(b) }))
			return s.report(s.RunOnHosts(s.ctx, hosts, args, f.parallelism, func(row view.Row) {
				to := a.out
				if line, ok := row.(view.ExecOutput); !asJSON {
					if !ok {
						return // the diagnostics list the failures
					}
					if line.Stream == "stderr" {
						to = a.err
					}
					line.Host = fmt.Sprintf("%-*s", width, line.Host)
					row = line
				}
				view.List(to, []view.Row{row}, asJSON)
			}))
		})
	})
	return c
}

// commandAfter accepts so many arguments, then -- and a command. Without the dashes, the flags of
// the command would be taken for ours.
func commandAfter(before int, required bool) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if c.ArgsLenAtDash() == before && len(args) > before || len(args) == before && !required {
			return nil
		}
		what := "needs -- and then a command."
		if before > 0 {
			what = "needs the name of one host, and -- before a command."
		}
		return problem("Wrong arguments", "%s %s\n\nUsage: %s", c.CommandPath(), what, useLine(c))
	}
}
