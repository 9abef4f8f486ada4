package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
)

func (a *app) graphCommand() *cobra.Command {
	var f loadFlags
	var expand bool
	c := &cobra.Command{Use: "graph [DIR]", Short: "Prints the dependency graph in the DOT language",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Prints the declarations of a configuration and their references as a graph in the DOT
language of Graphviz. It contacts no host.`,
		Example: `  clusterform graph | dot -Tsvg > graph.svg
  clusterform graph -expand      every resource on every host`}
	f.register(c.Flags())
	c.Flags().BoolVar(&expand, "expand", false, "every resource on every host instead of declarations")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		res, code := a.loaded(ctx, f, dirOf(args), false)
		if code != exitOK {
			return code
		}
		if expand {
			a.out.Print(view.DOT(res.Desired))
			return exitOK
		}
		nodes, edges := res.Graph()
		pairs := make([][2]string, len(edges))
		for i, e := range edges {
			pairs[i] = [2]string{e.From, e.To}
		}
		a.out.Print(view.DOTOf(res.Name, nodes, pairs))
		return exitOK
	})
	return c
}
