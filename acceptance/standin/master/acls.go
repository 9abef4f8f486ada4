package master

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// forbidden is a request that --acls do not allow.
var forbidden = refuse(http.StatusForbidden, "403 Forbidden.")

// who is a caller and what --acls allow it. Rules for actions that the master's version doesn't
// know have no effect.
type who struct {
	rules     rules
	principal string
	m         *Master
}

// caller is the principal of a request; without authentication it has none.
func (m *Master) caller(r *http.Request) who {
	name := ""
	if m.realms()["readwrite"] != nil || m.realms()["readonly"] != nil {
		name, _, _ = r.BasicAuth()
	}
	return who{m.acls(), name, m}
}

// actions are those that are enforced, with the version that has them first and
// the name of their objects (Mesos include/mesos/authorizer/acls.proto).
var actions = map[string]struct{ since, objects string }{
	"get_endpoints": {"1.0.0", "paths"}, "register_agents": {"1.3.0", "agents"},
	"update_maintenance_schedules": {"1.4.0", "machines"}, "get_maintenance_schedules": {"1.4.0", "machines"},
	"get_maintenance_statuses": {"1.4.0", "machines"},
	"mark_agents_gone":         {"1.5.0", "agents"},
	"drain_agents":             {"1.9.0", "agents"}, "deactivate_agents": {"1.9.0", "agents"},
	"reactivate_agents": {"1.9.0", "agents"},
	"view_frameworks":   {"1.0.0", "users"}, "view_tasks": {"1.0.0", "users"},
	"get_quotas": {"1.0.0", "roles"}, "reserve_resources": {"0.28.0", "roles"},
}

// may reports whether an action is allowed on an object. Most actions don't distinguish
// objects, and use "".
func (p who) may(action, object string) bool {
	a := actions[action]
	return !p.m.build.AtLeast(a.since) || p.rules.allows(action, p.principal, a.objects, []string{object})
}

// sees returns the frameworks that the caller may see.
func (p who) sees(all []*framework) []*framework {
	return slices.DeleteFunc(slices.Clone(all), func(f *framework) bool {
		return !p.may("view_frameworks", f.info.User)
	})
}

// mayRegister reports whether an agent with these resources is admitted.
func (p who) mayRegister(resources []info.Resource) bool {
	reserved := func(r info.Resource) bool { return cmp.Or(r.Role, "*") != "*" }
	denied := func(r info.Resource) bool { return !p.may("reserve_resources", cmp.Or(r.Role, "*")) }
	if p.m.build.AtLeast("1.6.0") && slices.ContainsFunc(resources, reserved) && slices.ContainsFunc(resources, denied) {
		return false
	}
	return p.may("register_agents", "")
}

// guarded checks the permission get_endpoints before a route answers.
func (m *Master) guarded(path string, r endpoint.Route) endpoint.Route {
	answer := r.Handle
	r.Handle = func(w http.ResponseWriter, req *http.Request) {
		if !m.caller(req).may("get_endpoints", path) {
			done(w, forbidden)
			return
		}
		answer(w, req)
	}
	return r
}

// callActions are the actions of calls that are allowed or not as a whole.
var callActions = map[string]string{
	"DRAIN_AGENT": "drain_agents", "DEACTIVATE_AGENT": "deactivate_agents",
	"REACTIVATE_AGENT": "reactivate_agents", "MARK_AGENT_GONE": "mark_agents_gone",
}

// authorize makes a call check the permissions of the request's principal.
func (m *Master) authorize(r *http.Request, name string, call endpoint.Call) endpoint.Call {
	p := m.caller(r)
	if action := callActions[name]; action != "" && !p.may(action, "") {
		return func(w http.ResponseWriter, _ json.RawMessage) { done(w, forbidden) }
	}
	return call
}
