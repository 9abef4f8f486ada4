package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// An app goes back by deploying a version that its platform has stored. apply -rollback takes the
// version from the ledger. After a failure, the platform says which version was last healthy.

// Keys of what the ledger notes of an app before it changes. The definition itself stays on the
// platform, because it may have sensitive values.
const (
	notedID      = "id"
	notedVersion = "version" // "" if the app didn't exist
	notedFree    = "free"    // see State.ExternallyScaled
)

// Note returns nil where a rollback has nothing to return to: the app was never healthy, it replaces
// another one, its removal deletes data, or it must not run beside its successor.
func (r Resource) Note(in plan.Input) map[string]string {
	s := stateOf(r.App, in)
	replaces := s.Replacing || in.Owned != nil && in.Owned.ID != r.ID
	if r.Copies() && !s.Exists && replaces {
		// The old app may remain without tasks, so routes and names that went back would lead nowhere.
		return map[string]string{plan.NoWayBack: "The last rollout moved this app with its data, or began to. " +
			"A rollback doesn't undo that. Change the configuration instead: see Copying in docs/apps/moving.md."}
	}
	next, _ := in.Successor.(Resource)
	if !s.Asked || s.Unread != "" || s.Exists && s.Healthy == "" || !s.Exists && replaces ||
		r.gone && (s.Persistent || next.exclusive) {
		return nil
	}
	noted := map[string]string{notedID: r.ID, notedVersion: s.Healthy}
	if s.ExternallyScaled {
		noted[notedFree] = "true"
	}
	return noted
}

// Return returns the app as it was before a rollout, or before its change failed.
func (r Resource) Return(past plan.Snapshot) plan.Spec {
	if f := past.Failure; f != nil {
		return r.afterFailure(stateOf(r.App, f.Input), f)
	}
	return returned{variant{r}, past.Noted}
}

// returned is an app as it was before the last rollout.
type returned struct {
	variant
	noted map[string]string
}

func (r returned) Queries() []plan.Query {
	if r.noted[notedVersion] == "" {
		return r.Resource.App.Queries()
	}
	return append(r.Resource.App.Queries(), plan.QueriesOf(r.revision)...)
}

func (r returned) revision(ask Ask) (App, error) {
	return r.Resource.App.Revision(ask, r.noted[notedVersion])
}

// target returns the resource that declares the noted version, and the input for it.
func (r returned) target(in plan.Input) (Resource, plan.Input, error) {
	old, err := r.revision(in.Facts.Ask)
	r.Resource.compared, r.Resource.reached = nil, nil // they check the declared ports, which that version may lack
	r.Resource.App, r.Resource.gone, r.Resource.preDeploy = old, false, nil
	if r.noted[notedFree] != "" {
		in.Ignored = []string{"instances"}
	}
	return r.Resource, in, err
}

// Diff implements plan.Spec. A platform that doesn't answer may be the reason for the rollback, so
// it doesn't keep the hosts from going back.
func (r returned) Diff(in plan.Input) plan.Change {
	stays := func(format string, args ...any) plan.Change {
		return plan.Change{Action: plan.None, Notes: []string{"it isn't rolled back: " + fmt.Sprintf(format, args...)}}
	}
	s, version := stateOf(r.Resource.App, in), r.noted[notedVersion]
	switch {
	case !s.Asked:
		return plan.Change{Action: plan.Unknown}
	case r.noted[notedID] != r.Resource.ID:
		return stays("the rollout changed %s, and the block declares another app now", r.noted[notedID])
	case s.Unread != "" && r.Resource.gone:
		return stays("the platform doesn't answer (%s); declare the app again, and apply", s.Unread)
	case s.Unread != "":
		return stays("the platform doesn't answer (%s); run clusterform app rollback when it does", s.Unread)
	case version == "" && s.Persistent:
		return stays("removing it would delete its persistent volumes")
	case version == "":
		return r.Resource.removal(in, s)
	}
	old, in, err := r.target(in)
	switch {
	case err != nil && r.Resource.gone: // platforms drop the versions of removed apps at any time
		return stays("%v; declare the app again, and apply", err)
	case err != nil:
		return plan.Change{Action: plan.None, Refusal: plan.Impossiblef(
			"The app can't be rolled back: %v. Declare the earlier version, and apply that.", err)}
	}
	return old.Diff(in)
}

// Return is the way back of a rollback that fails.
func (r returned) Return(past plan.Snapshot) plan.Spec {
	f := *past.Failure
	old, in, err := r.target(f.Input)
	if f.Input = in; err != nil {
		return fallback{variant: r.variant}
	}
	return old.Return(plan.Snapshot{Failure: &f})
}

// fallback is an app whose change has just failed. With the goal GoBack, App is its last healthy version.
type fallback struct {
	variant
	goal    Goal // GoBack, Cancel, or neither
	before  State
	notes   []string
	problem string
}

