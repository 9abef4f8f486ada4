package apps

import (
	"cmp"
	"math"
	"net/http"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// When a deployment starts, Marathon decides how many healthy tasks it may kill
// (TaskReplaceActor.scala, 1.10.26). Without room for more tasks, that can be none although the
// upgrade strategy allows some, and then the deployment waits without limit.

// unblock returns the request that continues a blocked or cancelled deployment, nil for none. The
// app keeps at least this many tasks. earlier has the answers of the previous attempt.
func (a App) unblock(f, earlier plan.Facts, least int) *steps.Ask {
	now, why := a.now(f)
	if why != "" {
		return nil
	}
	runsOld := func(t task) bool { return t.State == "TASK_RUNNING" && now.isOld(t.Version) }
	cancelled := len(now.Deployments) == 0 && slices.ContainsFunc(now.Tasks, runsOld)
	strategy, victim := a.strategy(now, a.queued(f)), cmp.Or(now.idle(), now.stuck(least))
	if next := now.next(); victim == "" && next != "" {
		if before, _ := a.now(earlier); before.next() == next {
			victim = next // Marathon had time to end it
		}
	}
	var q steps.Ask
	switch {
	case cancelled && isPod(a.def):
		r := recordOf(now.def)
		r.replaces = now.Version
		q = a.put(r.label(now.with(nil)), false)
	case cancelled:
		q = a.request(http.MethodPost, a.path()+"/restart", nil)
	case strategy != nil && a.othersMove(now, f), strategy == nil && victim == "":
		return nil
	case strategy != nil && isPod(a.def):
		q = a.put(now.with(object{"upgradeStrategy": strategy}), false)
	case strategy != nil:
		q = a.put(now.partial("upgradeStrategy", strategy), true)
	default:
		q = a.end(victim)
	}
	return &q
}

// end ends a task, which Marathon replaces.
func (a App) end(task string) steps.Ask {
	if isPod(a.def) {
		return a.request(http.MethodDelete, a.path()+"::instances/"+task, nil)
	}
	return a.request(http.MethodDelete, a.path()+"/tasks/"+task, nil)
}

// othersMove reports whether the app's deployment is starting tasks of other apps. A forced change
// of this app would cancel that.
func (a App) othersMove(now shown, f plan.Facts) bool {
	if len(now.Deployments) == 0 {
		return false
	}
	for id, raw := range a.overview(f, a.each()).apps {
		other, err := parse(raw)
		if err == nil && id != a.id && slices.Contains(other.Deployments, now.Deployments[0]) && other.starts() {
			return true
		}
	}
	return false
}

// starts reports whether tasks of the current definition are starting, or have yet to be checked for
// the first time.
func (s shown) starts() bool {
	return slices.ContainsFunc(s.Tasks, func(t task) bool {
		return !s.isOld(t.Version) && (t.State == "TASK_STAGING" || t.State == "TASK_STARTING" || t.State == "TASK_RUNNING" && len(s.HealthChecks) > 0 && len(t.Health) == 0)
	})
}

// strategy returns the upgrade strategy that the app needs now to continue, nil for the one that
// it has. Tasks of an earlier version that no agent had room for still count as old tasks, and
// they never start. Marathon ends tasks that aren't healthy first, so for a moment the app gets
// a strategy that allows it to end as many tasks as there are of these.
func (a App) strategy(now shown, w waiting) object {
	declared := member(a.def, "upgradeStrategy")
	if declared == nil || now.def == nil || len(now.HealthChecks) == 0 || now.Instances == 0 {
		return nil // new tasks start beside such old ones, or Marathon ends some
	}
	waitsForOld := w.Count > 0 && w.Since < now.Version
	if !waitsForOld {
		if len(differences(member(now.def, "upgradeStrategy"), declared, "")) > 0 {
			return declared
		}
		return nil
	}
	if len(now.Deployments) == 0 || now.TasksStaged > 0 || slices.ContainsFunc(now.Tasks, func(t task) bool { return !now.isOld(t.Version) }) {
		return nil
	}
	keep := max(0, float64(now.TasksHealthy-w.Count)-0.5) // Marathon rounds up
	return object{"minimumHealthCapacity": math.Floor(1000*keep/float64(now.Instances)) / 1000, "maximumOverCapacity": declared["maximumOverCapacity"]}
}

// idle returns an old task that isn't healthy, if a deployment has started no new one; "" for none.
// Such tasks serve nobody, but Marathon keeps them while healthy ones must stay, and there may be
// no room beside them.
func (s shown) idle() string {
	good, old := s.generations()
	if len(s.Deployments) == 0 || len(s.HealthChecks) == 0 || good > 0 || s.TasksStaged > 0 || old != len(s.Tasks) {
		return ""
	}
	t, _ := providers.First(s.Tasks, func(t task) bool { return t.State == "TASK_RUNNING" && !t.healthy() })
	return t.ID
}

// next returns the old task that a deployment ends next, "" while it has to wait for anything. If an
// old task ended by itself when the deployment began, Marathon tries to end that one, and does
// nothing more.
func (s shown) next() string {
	good, old := s.generations()
	if len(s.Deployments) == 0 || good == 0 || s.TasksStaged > 0 || good+old != len(s.Tasks) || good+old <= keeps(s.def, s.Instances) ||
		len(s.HealthChecks) > 0 && s.TasksHealthy < good+old || slices.ContainsFunc(s.Tasks, func(t task) bool { return t.State != "TASK_RUNNING" }) {
		return ""
	}
	t, _ := providers.First(s.Tasks, func(t task) bool { return s.isOld(t.Version) })
	return t.ID
}

// stuck returns a task to kill so that a blocked deployment continues, "" for none. Marathon
// doesn't count tasks that became healthy after the start of the deployment.
func (s shown) stuck(least int) string {
	good, old := s.generations()
	if len(s.Deployments) == 0 || good > 0 || s.TasksStaged > 0 || old != len(s.Tasks) || old != s.Instances || old <= least ||
		len(s.HealthChecks) > 0 && s.TasksHealthy < old {
		return ""
	}
	return s.Tasks[0].ID
}
