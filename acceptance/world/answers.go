package world

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	tasks "github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/steps"
)

func document(v any) steps.HTTPFact {
	return steps.HTTPFact{Status: http.StatusOK, Body: encode(v), Taken: true}.Keeping()
}

// operatorCall returns the type of a call to /api/v1 or else the path, and the agent that it names.
func operatorCall(u *url.URL, body string) (what, agent string) {
	if u.Path != "/api/v1" {
		return strings.TrimPrefix(u.Path, "/master"), u.Query().Get("slave_id")
	}
	type about struct {
		ID info.ID `json:"agent_id"`
	}
	var c struct {
		Type       string
		Drain      about `json:"drain_agent"`
		Deactivate about `json:"deactivate_agent"`
		Reactivate about `json:"reactivate_agent"`
	}
	_ = json.Unmarshal([]byte(body), &c) // a call without a type is unknown
	return c.Type, c.Drain.ID.Value + c.Deactivate.ID.Value + c.Reactivate.ID.Value
}

func (s *mesos) askMaster(m *machine, u *url.URL, body string) steps.HTTPFact {
	what, id := operatorCall(u, body)
	switch a := s.agent(id); what {
	case "GET_HEALTH", "GET_EXECUTORS", "GET_QUOTA", "/quota", "/flags":
		return document(object{})
	case "/maintenance/schedule":
		if body != "" {
			s.schedule = body
			s.offerSoon()
		}
		return reply(http.StatusOK, s.schedule)
	case "/maintenance/status":
		var machines []object
		for _, a := range s.registry {
			if s.scheduled(a) {
				machines = append(machines, object{"id": object{"hostname": a.Hostname, "ip": a.m.address()}})
			}
		}
		return document(object{"draining_machines": machines})
	case "/roles":
		return document(object{"roles": []object{}})
	case "/weights":
		return document([]object{})
	case "/version":
		return document(object{"version": s.w.At.Mesos})
	case "/metrics/snapshot":
		if m != s.master() {
			return document(object{"master/elected": 0, "registrar/log/recovered": 1})
		}
		return document(s.metrics())
	case "/slaves":
		return document(s.agentsView(id))
	case "GET_FRAMEWORKS":
		return document(s.frameworksView(func(*scheduler) bool { return true }))
	case "/state-summary":
		view, list := s.agentsView(""), []object{}
		for _, f := range s.frameworks {
			if f.name != "" {
				list = append(list, object{"id": f.id, "name": f.name, "connected": f.connected, "active": f.connected})
			}
		}
		view["frameworks"] = list
		return document(view)
	case "GET_TASKS":
		return document(s.tasksView())
	case "DEACTIVATE_AGENT", "DRAIN_AGENT", "REACTIVATE_AGENT":
		if a == nil || what == "REACTIVATE_AGENT" && s.drainState(a) == "DRAINING" {
			return reply(http.StatusBadRequest, "Unknown agent, or it is still draining")
		}
		if what == "DRAIN_AGENT" && s.scheduled(a) {
			return reply(http.StatusBadRequest, "The agent is part of a maintenance schedule")
		}
		a.deactivated = what != "REACTIVATE_AGENT"
		a.drains = a.deactivated && (a.drains || what == "DRAIN_AGENT")
		for _, t := range s.tasks {
			if a.drains && t.Agent == *a.ID {
				s.kill(t)
			}
		}
		if what == "REACTIVATE_AGENT" && a.recovered { // the registry has changed nevertheless
			return reply(http.StatusConflict, "The agent hasn't registered again")
		}
		s.offerSoon()
		return reply(http.StatusOK, "")
	}
	return s.w.unknown("%s of the master", what)
}

// metrics are those of the leading master.
func (s *mesos) metrics() object {
	connected, active, frameworks := 0, 0, 0
	for _, a := range s.registry {
		if a.connected {
			connected++
		}
		if a.connected && !a.deactivated {
			active++
		}
	}
	for _, f := range s.frameworks {
		if f.connected {
			frameworks++
		}
	}
	return object{"master/elected": 1, "registrar/log/recovered": 1, "master/slaves_active": active,
		"master/slaves_connected": connected, "master/frameworks_connected": frameworks}
}

func (s *mesos) drainState(a *admitted) string {
	if !a.drains {
		return ""
	}
	if slices.ContainsFunc(s.tasks, func(t *launched) bool { return t.Agent == *a.ID && (t.active() || t.untold) }) {
		return "DRAINING"
	}
	return "DRAINED"
}

