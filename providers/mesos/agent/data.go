package agent

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// volumesIn finds the persistent volumes with data below a work_dir or the root of a disk. They are at
// volumes/roles/ROLE/ID (Mesos src/slave/paths.cpp).
func volumesIn(root string) steps.Search {
	return steps.Search{Dir: path.Join(root, "volumes/roles"), Depth: 2}
}

// VolumeOwner returns the app of the persistent volume in a directory, "" if its id doesn't name one. Marathon's ids
// are APP#PATH#UUID, with underscores for the slashes of the app (its LocalVolumeId).
func VolumeOwner(dir string) string {
	parts := strings.Split(path.Base(dir), "#")
	if len(parts) != 3 {
		return ""
	}
	return "/" + strings.ReplaceAll(parts[0], "_", "/")
}

// findData makes the change of an agent name the data that its tasks lose. flags are those that it gets.
func (a State) findData(c *plan.Change, flags map[string]string, now process.Running, in plan.Input) {
	if c.Risk.Tasks > 0 {
		c.Guards = append(c.Guards, hostData{metrics: a.Metrics, window: a.Window, flags: flags})
	}
	id, replaced := providers.First(c.Deltas, func(d plan.Delta) bool { return d.Field == "agent_id" })
	if !replaced {
		return
	}
	left := a.leaves(now.Flags)
	if !now.Read && in.Owned != nil {
		left = a.leaves(in.Owned.Data)
	}
	volumes := strandedVolumes{workDir: left, id: id.Before, masters: a.Masters, why: "its agent gets another work_dir"}
	if left == "" {
		volumes.workDir = a.WorkDir
		volumes.why = "its agent gets a new id, and its framework may give it up or destroy it"
		if flags["reconfiguration_policy"] != "additive" {
			volumes.instead = `If you only add attributes or resources, set reconfiguration_policy = "additive" in ` +
				"flags: the agent then keeps its id. Otherwise: "
		}
	}
	c.Guards = append(c.Guards, volumes)
}

var volumeStranded = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When:   "An agent leaves, or gets a new id or `work_dir`, while a persistent volume has files.",
	Unless: "None in a `destroy`."}

// strandedVolumes finds the persistent volumes of an agent whose id ends.
type strandedVolumes struct {
	workDir, id string
	masters     *MastersView // may be nil
	why         string
	// instead is a sentence with a way to keep the id, "" for none.
	instead string
}

func (s strandedVolumes) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	if q.Destroy {
		return nil
	}
	for _, search := range append([]steps.Search{volumesIn(s.workDir)}, s.disks(q.Known)...) {
		remedy := s.instead + "Copy the data, and remove the volume or its app first."
		f, read := q.Ask(lane, search)
		if !read {
			e := volumeStranded.On(search.Dir, "it is unknown whether it has persistent volumes; "+s.why, remedy)
			effects = append(effects, e.Assumed("no answer from "+lane))
		}
		for _, dir := range search.Holders(f) {
			e := volumeStranded.On(dir, "a persistent volume with data; "+s.why, remedy)
			e.Owner = VolumeOwner(dir)
			effects = append(effects, e)
		}
	}
	return effects
}

// disks finds the volumes outside work_dir. A volume on a disk of the type MOUNT is its root.
func (s strandedVolumes) disks(lanes map[string]plan.Facts) []steps.Search {
	var all []steps.Search
	for _, disk := range s.masters.Agent(lanes, s.id).Disks {
		if disk.Mount != nil {
			all = append(all, steps.Search{Dir: disk.Mount.Root})
		} else if disk.Path != nil {
			all = append(all, volumesIn(disk.Path.Root))
		}
	}
	slices.SortFunc(all, func(a, b steps.Search) int { return strings.Compare(a.Dir, b.Dir) })
	return slices.Compact(all)
}

// hostData finds the directories of the host to which tasks write that may start again on another host.
type hostData struct {
	metrics steps.HTTP
	window  *Window           // may be nil
	flags   map[string]string // those that the agent gets, nil if it keeps its own
	// onlyDocker: its other tasks stay.
	onlyDocker bool
}

func (d hostData) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	answer, err := tasksOf(d.metrics).Decode[message.Tasks](q.Known[lane])
	if q.Destroy || err != nil || answer.Get == nil {
		return nil
	}
	tasks, _ := readTasks(q.Known[lane], d.metrics)
	writers := map[message.Storage][]string{}
	for _, t := range answer.Get.Launched {
		places := providers.Filter(t.Container.Writable(), mayBeData)
		stays := d.onlyDocker && !t.Container.InDocker()
		if len(places) == 0 || stays || tasks[taskID{t.Framework.Value, t.ID.Value}].ended {
			continue
		}
		var app workload.App
		bound := false
		if d.window != nil && d.window.Apps != nil {
			app, bound = d.window.Apps.Bound(q.Known, t.ID.Value, t.Agent.Value, d.flags)
		}
		if bound && !q.Ends(plan.Tasks(lane)) {
			continue
		}
		for _, s := range places {
			if !slices.Contains(providers.Map(app.Portable, path.Clean), nameOf(s)) {
				writers[s] = append(writers[s], cmp.Or(app.Name, t.ID.Value))
			}
		}
	}
	byName := func(a, b message.Storage) int { return strings.Compare(nameOf(a), nameOf(b)) }
	for _, s := range slices.SortedFunc(maps.Keys(writers), byName) {
		names := diag.Listed(providers.SortedSet(writers[s]), 5)
		e := placement.DataLeft(nameOf(s), nameOf(s),
			fmt.Sprintf("tasks of %s write there, and may start on another host without it", names),
			"Move the data first, or bind the app to a host that stays with a constraint. "+
				`If the app can do without the files, set data = "disposable" in its volume block.`)
		// Only a consent is worth a search, which may be slow or get no answer.
		if e.Needs == "" || mayHaveFiles(q, lane, s) {
			effects = append(effects, e)
		}
	}
	return effects
}

// nameOf names one of Docker's volumes by its default directory.
func nameOf(s message.Storage) string {
	switch {
	case s.Volume != "":
		return path.Join("/var/lib/docker/volumes", s.Volume)
	case s.Dir == "":
		return "the volume at " + s.Unknown
	}
	return s.Dir
}

// mountpoint asks Docker where a volume is: the engine may have another data-root.
func mountpoint(volume string) steps.Output {
	return steps.Output{Script: "docker volume inspect -f '{{.Mountpoint}}' -- " + steps.Quote(volume)}
}

func mayHaveFiles(q *plan.Inquiry, lane string, s message.Storage) bool {
	dir := s.Dir
	if s.Volume != "" {
		f, _ := q.Ask(lane, mountpoint(s.Volume))
		answer, _ := mountpoint(s.Volume).In(f)
		dir = answer.String()
	}
	if !path.IsAbs(dir) {
		return true
	}
	search := steps.Search{Dir: dir, Local: true}
	f, read := q.Ask(lane, search)
	return !read || len(search.Holders(f)) > 0
}

// mayBeData is like placement.MayHoldData, without the root and the directories of settings and programs.
func mayBeData(s message.Storage) bool {
	use := providers.UseOf(s.Dir)
	return s.Dir == "" || s.Dir != "/" && (use == providers.DataPath || use == providers.TransientPath)
}
