package plan

import "slices"

// Snapshot is what a resource was before a change. It is recorded before the change begins.
type Snapshot struct {
	Group string `json:"group,omitempty"`
	// Entry is what the ledger said of it, nil when it was not owned.
	Entry   *Entry           `json:"entry,omitempty"`
	Objects []ReplacedObject `json:"things,omitempty"`
	// Served: the member of Group that it belongs to was serving.
	Served bool `json:"served,omitempty"`
	// Noted is what else its spec must know; see Reverter.
	Noted map[string]string `json:"noted,omitempty"`
	Order int               `json:"order"`
	// Sensitive names the fields that had a secret, if Entry is nil because another object has taken its address.
	Sensitive []string `json:"sensitive,omitempty"`
	// Again: an earlier run of the rollout had changed it already. Final: a change has begun that
	// rules out this state; see Change.Final. Both are set in Rollout.Working only.
	Again bool `json:"again,omitempty"`
	Final bool `json:"final,omitempty"`

	// Alone: only its member goes back, after a failure. The rules for moving a whole cluster
	// back don't apply. Unused: the member's processes are still the recorded ones, so they never
	// read what replaced it.
	Alone, Unused bool `json:"-"`
	// Failure replaces all other fields for an object of an API whose change has just failed.
	Failure *Failure `json:"-"`
}

// WasOwned reports whether the resource was complete and in the ledger before its change.
func (p Snapshot) WasOwned() bool { return p.Entry != nil && !p.Entry.Applying }

// Failure is what Reverter.Return knows of a failed change. The API itself records what worked.
type Failure struct {
	Input Input // of the diff that decided the change
	Drift bool  // the declaration had been applied before
	Ask   Ask   // reads the lane as it is after the failure
	// Beside are the changes of its lane that the run has made, or will still try.
	Beside []Change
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

// Noter is implemented by specs that tell a later rollback something.
type Noter interface {
	// Note returns what the way back needs in addition to the things that operations replace, such as
	// the flags of a process. It is written into the ledger, so it has no secret in it.
	Note(Input) map[string]string
}

// Reverter is implemented by specs of things that run, such as services and apps. They go back
// in their own way: a daemon may have to leave service before it restarts. For all other specs,
// Desired.Back makes the way back from the things that were replaced.
type Reverter interface {
	Noter
	// Return returns the spec whose declared state is the past one.
	Return(Snapshot) Spec
}

// NoWayBack is a key in the result of Noter.Note. Its value says in sentences why no part of the
// rollout may be undone.
const NoWayBack = "no way back"

// Entry is one owned thing.
type Entry struct {
	Claim
	// Digest is of the declaration that was applied, "" if there is none; see ledger.Digest.
	Digest string `json:"digest,omitempty"`
	// Content is the keyed hash of Change.Content.After, "" when unknown.
	Content string `json:"content,omitempty"`
	// Applying marks an intent written before its operations: a run that
	// ended in between left the object in an unknown state.
	Applying bool `json:"applying,omitempty"`
	// Left marks a thing that still is as it was found, because the baseline says so.
	Left bool `json:"left,omitempty"`
	// Covered has the names of found settings: true for one that the configuration has declared, so that
	// the user may remove it, and false for one that it had another value for from the start.
	Covered map[string]bool `json:"covered,omitempty"`
	// Sensitive names the fields that had a secret when they were last written; see ledger.Sensitive.
	Sensitive []string `json:"sensitive,omitempty"`
	// Group it belonged to, so that its removal is bounded by the group's rules.
	Group string `json:"group,omitempty"`
	// Order counts up as things are made on the lane; they are removed in reverse order.
	Order int `json:"order"`
}

// IsAbout reports whether the entry is about what c claims.
func (e Entry) IsAbout(c Claim) bool { return e.Kind == c.Kind && e.ID == c.ID }

// Fill puts what the ledger says of a declared thing into the input of its diff.
func (e *Entry) Fill(in *Input) {
	in.Owned, in.Interrupted, in.Found = &e.Claim, e.Applying, e.Left
}

// Digester is implemented by specs whose desired state is not all in exported
// fields.
type Digester interface{ Digest() string }

// With adds things that are about to be replaced. The first record of a thing counts.
func (p Snapshot) With(things []ReplacedObject) Snapshot {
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

// LeftAs records the states in which a change left the things. If one differs from that later,
// somebody else changed it.
func (p Snapshot) LeftAs(now []ReplacedObject) Snapshot {
	p.Objects = slices.Clone(p.Objects)
	for _, t := range now {
		if i := slices.IndexFunc(p.Objects, t.is); i >= 0 {
			p.Objects[i].Left = t.Was
		}
	}
	return p
}

// Unchanged reports whether now has some of the recorded things, all in their recorded states.
func (p Snapshot) Unchanged(now []ReplacedObject) bool {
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
