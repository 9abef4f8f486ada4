package scheduler

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/steps"
)

// memory is a Store.
type memory struct{ id string }

func (m *memory) Load(context.Context) (string, error)    { return m.id, nil }
func (m *memory) Save(_ context.Context, id string) error { m.id = id; return nil }

func within(t *testing.T, spec Spec) ([]Result, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	return Run(ctx, spec)
}

// well is a master that runs every task to a good end.
func well(_ int, c Call) []string {
	if c.Type == "SUBSCRIBE" {
		return []string{offer("S0", "S1", "S2")}
	}
	var out []string
	for _, t := range launches(c) {
		for _, state := range []string{"TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"} {
			out = append(out, update(t.ID.Value, t.Agent.Value, state, "Command exited with status 0"))
		}
	}
	return out
}

func TestRun(t *testing.T) {
	t.Parallel()
	m := newMaster(t, well)
	store := &memory{}
	results, err := within(t, Spec{API: m.api(), Principal: "p", Secret: secret.New("s"), Store: store,
		Task: Task{Command: "true", Image: "alpine"}, Agents: []Agent{{ID: "S0", Name: "a0", URL: m.URL}, {ID: "S2", Name: "a2"}}})
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range results {
		if !r.Passed() || r.Message != "Command exited with status 0" || r.Started <= 0 {
			t.Errorf("%d: %+v", i, r)
		}
	}
	if results[0].Report()["uid"] != "0" || results[0].Output != "cf:uid 0\nhi\n" {
		t.Errorf("%+v", results[0])
	}
	if store.id != "" {
		t.Errorf("%q is still kept", store.id)
	}
	sub := m.took("SUBSCRIBE")[0].Subscribe.Framework
	if sub.Principal != "p" || len(sub.Roles) != 1 || sub.Role != "" || len(sub.Capabilities) != 6 {
		t.Errorf("%+v", sub)
	}
	for _, h := range m.headers {
		if h.Get("Authorization") != "Basic cDpz" {
			t.Error(h)
		}
	}
	tasks := append(launches(m.took("ACCEPT")[0]), launches(m.took("ACCEPT")[1])...)
	for _, task := range tasks {
		cpus := task.Resources[0]
		if cpus.Scalar.Value != 0.1 || cpus.Reservations != nil || string(cpus.Allocation) != `{"role":"*"}` || task.Container.Mesos.Image.Docker.Name != "alpine" {
			t.Errorf("%+v", task)
		}
	}
	if d := m.took("DECLINE"); len(d) != 1 || d[0].Decline.Offers[0].Value != "O-S1" || d[0].Decline.Filters.Refuse < 60 {
		t.Errorf("%+v", d)
	}
	if n := len(m.took("ACKNOWLEDGE")); n != 6 {
		t.Errorf("%d acknowledgements of 6 updates", n)
	}
	if last := m.calls[len(m.calls)-1]; last.Type != "TEARDOWN" {
		t.Errorf("the last call is %s", last.Type)
	}
}

// TestFailures has tasks that fail, do not start, do not end, and agents that are
// not offered.
func TestFailures(t *testing.T) {
	t.Parallel()
	m := newMaster(t, func(_ int, c Call) []string {
		switch c.Type {
		case "SUBSCRIBE":
			return []string{offer("fails", "hangs")}
		case "KILL":
			return []string{update(c.Kill.Task.Value, c.Kill.Agent.Value, "TASK_KILLED", "Command terminated with signal Terminated")}
		}
		var out []string
		for _, t := range launches(c) {
			out = append(out, update(t.ID.Value, t.Agent.Value, "TASK_RUNNING", ""))
			if t.Agent.Value == "fails" {
				out = append(out, update(t.ID.Value, t.Agent.Value, "TASK_FAILED", "Command exited with status 3"))
			}
		}
		return out
	})
	limits := Limits{Offer: 2 * time.Second, Held: 3 * time.Second, Run: 300 * time.Millisecond}
	results, err := within(t, Spec{API: m.api(), Task: Task{Command: "x"}, Limits: limits, Agents: []Agent{{ID: "fails"}, {ID: "hangs", Name: "h"}, {ID: "missing", Name: "gone.example"},
		{ID: "busy"}, {ID: "idle"}, {ID: "held"}, {ID: "reserved"}}})
	if err != nil {
		t.Fatal(err)
	}
	if r := results[0]; r.State != "TASK_FAILED" || r.Err != nil || r.Passed() {
		t.Errorf("%+v", r)
	}
	var late *Late
	if r := results[1]; r.State != "TASK_KILLED" || !errors.As(r.Err, &late) || late.What != "the task to end on h" {
		t.Errorf("%+v", r)
	}
	if r := results[2]; r.State != "" || !errors.As(r.Err, &late) || !strings.Contains(late.Error(), "waited 2s for an offer of gone.example: the leading master doesn't have it connected") {
		t.Errorf("%+v", r)
	}
	// An agent that isn't offered because it is full reports that before the time limit.
	var full *Full
	if r := results[3]; !errors.As(r.Err, &full) || full.Error() != "tasks and reservations take 1000 of 1024 mem on busy, so there is no room for this one" {
		t.Errorf("%+v", r)
	}
	if r := results[4]; !errors.As(r.Err, &late) || !strings.Contains(late.Last, "offers it to nobody") {
		t.Errorf("%+v", r)
	}
	if r := results[5]; !errors.As(r.Err, &late) || late.Limit != limits.Held {
		t.Errorf("an offer that another framework holds: %+v", r)
	}
	if r := results[6]; !errors.As(r.Err, &full) || full.What != "cpus" {
		t.Errorf("an agent that is reserved for another role: %+v", r)
	}
}

