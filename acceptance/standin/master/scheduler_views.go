package master

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// sortedFrameworks lists the registered frameworks by id; the caller holds mu, as
// everywhere here.
func (m *Master) sortedFrameworks() []*framework {
	var out []*framework
	for _, name := range slices.Sorted(maps.Keys(m.sched.frameworks)) {
		out = append(out, m.sched.frameworks[name])
	}
	return out
}

// full is the long form of resources: the role stands in its old place too.
func full(rs []task.Resource) []task.Resource {
	out := []task.Resource{}
	for _, r := range rs {
		if r.Role = r.For(); r.Role == "" {
			r.Role = "*"
		}
		out = append(out, r)
	}
	return out
}

// taskStates counts the tasks in each state of one agent or framework; "" and nil
// mean all.
func (m *Master) taskStates(agentID string, f *framework) map[string]int {
	out := map[string]int{}
	add := func(t *task.Task) {
		if agentID == "" || t.Agent.Value == agentID {
			out[t.State]++
		}
	}
	for _, g := range append(m.sortedFrameworks(), m.sched.completed...) {
		if f != nil && f != g {
			continue
		}
		for _, t := range g.tasks {
			add(t.Task)
		}
		for _, t := range g.unreachable {
			add(t.Task)
		}
		for _, t := range g.done {
			add(t)
		}
	}
	return out
}

// summaryStates are those of /state-summary.
func (m *Master) summaryStates(agentID string, f *framework) info.Object {
	n := m.taskStates(agentID, f)
	o := info.Object{}
	for _, s := range []string{"STAGING", "STARTING", "RUNNING", "KILLING", "FINISHED", "KILLED", "FAILED", "LOST", "ERROR", "UNREACHABLE"} {
		o = append(o, info.Field{Name: "TASK_" + s, Value: n["TASK_"+s]})
	}
	return o
}

// frameworksOn are the ids of frameworks with tasks on an agent.
func (m *Master) frameworksOn(agentID string) []string {
	out := []string{}
	for _, f := range m.sortedFrameworks() {
		for _, t := range f.tasks {
			if t.Agent.Value == agentID {
				out = append(out, f.id())
				break
			}
		}
	}
	return out
}

// summary is what /state-summary and the longer forms begin with.
func (m *Master) summary(f *framework) info.Object {
	caps := []string{}
	for _, c := range f.info.Capabilities {
		caps = append(caps, c.Type)
	}
	return info.Object{
		{Name: "id", Value: f.id()}, {Name: "name", Value: f.info.Name},
		{Name: "used_resources", Value: info.Summary(task.Plain(m.used("", f)))}, {Name: "offered_resources", Value: info.Summary(task.Plain(m.offered("", f)))},
		{Name: "capabilities", Value: caps}, {Name: "hostname", Value: f.info.Hostname}, {Name: "webui_url", Value: f.info.WebUIURL},
		{Name: "active", Value: f.stream != nil}, {Name: "connected", Value: f.stream != nil}, {Name: "recovered", Value: f.recovered},
	}
}

func (m *Master) long(f *framework) info.Object {
	o := append(m.summary(f), info.Object{
		{Name: "user", Value: f.info.User}, {Name: "failover_timeout", Value: f.info.FailoverTimeout}, {Name: "checkpoint", Value: f.info.Checkpoint},
		{Name: "registered_time", Value: seconds(f.registered)},
	}...)
	unregistered := info.Number(0)
	if !f.unregistered.IsZero() {
		unregistered = seconds(f.unregistered)
	}
	o = append(o, info.Field{Name: "unregistered_time", Value: unregistered})
	if f.info.Principal != "" {
		o = append(o, info.Field{Name: "principal", Value: f.info.Principal})
	}
	o = append(o, info.Field{Name: "resources", Value: info.Summary(task.Plain(task.Sum(m.used("", f), m.offered("", f))))})
	if !f.reregistered.IsZero() {
		o = append(o, info.Field{Name: "reregistered_time", Value: seconds(f.reregistered)})
	}
	if f.info.Can("MULTI_ROLE") {
		o = append(o, info.Field{Name: "roles", Value: f.info.Roles})
	} else {
		o = append(o, info.Field{Name: "role", Value: f.info.InRoles()[0]})
	}
	running, away, done, offers := []any{}, []any{}, []any{}, []any{}
	for _, name := range slices.Sorted(maps.Keys(f.tasks)) {
		running = append(running, f.tasks[name].Short())
	}
	for _, name := range slices.Sorted(maps.Keys(f.unreachable)) {
		away = append(away, f.unreachable[name].Short())
	}
	for _, t := range f.done {
		done = append(done, t.Short())
	}
	for _, name := range slices.Sorted(maps.Keys(m.sched.offers)) {
		if of := m.sched.offers[name]; of.framework == f {
			offers = append(offers, info.Object{{Name: "id", Value: of.id}, {Name: "framework_id", Value: f.id()}, {Name: "allocation_info", Value: task.Allocation{Role: of.role}},
				{Name: "slave_id", Value: of.agent}, {Name: "resources", Value: info.Summary(task.Plain(of.resources))}})
		}
	}
	return append(o, info.Object{{Name: "tasks", Value: running}, {Name: "unreachable_tasks", Value: away}, {Name: "completed_tasks", Value: done},
		{Name: "offers", Value: offers}, {Name: "executors", Value: []any{}}, {Name: "offer_constraints", Value: info.Object{}}}...)
}

