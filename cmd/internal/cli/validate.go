package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/run"
)

func (a *app) validateCommand() *cobra.Command {
	var f loadFlags
	var asJSON bool
	c := &cobra.Command{Use: "validate [DIR]", Short: "Checks a configuration without contacting hosts",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Evaluates a configuration and reports all errors with their source locations. It
contacts no host, resolves no name, decrypts nothing and runs no program of a from
block. Variables need no value: expressions that depend on an unset variable are
checked as far as possible. Once there are no errors, it checks the *.cftest.hcl
files too.`,
		Example: `  clusterform validate
  clusterform validate -json     for editors and pipelines`}
	f.register(c.Flags())
	c.Flags().BoolVar(&asJSON, "json", false, "as one JSON object: valid, error_count, warning_count, diagnostics")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		f.missing, f.offline, f.names = true, true, run.StandIns{}
		res, ds := a.load(ctx, f, dirOf(args), false)
		src := sourcesOf(res)
		if !ds.HasErrors() {
			more, texts := a.checkTests(ctx, f, dirOf(args))
			ds, src = append(ds, more...), src.Or(texts)
		}
		if asJSON {
			a.out.PrintValidation(ds, src)
			return exitCode(ds)
		}
		a.err.PrintDiagnostics(ds, src)
		if code := exitCode(ds); code != exitOK {
			return code
		}
		if res.Desired == nil {
			a.out.Println(fmt.Sprintf("The configuration %s is valid, as far as it can be checked without values for: %s.", res.Name, strings.Join(res.Missing, ", ")))
			return exitOK
		}
		blocks := map[string]bool{}
		for _, r := range res.Desired.Resources {
			blocks[r.Addr.Block()] = true
		}
		count := func(n int, noun string) string {
			if n != 1 {
				noun += "s"
			}
			return fmt.Sprintf("%d %s", n, noun)
		}
		size := count(len(blocks), "block")
		if hosts := len(res.Members()); hosts > 0 {
			size += " for " + count(hosts, "host")
		}
		a.out.Println(fmt.Sprintf("The configuration %s is valid: %s.", res.Name, size))
		return exitOK
	})
	return c
}
