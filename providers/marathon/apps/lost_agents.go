package apps

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// unconfirmed counts the running tasks on agents that the masters don't list. After a restore or a new leader, the
// masters wait minutes for such an agent, and Marathon keeps showing the last state of its tasks.
func (a App) unconfirmed(f plan.Facts, s shown) (n int) {
	registered := a.agentIDs(f)
	for _, t := range s.Tasks {
		if t.State == "TASK_RUNNING" && registered.lacks(t) {
			n++
		}
	}
	return n
}

// roster has the ids of the registered agents. It is nil if the masters didn't answer.
type roster map[string]bool

func (r roster) lacks(t task) bool { return r != nil && t.SlaveID != "" && !r[t.SlaveID] }

func (a App) agentIDs(f plan.Facts) roster {
	return steps.Derive(f, nil, func() roster {
		listed, err := a.agents.DecodeCopy[struct{ Slaves []struct{ ID string } }](f)
		if err != nil {
			return nil
		}
		ids := roster{}
		for _, g := range listed.Slaves {
			ids[g.ID] = true
		}
		return ids
	}, a.agents)
}
