package app

import (
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

var _, _ plan.Renamed = Resource{}, JobResource{}

// Since implements plan.Renamed.
func (r Resource) Since(in plan.Input, old plan.Orphan) ([]plan.Delta, bool) {
	deltas, complete := r.since(r.App, in, old)
	former, known := old.Removal.Spec.(Resource)
	if complete || !known {
		return deltas, complete
	}
	was := former.App.Compare(plan.Input{Facts: in.Lanes[old.Removal.Lane], Lanes: in.Lanes, Owned: &old.Claim})
	for _, d := range r.App.Compare(in).Deltas { // all platforms have this field
		if d.Before = strconv.Itoa(was.Instances); d.Field == "instances" && was.Exists && d.Before != d.After {
			deltas = append(deltas, d)
		}
	}
	return deltas, false
}

// Since implements plan.Renamed.
func (r JobResource) Since(in plan.Input, old plan.Orphan) ([]plan.Delta, bool) {
	return r.since(r.Job, in, old)
}

// uncompared stands for all settings of a workload that can't be compared with its predecessor.
var uncompared = plan.Delta{Field: "settings", After: "as declared"}

// since compares a workload with its predecessor on the same platform. If it can't, all settings count as new.
// lostDrift names the differences from a predecessor on another platform.
func (m managed) since(w Workload, in plan.Input, old plan.Orphan) (deltas []plan.Delta, complete bool) {
	name, samePlatform := strings.CutPrefix(old.ID, claimID(PlatformOf(m.ID), ""))
	if !samePlatform {
		return nil, false
	}
	renamer, compares := w.(Renamer)
	if !compares {
		return []plan.Delta{uncompared}, true
	}
	w, in.Owned = renamer.WithName(name), &old.Claim
	isName := func(d plan.Delta) bool { return d.Field == "id" || strings.EqualFold(d.Field, "name") }
	return slices.DeleteFunc(hideLogins(w.Compare(in).Deltas), isName), true
}
