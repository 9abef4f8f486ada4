package standin_test

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// scheduler is a framework of the tests, by the protocol alone.
type scheduler struct {
	t      *testing.T
	url    string
	stream string
	id     string
	body   io.ReadCloser
	mu     sync.Mutex
	events []event           // that nobody has waited for
	latest map[string]string // the newest event of each type
	ended  bool
	noAcks bool // updates are left unacknowledged
}

type event struct {
	Type       string
	Subscribed struct {
		FrameworkID struct{ Value string } `json:"framework_id"`
	}
	Offers struct {
		Offers []struct {
			ID      struct{ Value string }
			AgentID struct{ Value string } `json:"agent_id"`
			raw     json.RawMessage
		}
	}
	InverseOffers struct {
		List []struct {
			ID struct{ Value string }
		} `json:"inverse_offers"`
	} `json:"inverse_offers"`
	Update struct {
		Status struct {
			TaskID                         struct{ Value string } `json:"task_id"`
			AgentID                        struct{ Value string } `json:"agent_id"`
			State, Message, Reason, Source string
			UUID                           string
		}
	}
	Rescind struct {
		OfferID struct{ Value string } `json:"offer_id"`
	}
	Error struct{ Message string }
	raw   string
}

const capabilities = `"capabilities":[{"type":"RESERVATION_REFINEMENT"},{"type":"TASK_KILLING_STATE"},{"type":"PARTITION_AWARE"}]`

// subscribe subscribes a framework with these additional members of its info. id is set if the
// framework comes back.
func subscribe(t *testing.T, base, id, more string) *scheduler {
	t.Helper()
	s := trySubscribe(t, base, id, more)
	if s.id == "" {
		t.Fatalf("not subscribed: %s", s.newest("ERROR"))
	}
	return s
}

func (s *scheduler) newest(kind string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest[kind]
}

// trySubscribe returns a scheduler without an id if the master answers with an error.
func trySubscribe(t *testing.T, base, id, more string) *scheduler {
	t.Helper()
	s := &scheduler{t: t, url: base + "/api/v1/scheduler", id: id, latest: map[string]string{}}
	own, call := "", ""
	if id != "" {
		own, call = fmt.Sprintf(`,"id":{"value":%q}`, id), fmt.Sprintf(`"framework_id":{"value":%q},`, id)
	}
	body := fmt.Sprintf(`{"type":"SUBSCRIBE",%s"subscribe":{"framework_info":{"user":"root","name":"test"%s%s},"force":true}}`, call, own, more)
	req, _ := http.NewRequest(http.MethodPost, s.url, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Accept", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode != http.StatusOK {
		data, _ := io.ReadAll(resp.Body)
		t.Fatalf("SUBSCRIBE: %s %s", resp.Status, data)
	}
	s.stream, s.body = resp.Header.Get("Mesos-Stream-Id"), resp.Body
	t.Cleanup(func() { s.body.Close() })
	go s.read()
	e := s.wait("SUBSCRIBED", func(e event) bool { return e.Type == "SUBSCRIBED" || e.Type == "ERROR" })
	s.id = e.Subscribed.FrameworkID.Value
	return s
}

func (s *scheduler) read() {
	in := bufio.NewReader(s.body)
	for {
		line, err := in.ReadString('\n')
		n, _ := strconv.Atoi(strings.TrimSpace(line))
		rec := make([]byte, n)
		if err == nil {
			_, err = io.ReadFull(in, rec)
		}
		s.mu.Lock()
		if err != nil {
			s.ended = true
			s.mu.Unlock()
			return
		}
		e := event{raw: string(rec)}
		if err := json.Unmarshal(rec, &e); err != nil {
			s.t.Errorf("%s: %v", rec, err)
		}
		s.events, s.latest[e.Type] = append(s.events, e), e.raw
		if gone := e.Rescind.OfferID.Value; gone != "" {
			s.events = slices.DeleteFunc(s.events, func(e event) bool { return len(e.Offers.Offers) > 0 && e.Offers.Offers[0].ID.Value == gone })
		}
		silent := s.noAcks
		s.mu.Unlock()
		if u := e.Update.Status; u.UUID != "" && !silent {
			s.acknowledge(e)
		}
	}
}

func (s *scheduler) acknowledge(e event) {
	u := e.Update.Status
	s.post(fmt.Sprintf(`"type":"ACKNOWLEDGE","acknowledge":{"agent_id":{"value":%q},"task_id":{"value":%q},"uuid":%q}`, u.AgentID.Value, u.TaskID.Value, u.UUID))
}

