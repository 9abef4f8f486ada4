package app

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
)

var movedAppRevived = plan.Rule{Kind: plan.Starts, Needs: plan.AllowDataLoss,
	When: "A restore starts an app again that has moved to another platform since the backup, and that must " +
		"not run twice."}

// Revived returns the effects of a platform starting apps again that have moved away from it, and that must not run
// twice. It knows them by their names, whose separators differ between platforms.
func Revived(declared *plan.Desired, platform string, names []string) (effects []plan.Effect) {
	neutral := func(name string) string { return VariableName(strings.Trim(name, "/")) }
	elsewhere := map[string]Resource{}
	here := map[string]bool{}
	for _, res := range declared.Resources {
		r, isApp := res.Spec.(Resource)
		switch {
		case !isApp:
		case PlatformOf(r.ID) == platform:
			here[neutral(r.App.Name())] = true
		case r.exclusive:
			elsewhere[neutral(r.App.Name())] = r
		}
	}
	for _, name := range names {
		if r, moved := elsewhere[neutral(name)]; moved && !here[neutral(name)] {
			effects = append(effects, movedAppRevived.On("a second "+name,
				"it must not run twice, and is declared on "+PlatformOf(r.ID)+" now",
				"Use a backup from after the move, or stop the old app right after the restore."))
		}
	}
	return effects
}
