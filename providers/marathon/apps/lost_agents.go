package apps

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// unconfirmed counts the running tasks on agents that the masters don't list. After a restore or a new leader, the
// masters wait minutes for such an agent, and Marathon keeps showing the last state of its tasks.
func (a App) unconfirmed(f plan.Facts, s shown) (n int) {
	registered := a.seen.agentIDs(f, a.agents)
	if registered == nil {
		return 0
	}
	for _, t := range s.Tasks {
		if t.State == "TASK_RUNNING" && t.SlaveID != "" && !registered[t.SlaveID] {
			n++
		}
	}
	return n
}

// roster is an answer about the agents of a cluster.
type roster struct {
	first *byte // of the answer's body
	ids   map[string]bool
}

// agentIDs returns nil if the masters didn't answer. It parses an answer once for all apps.
func (m *Marathons) agentIDs(f plan.Facts, q steps.Ask) map[string]bool {
	answer, _ := q.In(f)
	if len(answer.Body) == 0 {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.agents.first == &answer.Body[0] {
		return m.agents.ids
	}
	var listed struct{ Slaves []struct{ ID string } }
	if why, _ := operator.Read(f, q, &listed); why != "" {
		return nil
	}
	m.agents = roster{first: &answer.Body[0], ids: map[string]bool{}}
	for _, g := range listed.Slaves {
		m.agents.ids[g.ID] = true
	}
	return m.agents.ids
}
