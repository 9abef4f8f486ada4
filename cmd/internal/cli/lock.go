package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan/diag"
)

func (a *app) lockCommand() *cobra.Command {
	return a.parentOf("lock", "Shows and breaks the locks of hosts",
		`apply and destroy lock every host they change. A lock has a heartbeat and is released
when its connection closes, so you rarely need to break a lock.`, a.lockStatus(), a.inDirectory(a.lockBreak()))
}

func (a *app) lockStatus() *cobra.Command {
	var f hostFlags
	c := &cobra.Command{Use: "status [DIR]", Short: "Shows who holds the locks of the hosts", Args: argsBetween(0, 1, "at most one directory"),
		Long: "Shows for every host who holds its lock, from where, since when, and the age of the\n" +
			"last heartbeat. It changes nothing.",
		Example: "  clusterform lock status"}
	var limit []string
	f.register(c.Flags())
	registerLimit(c.Flags(), &limit)
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		f.loginless = true
		return list(ctx, a, f, dirOf(args), nil, func(s *session) ([]view.Lock, diag.List) {
			hosts, ds := s.namedHosts(nil, limit)
			if ds != nil {
				return nil, ds
			}
			return s.Locks(s.ctx, hosts, false)
		})
	})
	return c
}

func (a *app) lockBreak() *cobra.Command {
	var f hostFlags
	var sure bool
	c := &cobra.Command{Use: "break HOST...", Short: "Releases locks by ending the sessions that hold them",
		Args: argsBetween(1, 1<<20, "the names of hosts"),
		Long: `Releases the locks of hosts by ending the session that holds them, with everything
it runs there. A running apply fails on that host.`,
		Example: `  clusterform lock status
  clusterform lock break m1`}
	c.ValidArgsFunction = completions(func() []string { return a.words(hostNames) })
	f.register(c.Flags())
	c.Flags().BoolVar(&sure, "auto-approve", false, "break without asking")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		f.loginless = true
		return list(ctx, a, f, a.dir, args, func(s *session) ([]view.Lock, diag.List) {
			if !sure {
				held, ds := s.Locks(s.ctx, args, false)
				view.List(a.out, held, false)
				if ds.HasErrors() {
					return nil, ds
				}
				if ds := a.confirm(ctx, f.input && !f.json, "End the sessions that hold these locks?"); ds != nil {
					return nil, ds
				}
			}
			return s.Locks(s.ctx, args, true)
		})
	})
	return c
}

// list shows what is found out about hosts, with what is wrong.
func list[T view.Row](ctx context.Context, a *app, f hostFlags, dir string, hosts []string, find func(*session) ([]T, diag.List)) int {
	asJSON := f.objects()
	return a.with(ctx, f, dir, "", func(s *session) int {
		if ds := s.Unknown(hosts); ds != nil {
			return a.fail(ds)
		}
		rows, ds := find(s)
		view.List(a.out, rows, asJSON)
		return s.report(ds)
	})
}