// frameworkLists are the registered and the completed frameworks of /state and
// /frameworks.
func (m *Master) frameworkLists() (now, completed []any) {
	now, completed = []any{}, []any{}
	for _, f := range m.sortedFrameworks() {
		now = append(now, m.long(f))
	}
	for _, f := range m.sched.completed {
		completed = append(completed, m.long(f))
	}
	return now, completed
}

func (m *Master) frameworksView(*http.Request) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, completed := m.frameworkLists()
	return info.Object{{Name: "frameworks", Value: now}, {Name: "completed_frameworks", Value: completed}, {Name: "unregistered_frameworks", Value: []any{}}}
}

func (m *Master) frameworkSummaries() []any {
	out := []any{}
	for _, f := range m.sortedFrameworks() {
		on := []string{}
		for _, a := range m.sortedAgents() {
			if slices.Contains(m.frameworksOn(a.info.ID.Value), f.id()) {
				on = append(on, a.info.ID.Value)
			}
		}
		out = append(out, append(append(m.summary(f), m.summaryStates("", f)...), info.Field{Name: "slave_ids", Value: on}))
	}
	return out
}

// getFrameworks says which frameworks are connected, and as whom.
func (m *Master) getFrameworks(w http.ResponseWriter, _ json.RawMessage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	message := func(f *framework) info.Object {
		again := f.reregistered
		if again.IsZero() {
			again = f.registered
		}
		o := info.Object{{Name: "framework_info", Value: f.info}, {Name: "active", Value: f.stream != nil}, {Name: "connected", Value: f.stream != nil},
			{Name: "recovered", Value: f.recovered}, {Name: "registered_time", Value: nanos(f.registered)}, {Name: "reregistered_time", Value: nanos(again)}}
		if !f.unregistered.IsZero() {
			o = append(o, info.Field{Name: "unregistered_time", Value: nanos(f.unregistered)})
		}
		if rs := shown(f, "*", m.used("", f)); len(rs) > 0 {
			o = append(o, info.Field{Name: "allocated_resources", Value: rs})
		}
		return append(o, info.Field{Name: "offer_constraints", Value: info.Object{}})
	}
	now, completed := []any{}, []any{}
	for _, f := range m.sortedFrameworks() {
		now = append(now, message(f))
	}
	for _, f := range m.sched.completed {
		completed = append(completed, message(f))
	}
	endpoint.Reply(w, "GET_FRAMEWORKS", info.Object{{Name: "frameworks", Value: now}, {Name: "completed_frameworks", Value: completed}})
}

// getTasks lists the tasks of all frameworks, including those that have ended.
func (m *Master) getTasks(w http.ResponseWriter, _ json.RawMessage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	tasks, away, done := []*task.Task{}, []*task.Task{}, []*task.Task{}
	for _, f := range append(m.sortedFrameworks(), m.sched.completed...) {
		for _, name := range slices.Sorted(maps.Keys(f.tasks)) {
			tasks = append(tasks, f.tasks[name].Task)
		}
		for _, name := range slices.Sorted(maps.Keys(f.unreachable)) {
			away = append(away, f.unreachable[name].Task)
		}
		done = append(done, f.done...)
	}
	endpoint.Reply(w, "GET_TASKS", info.Object{
		{Name: "tasks", Value: tasks}, {Name: "unreachable_tasks", Value: away}, {Name: "completed_tasks", Value: done}})
}

// schedulerMetrics adds what is counted of frameworks and tasks now.
func (m *Master) schedulerMetrics(out map[string]info.Number) {
	for _, f := range m.sched.frameworks {
		state := map[bool][2]string{true: {"active", "connected"}, false: {"inactive", "disconnected"}}[f.stream != nil]
		out["master/frameworks_"+state[0]]++
		out["master/frameworks_"+state[1]]++
		for _, t := range f.tasks {
			for s, name := range map[string]string{task.Staging: "staging", task.Starting: "starting", task.Running: "running", task.Killing: "killing"} {
				if t.State == s {
					out["master/tasks_"+name]++
				}
			}
		}
		out["master/tasks_unreachable"] += info.Number(len(f.unreachable))
	}
	out["master/outstanding_offers"] = info.Number(len(m.sched.offers))
	used := m.used("", nil)
	for _, r := range []string{"cpus", "mem", "disk", "gpus"} {
		n := info.Number(task.Scalar(used, r))
		out["master/"+r+"_used"] = n
		if all := out["master/"+r+"_total"]; all > 0 {
			out["master/"+r+"_percent"] = n / all
		}
	}
}
