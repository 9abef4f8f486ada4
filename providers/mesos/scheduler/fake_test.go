package scheduler

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/clusterform/clusterform/steps"
)

// master is a fake that answers as the real one was seen to: a script decides what
// each call leads to. It records the calls.
type master struct {
	*httptest.Server
	mu      sync.Mutex
	calls   []Call
	headers []http.Header
	stream  chan string // raw events of the subscription that is open; "" ends it
	streams int
	// on is called with each call and returns events.
	on func(n int, c Call) []string
	// before may answer instead, with any status.
	before func(w http.ResponseWriter, r *http.Request, c Call) bool
}

const frameworkID = "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-0000"

func newMaster(t *testing.T, on func(n int, c Call) []string) *master {
	m := &master{on: on}
	m.Server = httptest.NewServer(http.HandlerFunc(m.serve))
	t.Cleanup(m.Close)
	return m
}

func (m *master) api() steps.API { return steps.API{Servers: []steps.Server{{URL: m.URL}}} }

func (m *master) serve(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/version" {
		fmt.Fprint(w, `{"build_date":"2026-11-20 19:23:05 UTC","build_time":1795202585.0,"build_user":"","git_branch":"refs/heads/master","git_sha":"c1b42f79d157aa900be5cbb0c1023f1479962aa7","version":"1.12.0"}`)
		return
	}
	if strings.HasPrefix(r.URL.Path, "/files/read") {
		if r.URL.Query().Get("offset") != "0" {
			fmt.Fprint(w, `{"data":"","offset":12}`)
			return
		}
		fmt.Fprint(w, `{"data":"cf:uid 0\nhi\n","offset":0}`)
		return
	}
	if r.URL.Path == "/slaves" {
		const has = `"active":true,"resources":{"cpus":2,"mem":1024}`
		fmt.Fprintf(w, `{"slaves":[{"id":"busy",%[1]s,"used_resources":{"cpus":0.1,"mem":1000}},{"id":"idle",%[1]s},
			{"id":"held",%[1]s,"offered_resources":{"cpus":2}},{"id":"reserved",%[1]s,
			"reserved_resources_full":{"db":[{"name":"cpus","type":"SCALAR","role":"db","scalar":{"value":2}}]}}]}`, has)
		return
	}
	var c Call
	if err := json.NewDecoder(r.Body).Decode(&c); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	m.mu.Lock()
	m.calls = append(m.calls, c)
	m.headers = append(m.headers, r.Header)
	n, streams := len(m.calls), m.streams
	m.mu.Unlock()
	if m.before != nil && m.before(w, r, c) {
		return
	}
	if c.Type != "SUBSCRIBE" {
		if got, want := r.Header.Get("Mesos-Stream-Id"), fmt.Sprint("stream-", streams); got != want {
			http.Error(w, "The stream ID '"+got+"' included in this request didn't match the stream ID currently associated with framework ID "+frameworkID, http.StatusBadRequest)
			return
		}
		events := m.on(n, c)
		w.WriteHeader(http.StatusAccepted)
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, e := range events {
			m.stream <- e
		}
		if c.Type == "TEARDOWN" {
			m.stream <- ""
		}
		return
	}
	m.mu.Lock()
	m.streams++
	events := make(chan string, 100)
	m.stream = events
	w.Header().Set("Mesos-Stream-Id", fmt.Sprint("stream-", m.streams))
	m.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	events <- fmt.Sprintf(`{"type":"SUBSCRIBED","subscribed":{"framework_id":{"value":%q},"heartbeat_interval_seconds":15.0,"master_info":{"id":"x","ip":1,"port":5050}}}`, frameworkID)
	events <- `{"type":"HEARTBEAT"}`
	for _, e := range m.on(n, c) {
		events <- e
	}
	flush := http.NewResponseController(w)
	for {
		select {
		case e := <-events:
			if e == "" {
				return
			}
			fmt.Fprintf(w, "%d\n%s", len(e), e)
			_ = flush.Flush() // the test sees what is missing
		case <-r.Context().Done():
			return
		}
	}
}

func (m *master) took(kind string) (out []Call) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.calls {
		if c.Type == kind {
			out = append(out, c)
		}
	}
	return out
}

// offer is an OFFERS event with offers of agents; a reserved part comes first.
func offer(agents ...string) string {
	var list []string
	for _, a := range agents {
		list = append(list, fmt.Sprintf(`{"id":{"value":"O-%[1]s"},"framework_id":{"value":%[2]q},"agent_id":{"value":%[1]q},"hostname":"127.0.0.1",
"url":{"scheme":"http","address":{"hostname":"127.0.0.1","ip":"127.0.0.1","port":5051},"path":"/slave(1)"},
"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":1.0},"allocation_info":{"role":"*"},"reservations":[{"type":"STATIC","role":"r"}]},
{"name":"cpus","type":"SCALAR","scalar":{"value":2.0},"allocation_info":{"role":"*"}},{"name":"mem","type":"SCALAR","scalar":{"value":1024.0},"allocation_info":{"role":"*"}},
{"name":"ports","type":"RANGES","ranges":{"range":[{"begin":31000,"end":31100}]},"allocation_info":{"role":"*"}}],
"attributes":[{"name":"rack","type":"TEXT","text":{"value":"r1"}}],"allocation_info":{"role":"*"}}`, a, frameworkID))
	}
	return `{"type":"OFFERS","offers":{"offers":[` + strings.Join(list, ",") + `]}}`
}

// update is an UPDATE event from an executor.
func update(task, agent, state, message string) string {
	return fmt.Sprintf(`{"type":"UPDATE","update":{"status":{"task_id":{"value":%q},"state":%q,"message":%q,"source":"SOURCE_EXECUTOR","agent_id":{"value":%q},"executor_id":{"value":%q},
"timestamp":1795202912.8418372,"uuid":"K98FYO5vRqelqlP1I0PAVQ==","container_status":{"container_id":{"value":"c"},"executor_pid":4457}}}}`, task, state, message, agent, task)
}

// launches gives the tasks of a call.
func launches(c Call) []TaskInfo {
	if c.Accept == nil {
		return nil
	}
	return c.Accept.Operations[0].Launch.Tasks
}
