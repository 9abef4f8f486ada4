package fleet

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Hosts that come from an inventory can vanish without anybody editing the configuration: the wrong
// workspace, a half-written file, an API that answers in part. The ledgers record the source of each
// host, so a plan can tell.

// mostDepartures is how many hosts may leave a source or a group of any size without consent.
const mostDepartures = 10

// tooMany reports whether so many departures need consent.
func tooMany(leave, stay int) bool {
	return stay == 0 || leave > mostDepartures || leave > 1 && 4*leave > leave+stay
}

// shrunk rejects a plan in which too many hosts of a source leave that source or one of their groups.
func (r *State) shrunk(d *plan.Desired, o plan.Options) diag.List {
	if o.Destroy || o.Rollback || o.Allows(plan.AllowShrink) {
		return nil
	}
	departed, known := map[string]plan.MemberRef{}, map[plan.MemberRef]bool{}
	for _, lane := range r.Lanes {
		for name, ref := range r.Ledgers[lane].Listed() {
			known[ref.Endpoint()] = true
			_, declared := d.Members[name]
			// A plan of a part doesn't look for hosts that left, but it may reconfigure their groups.
			if ref.From != "" && !declared && (r.Left[name] || o.Partial()) && !slices.Contains(o.Forget, name) {
				departed[name] = ref
			}
		}
	}
	if len(departed) == 0 {
		return nil
	}
	sets := func(ref plan.MemberRef) []string { return append(ref.GroupNames(), ref.From) }
	stay, leave := map[string]int{}, map[string][]string{}
	for _, ref := range d.Members {
		if !known[ref.Endpoint()] && !o.Partial() {
			continue // a new host doesn't make up for one that leaves
		}
		for _, set := range sets(ref) {
			stay[set]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(departed)) {
		for _, set := range sets(departed[name]) {
			leave[set] = append(leave[set], name)
		}
	}
	for _, set := range slices.Backward(slices.Sorted(maps.Keys(leave))) { // var.… before its groups
		if names := leave[set]; tooMany(len(names), stay[set]) {
			return diag.List{{Kind: diag.Refused, Summary: "Source gives far fewer hosts", Detail: fmt.Sprintf(
				"%d of the %d hosts of %s would be removed, because %s no longer lists them: %s. The source may be "+
					"incomplete, or that of another environment. Check it. If these hosts must leave, add -allow=%s.",
				len(names), len(names)+stay[set], set, departed[names[0]].From,
				diag.Listed(names, 10), plan.AllowShrink)}}
		}
	}
	return nil
}