// afterFailure reads how the app is now, and chooses its way back. before is the state from which
// the failed change started.
func (r Resource) afterFailure(before State, f *plan.Failure) plan.Spec {
	out, claim := fallback{variant: variant{r}, before: before}, r.Claim()
	facts, err := f.Ask(append(r.App.Queries(), plan.QueriesOf(r.App.Endpoints)...)...)
	failed := plan.Input{Facts: facts, Owned: &claim, Ignored: f.Input.Ignored, Interrupted: true}
	now := stateOf(r.App, failed)
	switch {
	case err != nil:
		out.problem = err.Error() + "."
		return out
	case now.Unread != "":
		out.problem = now.PlatformName() + " doesn't answer: " + now.Unread + "."
		return out
	case !now.Submitted: // the request had no effect, or somebody else has changed the app
		return out
	}
	if lines := strings.TrimSpace(LastLines(r.App, f.Ask, "")); lines != "" {
		out.notes = append(out.notes, lines)
	}
	switch version := lastGood(before, now, f.Drift); {
	case version != "" && version != now.Version && r.preDeploy != nil && (before.Replaces || before.Interrupted):
		out.notes = append(out.notes, fmt.Sprintf(staysMigrated, strings.TrimPrefix(string(r.Written.In.Addr), "app.")))
	case version != "" && version != now.Version:
		old, err := r.App.Revision(f.Ask, version)
		if err == nil && before.Exists && version != before.Version && !before.Interrupted {
			err = cmp.Or(checkUnplanned(before.Deltas, stateOf(old, f.Input).Deltas, stateOf(old, failed).Deltas),
				checkLosses(r.App, old, f.Input))
		}
		if err != nil {
			out.problem = err.Error() + "."
			return out
		}
		out.Resource.App, out.goal = old, GoBack
		return out
	case now.Healthy == "":
		out.notes = append(out.notes, "The app stays as it is: it has no earlier version that was healthy.")
	}
	if len(now.Deltas) == 0 && (len(before.Deltas) > 0 || before.Deployment.Supersede) {
		out.goal = Cancel
	}
	return out
}

// checkUnplanned rejects a way back to a version from before the changes of others, if it would also undo settings that
// the plan has kept. fromStart and fromFailure are the ways to that version from before the run, and from now.
func checkUnplanned(planned, fromStart, fromFailure []plan.Delta) error {
	var fields []string
	for _, d := range fromFailure {
		same := func(other plan.Delta) bool { return other.Field == d.Field }
		if slices.ContainsFunc(fromStart, same) && !slices.ContainsFunc(planned, same) {
			fields = append(fields, d.Field)
		}
	}
	if fields == nil {
		return nil
	}
	return fmt.Errorf("it would also undo %s, which the plan didn't change. %s", diag.Listed(fields, 5), reviewRemedy)
}

const reviewRemedy = "Correct the block, or review the earlier version with clusterform app rollback"

// checkLosses rejects such a way back if it needs consent for an effect that the plan lacked. That finds the loss of a
// part of a setting that the plan has changed, such as one of several volumes.
func checkLosses(planned, old App, start plan.Input) error {
	effects := func(to App) []plan.Effect { return Resource{App: to}.State(start).Effects }
	shown := effects(planned)
	for _, e := range effects(old) {
		if e.Needs != "" && !slices.ContainsFunc(shown, e.Equal) {
			return fmt.Errorf("it %s. The plan didn't name that. %s", e, reviewRemedy)
		}
	}
	return nil
}

// lastGood returns the version that an app goes back to, "" for none. Tasks may be unhealthy for other
// reasons than their version. So a version is only given up if this run or an interrupted one deployed it.
func lastGood(before, now State, drift bool) string {
	deployed := before.Replaces || before.Unread != "" && !drift
	unfinished := before.Interrupted && (before.Deployment.ID == "" || before.Deployment.Supersede)
	switch {
	case (deployed || unfinished) && now.Healthy != now.Version:
		return now.Healthy
	case before.Replaces: // it became healthy too late
		return before.Healthy
	case len(before.Deltas) > 0: // only its scale changed
		return before.Version
	}
	return ""
}

func (r fallback) Diff(in plan.Input) plan.Change {
	c := plan.Change{Action: plan.None, Notes: r.notes, Refusal: plan.Impossible(r.problem)}
	if r.before.ExternallyScaled {
		in.Ignored = []string{"instances"}
	}
	switch s := r.Resource.State(in); {
	case r.goal == GoBack && len(s.Deltas) > 0:
		s.Deployment.Supersede, s.Forced = true, true
		c.Action, c.Deltas, c.Ops = plan.Update, hideLogins(s.Deltas), r.Resource.App.Apply(GoBack, s)
	case r.goal == Cancel && s.Deployment.ID != "":
		s.Forced = len(r.before.Deltas) > 0 // this run started the deployment
		c.Action, c.Ops = plan.Wait, r.Resource.App.Apply(Cancel, s)
	}
	return c
}
