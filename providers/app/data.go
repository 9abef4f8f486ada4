package app

import (
	"fmt"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
)

// keepsData reports whether tasks write data to the volume that only their own host has.
func (v Volume) keepsData() bool {
	return v.Host.Set && !v.ReadOnly.V && !v.Data.Set && placement.MayHoldData(v.Host.V)
}

// stateful reports whether the app has data of which its block doesn't say how it moves.
func (m moving) stateful() bool {
	return slices.ContainsFunc(m.Volumes, func(v Volume) bool { return v.keepsData() || v.Size.Set && !v.Data.Set })
}

// storesElsewhere reports whether an app keeps data in a place that no volume block describes.
func (m moving) storesElsewhere(a App) bool {
	storing, tells := a.(Storing)
	return tells && slices.ContainsFunc(storing.Stores(), func(source string) bool {
		return placement.MayHoldData(source) && !slices.ContainsFunc(m.Volumes, func(v Volume) bool {
			return path.Clean(v.Host.Or(v.Path)) == path.Clean(source)
		})
	})
}

const localDataRemedy = `If all hosts see the same files, set data = "shared" in the volume block, and ` +
	`overlap = false unless two tasks may use them at once. If the app can do without them, set ` +
	`data = "disposable". Otherwise stop the app and copy the files first; from Marathon, ` +
	`data = "copy" and node do that.`

const persistentRemedy = `Set data = "copy" and node, or data = "disposable", in a volume block with its path.`

var (
	dataOnHosts = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "An app or a job moves, and can write to a directory or a volume of its hosts. For an app, " +
			"`data` in the `volume` block says what becomes of the files instead.",
		Unless: "None for logs, caches and temporary files."}
	dataOfRemovedApp = plan.Rule{Kind: plan.LeavesBehind,
		When: "An app without a successor is removed, and could write to a directory or a volume of its hosts. " +
			"The files stay there."}
)

// leftOnHosts is the effect of starting an app again, on whichever host its platform chooses. source is
// a directory of the host, or the name of a volume there.
func leftOnHosts(source string) plan.Effect {
	e := dataOnHosts.On("the data in "+source, "a new task finds it empty on another host", localDataRemedy)
	return placement.Excuse(source, e)
}

// declaredData returns the effects of starting the second side of a move.
func (m moving) declaredData() (effects []plan.Effect) {
	for _, v := range m.Volumes {
		if v.keepsData() {
			effects = append(effects, leftOnHosts(v.Host.V))
		}
	}
	return effects
}

// declaredData returns the effects of starting a job's runs on another platform.
func (r JobResource) declaredData() (effects []plan.Effect) {
	for _, v := range r.Volumes {
		if !v.ReadOnly.V && placement.MayHoldData(v.Host.V) {
			e := leftOnHosts(v.Host.V)
			e.Remedy = "If the job needs these files, copy them to the hosts of its new platform first."
			effects = append(effects, e)
		}
	}
	return effects
}

// Portable reports whether the app declares the data in a directory of the hosts as shared or disposable.
func (m moving) Portable(source string) bool {
	return slices.ContainsFunc(m.Volumes, func(v Volume) bool {
		return v.Movable() && path.Clean(v.Host.V) == path.Clean(source)
	})
}

// Portable reports whether the app with a name on a platform declares the data in a directory of the hosts as
// shared or disposable.
func Portable(q *plan.Inquiry, platform, name, dir string) bool {
	return dir != "" && slices.ContainsFunc(q.Declared, func(r *plan.Resource) bool {
		declared, isApp := r.Spec.(Resource)
		return isApp && declared.ID == claimID(platform, name) && declared.Portable(dir)
	})
}

