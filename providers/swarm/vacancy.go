package swarm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// vacancy finds what the drain of a node does to its tasks, and to the data that they leave.
type vacancy struct {
	operator operator
	id       string
	away     absence
	busy     bool // the node runs containers
	// named says that the diff has found dataAndPorts. It does so if it can, because only a diff is repeated when its
	// step begins, and tasks may have moved to the node by then.
	named bool
	// endangered are the services for which the diff has found no node anyway.
	endangered []string
}

// Effects implements plan.Guard.
func (v vacancy) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	w, all, listed := v.operator.survey(q, lane)
	if !listed {
		return v.operator.withoutSurvey(q, lane)
	}
	if !v.named {
		effects = v.dataAndPorts(w, all)
	}
	if v.busy {
		effects = slices.Concat(effects, v.operator.unnamedOf(w).Effects(q, lane), v.hiddenPartings(q, lane, w, all),
			v.prerequisites(q, lane, w, all), v.awaitedJobs(q, lane, w))
	}
	if v.away == permanent {
		effects = append(effects, v.idleData(q, lane, w, all)...)
	}
	return effects
}

// dataAndPorts returns the effects that follow from the specs of the services alone.
func (v vacancy) dataAndPorts(w workload, all nodes) []plan.Effect {
	s := v.operator.Swarm
	return append(s.partings(w, all, v.id, v.away), s.vacatedPorts(w, all, v.id, v.away)...)
}
