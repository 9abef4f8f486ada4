package plan

import (
	"context"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
)

// Resources of an API, such as what the masters know about agents, don't live on any host. Each
// is assigned to one of the lanes that reach the API, which keeps its ledger entry and its
// lock. While that lane is unreachable, the next one takes over: the plan needs what the
// leading master knows even if another master's host is down.

// from returns the first of the resource's lanes that ok accepts, "" for none.
func (r *Resource) from(ok func(lane string) bool) string {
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
		if lane := r.from(ok); lane != "" && lane != r.Lane {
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

// planned says that a lane was read as one that the plan may change.
func (r *reading) planned(lane string) bool {
	_, lost := r.errs[lane]
	return !lost && r.ledgers[lane] != nil && !r.beside[lane]
}

// answered says that anything is known of a lane.
func (r *reading) answered(lane string) bool {
	_, lost := r.errs[lane]
	return !lost && r.facts[lane] != nil
}

// reach assigns resources of APIs to lanes that were read, and reads them there. That costs
// nothing while the first lane of each API is reachable.
func (p *Plan) reach(ctx context.Context, kept []*Resource, read *reading, lanes Lanes) ([]*Resource, diag.List) {
	now := *p.desired
	now.Resources = AssignReachableLanes(now.Resources, read.planned)
	p.now = &now
	kept = AssignReachableLanes(kept, read.planned)
	if len(read.errs) == 0 {
		return kept, nil
	}
	return kept, p.readMore(ctx, kept, read, lanes)
}

// postpone leaves a removal to the next plan when the API says nothing about the object: the
// ledger keeps its entry, and the other ledgers keep naming its host. A full destroy forgets
// the entry instead, because it removes the API too and nobody could ask it later.
func (p *Plan) postpone(it *Item) {
	c := &it.Change
	switch {
	case !it.Removal || c.Action != Unknown || len(c.Notes) == 0:
	case p.Options.Destroy && !p.Options.part():
		*c = Change{Action: Forget, Why: c.Notes}
	default:
		p.waits[it.Lane] = true
	}
}
