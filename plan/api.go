package plan

import (
	"slices"
)

// Resources of an API, such as what the masters know about agents, don't live on any host. Each
// is assigned to one of the lanes that reach the API, which keeps its ledger entry and its
// lock. While that lane is unreachable, the next one takes over: the plan needs what the
// leading master knows even if another master's host is down.

// FirstLane returns the first of the resource's lanes that ok accepts, "" for none.
func (r *Resource) FirstLane(ok func(lane string) bool) string {
	for _, lane := range append([]string{r.Lane}, r.Via...) {
		if ok(lane) {
			return lane
		}
	}
	return ""
}

// AssignReachableLanes moves resources of an API to the first of their lanes that can be reached.
func AssignReachableLanes(rs []*Resource, ok func(lane string) bool) []*Resource {
	var out []*Resource
	for i, r := range rs {
		if len(r.Via) == 0 {
			continue
		}
		if lane := r.FirstLane(ok); lane != "" && lane != r.Lane {
			if out == nil {
				out = slices.Clone(rs)
			}
			moved := *r
			moved.Lane = lane
			out[i] = &moved
		}
	}
	if out == nil {
		return rs
	}
	return out
}
