package master

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// Registry is what survives a fail-over.
type Registry struct {
	Agents      map[string]info.Agent      `json:"agents,omitempty"`
	Unreachable map[string]time.Time       `json:"unreachable,omitempty"`
	Gone        map[string]time.Time       `json:"gone,omitempty"`
	Weights     []Weight                   `json:"weights"`
	Quotas      []Quota                    `json:"quotas,omitempty"`
	Dynamic     map[string][]task.Resource `json:"dynamic,omitempty"`     // reservations by agent
	Schedule    []Window                   `json:"schedule,omitempty"`    // of maintenance
	Down        []MachineID                `json:"down,omitempty"`        // machines of the schedule
	Draining    map[string]string          `json:"draining,omitempty"`    // by agent: DRAINING or DRAINED
	Deactivated map[string]bool            `json:"deactivated,omitempty"` // by agent, draining ones too
	// Drains means that masters need to support draining to read this registry. It is cleared
	// when the last agent that is out of service is reactivated, but not when that agent is
	// removed (src/master/registry_operations.cpp).
	Drains bool `json:"drains,omitempty"`
}

// Weight of a role.
type Weight struct {
	Role   string      `json:"role"`
	Weight info.Number `json:"weight"`
}

// clone returns a deep copy whose maps can be written to.
func (r Registry) clone() Registry {
	out := Registry{Agents: map[string]info.Agent{}, Unreachable: map[string]time.Time{}, Gone: map[string]time.Time{},
		Dynamic: map[string][]task.Resource{}, Draining: map[string]string{}, Deactivated: map[string]bool{}}
	_ = json.Unmarshal(endpoint.Encode(r), &out) // plain data
	return out
}

// forget drops what is known of an agent that left for good; its reservations
// stay with the agent and come back with it.
func (r *Registry) forget(id string) {
	delete(r.Agents, id)
	delete(r.Unreachable, id)
	delete(r.Draining, id)
	delete(r.Deactivated, id)
}

// knows reports whether an agent is admitted, waited for, or unreachable.
func (r *Registry) knows(id string) bool {
	_, admitted := r.Agents[id]
	_, lost := r.Unreachable[id]
	return admitted || lost
}

// minimum lists the capabilities that a master must have to read this registry
// (Mesos docs/downgrades.md).
func (r *Registry) minimum() []string {
	var out []string
	if r.Drains {
		out = append(out, "AGENT_DRAINING")
	}
	if slices.ContainsFunc(r.Quotas, func(q Quota) bool { return q.V2 }) {
		out = append(out, "QUOTA_V2")
	}
	return out
}

// registryView is what the registrar shows: nothing on masters that don't lead.
func (m *Master) registryView() any {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.leading() {
		return info.Object{}
	}
	reg := m.registrar.read()
	var needs []any
	for _, name := range reg.minimum() {
		needs = append(needs, info.Object{{Name: "capability", Value: name}})
	}
	if needs == nil {
		return info.Object{}
	}
	return info.Object{{Name: "minimum_capabilities", Value: needs}}
}

// settle runs at a failover. It drops what only the former leader remembered: the drain state
// of agents that are gone, and roles whose quota was removed.
func (r *Registry) settle() {
	r.Quotas = slices.DeleteFunc(r.Quotas, Quota.empty)
	maps.DeleteFunc(r.Draining, func(id, _ string) bool { return !r.knows(id) })
	maps.DeleteFunc(r.Deactivated, func(id string, _ bool) bool { return !r.knows(id) })
}
