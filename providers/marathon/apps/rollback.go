package apps

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Marathon keeps the earlier definitions of apps and pods, but not whether they worked. So every
// definition that replaces tasks names the last healthy one, in a label. The record and the change
// are one request, and no crash can separate them. Going back is an ordinary deployment of the
// recorded definition, whether after a failure, by app rollback, or by apply -rollback.

// replacesLabel holds a record. No comparison looks at it. Changing it makes Marathon replace all
// tasks, which it wouldn't do for some other fields of pods (PodDefinition.isUpgrade).
const replacesLabel = ownerLabel + "-replaces"

// record is what a definition says of those before it. All values are versions.
type record struct {
	replaces string
	healthy  string // the last one that was healthy, "" for none
	restores string // the one of which this is a copy, "" for none
	// complete is false without a label, and for a label with nothing but replaces.
	complete bool
}

func recordOf(def object) (r record) {
	text, _ := member(def, "labels")[replacesLabel].(string)
	for word := range strings.FieldsSeq(text) {
		switch name, v, named := strings.Cut(word, "="); {
		case !named:
			r.replaces = word
		case name == "healthy":
			r.healthy, r.complete = v, true
		case name == "restores":
			r.restores = v
		}
	}
	return r
}

// label puts the record into a definition, if there is one.
func (r record) label(def object) object {
	if def == nil {
		return nil
	}
	text := r.replaces + " healthy=" + r.healthy
	if r.restores != "" {
		text += " restores=" + r.restores
	}
	labels := object{}
	maps.Copy(labels, member(def, "labels"))
	labels[replacesLabel], def["labels"] = text, labels
	return def
}

// proved reports whether the present definition of an app is known to work, although some of its
// tasks may be away now. interrupted says that the last run that changed the app didn't finish.
func (s shown) proved(interrupted bool) bool {
	good, _ := s.generations()
	crashes := len(s.HealthChecks) == 0 && s.Failure.Version != "" && !s.isOld(s.Failure.Version)
	switch {
	case slices.ContainsFunc(s.Tasks, func(t task) bool { return t.State == "TASK_RUNNING" && s.isOld(t.Version) }):
		return false
	case !interrupted && len(s.Deployments) == 0:
		return good > 0 || !crashes
	case good == 0 || crashes:
		return false
	case s.Version > s.VersionInfo.LastConfigChangeAt: // only its scaling or restart is unfinished
		return true
	}
	return good >= s.Instances && (len(s.Deployments) == 0 || len(objects(s.def["readinessChecks"])) == 0)
}

// lastHealthy returns the version that a deployment over this app goes back to, "" for none.
func (s shown) lastHealthy(interrupted bool) string {
	if s.proved(interrupted) {
		return s.Version
	}
	serving := "" // the version of the oldest task that works
	for _, t := range s.Tasks {
		works := t.State == "TASK_RUNNING" && (t.healthy() || len(t.Health)+len(s.HealthChecks) == 0)
		if works && s.isOld(t.Version) && (serving == "" || t.Version < serving) {
			serving = t.Version
		}
	}
	if !interrupted { // the label's healthy version is from before a deployment that has succeeded
		return cmp.Or(serving, recordOf(s.def).restores)
	}
	return cmp.Or(recordOf(s.def).healthy, serving)
}

// successor returns the record of this app when it replaces what Marathon has now.
func (a App) successor(now shown, interrupted bool) record {
	if a.fallback {
		return record{replaces: now.Version, healthy: a.restores, restores: a.restores}
	}
	return record{replaces: now.Version, healthy: now.lastHealthy(interrupted), restores: a.restores}
}

// has reports whether Marathon has this definition, except for the scale.
func (a App) has(now shown) bool { return now.def != nil && onlyIn(a.differs(now, plan.Input{})) }

// onlyIn reports whether all differences are in the scale or in the given fields.
func onlyIn(deltas []plan.Delta, fields ...string) bool {
	return !slices.ContainsFunc(deltas, func(d plan.Delta) bool {
		field, _, _ := strings.Cut(d.Field, ".")
		return field != "instances" && !slices.Contains(fields, field)
	})
}

// leastPatience is how long a rollback may take at least. The timeout of the app may be the very
// reason why its deployment failed.
const leastPatience = 2 * time.Minute

// goBack deploys a stored version in the place of one that has failed.
func (a App) goBack(s app.State) steps.Call {
	a.fallback, a.timeout = true, max(a.timeout, leastPatience)
	call := a.deploy(s)
	call.What = fmt.Sprintf("roll %s back to its version %s", a.id, a.restores)
	return call
}

// fetch reads the app.
func (a App) fetch(ask app.Ask) (shown, error) {
	f, err := ask(a.one(), a.deployments())
	if err != nil {
		return shown{}, err
	}
	now, why := a.now(f)
	if why != "" {
		return now, errors.New(why)
	}
	return now, nil
}

