package master

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// unreserved is as much of a resource, for any role.
func unreserved(r task.Resource) task.Resource { return task.Resource{Name: r.Name, Value: r.Value} }

// reserved is as much of a volume's reservation, without a volume on it.
func reserved(r task.Resource) task.Resource {
	r.Disk = nil
	return r
}

// refined is a resource of a request with its dynamic reservation in the form of 1.4.0.
func refined(r task.Resource) (task.Resource, error) {
	if len(r.Reservations) == 0 && r.Reservation != nil && r.For() != "" {
		old := r.Reservation
		r.Reservations = []task.Reserved{{Type: "DYNAMIC", Role: r.Role, Principal: old.Principal, Labels: old.Labels}}
	}
	switch {
	case !r.Readable():
		return r, says("Invalid resource: no value")
	case len(r.Reservations) > 1:
		return r, says("Invalid resource: this stand-in knows dynamic reservations of one level only")
	case !r.Dynamic():
		return r, says("Resource '%s:%s' is not dynamically reserved", r.Name, r.Value)
	}
	return task.Resource{Name: r.Name, Value: r.Value, Reservations: r.Reservations, Disk: r.Disk}, nil
}

// operation turns a part of what an agent has into something else. r is what the request names.
type operation func(have []task.Resource, r task.Resource) (from, to task.Resource, err error)

func reserve(_ []task.Resource, r task.Resource) (from, to task.Resource, err error) {
	return unreserved(r), r, nil
}

func unreserve(_ []task.Resource, r task.Resource) (from, to task.Resource, err error) {
	return reserved(r), unreserved(r), nil
}

// volume finds the volume of a role with the id of r; -1 if there is none.
func volume(have []task.Resource, r task.Resource) int {
	return slices.IndexFunc(have, func(h task.Resource) bool {
		return r.Volume() != "" && h.Volume() == r.Volume() && h.For() == r.For()
	})
}

func createVolume(have []task.Resource, r task.Resource) (from, to task.Resource, err error) {
	if r.Volume() == "" || r.Name != "disk" {
		err = info.Says("Not a persistent volume")
	} else if volume(have, r) >= 0 {
		err = info.Says("Persistence ID '%s' already exists", r.Volume())
	}
	return reserved(r), r, err
}

func destroyVolume(have []task.Resource, r task.Resource) (from, to task.Resource, err error) {
	at := volume(have, r)
	if at < 0 {
		return r, r, info.Says("Persistent volume '%s' does not exist", r.Volume())
	}
	r.Value = have[at].Value
	return r, reserved(r), nil
}

// resize answers GROW_VOLUME and SHRINK_VOLUME. They describe the volume as it is, and say by
// how much it changes (Mesos include/mesos/v1/master/master.proto).
func (m *Master) resize(name string) endpoint.Call {
	return func(w http.ResponseWriter, body json.RawMessage) {
		var in struct {
			Agent    info.ID `json:"agent_id"`
			Volume   task.Resource
			Addition task.Resource
			Subtract *info.ScalarOf
		}
		if !endpoint.Argument(w, strings.ToLower(name), body, &in) {
			return
		}
		by := cmp.Or(in.Addition.Scalar, in.Subtract)
		if by == nil || by.Value <= 0 || in.Volume.Scalar == nil {
			done(w, says("Failed to validate master::Call: Expecting '%s' to be present", strings.ToLower(name)))
			return
		}
		change := func(have []task.Resource, r task.Resource) (from, to task.Resource, err error) {
			part := r
			part.Scalar = by
			switch at := volume(have, r); {
			case at < 0 || *have[at].Scalar != *r.Scalar:
				return r, r, info.Says("the agent has no volume '%s' of %s", r.Volume(), r.Value)
			case name == "GROW_VOLUME":
				return reserved(part), part, nil
			case by.Value >= r.Scalar.Value:
				return r, r, info.Says("the size of volume '%s' must be larger than %s", r.Volume(), part.Value)
			}
			return part, reserved(part), nil
		}
		m.operate(w, name, in.Agent.Value, []task.Resource{in.Volume}, change)
	}
}

// operate carries an operation out for every resource, all or none.
func (m *Master) operate(w http.ResponseWriter, name, id string, list []task.Resource, do operation) {
	err := m.registrar.attempt(func(reg *Registry) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		a := m.agents[id]
		if a == nil || !a.connected {
			return says("No agent found with specified ID")
		}
		have := m.total(reg, a)
		for _, r := range list {
			r, err := refined(r)
			if err != nil {
				return err
			}
			from, to, err := do(have, r)
			left, enough := task.Subtract(have, []task.Resource{from})
			if err == nil && !enough {
				err = info.Says("the agent doesn't have %s(%s):%s", from.Name, cmp.Or(from.For(), "*"), from.Value)
			}
			if err != nil {
				return refuse(http.StatusConflict, "Invalid %s Operation: %s", name, err)
			}
			have = task.Sum(left, []task.Resource{to})
		}
		reg.Dynamic[id] = slices.DeleteFunc(have, func(r task.Resource) bool { return !r.Dynamic() })
		return nil
	})
	if done(w, err); err == nil && m.build.AtLeast("1.0.0") {
		w.WriteHeader(http.StatusAccepted)
	}
}

// operator is a plain endpoint: a form with the agent and a list in JSON.
func (m *Master) operator(name, list string, do operation) endpoint.Route {
	return endpoint.Route{Realm: "readwrite", Handle: m.leaderOnly(func(w http.ResponseWriter, r *http.Request) {
		if !endpoint.Method(w, r, http.MethodPost) {
			return
		}
		var rs []task.Resource
		if err := json.Unmarshal([]byte(r.PostFormValue(list)), &rs); err != nil {
			endpoint.Text(w, http.StatusBadRequest, "Error in parsing '%s' query parameter in the request body: %s", list, err)
			return
		}
		m.operate(w, name, r.PostFormValue("slaveId"), rs, do)
	})}
}

// operators are the endpoints of reservations and volumes.
func (m *Master) operators() map[string]endpoint.Route {
	out := map[string]endpoint.Route{
		"reserve":   m.operator("RESERVE", "resources", reserve),
		"unreserve": m.operator("UNRESERVE", "resources", unreserve),
	}
	if m.build.AtLeast("0.27.0") {
		out["create-volumes"] = m.operator("CREATE", "volumes", createVolume)
		out["destroy-volumes"] = m.operator("DESTROY", "volumes", destroyVolume)
		out["quota"] = m.setting(m.quotaStatus, http.MethodPost, m.setQuota)
		out["quota/*"] = endpoint.Route{Realm: "readwrite", Handle: m.leaderOnly(m.removeQuota)}
	}
	return out
}

// operatorCalls are those that have no endpoint of their own.
func (m *Master) operatorCalls() map[string]endpoint.Call {
	out := map[string]endpoint.Call{}
	if m.build.AtLeast("1.6.0") {
		out["GROW_VOLUME"] = m.resize("GROW_VOLUME")
		out["SHRINK_VOLUME"] = m.resize("SHRINK_VOLUME")
	}
	if m.build.AtLeast("1.9.0") {
		out["UPDATE_QUOTA"] = m.updateQuota
	}
	return out
}