func (s *scheduler) post(call string) answer {
	h := http.Header{"Content-Type": {"application/json"}, "Mesos-Stream-Id": {s.stream}}
	a, err := try(http.MethodPost, s.url, h, fmt.Sprintf(`{"framework_id":{"value":%q},%s}`, s.id, call))
	if err != nil {
		s.t.Errorf("%s: %v", call, err)
	}
	return a
}

func (s *scheduler) call(call string) {
	s.t.Helper()
	if a := s.post(call); a.status != http.StatusAccepted {
		s.t.Fatalf("%s: %d %s", call, a.status, a.body)
	}
}

// wait waits for the first event that is wanted, and takes it.
func (s *scheduler) wait(what string, ok func(event) bool) (found event) {
	s.t.Helper()
	waitFor(s.t, what, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		for i, e := range s.events {
			if ok(e) {
				found, s.events = e, slices.Delete(s.events, i, i+1)
				return true
			}
		}
		return false
	})
	return found
}

func (s *scheduler) state(task, state string) event {
	s.t.Helper()
	return s.wait(task+" "+state, func(e event) bool { return e.Update.Status.TaskID.Value == task && e.Update.Status.State == state })
}

// none fails when an event comes within a time.
func (s *scheduler) none(what string, within time.Duration, bad func(event) bool) {
	s.t.Helper()
	time.Sleep(within)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.events {
		if bad(e) {
			s.t.Fatalf("%s: %s", what, e.raw)
		}
	}
}

// launch runs a command on the first offer.
func (s *scheduler) launch(task, command string) event {
	s.t.Helper()
	o := s.wait("an offer", func(e event) bool { return len(e.Offers.Offers) > 0 })
	s.accept(o, task, command, `"refuse_seconds":0`)
	return o
}

func (s *scheduler) accept(o event, task, command, filters string) {
	s.t.Helper()
	of := o.Offers.Offers[0]
	cmd, _ := json.Marshal(command)
	s.call(fmt.Sprintf(`"type":"ACCEPT","accept":{"offer_ids":[{"value":%q}],"filters":{%s},"operations":[{"type":"LAUNCH","launch":{"task_infos":[{"name":%q,"task_id":{"value":%q},"agent_id":{"value":%q},
		"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":0.1}},{"name":"mem","type":"SCALAR","scalar":{"value":32}}],"command":{"value":%s}}]}}]}`,
		of.ID.Value, filters, task, task, of.AgentID.Value, cmd))
}

// taskCluster starts a master, and returns a function that starts its agent. Executors don't
// survive the test.
func taskCluster(t *testing.T, masterArgs ...string) (base, agentBase, work string, agentStart func() *process) {
	t.Helper()
	base, at, _ := standalone(t, append([]string{"--allocation_interval=100ms"}, masterArgs...)...)
	work, port := filepath.Join(t.TempDir(), "a"), freePort(t)
	agentBase = "http://127.0.0.1:" + strconv.Itoa(port)
	args := append(agentArgs(work, port, at), "--recovery_timeout=20secs", "--registration_backoff_factor=10ms")
	t.Cleanup(func() { killExecutors(work) })
	return base, agentBase, work, func() *process {
		p := start(t, "mesos-agent", nil, args...)
		registered(t, agentBase)
		return p
	}
}

