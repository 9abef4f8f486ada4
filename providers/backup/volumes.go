package backup

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

// A restored framework destroys those of its persistent volumes that it doesn't know. So their directories move, and
// links take their places: a task keeps its data until it ends, and the agent then deletes only the link.

const volumesKept = "volumes set aside" // a barrier

// worker is a daemon.Worker on its host.
type worker struct {
	*daemon.Worker
	host    string
	service *plan.Resource
}

// workers returns all workers if the restore replaces a store that has ids, or one that frameworks use. A framework
// need not be declared to keep its state there.
func (r Restore) workers(d *plan.Desired) (list []worker) {
	concerned := slices.ContainsFunc(r.schedulers(d), func(s scheduler) bool { return s.Owner != nil })
	for _, c := range r.Copies {
		concerned = concerned || len(c.Report.IDs) > 0
	}
	for _, res := range d.Resources {
		if s, ok := res.Spec.(daemon.Service); ok && s.Worker != nil && concerned {
			list = append(list, worker{s.Worker, res.Lane, res})
		}
	}
	return list
}

// forgets reports whether a copy has the framework of a volume, but not the volume.
func (r Restore) forgets(v daemon.Volume) bool {
	for _, c := range r.Copies {
		if c.Report.IDs.Lacks(v.ID) && !c.Report.IDs.Lacks(v.FrameworkID) {
			return true
		}
	}
	return false
}

// shelter only renames: a copy would miss what the task writes afterwards.
const shelter = `if [ -L "$volume" ] || [ ! -e "$volume" ]; then exit 0; fi
mkdir -p "${aside%/*}"
if [ "$(stat -c %d "$volume")" != "$(stat -c %d "${aside%/*}")" ] || [ -e "$aside" ]; then
  echo "$volume can't be renamed to $aside" >&2; exit 1
fi
mv "$volume" "$aside"
ln -s "$aside" "$volume"
sync
`

var (
	volumeIsSetAside = plan.Rule{Kind: plan.SetsAside,
		When: "[A persistent volume](../operate/backup.md#getting-a-newer-volume-back) of Marathon is newer than " +
			"the backup."}
	volumeIsDestroyed = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
		When: "A persistent volume that is newer than the backup is on a `MOUNT` disk, or may be on an agent that " +
			"can't be read."}
)

// keepVolumes is the step of one worker. It reads the volumes itself, so a new one makes the plan stale.
func (r Restore) keepVolumes(w worker) step {
	return step{queries: w.AskVolumes, optional: true, change: func(f plan.Facts) plan.Change {
		c := plan.Change{Why: []string{"the restored framework destroys the volumes that the backup doesn't know"}}
		volumes, _ := w.Volumes(f) // see unseenVolumes
		for _, v := range volumes {
			if !r.forgets(v) {
				continue
			}
			if v.Shelter == "" {
				c.Effects = append(c.Effects, destroyed(cmp.Or(v.Path, "the volume "+v.ID),
					"this persistent volume is newer than the backup, and can't be set aside on its disk"))
				continue
			}
			aside := cmp.Or(v.SetAside, path.Join(v.Shelter, strings.TrimPrefix(r.Aside(), "."), v.ID))
			c.Effects = append(c.Effects,
				volumeIsSetAside.On(v.Path, "the data of this persistent volume stays in "+aside, ""))
			c.Ops = append(c.Ops, steps.Command{Label: "set aside the volume " + v.ID,
				Script: "sh -ec " + steps.Quote(shelter), Env: map[string]string{"volume": v.Path, "aside": aside}})
		}
		return c
	}}
}

func destroyed(object, detail string) plan.Effect {
	return volumeIsDestroyed.On(object, detail,
		"Make sure that all agents are declared and answer, and copy the data of these volumes elsewhere.")
}

// volumesOf returns the ids of the volumes on the workers of a scheduler, and the hosts where they are unknown.
func (r Restore) volumesOf(s scheduler, workers []worker) (seen map[string]bool, unread []string) {
	seen = map[string]bool{}
	for _, w := range workers {
		volumes, err := w.Volumes(r.Facts[w.host])
		if err != nil && w.Cluster == s.Cluster {
			unread = append(unread, w.host)
		}
		for _, v := range volumes {
			seen[v.ID] = true
		}
	}
	if s.Cluster == "" {
		unread = []string{"the agents of " + s.Name}
	}
	return seen, unread
}

// stranded returns the apps of the backup whose volumes were destroyed since. Their tasks would wait for them forever.
func (r Restore) stranded(s scheduler, workers []worker) (apps []string) {
	seen, unread := r.volumesOf(s, workers)
	for _, app := range r.Copies[s.store].Workloads[s.Name] {
		if len(unread) == 0 && slices.ContainsFunc(app.Volumes, func(id string) bool { return !seen[id] }) {
			apps = append(apps, app.Name)
		}
	}
	return apps
}

// unseenVolumes names the volumes that a scheduler may destroy where the restore can't look.
func (r Restore) unseenVolumes(s scheduler, now view, workers []worker) (effects []plan.Effect) {
	seen, unread := r.volumesOf(s, workers)
	for _, name := range slices.Sorted(maps.Keys(now.workloads)) {
		for _, id := range now.workloads[name].Volumes {
			if !seen[id] && r.forgets(daemon.Volume{ID: id}) {
				effects = append(effects, destroyed("the volume "+id, name+" got it after the backup"))
			}
		}
	}
	if now.err == nil || !s.HasVolumes {
		return effects
	}
	for _, host := range unread {
		effects = append(effects, destroyed("persistent volumes on "+host,
			"they can't be read, and "+s.Name+" destroys any that are newer than the backup"))
	}
	return effects
}