func (s *mesos) agentsView(only string) object {
	listed, recovered := []object{}, []object{}
	for _, a := range s.registry {
		if a.unreachable || only != "" && only != a.ID.Value {
			continue
		}
		if a.recovered {
			recovered = append(recovered, object{"id": a.ID.Value, "attributes": info.AttributeMap(a.Attributes)})
			continue
		}
		var used []tasks.Resource
		for _, t := range s.tasks {
			if t.Agent == *a.ID && t.active() {
				used = tasks.Sum(used, t.Resources)
			}
		}
		all := info.Summary(a.Resources)
		view := object{"id": a.ID.Value, "pid": fmt.Sprintf("slave(1)@%s:5051", a.m.address()), "hostname": a.Hostname,
			"version": s.w.At.Mesos, "active": a.connected && !a.deactivated, "deactivated": a.deactivated,
			"capabilities": []string{"AGENT_DRAINING"}, "attributes": info.AttributeMap(a.Attributes), "resources": all,
			"unreserved_resources": all, "unreserved_resources_full": a.Resources,
			"used_resources": info.Summary(tasks.Plain(used)), "used_resources_full": used}
		view["registered_time"] = a.registered
		if a.reregistered > 0 {
			view["reregistered_time"] = a.reregistered
		}
		if a.drains {
			view["drain_info"] = object{"state": s.drainState(a)}
		}
		listed = append(listed, view)
	}
	return object{"slaves": listed, "recovered_slaves": recovered}
}

// tasksView lists the tasks of registered agents, with the health that their executors report.
func (s *mesos) tasksView() object {
	type view struct {
		ID        info.ID   `json:"task_id"`
		Framework info.ID   `json:"framework_id"`
		Agent     info.ID   `json:"agent_id"`
		State     string    `json:"state"`
		Check     *struct{} `json:"health_check,omitempty"`
		Statuses  []object  `json:"statuses,omitempty"`
	}
	var list, completed []view
	for _, t := range s.tasks {
		v := view{ID: t.ID, Framework: t.Framework, Agent: t.Agent, State: t.State}
		if a := s.agent(t.Agent.Value); !t.active() && !t.untold {
			completed = append(completed, v)
			continue
		} else if a == nil || a.unreachable || a.recovered {
			continue
		}
		if t.port != 0 {
			v.Check = &struct{}{}
		}
		if t.serves() {
			v.Statuses = []object{{"state": t.State, "healthy": true}}
		}
		list = append(list, v)
	}
	// A real master keeps 1,000 of each framework. These are enough for one rollout.
	completed = slices.DeleteFunc(completed, func(v view) bool { return s.endedAt[v.ID] < len(s.endedAt)-40 })
	return object{"get_tasks": object{"tasks": list, "completed_tasks": completed}}
}

func (s *mesos) frameworksView(shown func(*scheduler) bool) object {
	list := []object{}
	for _, name := range slices.Sorted(maps.Keys(s.frameworks)) {
		if f := s.frameworks[name]; f.name != "" && shown(f) {
			host, service, _ := strings.Cut(name, " ")
			at := s.w.At.Addresses[host] + map[string]string{"marathon": ":8080", "metronome": ":9000"}[service]
			list = append(list, object{"connected": f.connected, "active": f.connected,
				"framework_info": tasks.Framework{ID: &info.ID{Value: f.id}, Name: f.name, Checkpoint: true,
					Roles: []string{f.role}, Principal: service, FailoverTimeout: 604800, WebUIURL: "http://" + at}})
		}
	}
	return object{"get_frameworks": object{"frameworks": list}}
}

func (s *mesos) askAgent(m *machine, u *url.URL, body string) steps.HTTPFact {
	var running, untold []*tasks.Task
	users := map[*scheduler]bool{}
	for _, t := range s.tasks {
		switch {
		case m.agent.ID == nil || t.Agent != *m.agent.ID:
		case t.active():
			running, users[t.by] = append(running, t.Task), true
		case t.untold:
			untold, users[t.by] = append(untold, t.Task), true
		}
	}
	switch what, _ := operatorCall(u, body); what {
	case "/version":
		return document(object{"version": s.w.At.Mesos})
	case "/metrics/snapshot":
		hasLeader := 0
		if s.master().runs("mesos-master") {
			hasLeader = 1
		}
		return document(object{"slave/registered": hasLeader, "slave/tasks_running": len(running),
			"slave/executors_running": len(running)})
	case "GET_TASKS":
		return document(object{"get_tasks": object{"launched_tasks": running, "terminated_tasks": untold}})
	case "GET_FRAMEWORKS":
		return document(s.frameworksView(func(f *scheduler) bool { return users[f] }))
	case "/monitor/statistics": // each task keeps half a CPU busy
		executors, now, memory := []object{}, float64(time.Now().UnixMicro())/1e6, 16<<20
		if m.Files[Greedy].Kind == steps.Regular {
			memory = 61 << 20
		}
		for _, t := range running {
			executors = append(executors, object{"executor_id": t.ID.Value, "statistics": object{"timestamp": now,
				"mem_rss_bytes": memory, "mem_limit_bytes": 64 << 20, "cpus_soft_limit": 0.2,
				"cpus_user_time_secs": now / 2}})
		}
		return document(executors)
	case "/flags", "/state": // tasks in memory have no sandboxes
		return document(object{})
	default:
		return s.w.unknown("%s of an agent", what)
	}
}
