package ledger

import (
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Rollout records what the last rollout that changed a lane replaced there. The lane itself
// keeps the record, so that going back works from any workstation. A killed run and the run
// that finished its work are one rollout. The next rollout drops the record and its copies of
// files.
type Rollout struct {
	ID    string    `json:"id"` // of its first run
	Begun time.Time `json:"begun"`
	// Changed is the state before the rollout, by resource address. A rollback returns to it.
	Changed map[string]plan.Snapshot `json:"changed,omitempty"`
	// Working is the last state in which the lane's members served, by resource address. A member
	// whose change fails returns to it. It is dropped when the rollout ends well.
	Working map[string]plan.Snapshot `json:"working,omitempty"`
	// Removed are the hosts that it removed, each with a group that it left, or "". Such a host
	// loses its own record with its ledger.
	Removed map[string]string `json:"removed,omitempty"`
	// Back: it was rolled back. Another rollback then does nothing, even if other lanes
	// remember earlier rollouts.
	Back bool `json:"back,omitempty"`
}

// Is reports whether both are the same rollout; nil is never the same.
func (r *Rollout) Is(x *Rollout) bool {
	return r != nil && x != nil && r.ID == x.ID && r.Begun.Equal(x.Begun)
}

// Latest is the last rollout that any of the lanes remembers, nil for none.
func Latest(ledgers map[string]*Ledger) *Rollout {
	var out *Rollout
	for _, lane := range slices.Sorted(maps.Keys(ledgers)) {
		l := ledgers[lane].Last
		switch {
		case l == nil:
		case out == nil, l.Begun.After(out.Begun), l.Begun.Equal(out.Begun) && l.ID > out.ID,
			l.Is(out) && out.Back: // a lane that was unreachable during the rollback may not know of it
			out = l
		}
	}
	return out
}

// Copies are the directories of the copies that the record refers to.
func (r *Rollout) Copies() []string {
	if r == nil {
		return nil
	}
	dirs := map[string]bool{}
	for _, pasts := range []map[string]plan.Snapshot{r.Changed, r.Working} {
		for _, past := range pasts {
			for _, t := range past.Objects {
				if t.Kept {
					dirs[t.Copy] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(dirs))
}

// WorkingOf returns a copy of the working state of the member of a group.
func (r *Rollout) WorkingOf(group string) map[string]plan.Snapshot {
	out := map[string]plan.Snapshot{}
	for addr, past := range r.Working {
		if past.Group == group {
			out[addr] = past
		}
	}
	return out
}
