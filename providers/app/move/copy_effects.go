package move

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
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/transfer"
)

// An exact copy of a directory still lacks what surrounds it on its host. This file finds those losses.

// checkEmpty names a volume without files, which suggests that the app's data is somewhere else.
func (sh *shipment) checkEmpty(v app.Volume, from transfer.Place) error {
	empty, err := from.Empty(sh.ask(from.Host))
	if empty {
		sh.notes = append(sh.notes, fmt.Sprintf("the volume %s has no files. If the app has data, save it there first",
			v.Path))
	}
	sh.hasFiles = sh.hasFiles || !empty
	return err
}

var nothingToCopy = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A move stops an app to copy its volumes, and all of them are empty. Its data is then in memory or " +
		"at another path."}

// checkAnyFiles adds the effect of stopping an app for a copy of nothing.
func (sh *shipment) checkAnyFiles() {
	if len(sh.pending) > 0 && !sh.hasFiles && sh.from.State.Instances > 0 {
		sh.effects = append(sh.effects, nothingToCopy.On("any data of "+sh.from.String(),
			"no copied volume has files, so it can only be in the task's memory or at another path",
			"Make the app save its data in a copied volume first."))
	}
}

var linkedData = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A copied volume has a symbolic link to data outside the app's volumes. Paths such as `/etc` and " +
		"`/var/log` don't count."}

// checkLinks adds the effect of links to data that no volume block accounts for.
func (sh *shipment) checkLinks(v app.Volume, from transfer.Place) error {
	targets, err := from.Links(sh.ask(from.Host))
	targets = slices.DeleteFunc(targets, func(target string) bool {
		within := func(dir string) bool { return strings.HasPrefix(target+"/", path.Clean(dir)+"/") }
		return providers.UseOf(target) != providers.DataPath ||
			slices.ContainsFunc(sh.Volumes, func(other app.Volume) bool {
				return slices.ContainsFunc(other.Paths(), within) || within(other.Host.V)
			})
	})
	if len(targets) > 0 {
		sh.effects = append(sh.effects, linkedData.On("the targets of links in the volume "+v.Path,
			diag.Listed(targets, 5)+" on "+from.Host,
			"Only the links are copied. If the app needs these files, move them into the volume first."))
	}
	return err
}

// checkTask checks the task whose data is copied. Unlike unnamedVolumes, it fails if that can't be read.
func (sh *shipment) checkTask(v app.Volume, from transfer.Place) error {
	tasks, err := sh.from.App.Tasks(sh.ask(sh.from.Lane), false)
	if err != nil {
		return err
	}
	if len(tasks) == 0 { // an interrupted move has stopped it
		return sh.checkHostname(v, from, app.Instance{})
	}
	return cmp.Or(sh.checkHostname(v, from, tasks[0]), sh.checkUnnamed(unnamedDeleted, tasks[0], from.Host))
}

var namedAfterHost = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A copied volume has an entry named after the old host or container, such as RabbitMQ's " +
		"`mnesia/rabbit@a1`, and the new app sets no host name. It may start empty.",
	Unchecked: "names inside files, and entries more than four levels deep"}

// checkHostname adds the effect of files that the app may find by its host name, as RabbitMQ does.
func (sh *shipment) checkHostname(v app.Volume, from transfer.Place, task app.Instance) error {
	name, entries, err := from.Namesakes(sh.ask(from.Host), task.ID)
	if len(entries) > 0 && sh.Start().Hostname == "" {
		sh.effects = append(sh.effects, namedAfterHost.On("the host name "+name,
			fmt.Sprintf("the volume %s has %s, which the app may ignore under another host name", v.Path,
				strings.Join(entries, ", ")),
			fmt.Sprintf("If the app finds its data by that name, set its hostname to %q on the new platform.", name)))
	}
	return err
}

var (
	unnamedDeleted = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
		When: "A move ends an app on Marathon that has files in a volume without a name, as from `VOLUME` in " +
			"its image. Such a volume isn't copied, even below a copied path.",
		Unless: "None for a path of logs, caches or settings, such as below `/var/log`, `/var/cache`, `/tmp` or " +
			"`/etc`.",
		Unchecked: "agents that aren't declared or don't answer, or that `-limit` or `-target` leaves out; other " +
			"sockets than Docker's default; more than one task on each agent"}
	unnamedBypassed = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "A new app starts while its predecessor on Marathon stays, with files in a volume without a " +
			"name: in a move by shares, or while that Marathon doesn't answer.",
		Unless: "None for a path of logs, caches or settings, such as below `/var/log`, `/var/cache`, `/tmp` or " +
			"`/etc`."}
)

