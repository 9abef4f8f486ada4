package master

import (
	"encoding/json"
	"maps"
	"net/http"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// v1 answers the operator calls that the double knows; all of them wait for the
// registry.
func (m *Master) v1(w http.ResponseWriter, r *http.Request) {
	p := m.caller(r)
	calls := map[string]endpoint.Call{
		"GET_HEALTH":     endpoint.Static("GET_HEALTH", info.Object{{Name: "healthy", Value: true}}),
		"GET_FRAMEWORKS": func(w http.ResponseWriter, _ json.RawMessage) { m.getFrameworks(w, p) },
	}
	if m.build.AtLeast("1.1.0") {
		calls["GET_TASKS"] = func(w http.ResponseWriter, _ json.RawMessage) { m.getTasks(w, p) }
	}
	maps.Copy(calls, m.operatorCalls())
	maps.Copy(calls, m.drainCalls())
	m.afterRecovery(endpoint.V1As("master", calls, m.authorize))(w, r)
}

// afterRecovery answers only once the leader has read the registry.
func (m *Master) afterRecovery(answer http.HandlerFunc) http.HandlerFunc {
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
