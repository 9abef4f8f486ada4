package agent

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// view tells where the sandboxes of a framework's executors are.
func (f *framework) view() any {
	list := func(executors []*executor) []any {
		out := []any{}
		for _, e := range executors {
			out = append(out, info.Object{{Name: "id", Value: e.hello.Executor}, {Name: "directory", Value: e.dir}})
		}
		return out
	}
	return info.Object{{Name: "id", Value: f.info.ID.Value}, {Name: "name", Value: f.info.Name},
		{Name: "executors", Value: list(slices.Collect(maps.Values(f.executors)))},
		{Name: "completed_executors", Value: list(f.done)}}
}

// frameworkViews shows the frameworks that have executors, and those that had; the caller holds mu.
func (a *Agent) frameworkViews(view func(*framework) any) (now, done []any) {
	now, done = []any{}, []any{}
	for _, f := range a.frameworks {
		now = append(now, view(f))
	}
	for _, f := range a.past {
		done = append(done, view(f))
	}
	return now, done
}

// used is what running tasks hold.
func (a *Agent) used() []task.Resource {
	var out []task.Resource
	for _, e := range a.all() {
		if !task.Terminal(e.task.State) {
			out = append(out, e.info.Resources...)
		}
	}
	return task.Sum(out)
}

// containers are those of /containers, with what little a double can say of them.
func (a *Agent) containers() []any {
	a.mu.Lock()
	defer a.mu.Unlock()
	out := []any{}
	for _, e := range a.all() {
		if e.exited {
			continue
		}
		status := info.Object{{Name: "container_id", Value: info.ID{Value: e.hello.Container}},
			{Name: "executor_pid", Value: e.hello.PID}}
		out = append(out, info.Object{{Name: "status", Value: status}})
	}
	return out
}

// taskCalls are the operator calls about tasks.
func (a *Agent) getTasks(w http.ResponseWriter, _ json.RawMessage) {
	a.mu.Lock()
	defer a.mu.Unlock()
	queued, launched, terminated, done := []any{}, []any{}, []any{}, []any{}
	for _, e := range a.all() {
		switch {
		case task.Terminal(e.task.State):
			terminated = append(terminated, e.task)
		case e.task.State == task.Staging:
			queued = append(queued, e.task)
		default:
			launched = append(launched, e.task)
		}
	}
	for _, e := range a.completed() {
		done = append(done, e.task)
	}
	endpoint.Reply(w, "GET_TASKS", info.Object{{Name: "pending_tasks", Value: []any{}},
		{Name: "queued_tasks", Value: queued}, {Name: "launched_tasks", Value: launched},
		{Name: "terminated_tasks", Value: terminated}, {Name: "completed_tasks", Value: done}})
}

func (a *Agent) getFrameworks(w http.ResponseWriter, _ json.RawMessage) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, done := a.frameworkViews(func(f *framework) any { return map[string]any{"framework_info": f.info} })
	endpoint.Reply(w, "GET_FRAMEWORKS",
		info.Object{{Name: "frameworks", Value: now}, {Name: "completed_frameworks", Value: done}})
}

// taskMetrics adds what is counted of tasks; the caller holds mu.
func (a *Agent) taskMetrics(out map[string]info.Number) {
	for n, v := range a.counters {
		out[n] = info.Number(v)
	}
	out["slave/frameworks_active"] = info.Number(len(a.frameworks))
	for _, e := range a.all() {
		switch {
		case e.exited:
		case !e.ending.IsZero() || task.Terminal(e.task.State):
			out["slave/executors_terminating"]++
		case e.task.State == task.Staging || e.recovering:
			out["slave/executors_registering"]++
		default:
			out["slave/executors_running"]++
		}
		if !task.Terminal(e.task.State) {
			out["slave/"+task.Metric(e.task.State)]++
		}
	}
}

// sandboxFile maps a path of /files to a file: absolute ones below a sandbox, and
// /frameworks/F/executors/E/runs/latest for the newest run.
func (a *Agent) sandboxFile(path string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range append(a.completed(), a.all()...) {
		virtual := "/frameworks/" + e.hello.Framework + "/executors/" + e.hello.Executor + "/runs/"
		for _, root := range []string{e.dir, virtual + "latest", virtual + e.hello.Container} {
			if rest, ok := strings.CutPrefix(path, root+"/"); ok && filepath.IsLocal(rest) {
				return filepath.Join(e.dir, rest)
			}
		}
	}
	return ""
}

// readFile answers /files/read.
func (a *Agent) readFile(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	if q.Get("path") == "" {
		endpoint.Text(w, http.StatusBadRequest, "Expecting 'path=value' in query.\n")
		return
	}
	name := a.sandboxFile(q.Get("path"))
	data, err := os.ReadFile(name)
	if name == "" || err != nil {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	offset, _ := strconv.Atoi(q.Get("offset")) // -1 asks for the size
	if offset < 0 {
		endpoint.JSON(w, info.Object{{Name: "data", Value: ""}, {Name: "offset", Value: len(data)}})
		return
	}
	data = data[min(offset, len(data)):]
	if n, err := strconv.Atoi(q.Get("length")); err == nil && n >= 0 && n < len(data) {
		data = data[:n]
	}
	quoted := []byte{'"'}
	for _, b := range data { // as the real agent, it sends bytes that aren't UTF-8 unchanged
		if b < ' ' || b == '"' || b == '\\' {
			quoted = fmt.Appendf(quoted, `\u%04X`, b)
		} else {
			quoted = append(quoted, b)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"data":%s","offset":%d}`, quoted, offset)
}