// TestReconnect loses the connection at different points.
func TestReconnect(t *testing.T) {
	t.Parallel()
	task := ""
	m := newMaster(t, nil)
	m.on = func(n int, c Call) []string {
		switch c.Type {
		case "SUBSCRIBE":
			if c.Framework.Value == "" {
				return []string{offer("S0")}
			}
			if c.Framework.Value != frameworkID || c.Subscribe.Framework.ID.Value != frameworkID {
				t.Errorf("%+v", c)
			}
		case "ACCEPT":
			task = c.Accept.Operations[0].Launch.Tasks[0].ID.Value
			return []string{update(task, "S0", "TASK_RUNNING", ""), ""} // and the stream ends
		case "RECONCILE":
			return []string{`{"type":"UPDATE","update":{"status":{"task_id":{"value":"` + task + `"},"state":"TASK_RUNNING","message":"Reconciliation: Latest task state","source":"SOURCE_MASTER","reason":"REASON_RECONCILIATION","agent_id":{"value":"S0"},"timestamp":1.5}}}`,
				update(task, "S0", "TASK_FINISHED", "Command exited with status 0")}
		}
		return nil
	}
	results, err := within(t, Spec{API: m.api(), Agents: []Agent{{ID: "S0"}}})
	if err != nil || !results[0].Passed() {
		t.Errorf("%v %+v", err, results)
	}
	if n := len(m.took("RECONCILE")); n != 1 {
		t.Errorf("reconciled %d times", n)
	}
}

// TestLostLaunch has a launch that the master never saw: the answer to the
// reconciliation is that the task is unknown, and it is launched again.
func TestLostLaunch(t *testing.T) {
	t.Parallel()
	first := true
	m := newMaster(t, nil)
	m.on = func(_ int, c Call) []string {
		switch c.Type {
		case "SUBSCRIBE", "REVIVE":
			return []string{offer("S0")}
		case "ACCEPT":
			if t := launches(c)[0]; !first {
				return []string{update(t.ID.Value, "S0", "TASK_RUNNING", ""), update(t.ID.Value, "S0", "TASK_FINISHED", "")}
			}
			first = false
			return []string{`{"type":"UPDATE","update":{"status":{"task_id":{"value":"` + launches(c)[0].ID.Value + `"},"state":"TASK_DROPPED","message":"Task launched with invalid offers: Offer O-S0 is no longer valid","source":"SOURCE_MASTER","reason":"REASON_INVALID_OFFERS","agent_id":{"value":"S0"},"timestamp":1.5}}}`}
		}
		return nil
	}
	results, err := within(t, Spec{API: m.api(), Agents: []Agent{{ID: "S0"}}})
	if err != nil || !results[0].Passed() {
		t.Errorf("%v %+v", err, results)
	}
}

// TestRedirects: followers redirect to a leader under another name, and a run waits for a leader.
func TestRedirects(t *testing.T) {
	t.Parallel()
	leader := newMaster(t, well)
	asked := 0
	follower := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked++; r.URL.Path == "/version" || asked < 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, "No leader elected")
			return
		}
		w.Header().Set("Location", "//m2.example:5050/master/api/v1/scheduler")
		w.WriteHeader(http.StatusTemporaryRedirect)
	}))
	defer follower.Close()
	leader.before = func(w http.ResponseWriter, _ *http.Request, c Call) bool {
		if c.Type == "SUBSCRIBE" && len(leader.took("SUBSCRIBE")) < 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, "Master has not finished recovery")
			return true
		}
		return false
	}
	api := steps.API{Servers: []steps.Server{{URL: follower.URL}, {URL: leader.URL, Names: []string{"m2.example:5050"}}}}
	results, err := within(t, Spec{API: api, Agents: []Agent{{ID: "S1"}}})
	if err != nil || !results[0].Passed() {
		t.Errorf("%v %+v", err, results)
	}
	api.Servers = api.Servers[:1]
	_, err = within(t, Spec{API: api, Agents: []Agent{{ID: "S1"}}, Limits: Limits{Subscribe: 300 * time.Millisecond}})
	if late := (*Late)(nil); !errors.As(err, &late) {
		t.Error(err)
	}
}

