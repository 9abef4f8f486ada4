package apps

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

// restart replaces all tasks. The call may be made twice: it is done when all tasks have a
// version that is newer than the one that was read.
func (a App) restart(s app.State) steps.Call {
	done := func(f plan.Facts) (bool, string) {
		now, why := a.now(f)
		switch {
		case why != "":
			return false, why
		case now.Version == s.Version:
			return false, "its tasks are the same"
		}
		return a.settled(now, f)
	}
	ensure := steps.Ensure(done, func(f plan.Facts) (steps.Ask, string) {
		if !isPod(a.def) && s.Hold == nil {
			return a.request(http.MethodPost, fmt.Sprintf("%s/restart?force=%t", a.path(), s.Forced), nil), ""
		}
		now, why := a.now(f)
		if why = cmp.Or(why, now.missing()); why != "" {
			return steps.Ask{}, why
		}
		if s.Hold == nil { // the pod as it is, also with fields that we don't know
			return a.put(a.successor(now, s.Interrupted).label(now.with(nil)), false), ""
		}
		return a.put(sendable(a.renewed(s, now)), false), ""
	})
	return a.call("restart "+a.id, func(f plan.Facts, t steps.Turn) steps.Move {
		m := ensure(f, t)
		m.Settle = steady
		return m
	})
}

// renewed returns the definition that Marathon has now, with a label that replaces its tasks.
func (a App) renewed(s app.State, now shown) object {
	def := copied(now.def)
	for _, name := range readOnly {
		delete(def, name)
	}
	return a.successor(now, s.Interrupted).label(held(def, s.Hold, now.Instances))
}

// Images implements app.Workload.
func (a App) Images() []string { return definition.Images(a.def) }
