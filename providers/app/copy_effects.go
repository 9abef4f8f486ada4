package app

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/transfer"
)

// An exact copy of a directory still lacks what surrounds it on its host. This file finds those losses.

// checkEmpty names a volume without files, which suggests that the app's data is somewhere else.
func (sh *shipment) checkEmpty(v Volume, from transfer.Place) error {
	empty, err := from.Empty(sh.ask(from.Host))
	if empty {
		sh.notes = append(sh.notes, fmt.Sprintf("the volume %s has no files. If the app has data, save it there first",
			v.Path))
	}
	sh.hasFiles = sh.hasFiles || !empty
	return err
}

// checkAnyFiles adds the effect of stopping an app for a copy of nothing.
func (sh *shipment) checkAnyFiles() {
	if len(sh.pending) > 0 && !sh.hasFiles && sh.from.state.Instances > 0 {
		sh.effects = append(sh.effects, plan.Effect{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
			Object: "any data of " + sh.from.String(),
			Detail: "no copied volume has files, so it can only be in the task's memory or at another path",
			Remedy: "Make the app save its data in a copied volume first."})
	}
}

// checkLinks adds the effect of links to data that no volume block accounts for.
func (sh *shipment) checkLinks(v Volume, from transfer.Place) error {
	targets, err := from.Links(sh.ask(from.Host))
	targets = slices.DeleteFunc(targets, func(target string) bool {
		within := func(dir string) bool { return strings.HasPrefix(target+"/", path.Clean(dir)+"/") }
		return providers.UseOf(target) != providers.DataPath ||
			slices.ContainsFunc(sh.volumes, func(other Volume) bool {
				return slices.ContainsFunc(other.Paths(), within) || within(other.Host.V)
			})
	})
	if len(targets) > 0 {
		sh.effects = append(sh.effects, plan.Effect{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
			Object: "the targets of links in the volume " + v.Path,
			Detail: diag.Listed(targets, 5) + " on " + from.Host,
			Remedy: "Only the links are copied. If the app needs these files, move them into the volume first."})
	}
	return err
}

// checkTask checks the task whose data is copied. Unlike unnamedVolumes, it fails if that can't be read.
func (sh *shipment) checkTask(v Volume, from transfer.Place) error {
	tasks, err := sh.from.App.Tasks(sh.ask(sh.from.lane), false)
	if err != nil {
		return err
	}
	if len(tasks) == 0 { // an interrupted move has stopped it
		return sh.checkHostname(v, from, Instance{})
	}
	return cmp.Or(sh.checkHostname(v, from, tasks[0]), sh.checkUnnamed(tasks[0], from.Host))
}

// checkHostname adds the effect of files that the app may find by its host name, as RabbitMQ does.
func (sh *shipment) checkHostname(v Volume, from transfer.Place, task Instance) error {
	name, entries, err := from.Namesakes(sh.ask(from.Host), task.ID)
	if len(entries) > 0 && sh.start().Hostname == "" {
		sh.effects = append(sh.effects, plan.Effect{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
			Object: "the host name " + name,
			Detail: fmt.Sprintf("the volume %s has %s, which the app may ignore under another host name", v.Path,
				strings.Join(entries, ", ")),
			Remedy: fmt.Sprintf("If the app finds its data by that name, set its hostname to %q on the new platform.",
				name)})
	}
	return err
}

// checkUnnamed adds the effect of the volumes that a task's image declares. Mesos deletes them with its container.
func (sh *shipment) checkUnnamed(task Instance, host string) error {
	paths, err := transfer.Place{Host: host, Dir: "/"}.UnnamedVolumes(sh.ask(host), task.ID)
	for _, inside := range paths {
		e := plan.Effect{Kind: plan.Deletes, Object: "the unnamed volume at " + inside,
			Detail: "it has files, which aren't copied, and goes with the old container",
			Remedy: "If the app needs that data, dump it first, and restore it after the move."}
		if providers.UseOf(inside) == providers.DataPath {
			e.Needs = plan.AllowDataLoss
		}
		if !slices.ContainsFunc(sh.effects, func(other plan.Effect) bool { return other.Object == e.Object }) {
			sh.effects = append(sh.effects, e)
		}
	}
	return err
}

