package master

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// States of an agent that the operator drains.
const (
	agentDraining = "DRAINING"
	agentDrained  = "DRAINED"
)

// drain ends the tasks of an agent and keeps new ones away. It may be repeated.
func (m *Master) drain(id string) error {
	err := m.registrar.attempt(func(reg *Registry) error {
		if !reg.knows(id) {
			return says("Unknown agent")
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if a := m.agents[id]; a != nil {
			if at := a.machine(); reg.unavailability(at) != nil {
				return says("Agent %s is part of a maintenance schedule under Machine %s (%s)", id, at.Hostname, at.IP)
			}
			if !slices.Contains(a.capabilities, "AGENT_DRAINING") {
				return says("Agent %s is not capable of draining", id)
			}
		}
		reg.Draining[id], reg.Deactivated[id], reg.Drains = agentDraining, true, true
		return nil
	})
	if err != nil {
		return err
	}
	m.mu.Lock()
	if a := m.agents[id]; a != nil {
		a.deactivated = true
		a.tell(wire.Command{Type: "drain"})
		m.changed(id)
	}
	m.mu.Unlock()
	m.settle(id)
	return nil
}

// nothing means that a request doesn't change the registry.
var nothing = says("nothing to change")

// settle marks a draining agent as drained if it is registered and has no tasks left. It is
// called when an agent registers, when it is told to drain, and after each acknowledged end of
// a task. It isn't called when a framework disappears with its tasks: like with the real
// master, such an agent stays DRAINING until it is told to drain again.
func (m *Master) settle(id string) {
	if m.registrar.read().Draining[id] != agentDraining {
		return
	}
	m.mu.Lock()
	ready := m.agents[id] != nil && m.unfinished(id) == 0
	m.mu.Unlock()
	if !ready {
		return
	}
	err := m.registrar.attempt(func(reg *Registry) error {
		if reg.Draining[id] != agentDraining {
			return nothing
		}
		reg.Draining[id] = agentDrained
		return nil
	})
	if err == nil {
		m.log.Infof("master.cpp:6400", "Agent %s successfully drained", id)
	}
}

func (m *Master) deactivate(id string) error {
	err := m.registrar.attempt(func(reg *Registry) error {
		if !reg.knows(id) {
			return says("Unknown agent")
		}
		reg.Deactivated[id], reg.Drains = true, true
		return nil
	})
	if err == nil {
		m.activate(id, false)
	}
	return err
}

func (m *Master) reactivate(id string) error {
	err := m.registrar.attempt(func(reg *Registry) error {
		if !reg.Deactivated[id] {
			return says("Agent is not deactivated")
		}
		if reg.Draining[id] == agentDraining {
			return says("Agent is still in the DRAINING state")
		}
		delete(reg.Deactivated, id)
		reg.Drains = slices.ContainsFunc(slices.Collect(maps.Keys(reg.Deactivated)), reg.knows)
		delete(reg.Draining, id)
		return nil
	})
	if err == nil && !m.activate(id, true) {
		return refuse(http.StatusConflict, "Agent removed while processing the call") // but the registry has changed
	}
	return err
}

// activate switches an agent's offers on or off, and reports whether it has registered with this master.
func (m *Master) activate(id string, on bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.agents[id]
	if a != nil {
		a.deactivated = !on
		m.changed(id)
	}
	return a != nil
}

// markGone removes an agent permanently, and tells it to end if it runs. The leader remembers
// its drain state until the next failover, like the real one.
func (m *Master) markGone(id string) error {
	err := m.registrar.attempt(func(reg *Registry) error {
		if _, ok := reg.Gone[id]; ok {
			return nothing
		}
		if !reg.knows(id) {
			return refuse(http.StatusNotFound, "Agent '%s' not found", id)
		}
		delete(reg.Agents, id)
		delete(reg.Unreachable, id)
		delete(reg.Dynamic, id)
		reg.Gone[id] = time.Now()
		return nil
	})
	switch {
	case errors.Is(err, nothing):
		return nil
	case err != nil:
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.end(id, markedGone, wire.Command{Type: "shutdown", Message: "Agent has been marked gone"})
	m.log.Infof("master.cpp:8900", "Marked agent %s gone", id)
	return nil
}

// drainCalls are the v1 calls of this file with the versions that have them.
func (m *Master) drainCalls() map[string]endpoint.Call {
	out := map[string]endpoint.Call{}
	one := func(name string, do func(id string) error) endpoint.Call {
		return func(w http.ResponseWriter, body json.RawMessage) {
			var in struct {
				Agent info.ID `json:"agent_id"`
			}
			if endpoint.Argument(w, name, body, &in) {
				done(w, do(in.Agent.Value))
			}
		}
	}
	if m.build.AtLeast("1.5.0") {
		out["MARK_AGENT_GONE"] = one("mark_agent_gone", m.markGone)
	}
	if m.build.AtLeast("1.9.0") {
		out["DEACTIVATE_AGENT"] = one("deactivate_agent", m.deactivate)
		out["REACTIVATE_AGENT"] = one("reactivate_agent", m.reactivate)
		out["DRAIN_AGENT"] = one("drain_agent", m.drain)
	}
	return out
}
