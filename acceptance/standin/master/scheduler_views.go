package master

import (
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

// frameworksView is what /frameworks says about frameworks.
func (m *Master) frameworksView(r *http.Request) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	return info.Object{{Name: "frameworks", Value: m.frameworkList(m.caller(r))}}
}

func (m *Master) frameworkList(p who) []any {
	list := []any{}
	for _, f := range p.sees(m.sortedFrameworks()) {
		list = append(list, info.Object{{Name: "id", Value: f.id()}, {Name: "name", Value: f.info.Name},
			{Name: "active", Value: f.stream != nil}, {Name: "connected", Value: f.stream != nil}})
	}
	return list
}

// getFrameworks says which frameworks are connected, and as whom.
func (m *Master) getFrameworks(w http.ResponseWriter, p who) {
	m.mu.Lock()
	defer m.mu.Unlock()
	message := func(f *framework) info.Object {
		return info.Object{{Name: "framework_info", Value: f.info},
			{Name: "active", Value: f.stream != nil}, {Name: "connected", Value: f.stream != nil}}
	}
	now, completed := []any{}, []any{}
	for _, f := range p.sees(m.sortedFrameworks()) {
		now = append(now, message(f))
	}
	for _, f := range p.sees(m.sched.completed) {
		completed = append(completed, message(f))
	}
	endpoint.Reply(w, "GET_FRAMEWORKS", info.Object{{Name: "frameworks", Value: now}, {Name: "completed_frameworks", Value: completed}})
}

// getTasks lists the tasks of all frameworks, including those that have ended.
func (m *Master) getTasks(w http.ResponseWriter, p who) {
	m.mu.Lock()
	defer m.mu.Unlock()
	tasks, away, done := []*task.Task{}, []*task.Task{}, []*task.Task{}
	for _, f := range p.sees(append(m.sortedFrameworks(), m.sched.completed...)) {
		if !p.may("view_tasks", f.info.User) {
			continue
		}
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
