package apps

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// This file decides for deployments, rollouts and moves whether tasks serve, and whether they have ended.

// result is that of one health check. Times are in UTC and in one format, so they compare as text.
type result struct {
	Alive                    bool
	LastSuccess, LastFailure string
	LastFailureCause         string

	ofPod bool // it has no times
}

func (r result) passes() bool { return r.Alive }
func (r result) fails() bool  { return !r.Alive && (r.LastFailure != "" || r.ofPod) }

// corrected returns the task of an app with some health checks, with a state and with only its own results.
//
// An instance keeps its id when Marathon starts it again. Marathon then shows the previous task's result: instead of
// the new one until that exists, and after an update beside it, until its next reconciliation.
func (t task) corrected(checks int) task {
	if t.State == "" && t.StartedAt != "" { // the first releases of 1.1 show no state
		t.State = "TASK_RUNNING"
	}
	own := providers.Filter(t.Health, func(r result) bool {
		last := max(r.LastSuccess, r.LastFailure)
		return last == "" || last >= t.StartedAt
	})
	passed := providers.Filter(own, result.passes)
	switch {
	case t.State != "TASK_RUNNING":
		t.Health = nil
	case len(passed) > 0 && len(passed) >= min(checks, len(t.Health)) && !slices.ContainsFunc(own, result.fails):
		t.Health = passed
	default:
		t.Health = slices.DeleteFunc(own, result.passes)
	}
	return t
}

// healthy reports whether a corrected task has passed its health checks.
func (t task) healthy() bool {
	return len(t.Health) > 0 && !slices.ContainsFunc(t.Health, func(r result) bool { return !r.Alive })
}

// serves reports whether a corrected task runs, and has passed the health checks that its app has.
func (t task) serves(checks int) bool {
	return t.State == "TASK_RUNNING" && (checks == 0 || t.healthy())
}

// correctTasks also corrects Marathon's counts, which include the results of previous tasks.
func (s *shown) correctTasks() {
	healthy, failing, dropped := 0, 0, false
	for i, was := range s.Tasks {
		t := was.corrected(len(s.HealthChecks))
		s.Tasks[i], dropped = t, dropped || len(t.Health) < len(was.Health)
		if t.healthy() {
			healthy++
		} else if slices.ContainsFunc(t.Health, result.fails) {
			failing++
		}
	}
	if dropped {
		s.TasksHealthy, s.TasksUnhealthy = healthy, failing
	}
}

// endedStates are those of a task that certainly doesn't run. Marathon keeps listing one that has persistent volumes.
var endedStates = []string{"TASK_KILLED", "TASK_FINISHED", "TASK_FAILED", "TASK_ERROR", "TASK_DROPPED", "TASK_GONE"}

// mayRun is false for a mere reservation, which is listed as staging, without a version (TaskConversion.scala).
func (t task) mayRun() bool {
	return !slices.Contains(endedStates, t.State) && (t.State != "TASK_STAGING" || t.Version != "")
}

// underWay returns the deployments that haven't ended.
func (a App) underWay(f plan.Facts) (all []deployment, err error) {
	all, err = a.deployments().Decode[[]deployment](f)
	return all, explained(err)
}

func (a App) isIn(d deployment) bool {
	return slices.Contains(d.Apps, a.id) || slices.Contains(d.Pods, a.id)
}

// lingers says why tasks of the app may still run; "" if all have ended. Marathon stops listing a deleted app and its
// tasks at once, but the deployment lasts until they have ended (DeploymentActor.stopRunnable).
func (a App) lingers(now shown, f plan.Facts) string {
	if t, found := providers.First(now.Tasks, task.mayRun); found {
		return "a task is in the state " + t.State
	}
	all, err := a.underWay(f)
	if err != nil {
		return err.Error()
	}
	if len(now.Deployments) > 0 || slices.ContainsFunc(all, a.isIn) {
		return "Marathon is still ending its tasks"
	}
	return ""
}
