package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/app/translate"
)

func (a *app) appRewrite() *cobra.Command {
	f := loadFlags{reads: true}
	c := &cobra.Command{Use: "rewrite [ADDRESS...]", Short: "Rewrites moved apps and jobs without their old platform",
		Args: argsBetween(0, 1<<20, "addresses of apps or jobs"),
		Long: `Replaces blocks such as marathon { … } in apps and jobs that run on another platform
now with the equivalent attributes. Comments are kept, and values that look like
secrets become variables. rewrite checks that nothing would run differently, and
contacts no host.`,
		Example: "  clusterform app rewrite\n  clusterform app rewrite app.web"}
	f.register(c.Flags())
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		res, ds := a.load(ctx, f, a.dir, false)
		if !ds.HasErrors() {
			ds = a.rewrite(ctx, f, res, args)
		}
		a.err.PrintDiagnostics(ds, sourcesOf(res))
		return exitCode(ds)
	})
	return c
}

func (a *app) rewrite(ctx context.Context, f loadFlags, res *eval.Result, addresses []string) diag.List {
	edits, ds := rewrites(res, addresses)
	if len(edits) == 0 {
		return ds
	}
	before := map[string][]byte{}
	names, _ := filepath.Glob("*.cf.hcl") // the pattern is valid
	for _, name := range append(names, write.SecretsFile, write.IgnoreFile) {
		if text, err := limits.ReadPath(name, limits.MostBytes); err == nil {
			before[name] = text
		} else if !errors.Is(err, os.ErrNotExist) {
			return fileProblem(name, "File cannot be read", err)
		}
	}
	changed, failed := write.Amend(before, edits)
	if failed == nil {
		failed = a.sameMeaning(ctx, f, res, changed)
	}
	if failed == nil {
		failed = a.saveFiles(changed)
	}
	return append(failed, ds...)
}

// rewrites returns the edits for the blocks with these addresses, or for all.
func rewrites(res *eval.Result, addresses []string) (edits []write.Edit, ds diag.List) {
	schemas := map[string]*providers.Schema{}
	for _, p := range all.Providers() {
		for _, b := range p.Blocks {
			schemas[b.Type] = providers.SchemaOf(b.New())
		}
	}
	unused := slices.Clone(addresses)
	for _, r := range translate.Rewrites(res.Desired.Resources) {
		if len(addresses) > 0 && !slices.Contains(addresses, string(r.Block)) {
			continue
		}
		unused = slices.DeleteFunc(unused, func(address string) bool { return address == string(r.Block) })
		if strings.HasPrefix(string(r.Block), "module.") {
			r.Problem = "It is in a module, which others may use too."
		}
		if r.Problem != "" {
			ds = append(ds, diag.Errorf(r.At, "Block can't be rewritten", "%s stays as it is. %s",
				r.Block, r.Problem)...)
		} else {
			edits = append(edits, write.Edit{At: r.At, Schema: schemas[r.Type], Remove: r.Remove, Add: r.Add})
		}
	}
	if len(unused) > 0 || edits == nil && ds == nil {
		return nil, problem("Nothing to rewrite", "%s has the block of another platform. Finish the move first: "+
			"change platform, and remove the move block.",
			strings.TrimSpace("No app or job "+strings.Join(unused, ", ")))
	}
	return edits, ds
}

// saveFiles changes no file until all are staged. It replaces the secrets first, so that a killed run leaves no
// variable without its value. It prints the name of each file that it has written.
func (a *app) saveFiles(files []write.File) diag.List {
	staged := map[string]replacement{}
	for _, f := range files {
		mode := os.FileMode(0o644)
		if f.Secret {
			mode = 0o600
		}
		r, err := stageFile(f.Name, []byte(f.Content), mode)
		if err != nil {
			return fileProblem(f.Name, "File cannot be written", err)
		}
		defer r.discard()
		staged[f.Name] = r
	}
	for _, f := range slices.Backward(files) {
		if err := staged[f.Name].commit(); err != nil {
			return fileProblem(f.Name, "File cannot be written", err)
		}
		a.out.Println(view.Printable(f.Name))
	}
	return nil
}

// sameMeaning loads the configuration with the changed files, and compares its apps and jobs with an earlier result.
func (a *app) sameMeaning(ctx context.Context, f loadFlags, before *eval.Result, changed []write.File) diag.List {
	const remedy = "All files stay as they were. Name the other blocks as arguments, and rewrite this one by hand."
	texts := config.Unsaved{}
	for _, file := range changed {
		texts[file.Name] = []byte(file.Content)
	}
	options := a.evaluation(ctx, f, ".")
	options.Files = texts.Files
	after, ds := run.Load(ctx, options)
	a.hide(after)
	for _, d := range ds {
		if d.Severity == diag.Error {
			return problem("Blocks can't be rewritten", "The result would be invalid: %s\n\n%s", d.Detail, remedy)
		}
	}
	now := translate.Meanings(after.Desired.Resources)
	for addr, meaning := range translate.Meanings(before.Desired.Resources) {
		if now[addr] != meaning {
			return problem("Blocks can't be rewritten", "%s would run differently. %s", addr, remedy)
		}
	}
	return nil
}
