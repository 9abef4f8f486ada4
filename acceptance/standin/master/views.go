package master

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

func (m *Master) flagsView() any { return info.Object{{Name: "flags", Value: m.flags.Map()}} }

// sortedAgents lists the admitted agents by id, S2 before S10; the caller holds mu.
func (m *Master) sortedAgents() []*agent {
	return slices.SortedFunc(maps.Values(m.agents), func(a, b *agent) int {
		x, y := a.info.ID.Value, b.info.ID.Value
		return cmp.Or(len(x)-len(y), strings.Compare(x, y))
	})
}

// full is the long form of resources. The role stands in its old place too, and so does a
// dynamic reservation, whose refined form stands beside it from 1.4.0 on.
func (m *Master) full(rs []task.Resource) []task.Resource {
	out := []task.Resource{}
	for _, r := range rs {
		if r.Role = cmp.Or(r.For(), "*"); r.Dynamic() {
			r.Reservation = &task.Reserved{Principal: r.Reservations[0].Principal, Labels: r.Reservations[0].Labels}
		}
		if !r.Dynamic() || !m.build.AtLeast("1.4.0") {
			r.Reservations = nil
		}
		out = append(out, r)
	}
	return out
}

// slave is an agent in /state or, with the long form of its resources, in /slaves.
func (m *Master) slave(reg *Registry, a *agent, long bool) info.Object {
	id, byRole := a.info.ID.Value, map[string][]task.Resource{}
	for _, r := range m.total(reg, a) {
		byRole[r.For()] = append(byRole[r.For()], r)
	}
	reserved, full, used := map[string]any{}, map[string]any{}, m.used(id, nil)
	for role, list := range byRole {
		if role != "" {
			reserved[role], full[role] = info.Summary(task.Plain(list)), m.full(list)
		}
	}
	o := info.Object{
		{Name: "id", Value: id}, {Name: "hostname", Value: a.info.Hostname}, {Name: "port", Value: a.info.Port},
		{Name: "attributes", Value: info.AttributeMap(a.info.Attributes)}, {Name: "pid", Value: a.pid},
		{Name: "registered_time", Value: a.registered},
	}
	if a.reregistered > 0 {
		o = append(o, info.Field{Name: "reregistered_time", Value: a.reregistered})
	}
	o = append(o, info.Object{
		{Name: "resources", Value: info.Summary(a.info.Resources)},
		{Name: "used_resources", Value: info.Summary(task.Plain(used))},
		{Name: "offered_resources", Value: info.Summary(task.Plain(m.offered(id, nil)))},
		{Name: "reserved_resources", Value: reserved},
		{Name: "unreserved_resources", Value: info.Summary(task.Plain(byRole[""]))},
		{Name: "active", Value: a.active()},
	}...)
	if len(a.info.Domain) > 0 {
		o = append(o, info.Field{Name: "domain", Value: a.info.Domain})
	}
	if m.build.AtLeast("1.9.0") {
		o = append(o, info.Field{Name: "deactivated", Value: a.deactivated})
	}
	o = append(o, info.Object{{Name: "version", Value: a.version}, {Name: "capabilities", Value: a.capabilities}}...)
	if state, ok := reg.Draining[id]; ok {
		o = append(o, info.Field{Name: "drain_info", Value: info.Object{{Name: "state", Value: state}}})
	}
	if !long {
		return o
	}
	return append(o, info.Field{Name: "reserved_resources_full", Value: full},
		info.Field{Name: "used_resources_full", Value: m.full(used)})
}

// slaves lists the agent with an id, or all: those that have registered, and those that are only
// known from the registry.
func (m *Master) slaves(only string, long bool) info.Object {
	list, back, reg := []any{}, []any{}, m.registrar.read()
	for _, a := range m.sortedAgents() {
		if only == "" || only == a.info.ID.Value {
			list = append(list, m.slave(&reg, a, long))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.returning)) {
		if a := m.returning[id]; only == "" || only == id {
			back = append(back, info.Object{{Name: "id", Value: id}, {Name: "hostname", Value: a.Hostname},
				{Name: "port", Value: a.Port}, {Name: "attributes", Value: info.AttributeMap(a.Attributes)}})
		}
	}
	return info.Object{{Name: "slaves", Value: list}, {Name: "recovered_slaves", Value: back}}
}

func (m *Master) slavesView(r *http.Request) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.slaves(r.URL.Query().Get("slave_id"), true)
}

func (m *Master) stateView(r *http.Request) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	active := slices.DeleteFunc(m.sortedAgents(), func(a *agent) bool { return !a.active() })
	o := info.Object{{Name: "version", Value: m.build.Version}, {Name: "hostname", Value: m.info.Hostname},
		{Name: "activated_slaves", Value: info.Number(len(active))}}
	return append(append(o, m.slaves("", false)...), info.Field{Name: "frameworks", Value: m.frameworkList(m.caller(r))})
}

// summaryStates are those of tasks that /state-summary counts.
var summaryStates = []string{task.Staging, task.Starting, task.Running, task.Killing, task.Finished, task.Killed,
	task.Failed, task.Lost, task.Error, task.Unreachable}

// summaryView lists agents with the numbers of their tasks, also of those that have ended, and frameworks.
func (m *Master) summaryView(r *http.Request) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	list, reg := []any{}, m.registrar.read()
	for _, a := range m.sortedAgents() {
		counts, frameworks := map[string]int{}, []string{}
		for _, f := range m.sortedFrameworks() {
			for _, t := range f.all() {
				if t.Agent == *a.info.ID {
					counts[t.State]++
					frameworks = append(frameworks, f.id())
				}
			}
		}
		o := m.slave(&reg, a, false)
		for _, state := range summaryStates {
			o = append(o, info.Field{Name: state, Value: counts[state]})
		}
		list = append(list, append(o, info.Field{Name: "framework_ids", Value: slices.Compact(frameworks)}))
	}
	return info.Object{{Name: "hostname", Value: m.info.Hostname}, {Name: "slaves", Value: list},
		{Name: "frameworks", Value: m.frameworkList(m.caller(r))}}
}
