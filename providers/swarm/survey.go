package swarm

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// survey returns the tasks and nodes of the swarm. It asks through a lane only if the plan hasn't read them.
func (o operator) survey(q *plan.Inquiry, lane string) (w workload, all nodes, listed bool) {
	w, err := o.Swarm.workload(q.Known)
	if all := o.Swarm.plannedView(q.Known).nodes; err == nil && all != nil {
		return w, all, true
	}
	return surveyAt(q, lane, o.api)
}

func askSurvey(api steps.API) []plan.Query { return append(askWorkload(api), askNodes(api)) }

// surveyAt asks one API. Unless it lists everything, the results have what it did answer.
func surveyAt(q *plan.Inquiry, lane string, api steps.API) (w workload, all nodes, listed bool) {
	f, _ := q.Ask(lane, askSurvey(api)...)
	w, err := readWorkload(f, api)
	all, other := Read[nodes](f, askNodes(api))
	return w, all, err == nil && other == nil
}

var unknownVolumes = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A node with running containers is drained, or gets other labels or another role, while no manager lists " +
		"the tasks."}

// withoutSurvey returns the effect of ending tasks on the node while no manager lists them.
func (o operator) withoutSurvey(q *plan.Inquiry, lane string) []plan.Effect {
	f := q.Known[lane]
	if own, _ := o.Swarm.engine(lane, f); own.ContainersRunning == 0 {
		return nil
	}
	e := unknownVolumes.On("the volumes on "+o.Node.Name, "no manager tells which tasks use them",
		"Bring the managers back first.")
	return []plan.Effect{IfSilent(e, f, askSurvey(o.api)...)}
}