// deployed is like fetch, for an app that must exist.
func (a App) deployed(ask app.Ask) (shown, error) {
	now, err := a.fetch(ask)
	if err == nil && now.def == nil {
		err = errors.New("it isn't deployed")
	}
	return now, err
}

// versions asks for the versions that Marathon keeps; version asks for the definition of one.
func (a App) versions() steps.Ask {
	if isPod(a.def) {
		return a.ask(a.path() + "::versions")
	}
	return a.ask(a.path() + "/versions")
}

func (a App) version(v string) steps.Ask { return a.ask(a.versions().Path + "/" + v) }

// restored returns the app with the definition of a version. Its variables are treated as sensitive
// unless they are declared now and aren't, because they may have been sensitive.
func (a App) restored(f plan.Facts, version string) (App, error) {
	def, err := a.version(version).DecodeCopy[object](f)
	switch answer, _ := a.version(version).In(f); {
	case answer.Status == http.StatusNotFound:
		return a, fmt.Errorf("the version %s of %s is no longer stored in Marathon", version, a.id)
	case err != nil:
		return a, explained(err)
	case def["id"] != a.id:
		return a, fmt.Errorf("the version %s of %s is unreadable", version, a.id)
	case isPod(def):
		def = fromPod(def)
	}
	upgradeAnswer(def)
	for _, name := range readOnly {
		delete(def, name)
	}
	hidden, declared := map[string]secret.Text{}, variables(a.def)
	for prefix, env := range environments(def) {
		for name, v := range env {
			_, sensitive := a.hidden[prefix+name]
			if s, ok := v.(string); ok && (sensitive || declared[prefix+name] == nil) {
				hidden[prefix+name], env[name] = secret.New(s), withheld(prefix+name)
			}
		}
	}
	place(def, "labels."+ownerLabel, member(a.def, "labels")[ownerLabel])
	a.def, a.hidden, a.restores, a.listening = pinned(def, nil), hidden, version, nil
	a.unprivileged, a.tokenless = false, false
	return a, nil
}

// Revision implements app.App.
func (a App) Revision(ask app.Ask, version string) (app.App, error) {
	if version != app.Previous {
		f, err := ask(a.version(version))
		if err != nil {
			return nil, err
		}
		return a.restored(f, version)
	}
	now, err := a.deployed(ask)
	if err != nil {
		return nil, err
	}
	all, err := a.history(ask)
	if err != nil {
		return nil, err
	}
	old, ok := previous(all, now)
	if !ok {
		return nil, errors.New("there is no earlier version of it that was healthy")
	}
	delete(old.def, "instances")
	return old, nil
}

// stored reads the last versions that Marathon keeps, and returns their names, the oldest first.
func (a App) stored(ask app.Ask, last int) ([]string, plan.Facts, error) {
	f, err := ask(a.versions())
	if err != nil {
		return nil, nil, err
	}
	view, err := a.versions().DecodeCopy[struct{ Versions []string }](f)
	if isPod(a.def) {
		view.Versions, err = a.versions().DecodeCopy[[]string](f)
	}
	if err != nil {
		return nil, nil, explained(err)
	}
	// They are times, in UTC and of one form. After a forced deployment, Marathon 1.10 lists some twice.
	view.Versions = providers.SortedSet(view.Versions)
	names := view.Versions[max(0, len(view.Versions)-last):]
	f, err = ask(providers.Map(names, func(v string) plan.Query { return a.version(v) })...)
	return names, f, err
}

// history returns the versions that Marathon keeps, the oldest first.
func (a App) history(ask app.Ask) (all []App, _ error) {
	names, f, err := a.stored(ask, math.MaxInt)
	if err != nil {
		return nil, err
	}
	for _, v := range names {
		if old, err := a.restored(f, v); err == nil { // Marathon may have dropped it just now
			all = append(all, old)
		}
	}
	return all, nil
}

// previous returns the last healthy version that differs from the present one. It follows a copy
// to its original, so that each rollback goes further back.
func previous(all []App, now shown) (App, bool) {
	r := recordOf(now.def)
	// A change by somebody else keeps the label of the definition before it.
	first := slices.IndexFunc(all, func(old App) bool { return recordOf(old.def) == r })
	for n := 0; r.complete && first >= 0 && all[first].has(now) && n < len(all); n++ {
		at := slices.IndexFunc(all, func(old App) bool { return old.restores == cmp.Or(r.restores, r.healthy) })
		if at < 0 {
			return App{}, false
		}
		if !all[at].has(now) {
			return all[at], true
		}
		r = recordOf(all[at].def)
	}
	// Without a record, it is the version before the first one that equals the present one.
	at := slices.IndexFunc(all, func(old App) bool { return old.has(now) })
	if at < 1 {
		return App{}, false
	}
	return all[at-1], true
}