// TestRefused: errors that waiting can't fix end the run at once.
func TestRefused(t *testing.T) {
	t.Parallel()
	m := newMaster(t, well)
	m.before = func(w http.ResponseWriter, _ *http.Request, _ Call) bool {
		w.Header().Set("WWW-Authenticate", `Basic realm="mesos-master-scheduler"`)
		w.WriteHeader(http.StatusUnauthorized)
		return true
	}
	results, err := within(t, Spec{API: m.api(), Agents: []Agent{{ID: "S0"}}})
	var a *Answer
	if !errors.As(err, &a) || a.Status != 401 || results[0].Err == nil {
		t.Errorf("%v %+v", err, results)
	}
	m = newMaster(t, func(int, Call) []string {
		return []string{`{"type":"ERROR","error":{"message":"Not authorized to use roles '{ x }'"}}`, ""}
	})
	_, err = within(t, Spec{API: m.api(), Agents: []Agent{{ID: "S0"}}, Limits: Limits{Offer: time.Second}})
	if refused := (*Refused)(nil); !errors.As(err, &refused) {
		t.Error(err)
	}
}

// Masters may reject frameworks that run as root, whichever user their tasks have.
func TestUserOfFramework(t *testing.T) {
	for _, c := range []struct {
		spec Spec
		want string
	}{{Spec{}, "root"}, {Spec{Task: Task{User: "nobody"}}, "nobody"}, {Spec{User: "ops", Task: Task{User: "nobody"}}, "ops"}} {
		if f, err := c.spec.framework("1.11.0"); err != nil || f.User != c.want {
			t.Errorf("%+v: %q %v", c.spec, f.User, err)
		}
	}
}

// TestInterrupted: a run cleans up after an interrupted one, and leaves nothing behind when it is
// cancelled itself.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	m := newMaster(t, nil)
	ctx, cancel := context.WithCancelCause(context.Background())
	why := errors.New("interrupted")
	m.on = func(_ int, c Call) []string {
		if c.Type == "ACCEPT" {
			cancel(why)
		}
		if c.Type == "SUBSCRIBE" && c.Framework.Value == "" {
			return []string{offer("S0")}
		}
		return nil
	}
	store := &memory{id: "old"}
	results, err := Run(ctx, Spec{API: m.api(), Store: store, Agents: []Agent{{ID: "S0"}}})
	if !errors.Is(err, why) || !errors.Is(results[0].Err, why) || store.id != "" {
		t.Errorf("%v %+v %q", err, results, store.id)
	}
	subs, ends := m.took("SUBSCRIBE"), m.took("TEARDOWN")
	if len(subs) != 2 || subs[0].Framework.Value != "old" || subs[1].Framework.Value != "" || len(ends) != 2 {
		t.Errorf("%+v %+v", subs, ends)
	}
}

