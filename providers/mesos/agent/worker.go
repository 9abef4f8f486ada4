package agent

import (
	"cmp"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	mesosdaemon "github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// Worker describes the agent to restores. foreign says that another tool made its service.
func (a State) Worker(cluster, registry, service string, foreign bool) *daemon.Worker {
	process := mesosdaemon.Listener{Service: service}.Process() // tells where the agent listens
	restart := sameSettings{agent: a}
	if foreign {
		restart.killMode.Script = "systemctl show -p KillMode " + steps.Quote(service)
	}
	return &daemon.Worker{Cluster: cluster, Registry: registry, Tasks: a.runningTasks, Restart: restart,
		AskTasks:   []plan.Query{process, a.Latest(), a.Metrics, tasksOf(a.Metrics), FrameworksOf(a.Metrics)},
		AskVolumes: []plan.Query{process, a.ownState(), a.volumesOnDisk()}, Volumes: a.frameworkVolumes}
}

func (a State) runningTasks(f plan.Facts) (agent string, running []daemon.Task) {
	tasks, known := readTasks(f, a.Metrics)
	if !known {
		return "", make([]daemon.Task, operator.HealthOf(f, a.Metrics).Tasks())
	}
	frameworks, _ := readFrameworks(f, FrameworksOf(a.Metrics))
	names := map[string]string{}
	for _, x := range frameworks {
		names[x.ID.Value] = x.Name
	}
	for _, id := range alive(tasks) {
		running = append(running, daemon.Task{ID: id.task, Framework: names[id.framework], FrameworkID: id.framework})
	}
	return idOf(a.Latest(), f), running
}

func (a State) ownState() steps.HTTP {
	q := a.Metrics
	q.URL = strings.TrimSuffix(q.URL, operator.MetricsPath) + "/state"
	return q
}

// volumesOnDisk works when the agent is down, or hides roles. It prints the path of each volume in work_dir with the
// target of its link, and then the ends of the ids in the agent's checkpoint, which also has those of other disks.
// The ids of Marathon's volumes are APP#PATH#UUID.
func (a State) volumesOnDisk() steps.Output {
	return steps.Output{Script: "work=" + steps.Quote(a.WorkDir) + `
for v in "$work"/volumes/roles/*/*#*#*; do
  [ ! -d "$v" ] || printf '%s\t%s\n' "$v" "$(readlink "$v")"
done
cat "$work"/meta/resources/* 2>/dev/null | LC_ALL=C grep -aoE '#[A-Za-z0-9_.-]+#[0-9a-f-]{36}' || :`}
}

func (a State) frameworkVolumes(f plan.Facts) (volumes []daemon.Volume, err error) {
	type answer struct {
		Flags struct {
			WorkDir string `json:"work_dir"`
		}
		Reserved map[string][]message.Resource `json:"reserved_resources_full"`
	}
	state, unknown := a.ownState().Decode[answer](f)
	for _, role := range slices.Sorted(maps.Keys(state.Reserved)) {
		for _, r := range state.Reserved[role] {
			if v := volumeOf(r, role, cmp.Or(state.Flags.WorkDir, a.WorkDir)); v.FrameworkID != "" {
				volumes = append(volumes, v)
			}
		}
	}
	disk, read := a.volumesOnDisk().In(f)
	if unknown != nil && (!read || disk.Late) {
		return nil, errors.New("the agent's host doesn't answer")
	}
	for line := range strings.Lines(string(disk.Stdout)) {
		name, target, isPath := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		id := path.Base(name)
		at := slices.IndexFunc(volumes, func(v daemon.Volume) bool { return strings.HasSuffix(v.ID, id) })
		switch {
		case at >= 0 && isPath:
			volumes[at].SetAside = target
		case isPath:
			shelter := path.Join(a.WorkDir, "volumes")
			volumes = append(volumes, daemon.Volume{ID: id, Path: name, Shelter: shelter, SetAside: target})
		case at < 0:
			volumes = append(volumes, daemon.Volume{ID: id})
		}
	}
	slices.SortFunc(volumes, func(x, y daemon.Volume) int { return cmp.Compare(x.ID, y.ID) })
	return volumes, nil
}

// volumeOf finds a volume as the agent does (getPersistentVolumePath in src/slave/paths.cpp). A framework that destroys
// unknown volumes knows its own by a label of their reservation (Marathon's OfferMatcherReconciler.scala).
func volumeOf(r message.Resource, role, workDir string) daemon.Volume {
	v := daemon.Volume{ID: r.Volume()}
	if v.ID == "" {
		return v
	}
	reservation := r.Reservation
	if n := len(r.Reservations); n > 0 {
		reservation = &r.Reservations[n-1]
	}
	if reservation != nil && reservation.Labels != nil {
		for _, label := range reservation.Labels.Labels {
			if strings.HasSuffix(label.Key, "framework_id") {
				v.FrameworkID = label.Value
			}
		}
	}
	root := workDir
	switch disk := r.Disk.Source; {
	case disk == nil:
	case disk.Path != nil && path.IsAbs(disk.Path.Root):
		root = disk.Path.Root
	case disk.Mount != nil && path.IsAbs(disk.Mount.Root):
		v.Path = disk.Mount.Root // the agent empties the whole disk
		return v
	default:
		return v
	}
	v.Shelter = path.Join(root, "volumes")
	v.Path = path.Join(v.Shelter, "roles", strings.ReplaceAll(role, "/", " "), v.ID)
	return v
}

// sameSettings is the role of an agent that restarts only to find other masters. Nobody could move its tasks then.
type sameSettings struct {
	agent    State
	killMode steps.Output
}

func (s sameSettings) Queries() []plan.Query {
	if s.killMode.Script == "" {
		return nil
	}
	return []plan.Query{s.killMode}
}

func (s sameSettings) Weigh(c *plan.Change, in plan.Input) {
	why := s.agent.forgetful(in.Facts)
	if mode, asked := s.killMode.In(in.Facts); asked && mode.String() != "KillMode=process" {
		why = append(why, "its service lacks KillMode=process, so executors end with the agent")
	}
	tasks := operator.HealthOf(in.Facts, s.agent.Metrics).Tasks()
	if daemon.Stops(c.Ops) >= 0 && len(why) > 0 && tasks > 0 {
		c.Why = append(c.Why, why...)
		s.agent.ends(c, tasks)
	}
}
