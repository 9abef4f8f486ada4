package master

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// MachineID names a machine. Two are the same if their addresses are and their host names only
// differ in case. A missing part isn't a wildcard.
type MachineID struct {
	Hostname string `json:"hostname,omitempty"`
	IP       string `json:"ip,omitempty"`
}

func (id MachineID) key() string { return strings.ToLower(id.Hostname) + " " + id.IP }

// String is how refusals name a machine.
func (id MachineID) String() string { return string(endpoint.Encode(id)) }

// Unavailability is the time of a machine's maintenance. Without a duration, it has no end.
type Unavailability struct {
	Duration *task.Span `json:"duration,omitempty"`
	Start    task.Span  `json:"start"`
}

// Window is one entry of the maintenance schedule.
type Window struct {
	MachineIDs     []MachineID    `json:"machine_ids"`
	Unavailability Unavailability `json:"unavailability"`
}

// unavailability is that of an agent's machine, nil when the machine is in no
// schedule.
func (r *Registry) unavailability(id MachineID) *Unavailability {
	for _, w := range r.Schedule {
		if slices.ContainsFunc(w.MachineIDs, func(x MachineID) bool { return x.key() == id.key() }) {
			return &w.Unavailability
		}
	}
	return nil
}

func (a *agent) machine() MachineID { return MachineID{a.info.Hostname, a.ip()} }

// maintenance are the endpoints of the schedule; they exist from 0.25.0 on. Machines can be
// taken down, but not brought up again.
func (m *Master) maintenance() map[string]endpoint.Route {
	if !m.build.AtLeast("0.25.0") {
		return nil
	}
	status := func(w http.ResponseWriter, r *http.Request) {
		if endpoint.Method(w, r, http.MethodGet) {
			endpoint.JSON(w, m.maintenanceStatus(m.caller(r)))
		}
	}
	return map[string]endpoint.Route{
		"maintenance/schedule": m.setting(m.scheduleView, http.MethodPost, m.setSchedule),
		"machine/down":         {Realm: "readwrite", Methods: []string{http.MethodPost}, Handle: m.leaderOnly(m.takeDown)},
		"maintenance/status":   {Realm: "readonly", Handle: m.leaderOnly(status)},
	}
}

// check returns what is wrong with a window. seen are the machines of those before it.
func (w Window) check(seen map[string]bool) error {
	if len(w.MachineIDs) == 0 {
		return says("List of machines in the maintenance window is empty")
	}
	if d := w.Unavailability.Duration; d != nil && d.Nanoseconds < 0 {
		return says("Unavailability 'duration' is negative")
	}
	for _, id := range w.MachineIDs {
		switch a, err := netip.ParseAddr(id.IP); {
		case id.Hostname == "" && id.IP == "":
			return says("Both 'hostname' and 'ip' for a machine are empty")
		case id.IP != "" && (err != nil || !a.Is4()):
			return says("Failed to parse IPv4: %s", id.IP)
		case seen[id.key()]:
			return says("Machine '%s' appears more than once in the schedule", id)
		}
		seen[id.key()] = true
	}
	return nil
}

// setSchedule replaces the whole schedule: new machines begin to drain, and those left out are
// up again.
func (m *Master) setSchedule(p who, body []byte) error {
	var in struct{ Windows []Window }
	if err := json.Unmarshal(body, &in); err != nil {
		return err
	}
	seen := map[string]bool{}
	for _, w := range in.Windows {
		if err := w.check(seen); err != nil {
			return err
		}
	}
	if len(seen) > 0 && !p.may("update_maintenance_schedules", "") {
		return forbidden
	}
	m.registrar.mustChange(func(reg *Registry) { reg.Schedule = in.Windows })
	m.mu.Lock()
	defer m.mu.Unlock()
	m.scheduled()
	return nil
}

func (r *Registry) isDown(id MachineID) bool {
	return slices.ContainsFunc(r.Down, func(x MachineID) bool { return x.key() == id.key() })
}

// takeDown ends the agents of scheduled machines, and keeps them away.
func (m *Master) takeDown(w http.ResponseWriter, r *http.Request) {
	var ids []MachineID
	if !endpoint.Decode(w, r, &ids) {
		return
	}
	done(w, m.registrar.attempt(func(reg *Registry) error {
		for _, id := range ids {
			if reg.unavailability(id) == nil {
				return says("Machine '%s' is not part of a maintenance schedule", id)
			}
		}
		reg.Down = append(reg.Down, ids...)
		m.mu.Lock()
		defer m.mu.Unlock()
		for id, a := range m.agents {
			if reg.isDown(a.machine()) {
				reg.forget(id)
				m.end(id, takenDown, wire.Command{Type: "shutdown", Message: takenDown.message})
			}
		}
		return nil
	}))
}

// scheduleView is the schedule. It looks empty to a caller who may not see it.
func (m *Master) scheduleView(p who) any {
	if list := m.registrar.read().Schedule; len(list) > 0 && p.may("get_maintenance_schedules", "") {
		return map[string]any{"windows": list}
	}
	return struct{}{}
}

// maintenanceStatus lists the machines of the schedule, if the caller may see them.
func (m *Master) maintenanceStatus(p who) any {
	out, reg := map[string][]any{}, m.registrar.read()
	if !p.may("get_maintenance_statuses", "") {
		return out
	}
	for _, w := range reg.Schedule {
		for _, id := range w.MachineIDs {
			if reg.isDown(id) {
				out["down_machines"] = append(out["down_machines"], id)
			} else {
				out["draining_machines"] = append(out["draining_machines"], map[string]any{"id": id})
			}
		}
	}
	return out
}
