package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
)

func (a *app) historyCommand() *cobra.Command {
	f := hostFlags{hostsOnly: true}
	var limit []string
	var last int
	var expand bool
	c := &cobra.Command{Use: "history [DIR]", Short: "Lists the runs that changed the hosts",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Lists runs from the hosts' own records, the newest first: who started each, when, from
which commit, what it changed and how it ended. A run that is "unfinished" is still
running, or was killed. history reads every host once and changes nothing.

Each host keeps its latest runs, and records at most 12 changes per run.`,
		Example: `  clusterform history
  clusterform history -limit=a7 -expand    everything that one host has recorded of its runs
  clusterform history -last=0 -json        all runs, one object per line`}
	f.register(c.Flags())
	registerLimit(c.Flags(), &limit)
	c.Flags().IntVar(&last, "last", 20, "show the last `N` runs; 0 shows all")
	c.Flags().BoolVar(&expand, "expand", false, "show all recorded changes and hosts of each run")
	bound(c.Flags(), "last", true)
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		asJSON := f.objects()
		f.loginless = true
		return a.with(ctx, f, dirOf(args), "", func(s *session) int {
			hosts, ds := s.Limited(limit)
			if ds != nil {
				return s.report(ds)
			}
			runs, ds := s.History(s.ctx, hosts)
			shown := runs
			if last > 0 {
				shown = runs[:min(len(runs), last)]
			}
			a.out.PrintHistory(shown, expand, asJSON)
			switch {
			case len(shown) < len(runs):
				s.view.Say(fmt.Sprintf("These are the last %d of %d runs; -last=0 shows all.", last, len(runs)))
			case len(runs) == 0 && ds == nil:
				s.view.Say("These hosts have no record of a run of the configuration " + s.res.Name + ".")
			}
			return s.report(ds)
		})
	})
	return c
}
