package master

import (
	"fmt"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// window is an unavailability for comparison, "" for none.
func window(u *Unavailability) string {
	if u == nil {
		return ""
	}
	return string(endpoint.Encode(u))
}

// makeInverse sends an inverse offer to every framework with tasks or offers on a scheduled
// machine, and repeats it as if the answer had the default filter. Answers are only advice.
// One for an agent that is drained, deactivated or disconnected is dropped, and there is no other
// until the schedule is set again (Mesos src/master/master.cpp, inverseOffer).
func (m *Master) makeInverse() {
	reg := m.registrar.read()
	for _, a := range m.sortedAgents() {
		u := reg.unavailability(a.machine())
		if u == nil {
			continue
		}
		agentID := a.info.ID.Value
		for _, f := range m.sched.frameworks {
			if f.stream == nil || len(m.used(agentID, f)) == 0 && len(m.offered(agentID, f)) == 0 {
				continue
			}
			if time.Since(f.asked[agentID+window(u)]) < defaultRefusal {
				continue
			}
			if !a.active() {
				f.asked[agentID+window(u)] = time.Now().AddDate(1, 0, 0) // no answer will come
				continue
			}
			f.asked[agentID+window(u)] = time.Now()
			id := fmt.Sprintf("%s-O%d", m.info.ID, m.sched.nextOffer)
			m.sched.nextOffer++
			f.send(event("INVERSE_OFFERS", info.Object{{Name: "inverse_offers", Value: []any{info.Object{
				{Name: "id", Value: info.ID{Value: id}}, {Name: "framework_id", Value: f.info.ID}, {Name: "agent_id",
					Value: a.info.ID},
				{Name: "unavailability", Value: u}, {Name: "resources", Value: []any{}}}}}}))
		}
	}
}
