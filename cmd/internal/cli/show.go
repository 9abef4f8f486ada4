package cli

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/source"
)

func (a *app) showCommand() *cobra.Command {
	var f loadFlags
	var asJSON, expand bool
	var recipe, html string
	c := &cobra.Command{Use: "show PLANFILE | -build-recipe=OS [DIR]", Short: "Shows a saved plan, or how to build Mesos by hand",
		Args: argsBetween(0, 1, "the file of a saved plan, as written by plan -out=FILE"),
		Long: `Shows a saved plan. It needs neither the configuration nor the hosts, and also works
for stale plans.

With -build-recipe it shows, for each package_source with a source block of the
configuration, the commands that build it by hand on a distribution, with its
archive, digest, configure arguments and make jobs. This is the only way to build on
macOS. It contacts no host.`,
		Example: `  clusterform plan -out=tonight.plan && clusterform show tonight.plan
  clusterform show -html=plan.html tonight.plan
  clusterform show -build-recipe=macos
  clusterform show -build-recipe=ubuntu-14.04 prod/`}
	f.register(c.Flags())
	c.Flags().BoolVar(&asJSON, "json", false, "one JSON object per line, as plan -json")
	c.Flags().BoolVar(&expand, "expand", false, "show every resource with its operations")
	c.Flags().StringVar(&html, "html", "", "write the plan to `FILE` as one HTML page for reviewers, as plan -html")
	c.Flags().StringVar(&recipe, "build-recipe", "", "show the commands of a build from source on `OS`, such as macos or ubuntu-14.04")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		switch {
		case recipe != "" && (asJSON || expand || html != ""):
			return a.fail(problem("Flags of a saved plan", "-build-recipe can't be combined with -json, -expand or -html."))
		case recipe != "":
			return a.buildRecipe(ctx, f, recipe, dirOf(args))
		case len(args) == 0:
			return a.fail(problem("No saved plan is named", "Give the file of a saved plan, as written by plan -out=FILE, or -build-recipe=OS to see how to build Mesos by hand."))
		}
		saved, ds := loadSaved(args[0])
		if ds != nil {
			return a.fail(ds)
		}
		var v view.Run = a.human(a.out, nil)
		if asJSON {
			v = view.NewJSON(a.out, nil, version, "plan")
		}
		defer v.Close()
		v.Plan(saved, view.PlanOptions{Expand: expand})
		if len(saved.Allow) > 0 && !asJSON {
			flags := providers.Map(saved.Allow, func(text string) string { return plan.ParseConsent(text).Flag() })
			v.Say("The plan was saved with this consent, which its apply uses too:\n\n  " + strings.Join(flags, " "))
		}
		v.Diagnostics(saved.Diagnostics())
		if html != "" {
			if ds := a.writePage(html, saved); ds != nil {
				return a.fail(ds)
			}
		}
		return exitOK
	})
	return c
}

// buildRecipe prints the steps to build by hand what the configuration builds from source.
func (a *app) buildRecipe(ctx context.Context, f loadFlags, on, dir string) int {
	row, known := distro.Named(on)
	if !known || len(row.Build) == 0 {
		var names []string
		for _, r := range distro.Rows() {
			if len(r.Build) > 0 {
				names = append(names, r.Label())
			}
		}
		why := "unknown distribution"
		if known {
			why = row.Note
		}
		return a.fail(problem("No recipe for a build there", "%s: %s. There are recipes for %s.", on, why, strings.Join(names, ", ")))
	}
	res, code := a.loaded(ctx, f, dir, false)
	if code != exitOK {
		return code
	}
	recipes := map[string]string{} // a build has a resource on each builder
	for _, r := range res.Desired.Resources {
		if b, ok := r.Spec.(source.Build); ok {
			recipes[string(r.Addr)] = b.Recipe(row)
		}
	}
	if len(recipes) == 0 {
		return a.fail(problem("Nothing is built from source", "The configuration has no package_source with a source block, so there is nothing to build."))
	}
	for i, addr := range slices.Sorted(maps.Keys(recipes)) {
		if i > 0 {
			a.out.Println("")
		}
		a.out.Print(recipes[addr])
	}
	return exitOK
}

func loadSaved(file string) (*planfile.Outline, diag.List) {
	b, err := limits.ReadPath(file, planfile.MostBytes)
	if err != nil {
		return nil, fileProblem(file, "Saved plan cannot be read", err)
	}
	s, err := planfile.Load(b)
	if err != nil {
		return nil, problem("Saved plan cannot be read", "%s: %v. Plans are saved by clusterform plan -out=FILE.", file, err)
	}
	return s, nil
}
