package cli

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
)

// version of the program; the commit it was built from stands in the build
// information.
const version = plan.Release

func (a *app) versionCommand() *cobra.Command {
	c := &cobra.Command{Use: "version", Short: "Shows the version", Args: argsBetween(0, 0, ""),
		Long:    "Shows the version of clusterform and the commit it was built from.",
		Example: "  clusterform version\n  clusterform version -json"}
	asJSON := c.Flags().Bool("json", false, "as a JSON object")
	c.RunE = a.run(func(context.Context, []string) int { return a.printVersion(*asJSON) })
	return c
}

func (a *app) printVersion(asJSON bool) int {
	module, commit := "", ""
	if bi, ok := debug.ReadBuildInfo(); ok {
		module, commit = origin(bi)
	}
	platform := runtime.GOOS + "_" + runtime.GOARCH
	if asJSON {
		a.out.Println(view.Indented(map[string]string{"clusterform_version": version, "platform": platform,
			"module": module, "commit": commit, "go": runtime.Version()}))
		return exitOK
	}
	text := fmt.Sprintf("clusterform %s on %s", version, platform)
	var from []string
	if module != "" {
		from = append(from, "module "+module)
	}
	if commit != "" {
		from = append(from, "commit "+commit[:min(12, len(commit))])
	}
	a.out.Println(text + " (" + cmp.Or(strings.Join(from, ", "), "built without its commit") + ")")
	return exitOK
}

// buildName names this build in saved plans and in the history. Many commits share a version number.
func buildName() string {
	bi, ok := debug.ReadBuildInfo()
	if !ok {
		return version
	}
	module, commit := origin(bi)
	if commit == "" {
		return cmp.Or(module, version)
	}
	return fmt.Sprintf("%s (commit %.12s)", version, commit)
}

var pseudoVersion = lazy.Compile(`[-.]\d{14}-([0-9a-f]{12})$`)

// origin is what a program was built from: the commit of a checkout; or, by go install,
// the version of the module, which names the commit where it has no tag.
func origin(bi *debug.BuildInfo) (module, commit string) {
	for _, s := range bi.Settings {
		if s.Key == "vcs.revision" {
			return "", s.Value
		}
	}
	if module = bi.Main.Version; module == "(devel)" {
		return "", ""
	}
	if m := pseudoVersion.FindStringSubmatch(module); m != nil {
		commit = m[1]
	}
	return module, commit
}
