package placement

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// Parting says why a workload may go on without its local data on a node.
type Parting int

const (
	Stays      Parting = iota // it doesn't: a task keeps running there, or can only return there
	MayMove                   // its next task may start on another node
	Excluded                  // it may no longer run on that node
	NodeLeaves                // that node is no longer in the cluster
)

// Parting returns what becomes of the data on the node holder. nodes are all that the cluster has after the change.
// Room doesn't count, because it changes with every task that ends.
func (w Workload) Parting(holder string, nodes []string) Parting {
	runsOn := func(node string) bool {
		return slices.ContainsFunc(w.Tasks, func(t Task) bool { return t.Node == node })
	}
	switch {
	case !slices.Contains(nodes, holder):
		return NodeLeaves
	case !w.keeps(holder):
		return Excluded
	case w.Global || runsOn(holder):
		return Stays
	}
	free := providers.Filter(nodes, func(node string) bool {
		full := w.OnePerNode && runsOn(node)
		return node != holder && !full && w.Takes(node)
	})
	if len(free) == 0 || w.OnePerNode && w.New > len(free) {
		return Stays
	}
	return MayMove
}

// The source of a mount is the name of a volume, or the absolute path of a directory of the host.

// MayHoldData reports whether plans name the source of a writable mount. Devices and sockets hold none.
func MayHoldData(source string) bool { return providers.UseOf(source) != providers.SystemPath }

var dataLeft = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A task may go on without its local volume or writable host directory. A drain, an update, a restore or a " +
		"new node may start it elsewhere; its node no longer meets its constraints, or leaves the cluster; or its " +
		"app is removed. The data stays on its node.",
	Unless: "None for logs, caches and temporary files below `/var/log`, `/var/cache` and `/tmp`.",
	Unchecked: "whether other nodes have the same files, and files outside volumes or in a `tmpfs`, which end with " +
		"their task; on Mesos also [further directories](../operate/deletions.md#directories-of-tasks)"}

// DataLeft returns the effect of a Parting on the source of a mount. The other arguments are as in plan.Rule.On.
func DataLeft(source, object, detail, remedy string) plan.Effect {
	return Excuse(source, dataLeft.On(object, detail, remedy))
}

// Excuse waives the consent for an effect on the source of a mount, if that has only logs, caches or temporary files.
func Excuse(source string, e plan.Effect) plan.Effect {
	if providers.UseOf(source) == providers.TransientPath {
		return e.Waived()
	}
	return e
}