// killExecutors kills executors that have outlived their agent.
func killExecutors(work string) {
	pids, _ := filepath.Glob(filepath.Join(work, "meta/slaves/*/frameworks/*/executors/*/runs/*/pids/forked.pid"))
	for _, f := range pids {
		data, _ := os.ReadFile(f)
		if pid, err := strconv.Atoi(string(data)); err == nil {
			if line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); strings.Contains(string(line), "--container=") {
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	}
}

// tasksOf asks a master for its tasks.
func tasksOf(t *testing.T, base string) answer {
	json := http.Header{"Content-Type": {"application/json"}}
	return request(t, http.MethodPost, base+"/api/v1", json, `{"type":"GET_TASKS"}`)
}

// TestTask runs tasks to their different ends.
func TestTask(t *testing.T) {
	t.Parallel()
	base, agentBase, work, startAgent := taskCluster(t)
	startAgent()
	s := subscribe(t, base, "", `,"checkpoint":true,`+capabilities)
	s.launch("ok", "echo hello; pwd")
	s.state("ok", "TASK_STARTING")
	s.state("ok", "TASK_RUNNING")
	if e := s.state("ok", "TASK_FINISHED"); e.Update.Status.Message != "Command exited with status 0" || e.Update.Status.Source != "SOURCE_EXECUTOR" {
		t.Error(e.raw)
	}
	out, _ := filepath.Glob(filepath.Join(work, "slaves/*/frameworks/*/executors/ok/runs/latest/stdout"))
	if len(out) != 1 {
		t.Fatal(out)
	}
	if data, _ := os.ReadFile(out[0]); !strings.Contains(string(data), "hello\n") || !strings.Contains(string(data), "\n"+work) {
		t.Errorf("stdout: %s", data)
	}
	file := request(t, http.MethodGet, agentBase+"/files/read?offset=0&path=/frameworks/"+s.id+"/executors/ok/runs/latest/stdout", nil, "")
	if !strings.Contains(file.body, "hello") {
		t.Error(file)
	}
	s.launch("bad", "exit 3")
	if e := s.state("bad", "TASK_FAILED"); e.Update.Status.Message != "Command exited with status 3" {
		t.Error(e.raw)
	}
	// A task that does not care about SIGTERM is killed after the grace period.
	s.launch("deaf", "trap '' TERM; while :; do sleep 0.1; done")
	s.state("deaf", "TASK_RUNNING")
	waitFor(t, "used resources", func() bool {
		return metric(base, "master/cpus_used") == 0.1 && metric(agentBase, "slave/executors_running") == 1
	})
	time.Sleep(200 * time.Millisecond) // the trap
	s.call(`"type":"KILL","kill":{"task_id":{"value":"deaf"},"kill_policy":{"grace_period":{"nanoseconds":300000000}}}`)
	s.state("deaf", "TASK_KILLING")
	if e := s.state("deaf", "TASK_KILLED"); e.Update.Status.Message != "Command terminated with signal Killed" {
		t.Error(e.raw)
	}
	waitFor(t, "executors to end", func() bool {
		return metric(agentBase, "slave/executors_terminated") == 3 && metric(agentBase, "slave/tasks_killed") == 1
	})
	s.launch("left", "sleep 1000")
	s.state("left", "TASK_RUNNING")
	s.call(`"type":"TEARDOWN"`)
	waitFor(t, "the stream to end", func() bool { s.mu.Lock(); defer s.mu.Unlock(); return s.ended })
	waitFor(t, "the last executor to end", func() bool { return metric(agentBase, "slave/executors_terminated") == 4 })
	if a := s.post(`"type":"REVIVE"`); a.status != http.StatusBadRequest || a.body != "Framework cannot be found" {
		t.Error(a)
	}
	a := tasksOf(t, base)
	for _, want := range []string{`"task_id":{"value":"left"}`, `"state":"TASK_KILLED"`, `"state":"TASK_FINISHED"`} {
		if !strings.Contains(a.body, want) {
			t.Errorf("no %s in %s", want, a.body)
		}
	}
}

// TestRecovery restarts an agent under a running task.
func TestRecovery(t *testing.T) {
	t.Parallel()
	base, agentBase, work, startAgent := taskCluster(t)
	p := startAgent()
	s := subscribe(t, base, "", `,"checkpoint":true,`+capabilities)
	without := subscribe(t, base, "", `,`+capabilities)
	s.launch("stays", "echo pid $$; while [ ! -e go ]; do sleep 0.05; done; exit 4")
	s.state("stays", "TASK_RUNNING")
	without.launch("goes", "sleep 1000")
	without.state("goes", "TASK_RUNNING")
	p.signal(syscall.SIGTERM)
	if got := p.status(5 * time.Second); got != 143 {
		t.Errorf("status %d", got)
	}
	if e := without.state("goes", "TASK_GONE"); e.Update.Status.Reason != "REASON_AGENT_DISCONNECTED" {
		t.Error(e.raw)
	}
	dirs, _ := filepath.Glob(filepath.Join(work, "slaves/*/frameworks/*/executors/stays/runs/latest"))
	if err := os.WriteFile(filepath.Join(dirs[0], "go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	// The task ends while the agent is away, and its executor waits to report that.
	again := time.Now()
	p = startAgent()
	p.says("Received re-registration message from executor 'stays'")
	if d := time.Since(again); d < 2*time.Second {
		t.Errorf("recovery took %v: executors have 2s to come back", d)
	}
	if e := s.state("stays", "TASK_FAILED"); e.Update.Status.Message != "Command exited with status 4" {
		t.Error(e.raw)
	}
	waitFor(t, "the executor to end", func() bool { return metric(agentBase, "slave/executors_terminated") >= 1 })
}

// TestExecutorLost kills an executor while its agent is away.
func TestExecutorLost(t *testing.T) {
	t.Parallel()
	base, _, work, startAgent := taskCluster(t)
	p := startAgent()
	s := subscribe(t, base, "", `,"checkpoint":true,`+capabilities)
	s.launch("a", "sleep 1000")
	s.state("a", "TASK_RUNNING")
	p.signal(syscall.SIGKILL)
	p.status(5 * time.Second)
	killExecutors(work)
	startAgent()
	if e := s.state("a", "TASK_FAILED"); e.Update.Status.Reason != "REASON_EXECUTOR_TERMINATED" {
		t.Error(e.raw)
	}
	// The lost executor was cleaned up, so the agent can run new tasks.
	s.launch("b", "sleep 1000")
	s.state("b", "TASK_RUNNING")
}

// TestUpdates are repeated until they are acknowledged, one at a time.
func TestUpdates(t *testing.T) {
	t.Parallel()
	base, _, _, startAgent := taskCluster(t)
	startAgent()
	s := subscribe(t, base, "", `,"checkpoint":true,"failover_timeout":60,`+capabilities)
	s.mu.Lock()
	s.noAcks = true
	s.mu.Unlock()
	s.launch("t", "true")
	first := s.state("t", "TASK_STARTING")
	s.none("unacknowledged, the next came", time.Second, func(e event) bool { return e.Type == "UPDATE" })
	// The scheduler reconnects, and gets the update again.
	s.body.Close()
	s = subscribe(t, base, s.id, `,"checkpoint":true,"failover_timeout":60,`+capabilities)
	s.mu.Lock()
	s.noAcks = true
	s.mu.Unlock()
	s.call(`"type":"RECONCILE","reconcile":{"tasks":[]}`)
	s.wait("reconciliation", func(e event) bool {
		return e.Update.Status.Reason == "REASON_RECONCILIATION" && e.Update.Status.UUID == ""
	})
	if e := s.state("t", "TASK_STARTING"); e.Update.Status.UUID != first.Update.Status.UUID {
		t.Errorf("%s is not the repetition of %s", e.raw, first.raw)
	} else if raw, err := base64.StdEncoding.DecodeString(e.Update.Status.UUID); err != nil || len(raw) != 16 {
		t.Error(e.raw)
	} else {
		s.acknowledge(e)
	}
	for _, state := range []string{"TASK_RUNNING", "TASK_FINISHED"} {
		s.acknowledge(s.state("t", state))
	}
	waitFor(t, "nothing to be running", func() bool { return metric(base, "master/cpus_used") == 0 })
}

// TestRefusals checks the answers to invalid calls.
func TestRefusals(t *testing.T) {
	t.Parallel()
	credentials := filepath.Join(t.TempDir(), "c")
	if err := os.WriteFile(credentials, []byte(`{"credentials":[{"principal":"p","secret":"s"},{"principal":"q","secret":"s"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	base, _, _ := standalone(t, "--credentials="+credentials, "--authenticate_http_frameworks", "--http_framework_authenticators=basic")
	url := base + "/api/v1/scheduler"
	auth := func(who string) http.Header {
		return http.Header{"Content-Type": {"application/json"}, "Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte(who))}}
	}
	for _, c := range []struct {
		header http.Header
		body   string
		status int
		text   string
	}{
		{http.Header{"Content-Type": {"application/json"}}, `{}`, 401, ""},
		{auth("p:wrong"), `{}`, 401, ""},
		{auth("p:s"), `{`, 400, "Failed to parse body into JSON"},
		{auth("p:s"), `{}`, 400, "Failed to validate scheduler::Call: Expecting 'type' to be present"},
		{auth("p:s"), `{"type":"SUBSCRIBE"}`, 400, "Expecting 'subscribe' to be present"},
		{auth("p:s"), `{"type":"SUBSCRIBE","subscribe":{"framework_info":{"user":"u","name":"n","id":{"value":"x"}}}}`, 400, "'framework_id' differs"},
		{auth("p:s"), `{"type":"SUBSCRIBE","subscribe":{"framework_info":{"user":"u","name":"n","principal":"q"}}}`, 400, "Authenticated principal 'p' does not match principal 'q'"},
		{auth("p:s"), `{"type":"REVIVE"}`, 400, "Expecting 'framework_id' to be present"},
		{auth("p:s"), `{"type":"REVIVE","framework_id":{"value":"x"}}`, 400, "Framework cannot be found"},
	} {
		a := request(t, http.MethodPost, url, c.header, c.body)
		if a.status != c.status || !strings.Contains(a.body, c.text) {
			t.Errorf("%s: %d %s", c.body, a.status, a.body)
		}
		if a.status == 401 && a.header.Get("WWW-Authenticate") != `Basic realm="mesos-master-scheduler"` {
			t.Error(a.header)
		}
	}
}
