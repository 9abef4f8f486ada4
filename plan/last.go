package plan

import (
	"maps"
	"slices"
	"time"
)

// Rollout records what the last rollout that changed a lane replaced there. The lane itself
// keeps the record, so that going back works from any workstation. A killed run and the run
// that finished its work are one rollout. The next rollout drops the record and its copies of
// files.
type Rollout struct {
	ID    string    `json:"id"` // of its first run
	Begun time.Time `json:"begun"`
	// Changed is the state before the rollout, by resource address. A rollback returns to it.
	Changed map[string]Snapshot `json:"changed,omitempty"`
	// Working is the last state in which the lane's members served, by resource address. A member
	// whose change fails returns to it. It is dropped when the rollout ends well.
	Working map[string]Snapshot `json:"working,omitempty"`
	// Removed are the hosts that it removed, each with a group that it left, or "". Such a host
	// loses its own record with its ledger.
	Removed map[string]string `json:"removed,omitempty"`
	// Ended and Step, like Since and Late of a Snapshot, are written by older releases. They are kept
	// for these, and not used.
	Ended bool   `json:"ended,omitempty"`
	Step  string `json:"step,omitempty"`
	// Back: it was rolled back. Another rollback then does nothing, even if other lanes
	// remember earlier rollouts.
	Back bool `json:"back,omitempty"`
}

// Snapshot is what a resource was before a change. It is recorded before the change begins.
type Snapshot struct {
	Group string `json:"group,omitempty"`
	// Entry is what the ledger said of it, nil when it was not owned.
	Entry   *Entry           `json:"entry,omitempty"`
	Objects []ReplacedObject `json:"things,omitempty"`
	Since   []ReplacedObject `json:"since,omitempty"`
	Late    bool             `json:"late,omitempty"`
	// Served: the member of Group that it belongs to was serving.
	Served bool `json:"served,omitempty"`
	// Noted is what else its spec must know; see Reverter.
	Noted map[string]string `json:"noted,omitempty"`
	Order int               `json:"order"`
	// Again: an earlier run of the rollout had changed it already. Final: a change has begun that
	// rules out this state; see Change.Final. Both are set in Rollout.Working only.
	Again bool `json:"again,omitempty"`
	Final bool `json:"final,omitempty"`

	// Alone: only its member goes back, after a failure. The rules for moving a whole cluster
	// back don't apply. Unused: the member's processes are still the recorded ones, so they never
	// read what replaced it.
	Alone, Unused bool `json:"-"`
}

// ReplacedObject is one file, package or service that operations replace. The states are opaque texts of
// the lane, which can compare and restore them.
type ReplacedObject struct {
	Kind string `json:"kind"`
	ID   string `json:"id"`
	Was  string `json:"was,omitempty"`  // before; "" when it is not known
	Left string `json:"left,omitempty"` // as the rollout left it; "" when it is not known
	// Digest identifies the content that it had, "" when that is not known.
	Digest string `json:"digest,omitempty"`
	// Kept: the lane has a copy of what was replaced, in the directory Copy (see Batch.Into).
	// Without a Copy, an older release kept it, and the copy may be that of an earlier rollout.
	Kept bool   `json:"kept,omitempty"`
	Copy string `json:"copy,omitempty"`
}

// Reverter is implemented by specs of things that run, such as services and apps. They go back
// in their own way: a daemon may have to leave service before it restarts. For all other specs,
// Desired.Back makes the way back from the things that were replaced.
type Reverter interface {
	// Note returns what Return needs in addition to the things that operations replace, such as
	// the flags of a process. It is written into the ledger, so it has no secret in it.
	Note(Input) map[string]string
	// Return returns the spec whose declared state is the past one.
	Return(Snapshot) Spec
}

// Early is implemented by specs of a way back that may have to come before everything else that
// is restored on their lane, such as a service that must stop.
type Early interface {
	Early() bool
}

// nextRollout returns the rollout that a run of this plan belongs to: one that an earlier run
// left unfinished, or a new one, later than all known ones.
func (p *Plan) nextRollout(h Holder) *Rollout {
	next := &Rollout{ID: h.Run, Begun: h.Since.UTC().Truncate(time.Second)}
	if last := latest(p.ledgers); last != nil && !next.Begun.After(last.Begun) {
		next.Begun = last.Begun.Add(time.Second)
	}
	unsettled := map[string]*Ledger{}
	for lane, l := range p.ledgers {
		if l.Unsettled {
			unsettled[lane] = l
		}
	}
	if open := latest(unsettled); open != nil && !p.over(open) {
		next.ID, next.Begun = open.ID, open.Begun
	}
	return next
}

// over reports whether a rollout is complete: it ended well on a lane that this plan changes
// again. Other lanes may still call it unsettled, because that run left them out or couldn't
// reach them when it ended.
func (p *Plan) over(r *Rollout) bool {
	return slices.ContainsFunc(p.Items, func(it *Item) bool {
		l := p.ledgers[it.Lane]
		return it.Change.IsChange() && l != nil && !l.Unsettled && l.Last.is(r)
	})
}

// is reports whether both are the same rollout; nil is never the same.
func (r *Rollout) is(x *Rollout) bool {
	return r != nil && x != nil && r.ID == x.ID && r.Begun.Equal(x.Begun)
}

// latest is the last rollout that any of the lanes remembers, nil for none.
func latest(ledgers map[string]*Ledger) *Rollout {
	var out *Rollout
	for _, lane := range slices.Sorted(maps.Keys(ledgers)) {
		l := ledgers[lane].Last
		switch {
		case l == nil:
		case out == nil, l.Begun.After(out.Begun), l.Begun.Equal(out.Begun) && l.ID > out.ID,
			l.is(out) && out.Back: // a lane that was unreachable during the rollback may not know of it
			out = l
		}
	}
	return out
}

// copies are the directories of the copies that the record refers to.
func (r *Rollout) copies() []string {
	if r == nil {
		return nil
	}
	dirs := map[string]bool{}
	for _, pasts := range []map[string]Snapshot{r.Changed, r.Working} {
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

// with adds things that are about to be replaced. The first record of a thing counts.
func (p Snapshot) with(things []ReplacedObject) Snapshot {
	p.Objects = slices.Clone(p.Objects)
	for _, t := range things {
		i := slices.IndexFunc(p.Objects, t.is)
		switch {
		case i < 0:
			p.Objects = append(p.Objects, t)
		case t.Kept:
			first := &p.Objects[i]
			first.Left = ""
			// The run that recorded it may have ended before it made a copy.
			if t.Was == first.Was || t.Digest != "" && t.Digest == first.Digest {
				first.Kept, first.Copy = true, t.Copy
			}
		}
	}
	return p
}

// leftAs records the states in which a change left the things. If one differs from that later,
// somebody else changed it.
func (p Snapshot) leftAs(now []ReplacedObject) Snapshot {
	p.Objects = slices.Clone(p.Objects)
	for _, t := range now {
		if i := slices.IndexFunc(p.Objects, t.is); i >= 0 {
			p.Objects[i].Left = t.Was
		}
	}
	return p
}

// unchanged reports whether now has some of the recorded things, all in their recorded states.
func (p Snapshot) unchanged(now []ReplacedObject) bool {
	some := false
	for _, t := range now {
		if i := slices.IndexFunc(p.Objects, t.is); i >= 0 {
			if some = true; p.Objects[i].Was != t.Was {
				return false
			}
		}
	}
	return some
}

func (t ReplacedObject) is(x ReplacedObject) bool { return t.Kind == x.Kind && t.ID == x.ID }
