package services

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// dataVariable matches the usual names for a program's data directory, such as PGDATA and ETCD_DATA_DIR.
var dataVariable = regexp.MustCompile(`(?i)(^|_|PG)DATA(_?(DIR|PATH|ROOT|FOLDER))?$|^path\.data$`)

// movedDataPaths names the variables with which an update sends a program away from its files in a mount.
// It doesn't show their values, which may be sensitive.
func (a App) movedDataPaths(have, want object) (effects []plan.Effect) {
	before, after := dataPaths(have), dataPaths(want)
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, m := range items(have, mounts) {
		target := path.Clean(text(m, "Target"))
		if m["ReadOnly"] == true || text(m, "Source") == "" || slices.Contains(a.disposable, target) {
			continue
		}
		inside := func(dir string) bool { return strings.HasPrefix(dir+"/", target+"/") }
		for _, name := range slices.Sorted(maps.Keys(both)) {
			old, next := before[name], after[name]
			if old == next || old != "" && !inside(old) {
				continue
			}
			e := plan.Effect{Kind: plan.LeavesBehind, Object: "the present " + name + " in " + target,
				Detail: "the program may start empty at the new path", Remedy: "Keep the variable, or move the files."}
			// Otherwise the image's default counts, or the mount may move too.
			if old != "" && next != "" && has(want, mounts, "Target", text(m, "Target")) {
				e.Needs = plan.AllowDataLoss
			}
			effects = append(effects, e)
		}
	}
	return effects
}

func dataPaths(spec object) map[string]string {
	paths := map[string]string{}
	for _, variable := range as[[]string](get(spec, variables)) {
		if name, value, _ := strings.Cut(variable, "="); dataVariable.MatchString(name) && path.IsAbs(value) {
			paths[name] = path.Clean(value)
		}
	}
	return paths
}
