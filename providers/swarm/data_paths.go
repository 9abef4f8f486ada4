package swarm

import (
	"bytes"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// dataVariable matches the usual names for a program's data directory, such as PGDATA and ETCD_DATA_DIR.
var dataVariable = regexp.MustCompile(`(?i)(^|_|PG)DATA(_?(DIR|PATH|ROOT|FOLDER))?$|^path\.data$`)

// variable has the parts of one that may tell a program where its data is. The rest may be a secret, so it isn't kept.
type variable struct {
	name    string
	dataDir string // its value, if it is a dataVariable
	actions string // the parts of its template that refer to the service
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (v *variable) UnmarshalText(text []byte) error {
	name, value, _ := strings.Cut(string(text), "=")
	*v = variable{name: name, actions: string(bytes.Join(action.FindAll(text, -1), nil))}
	if dataVariable.MatchString(name) && path.IsAbs(value) {
		v.dataDir = path.Clean(value)
	}
	return nil
}

// dataDirs returns the data directories by the names of their variables.
func (s ServiceSpec) dataDirs() map[string]string {
	dirs := map[string]string{}
	for _, v := range s.TaskTemplate.ContainerSpec.Env {
		if v.dataDir != "" {
			dirs[v.name] = v.dataDir
		}
	}
	return dirs
}

// movedDataDirs names the variables with which an update sends a program away from its files in a mount.
// It doesn't show their values, which may be sensitive.
func (u Update) movedDataDirs() (effects []plan.Effect) {
	if u.To == nil {
		return nil
	}
	before, after := u.From.dataDirs(), u.To.dataDirs()
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, m := range u.From.mounts() {
		target := path.Clean(m.Target)
		if m.ReadOnly || m.Source == "" || slices.Contains(u.Disposable, target) {
			continue
		}
		inside := func(dir string) bool { return strings.HasPrefix(dir+"/", target+"/") }
		mountStays := slices.ContainsFunc(u.To.mounts(), func(next mount) bool { return next.Target == m.Target })
		for _, name := range slices.Sorted(maps.Keys(both)) {
			old, next := before[name], after[name]
			if old == next || old != "" && !inside(old) {
				continue
			}
			e := plan.Effect{Kind: plan.LeavesBehind, Object: "the present " + name + " in " + target,
				Detail: u.From.Name + " may start without its files at another path",
				Remedy: "Keep the variable, or move the files."}
			// Otherwise the image's default counts, or the mount may move too.
			if old != "" && next != "" && mountStays {
				e.Needs = plan.AllowDataLoss
			}
			effects = append(effects, e)
		}
	}
	return effects
}