func TestRecords(t *testing.T) {
	for _, c := range []struct {
		in   string
		n    int
		last error
	}{
		{"", 0, io.EOF},
		{"2\n{}3\nabc", 2, io.EOF},
		{"2\n{}\n3\nabc\n", 2, io.EOF},
		{"2\n{", 0, io.ErrUnexpectedEOF},
		{"12", 0, io.ErrUnexpectedEOF},
	} {
		r := newRecords(strings.NewReader(c.in))
		n := 0
		var err error
		for {
			if _, err = r.next(); err != nil {
				break
			}
			n++
		}
		if n != c.n || err != c.last {
			t.Errorf("%q: %d records, %v", c.in, n, err)
		}
	}
	for _, bad := range []string{"x\n", "-1\n", "99999999999999999999\n"} {
		if _, err := newRecords(strings.NewReader(bad)).next(); err == nil || err == io.EOF {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

// TestChoose takes unreserved resources first, and whole thousandths.
func TestChoose(t *testing.T) {
	list := []message.Resource{
		{Name: "cpus", Scalar: &message.Scalar{Value: 1}, Role: "prod"}, {Name: "cpus", Scalar: &message.Scalar{Value: 0.25}, Role: "*"}, {Name: "cpus", Scalar: &message.Scalar{Value: 8}, Revocable: []byte("{}")},
		{Name: "mem", Scalar: &message.Scalar{Value: 100}, Role: "*"}, {Name: "disk", Scalar: &message.Scalar{Value: 10}, Disk: &message.Disk{}},
	}
	got, _, lacks := Task{CPUs: 0.3, Mem: 64}.choose(list)
	if lacks != "" || len(got) != 3 || got[0].Scalar.Value != 0.25 || got[0].Role != "*" || got[1].Scalar.Value != 0.05 || got[1].Role != "prod" {
		t.Errorf("%+v %q", got, lacks)
	}
	if _, _, lacks := (Task{CPUs: 2, Disk: 1}).choose(list); lacks != "cpus 1.25 of 2, disk 0 of 1" {
		t.Errorf("%q", lacks)
	}
}

// A capability goes to the masters that know it, and to no earlier ones.
func TestCapabilities(t *testing.T) {
	for release, want := range map[string]string{"0.28.0": "TASK_KILLING_STATE", "1.3.2": "MULTI_ROLE", "1.4.0": "REGION_AWARE"} {
		f, err := Spec{}.framework(release)
		if err != nil || f.Capabilities[len(f.Capabilities)-1].Type != want {
			t.Errorf("%s: %+v, %v; want %s last", release, f.Capabilities, err, want)
		}
	}
}

// TestProbe runs the probe here.
func TestProbe(t *testing.T) {
	s := httptest.NewServer(nil)
	defer s.Close()
	open := strings.TrimPrefix(s.URL, "http://")
	out, err := exec.Command("sh", "-c", Probe(open, "127.0.0.1:1")).Output()
	if err != nil {
		t.Fatal(err)
	}
	r := Result{Output: string(out)}.Report()
	for _, k := range []string{"hostname", "uid", "cpus", "root", "cgroup", "memory_limit", "cpu_quota", "cpu_shares", "pids_limit"} {
		if r[k] == "" {
			t.Errorf("no %s in %s", k, out)
		}
	}
	if r["net:"+open] != "open" || r["net:127.0.0.1:1"] != "closed" {
		t.Errorf("%s", out)
	}
}

func TestComplaint(t *testing.T) {
	const cause = "Failed to execute 'sh': No such file or directory"
	const log = "I0102 02:53:23.7 1430 exec.cpp:164] Version: 1.11.0\n"
	for stderr, want := range map[string]string{
		log + cause + "\nW20270102 02:53:24.1 process.cpp:1] Gone\n":                        cause,
		cause + "\n*** Aborted at 1798858403\nPC: @ 0x7f (unknown)\n    @     0x7f abort\n": cause,
		log: "",
	} {
		if got := complaint(stderr); got != want {
			t.Errorf("%q: %q", stderr, got)
		}
	}
}

// Tasks share an offer. One that doesn't fit takes the next.
func TestSeveralTasks(t *testing.T) {
	t.Parallel()
	m := newMaster(t, func(n int, c Call) []string {
		if len(launches(c)) == 2 {
			return append(well(n, c), offer("S0"))
		}
		return well(n, c)
	})
	task := Task{Command: "true", Mem: 400}
	results, err := within(t, Spec{API: m.api(), Task: task, More: []Task{task, task}, Agents: []Agent{{ID: "S0"}}})
	if err != nil || len(results) != 3 || !results[2].Passed() || len(m.took("ACCEPT")) != 2 {
		t.Errorf("%v: %+v", err, results)
	}
}

func TestComplaintOfDocker(t *testing.T) {
	const cause = "docker: Error response from daemon: failed to initialize logging driver."
	if got := complaint(cause + "\n" + `level=error msg="error waiting for container: context canceled"`); got != cause {
		t.Error(got)
	}
}

func TestOneTaskAmongAgents(t *testing.T) {
	t.Parallel()
	m := newMaster(t, well)
	results, err := within(t, Spec{API: m.api(), Limits: Limits{Output: time.Millisecond},
		Task:  Task{Args: []string{"migrate", "up"}, Env: map[string]string{"A": "b"}},
		Among: func(o Offer) bool { return o.Agent.Value != "S0" && o.Attributes[0].Text.Value == "r1" }})
	if status, ended := results[0].Status(); err != nil || status != 0 || !ended || results[0].Agent.ID != "S1" {
		t.Fatalf("%v: %+v", err, results)
	}
	accepted := m.took("ACCEPT")
	c := launches(accepted[0])[0].Command
	if len(accepted) != 1 || c.Shell || c.Value != "migrate" || len(c.Arguments) != 2 ||
		c.Environment.Variables[0] != (Variable{"A", "b"}) {
		t.Errorf("%d launches, the first with %+v", len(accepted), c)
	}
}

func TestStatusIsOnlyThatOfTheCommand(t *testing.T) {
	for want, r := range map[string]Result{
		"3 true":  {State: "TASK_FAILED", Started: time.Second, Message: "Container exited with status 3"},
		"0 false": {State: "TASK_FAILED", Message: "Failed to fetch all URIs: exited with status 1"},
	} {
		if got := fmt.Sprintln(r.Status()); got != want+"\n" {
			t.Errorf("%s: got %s", r.Message, got)
		}
	}
}