// localData returns what the removal of an app leaves on its hosts. That needs consent if a successor
// goes on without it.
func (s State) localData(successor plan.Spec) (effects []plan.Effect) {
	next, replaced := successor.(Resource)
	for _, source := range s.LocalData {
		e := leftOnHosts(source)
		if !replaced {
			e = dataOfRemovedApp.On(e.Object, "it stays on the hosts of the tasks", "")
		}
		copied := slices.ContainsFunc(s.Mounts, func(m Mount) bool {
			return m.Host == source && next.fate(m) == CopyData
		})
		if !copied && !next.Portable(source) && placement.MayHoldData(source) {
			effects = append(effects, e)
		}
	}
	return effects
}

var dataOfRenamedApp = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When:   "One run removes an app, and creates another that writes to the same directory of the hosts.",
	Unless: "None for logs, caches and temporary files."}

// dataOfNewApps has the local data of an app that is removed. Another block may be the same app under a new label.
type dataOfNewApps []string

// Effects implements plan.Guard.
func (sources dataOfNewApps) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	for _, c := range q.Planned {
		next, isApp := c.Spec.(Resource)
		if !isApp || c.Change.Action != plan.Create {
			continue
		}
		for _, source := range sources {
			if next.writesTo(source) && placement.MayHoldData(source) {
				e := dataOfRenamedApp.On("the data in "+source+" for "+string(c.Addr), "the new app may start "+
					"without it on another host, or beside the old app", "To rename only the block, set name to the "+
					"app's present name. Otherwise remove the old app first, and bind the new one to its hosts.")
				effects = append(effects, placement.Excuse(source, e))
			}
		}
	}
	return effects
}

// writesTo reports whether the app keeps data in a directory or a volume of its hosts.
func (r Resource) writesTo(source string) bool {
	declares := func(v Volume) bool { return v.keepsData() && path.Clean(v.Host.V) == path.Clean(source) }
	storing, tells := r.App.(Storing)
	return slices.ContainsFunc(r.Volumes, declares) ||
		tells && slices.Contains(storing.Stores(), source) && !r.Portable(source)
}

// DisposablePaths returns the mount points whose data the app can do without.
func (s *Spec) DisposablePaths() (paths []string) {
	for _, v := range s.Volumes {
		if v.Data.V == DisposableData {
			paths = append(paths, v.Paths()...)
		}
	}
	return paths
}

// removalEffects are those that the platform names. After a destroy, no app goes on without the data that
// stays, so leaving it needs no consent.
type removalEffects []plan.Effect

// Effects implements plan.Guard.
func (r removalEffects) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	effects := slices.Clone(r)
	for i, e := range effects {
		if q.Destroy && e.Kind == plan.LeavesBehind {
			effects[i] = e.Waived()
		}
	}
	return effects
}

var volumeDeleted = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When:   "An app is removed, and its platform deletes its persistent volumes with it.",
	Unless: "None for `destroy`."}

// deletedVolumes are the persistent volumes that a platform deletes with an app.
type deletedVolumes struct {
	app   string
	names []string
}

// Effects implements plan.Guard. A block may be gone only because it has a new label, so only
// destroy counts as asking for the deletion of its data.
func (d deletedVolumes) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	for _, name := range d.names {
		e := volumeDeleted.On(fmt.Sprintf("the persistent volume %s of %s", name, d.app), "the data of every instance",
			fmt.Sprintf("To keep the data, declare an app with name = %q; it may have instances = 0.", d.app))
		if q.Destroy {
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return effects
}

var secondWriter = plan.Rule{Kind: plan.Shares, Needs: plan.AllowDataLoss,
	When: "An app may start on data that another one writes to, and its `volume` block lacks `data = " +
		"\"shared\"`. A second task of one app or workload also counts, unless its claim is `ReadWriteMany`."}

// SecondWriter is the effect of an app starting on data that others write to.
func SecondWriter(data, name string, writers []string) plan.Effect {
	others := diag.Listed(providers.SortedSet(writers), 5)
	return secondWriter.On(data, fmt.Sprintf("%s may write to it at the same time as %s", name, others),
		`If only the label of the block is new, set name to the earlier name. Otherwise stop the other `+
			`writer first. If several may write there, set data = "shared" in the volume block.`)
}