// checkParents adds the effect of copying files that only a parent directory protects to an open place.
func (sh *shipment) checkParents(v Volume, from, to transfer.Place) error {
	if !v.Host.Set { // the platform's directory is private
		return nil
	}
	before, err := from.Barrier(sh.ask(from.Host))
	if err != nil || !path.IsAbs(before) {
		return err
	}
	parent := transfer.Place{Host: to.Host, Dir: path.Dir(to.Dir)}
	after, err := parent.Barrier(sh.ask(to.Host))
	if err != nil || after != "" {
		return err
	}
	sh.effects = append(sh.effects, plan.Effect{Kind: plan.Exposes, Object: to.String(), Needs: plan.AllowAccess,
		Detail: fmt.Sprintf("all users can enter it, which the mode of %s prevents on %s", before, from.Host),
		Remedy: fmt.Sprintf("First give a parent directory on %s the same mode.", to.Host)})
	return nil
}

// checkNeighbours adds an effect for each other app that mounts the old directory, a part of it or a parent.
func (sh *shipment) checkNeighbours(from transfer.Place) error {
	neighbours, err := sh.from.App.(Source).Neighbours(sh.ask(sh.from.lane), sh.host)
	shares := func(m Mount) bool { return shows(m.Host, from) }
	for _, name := range slices.Sorted(maps.Keys(neighbours)) {
		if slices.ContainsFunc(neighbours[name], shares) {
			sh.effects = append(sh.effects, plan.Effect{Kind: plan.Breaks, Needs: plan.AllowInUse,
				Object: fmt.Sprintf("the sharing of %s with %s", from, name),
				Detail: "that app keeps the old files, and neither sees what the other writes",
				Remedy: `Stop that app first, and move it to the same node afterwards, with data = "shared".`})
		}
	}
	return err
}

// shows reports whether the mount of a directory has files of a place. Monitors that mount the whole host don't count.
func shows(dir string, place transfer.Place) bool {
	return len(dir) > len("/") && place.Overlaps(transfer.Place{Host: place.Host, Dir: path.Clean(dir)})
}

// strandedJobs finds the declared jobs that stay on Mesos with the source of a copy, such as one that makes backups.
type strandedJobs []transfer.Copy

// Effects implements plan.EffectFinder.
func (copies strandedJobs) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	for _, r := range q.Declared {
		job, isJob := r.Spec.(JobResource)
		if !isJob || job.written == nil || !job.written.onMesos() {
			continue
		}
		for _, c := range copies {
			if job.written.usesFiles(c.From) {
				effects = append(effects, plan.Effect{Kind: plan.Breaks, Needs: plan.AllowInUse,
					Object: fmt.Sprintf("the sharing of %s with %s", c.From, r.Addr),
					Detail: "its runs on that host keep using the old files",
					Remedy: "Move that job to the same node next."})
			}
		}
	}
	return effects
}

// usesFiles reports whether a job mounts a place, or has no image and names its path.
func (d *declaration) usesFiles(place transfer.Place) bool {
	s := new(JobSpec)
	_ = providers.Decode(d.neutral(), s) // the block has been accepted
	if slices.ContainsFunc(s.Volumes, func(v JobVolume) bool { return shows(v.Host.V, place) }) {
		return true
	}
	named := regexp.MustCompile(`(^|[^\w./-])` + regexp.QuoteMeta(place.Dir) + `($|[^\w.-])`)
	return !s.Image.Set && slices.ContainsFunc(d.ownTexts(), func(t text) bool { return named.MatchString(t.value) })
}
