package app

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
)

// Keys of what the ledger notes of an app before it changes. The definition itself stays on the
// platform, because it may have sensitive values.
const (
	notedID      = "id"
	notedVersion = "version" // "" if the app didn't exist
	notedFree    = "free"    // see State.Free
)

// Note returns nil where a rollback has nothing to return to: the app was never healthy, or it
// replaces another one, whose versions are deleted with it.
func (r Resource) Note(in plan.Input) map[string]string {
	s := r.App.Compare(in)
	replaces := s.Replacing || in.Owned != nil && in.Owned.ID != r.id
	if !s.Asked || s.Unread != "" || s.Exists && s.Healthy == "" || !s.Exists && replaces {
		return nil
	}
	noted := map[string]string{notedID: r.id, notedVersion: s.Healthy}
	if s.ExternallyScaled {
		noted[notedFree] = "true"
	}
	return noted
}

// Return returns the app as it was before a rollout.
func (r Resource) Return(past plan.Snapshot) plan.Spec { return returned{r, past.Noted} }

type returned struct {
	Resource
	noted map[string]string
}

func (r returned) Queries() []plan.Query {
	if r.noted[notedVersion] == "" {
		return r.App.Queries()
	}
	return append(r.App.Queries(), QueriesOf(r.version)...)
}

func (r returned) version(ask Ask) (App, error) { return r.App.Revision(ask, r.noted[notedVersion]) }

// Diff implements plan.Spec. A platform that doesn't answer may be the reason for the rollback, so
// it doesn't keep the hosts from going back.
func (r returned) Diff(in plan.Input) plan.Change {
	stays := func(format string, args ...any) plan.Change {
		return plan.Change{Action: plan.None, Notes: []string{"it isn't rolled back: " + fmt.Sprintf(format, args...)}}
	}
	s, version := r.App.Compare(in), r.noted[notedVersion]
	switch {
	case !s.Asked:
		return plan.Change{Action: plan.Unknown}
	case r.noted[notedID] != r.id:
		return stays("the rollout changed %s, and the block declares another app now", r.noted[notedID])
	case s.Unread != "":
		return stays("the platform doesn't answer (%s); run clusterform app rollback when it does", s.Unread)
	case version == "" && s.Persistent:
		return stays("removing it would delete its persistent volumes")
	case version == "":
		return r.removal(in, s)
	}
	old, err := r.version((&Replay{Facts: in.Facts}).Ask)
	if err != nil {
		return plan.Change{Action: plan.None, Problem: fmt.Sprintf(
			"The app can't be rolled back: %v. Declare the earlier version, and apply that.", err)}
	}
	if r.App = old; r.noted[notedFree] != "" {
		in.Ignored = []string{"instances"}
	}
	return r.Resource.Diff(in)
}
