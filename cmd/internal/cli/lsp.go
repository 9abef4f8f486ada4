package cli

import (
	"context"
	"io"
	"io/fs"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/fetch"
	"github.com/clusterform/clusterform/hcl/lsp"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/all"
)

func (a *app) lspCommand() *cobra.Command {
	c := &cobra.Command{Use: "lsp", Short: "Runs a language server: errors, completion and help in editors", Args: argsBetween(0, 0, "no arguments"),
		Long: `Speaks the Language Server Protocol on standard input and output, for any editor that
starts language servers: diagnostics as you type, completion, hover help, definitions and
formatting. It writes no file and contacts no host. docs/operate/editors.md shows the
settings of common editors.`,
		Example: `  clusterform lsp`}
	c.Flags().Bool("stdio", false, "accepted for editors that add it: the server always uses standard input and output")
	c.RunE = a.run(func(ctx context.Context, _ []string) int {
		err := lsp.Serve(ctx, a.Stdin, unclosed{a.Stdout}, lsp.Options{Version: version, Providers: all.Providers(),
			Evaluate: func(dir string, files func(string) fs.FS) (*eval.Result, diag.List) {
				return a.evaluateOffline(ctx, dir, files)
			}})
		if err != nil {
			return a.fail(asList(err, "Connection to the editor ended"))
		}
		return exitOK
	})
	return c
}

// evaluateOffline evaluates a configuration as validate does, but with what is on this
// machine alone.
func (a *app) evaluateOffline(ctx context.Context, dir string, files func(string) fs.FS) (*eval.Result, diag.List) {
	names := run.StandIns{}
	o := a.evaluation(ctx, loadFlags{missing: true, offline: true, names: names}, dir)
	o.Files = files
	ended, cancel := context.WithCancel(ctx)
	cancel()
	o.Fetch = func(s fetch.Source) (fetch.Tree, diag.List) {
		t, ds := a.modules.Fetch(ended, s)
		for i, d := range ds {
			if d.Kind == diag.Interrupted {
				ds[i] = diag.Diagnostic{Severity: diag.Warning, Summary: "Module isn't on this machine yet",
					Detail: "Blocks that depend on it aren't checked. Run clusterform validate once, which downloads it."}
			}
		}
		return t, ds
	}
	res, ds := run.Load(ctx, o)
	return res, slices.DeleteFunc(ds, names.Concern)
}

// unclosed is standard output that the server can't close: the program may write to it later.
type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }
