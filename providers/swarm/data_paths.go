package swarm

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
)

// dataVariable matches the usual names for a program's data directory, such as PGDATA and ETCD_DATA_DIR.
var dataVariable = lazy.Compile(`(?i)(^|_|PG)DATA(_?(DIR|PATH|ROOT|FOLDER))?$|^path\.data$`)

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
	return dataDirsIn(s.TaskTemplate.ContainerSpec.Env)
}

func dataDirsIn(env []variable) map[string]string {
	dirs := map[string]string{}
	for _, v := range env {
		if v.dataDir != "" {
			dirs[v.name] = v.dataDir
		}
	}
	return dirs
}

// movedDataDirs names the settings with which an update sends a program away from its files in a mount.
func (u Update) movedDataDirs() []plan.Effect {
	if u.To == nil {
		return nil
	}
	effects := u.moved(u.From.dataDirs(), u.To.dataDirs(), "Keep the variable, or move the files.")
	before, after := u.From.TaskTemplate.ContainerSpec.Dir, u.To.TaskTemplate.ContainerSpec.Dir
	if before != "" && path.Clean(before) != path.Clean(after) { // it may only hold code, so this needs no consent
		dirs := map[string]string{"working directory": path.Clean(before)}
		effects = append(effects, u.moved(dirs, nil, "Keep the directory, or move the files.")...)
	}
	return effects
}

// movedByImage is movedDataDirs for the variables of two images. Those of the service take precedence.
func (u Update) movedByImage(from, to storedImage) []plan.Effect {
	before, after := dataDirsIn(from.Config.Env), dataDirsIn(to.Config.Env)
	for _, v := range slices.Concat(u.From.TaskTemplate.ContainerSpec.Env, u.To.TaskTemplate.ContainerSpec.Env) {
		delete(before, v.name)
		delete(after, v.name)
	}
	return u.moved(before, after, "The new image has another value. Set the old one in env, or move the files.")
}

var dataDirMoves = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A variable such as `PGDATA` or `ETCD_DATA_DIR` leads into a mount and gets another path, in the service " +
		"or in its image.",
	Unless:    "None if the variable is added or removed, or if only the working directory changes.",
	Unchecked: "paths in commands and configs, and an image that the node hasn't pulled yet"}

// moved compares directories by name. It doesn't show their paths, which may be sensitive.
func (u Update) moved(before, after map[string]string, remedy string) (effects []plan.Effect) {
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
			e := dataDirMoves.On("the present "+name+" in "+target,
				u.From.Name+" may start without its files at another path", remedy)
			if old == "" || next == "" || !mountStays { // the image's default counts, or the mount may move too
				e = e.Waived()
			}
			effects = append(effects, e)
		}
	}
	return effects
}

// readOnlyTargets returns the paths at which tasks have secrets, configs and read-only mounts.
func (s ServiceSpec) readOnlyTargets() (targets []string) {
	c := s.TaskTemplate.ContainerSpec
	for _, r := range c.Configs {
		targets = append(targets, path.Join("/", r.File.Name))
	}
	for _, r := range c.Secrets {
		if path.IsAbs(r.File.Name) { // the others are in /run/secrets
			targets = append(targets, path.Clean(r.File.Name))
		}
	}
	for _, m := range c.Mounts {
		if m.ReadOnly {
			targets = append(targets, path.Clean(m.Target))
		}
	}
	return targets
}

var filesCovered = plan.Rule{Kind: plan.LeavesBehind,
	When: "A new config, secret or read-only mount covers a path in a volume."}

// coveredFiles names the paths in a mount that an update covers with read-only files. That is the usual way to give a
// program its settings, so it needs no consent.
func (u Update) coveredFiles() (effects []plan.Effect) {
	if u.To == nil {
		return nil
	}
	for _, target := range u.To.readOnlyTargets() {
		for _, m := range u.From.mounts() {
			below := strings.HasPrefix(target, path.Clean(m.Target)+"/")
			if below && m.hasData() && !slices.Contains(u.From.readOnlyTargets(), target) {
				effects = append(effects, filesCovered.On("any files at "+target+" in "+m.String(),
					"a read-only mount hides them", ""))
			}
		}
	}
	return effects
}

var taskVolumeLeft = plan.Rule{Kind: plan.LeavesBehind,
	When: "A task or a slot ends, and the name of its volume depends on it."}

// volumesOfTasks names the volumes whose name depends on a task or a slot that ends. Such a template asks for that, so
// it needs no consent.
func (u Update) volumesOfTasks() (effects []plan.Effect) {
	if u.To == nil || len(u.Nodes) == 0 {
		return nil
	}
	shrinks := u.To.Mode.Global == nil && u.Tasks < len(u.Nodes)
	for _, m := range u.From.data() {
		e := taskVolumeLeft.On(fmt.Sprintf("%s of the tasks that end", m), "", "")
		switch {
		case taskIdentity.MatchString(m.Source) && (u.Replaces || shrinks):
			e.Detail = "its name depends on the task, so each new task of " + u.From.Name + " starts with an empty one"
		case slotTemplate.MatchString(m.Source) && shrinks:
			e.Detail = "its name depends on the slot, so the remaining tasks of " + u.From.Name + " don't mount it"
		default:
			continue
		}
		effects = append(effects, e)
	}
	return effects
}
