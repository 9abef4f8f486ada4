package swarm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// jobTasks returns the unfinished tasks of services in a job mode that match a filter. A workload lacks them.
func (o operator) jobTasks(q *plan.Inquiry, lane, matching string) []task {
	ask := Get(o.api, "/tasks"+matching)
	f, _ := q.Ask(lane, ask)
	tasks, _ := Read[[]task](f, ask) // withoutSurvey reports managers that don't answer
	return providers.Filter(tasks, func(t task) bool { return t.DesiredState == "complete" && !t.ended() })
}

// withJobs adds these tasks to a workload, because they take room like any other.
func (o operator) withJobs(q *plan.Inquiry, lane string, w workload) workload {
	if !slices.ContainsFunc(w.services, service.isJob) {
		return w
	}
	all := newWorkload(w.services, o.jobTasks(q, lane, filter("desired-state", "complete")))
	for id, tasks := range w.tasks {
		all.tasks[id] = append(all.tasks[id], tasks...)
	}
	return all
}

// runningJobs returns the jobs that have unfinished tasks on a node.
func (o operator) runningJobs(q *plan.Inquiry, lane string, w workload, id string) []service {
	if id == "" || !slices.ContainsFunc(w.services, service.isJob) {
		return nil
	}
	tasks := o.jobTasks(q, lane, filter("node", id))
	return providers.Filter(w.services, func(x service) bool {
		return slices.ContainsFunc(tasks, func(t task) bool { return t.ServiceID == x.ID })
	})
}

var jobHoldsDrain = plan.Rule{Kind: plan.WaitsFor,
	When: "A drained node runs a task of a job. Swarm doesn't move it, so the drain fails unless it ends within " +
		"`drain_timeout`."}

// awaitedJobs finds the jobs that hold up the drain of a node. Swarm leaves their tasks on it.
func (v vacancy) awaitedJobs(q *plan.Inquiry, lane string, w workload) (effects []plan.Effect) {
	var names []string
	for _, t := range v.operator.jobTasks(q, lane, filter("node", v.id)) {
		if x, exists := providers.First(w.services, func(x service) bool { return x.ID == t.ServiceID }); exists {
			names = append(names, "the job "+x.Spec.Name)
		} else { // docker service rm doesn't stop the tasks of a job (Docker 20.10)
			names = append(names, "the removed job with the task "+t.ID)
		}
	}
	timeout := v.operator.Swarm.rules.drainTimeout
	for _, name := range providers.SortedSet(names) {
		effects = append(effects, jobHoldsDrain.On(name,
			"its tasks don't move, so the drain fails unless they end within "+timeout.String(), ""))
	}
	return effects
}
