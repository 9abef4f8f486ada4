package master

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// v1 answers the operator calls that the double knows; all of them wait for the
// registry.
func (m *Master) v1() http.HandlerFunc {
	calls := map[string]endpoint.Call{
		"GET_HEALTH":     endpoint.Static("GET_HEALTH", info.Object{{Name: "healthy", Value: true}}),
		"GET_AGENTS":     m.getAgents,
		"GET_FRAMEWORKS": m.getFrameworks,
	}
	if m.build.AtLeast("1.1.0") {
		calls["GET_TASKS"] = m.getTasks
	}
	maps.Copy(calls, m.operatorCalls())
	maps.Copy(calls, m.drainCalls())
	answer := endpoint.V1As("master", calls, m.authorize)
	return func(w http.ResponseWriter, r *http.Request) {
		m.mu.Lock()
		recovered := m.recovered
		m.mu.Unlock()
		if !recovered {
			endpoint.Text(w, http.StatusServiceUnavailable, "Master has not finished recovery")
			return
		}
		answer(w, r)
	}
}

func (m *Master) getAgents(w http.ResponseWriter, _ json.RawMessage) {
	endpoint.Reply(w, "GET_AGENTS", m.agentsView())
}

// agentsView is what GET_AGENTS and GET_STATE say of agents.
func (m *Master) agentsView() info.Object {
	reg := m.registrar.read()
	m.mu.Lock()
	defer m.mu.Unlock()
	list, back := []any{}, []any{}
	for _, a := range m.sortedAgents() {
		o := info.Object{{Name: "agent_info", Value: a.info}, {Name: "active", Value: a.active()}}
		if m.build.AtLeast("1.9.0") {
			o = append(o, info.Field{Name: "deactivated", Value: a.deactivated})
		}
		o = append(o, info.Object{{Name: "version", Value: a.version}, {Name: "pid", Value: a.pid}, {Name: "registered_time", Value: nanos(a.registered)}}...)
		if !a.reregistered.IsZero() {
			o = append(o, info.Field{Name: "reregistered_time", Value: nanos(a.reregistered)})
		}
		caps := []Capability{}
		for _, c := range a.capabilities {
			caps = append(caps, Capability{c})
		}
		o = append(o, info.Field{Name: "total_resources", Value: info.WithRole(a.info.Resources)})
		if used := m.used(a.info.ID.Value, nil); len(used) > 0 {
			o = append(o, info.Field{Name: "allocated_resources", Value: used})
		}
		if offered := m.offered(a.info.ID.Value, nil); len(offered) > 0 {
			o = append(o, info.Field{Name: "offered_resources", Value: offered})
		}
		o = append(o, info.Field{Name: "capabilities", Value: caps})
		if d, ok := reg.Draining[a.info.ID.Value]; ok {
			o = append(o, info.Field{Name: "drain_info", Value: d.view()})
			if !a.drainStart.IsZero() {
				o = append(o, info.Field{Name: "estimated_drain_start_time", Value: nanos(a.drainStart.Truncate(time.Second))})
			}
		}
		list = append(list, o)
	}
	for _, id := range slices.Sorted(maps.Keys(m.returning)) {
		back = append(back, m.returning[id])
	}
	return info.Object{{Name: "agents", Value: list}, {Name: "recovered_agents", Value: back}}
}
