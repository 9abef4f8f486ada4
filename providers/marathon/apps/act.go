package apps

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Restart implements app.App. The call may be made twice: it is done when all tasks have a
// version that is newer than the one that was read.
func (a App) Restart(s app.State) (app.State, []plan.Operation) {
	s.Replaces, s.Wanted = true, max(s.Running, 1)
	s.Least, s.Accepted = a.least(s)
	call := a.call("restart "+a.id, http.MethodPost, fmt.Sprintf("%s/restart?force=%t", a.path(), s.Forced), "")
	call.Done = func(f plan.Facts) (bool, string) {
		now, why := a.now(f)
		switch {
		case why != "":
			return false, why
		case now.Version == s.Version:
			return false, "its tasks are the same"
		}
		return a.settled(now, f)
	}
	if isPod(a.def) {
		a.sendPod(&call, func(now shown) object { return now.replacing(now.with(nil)) })
	}
	return s, []plan.Operation{call}
}

func (a App) Scaled(instances int) app.App {
	a.def = copied(a.def)
	a.def["instances"] = float64(instances)
	return a
}

// Earlier implements app.App. It skips versions that were rolled back: it returns the version
// before the first one that equals the current app.
func (a App) Earlier(ask app.Ask) (app.App, error) {
	var view struct{ Versions []string }
	list, into := a.ask(a.path()+"/versions"), any(&view)
	if isPod(a.def) {
		list, into = a.ask(a.path()+"::versions"), &view.Versions
	}
	f, err := ask(a.one(), a.deployments(), list)
	if err != nil {
		return nil, err
	}
	now, why := a.now(f)
	answer, _ := list.In(f)
	switch {
	case why != "":
		return nil, errors.New(why)
	case now.def == nil:
		return nil, errors.New("it isn't deployed")
	case problem(answer) != "":
		return nil, errors.New(problem(answer))
	}
	if err := json.Unmarshal(answer.Body, into); err != nil {
		return nil, err
	}
	slices.Sort(view.Versions) // times, in UTC and of one form
	var all []plan.Query
	for _, v := range view.Versions {
		if v < now.Version {
			all = append(all, a.ask(list.Path+"/"+v))
		}
	}
	if f, err = ask(all...); err != nil {
		return nil, err
	}
	var before *App
	for _, q := range all {
		answer, _ := q.(steps.Ask).In(f)
		var def object
		if problem(answer) != "" || json.Unmarshal(answer.Body, &def) != nil {
			continue // Marathon keeps only the last ones
		}
		old := a.as(def)
		if len(old.differs(now, plan.Input{})) == 0 {
			break
		}
		before = &old
	}
	if before == nil {
		return nil, errors.New("there is no earlier version of it")
	}
	return *before, nil
}

// as returns the app with the definition of an answer. Its variables are treated as sensitive
// unless they are declared now and aren't, because they may have been sensitive.
func (a App) as(def object) App {
	if isPod(def) {
		def = fromPod(def)
	}
	for _, name := range append([]string{"instances"}, readOnly...) {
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
	if member(def, "labels") == nil {
		def["labels"] = object{}
	}
	member(def, "labels")[ownerLabel] = member(a.def, "labels")[ownerLabel]
	a.def, a.hidden = def, hidden
	return a
}
