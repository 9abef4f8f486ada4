package app

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// This file finds the moves in which clients have no task, although every step succeeds.

// uncheckedStart returns the note for a new app that takes clients from another one before it may be ready.
func (r Resource) uncheckedStart(s State) []string {
	secondSide := r.Written != nil && r.Written.Move != nil
	if !s.NoHealthCheck || r.exclusive || !s.Replacing && !secondSide {
		return nil
	}
	return []string{"the app has no health check, so its new tasks get clients as soon as they have started; " +
		"these fail until the tasks serve. Add a health block"}
}

var successorIdle = plan.Rule{Kind: plan.Stops, Needs: plan.AllowInUse,
	When:   "A running app is removed, and its successor or the side that stays has `instances = 0`.",
	Unless: "None if the app must not run twice, because the plan announces a downtime anyway."}

// idleSuccessor returns the effect of removing a running app for one without instances.
func (r Resource) idleSuccessor(s State, next Resource) []plan.Effect {
	if !next.idle || s.Running == 0 {
		return nil
	}
	e := successorIdle.On("the last tasks of "+r.App.Name(), "it has instances = 0 on "+PlatformOf(next.ID),
		"Raise instances, or stop the app first.")
	if next.exclusive {
		e = e.Waived()
	}
	return []plan.Effect{e}
}

var sideStopsEarly = plan.Rule{Kind: plan.Stops, Needs: plan.AllowInUse,
	When: "One side of a move by shares gets `instances = 0` in the run that starts the other side."}

// earlyStop finds that one side of a move loses its last tasks in the run that starts the other side. Proxies learn
// of a new side only after all apps, so no order of the two avoids the gap.
type earlyStop struct {
	block plan.Addr
	id    string // of the side that stops
}

// Effects implements plan.Guard.
func (e earlyStop) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	startsOtherSide := func(p plan.Planned) bool {
		other, _ := p.Spec.(Resource)
		sameBlock := other.Written != nil && other.Written.In.Addr == e.block
		return sameBlock && !other.idle && p.Change.Starts()
	}
	if !slices.ContainsFunc(q.Planned, startsOtherSide) {
		return nil
	}
	return []plan.Effect{sideStopsEarly.On("the last tasks on "+PlatformOf(e.id),
		"the app has downtime until its other side serves",
		"Start the other side first, and set instances = 0 in a second run.")}
}