// checkUnnamed adds the effect of the volumes that a task's image declares. Mesos deletes them with its container.
func (sh *shipment) checkUnnamed(loss plan.Rule, task app.Instance, host string) error {
	paths, err := transfer.Place{Host: host, Dir: "/"}.UnnamedVolumes(sh.ask(host), task.ID)
	for _, inside := range paths {
		e := loss.On("the unnamed volume at "+inside,
			"it has files, which aren't copied, and goes with the old container",
			"If the app needs that data, dump it first, and restore it after the move.")
		if providers.UseOf(inside) != providers.DataPath {
			e = e.Waived()
		}
		if !slices.ContainsFunc(sh.effects, func(other plan.Effect) bool { return other.Object == e.Object }) {
			sh.effects = append(sh.effects, e)
		}
	}
	return err
}

var openParent = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "A parent directory keeps other users out of a copied directory on the old host, and none does on " +
		"the new host."}

// checkParents adds the effect of copying files that only a parent directory protects to an open place.
func (sh *shipment) checkParents(v app.Volume, from, to transfer.Place) error {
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
	sh.effects = append(sh.effects, openParent.On(to.String(),
		fmt.Sprintf("all users can enter it, which the mode of %s prevents on %s", before, from.Host),
		fmt.Sprintf("First give a parent directory on %s the same mode.", to.Host)))
	return nil
}

var sharedWithApp = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "A move copies a directory that another app of the same Marathon mounts on that host.",
	Unchecked: "pods"}

// checkNeighbours adds an effect for each other app that mounts the old directory, a part of it or a parent.
func (sh *shipment) checkNeighbours(from transfer.Place) error {
	neighbours, err := sh.from.App.(app.Source).Neighbours(sh.ask(sh.from.Lane), sh.host)
	shares := func(m app.Mount) bool { return shows(m.Host, from) }
	for _, name := range slices.Sorted(maps.Keys(neighbours)) {
		if slices.ContainsFunc(neighbours[name], shares) {
			sh.effects = append(sh.effects, sharedWithApp.On(fmt.Sprintf("the sharing of %s with %s", from, name),
				"that app keeps the old files, and neither sees what the other writes",
				`Stop that app first, and move it to the same node afterwards, with data = "shared".`))
		}
	}
	return err
}

// shows reports whether the mount of a directory has files of a place. Monitors that mount the whole host don't count.
func shows(dir string, place transfer.Place) bool {
	return len(dir) > len("/") && place.Overlaps(transfer.Place{Host: place.Host, Dir: path.Clean(dir)})
}

var sharedWithJob = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A move copies a directory that a declared job on Mesos uses: the job mounts it, or has no image and " +
		"names its path."}

// strandedJobs finds the declared jobs that stay on Mesos with the source of a copy, such as one that makes backups.
type strandedJobs []transfer.Copy

// Effects implements plan.Guard.
func (copies strandedJobs) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	for _, r := range q.Declared {
		job, isJob := r.Spec.(app.JobResource)
		if !isJob || job.Written == nil || !job.Written.OnMesos() {
			continue
		}
		for _, c := range copies {
			if usesFiles(job.Written, c.From) {
				effects = append(effects, sharedWithJob.On(fmt.Sprintf("the sharing of %s with %s", c.From, r.Addr),
					"its runs on that host keep using the old files", "Move that job to the same node next."))
			}
		}
	}
	return effects
}

// usesFiles reports whether a job mounts a place, or has no image and names its path.
func usesFiles(d *app.Declaration, place transfer.Place) bool {
	s := new(app.JobSpec)
	_ = providers.Decode(d.Neutral(), s) // the block has been accepted
	if slices.ContainsFunc(s.Volumes, func(v app.JobVolume) bool { return shows(v.Host.V, place) }) {
		return true
	}
	named := regexp.MustCompile(`(^|[^\w./-])` + regexp.QuoteMeta(place.Dir) + `($|[^\w.-])`)
	hasPath := func(t app.Text) bool { return named.MatchString(t.Value) }
	return !s.Image.Set && slices.ContainsFunc(d.OwnTexts(), hasPath)
}
