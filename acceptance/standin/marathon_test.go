//go:build acceptance

package standin_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// marathons are two of them, on 127.0.0.1 and 127.0.0.2, with a master, an agent and
// a real ZooKeeper.
type marathons struct {
	t          *testing.T
	zk, master string
	port       int
	args       []string
	nodes      map[int]*process
}

func newMarathons(t *testing.T, args ...string) *marathons {
	port := freePort(t)
	zookeeper(t, port, t.TempDir())
	zk := fmt.Sprintf("zk://127.0.0.1:%d", port)
	master := freePort(t)
	base := startMaster(t, "1.12.0", master, "--zk="+zk+"/mesos", "--quorum=1", "--work_dir="+t.TempDir(), "--allocation_interval=100ms")
	agent, work := freePort(t), filepath.Join(t.TempDir(), "a")
	t.Cleanup(func() { killExecutors(work) })
	start(t, "mesos-agent", nil, append(agentArgs(work, agent, master), "--registration_backoff_factor=10ms")...)
	registered(t, "http://127.0.0.1:"+strconv.Itoa(agent))
	return &marathons{t: t, zk: zk, master: base, port: freePort(t), args: args, nodes: map[int]*process{}}
}

func (m *marathons) base(n int) string { return fmt.Sprintf("http://127.0.0.%d:%d", n, m.port) }

func (m *marathons) start(n int) {
	m.nodes[n] = startVersion(m.t, "1.10.26", "marathon", []string{"MARATHON_ZK=" + m.zk + "/marathon", "MARATHON_MASTER=" + m.zk + "/mesos"},
		append([]string{"--hostname", fmt.Sprintf("127.0.0.%d", n), "--http_address", fmt.Sprintf("127.0.0.%d", n), "--http_port", strconv.Itoa(m.port), "--zk_session_timeout", "4000"}, m.args...)...)
	waitFor(m.t, "Marathon to answer", func() bool {
		a, err := try(http.MethodGet, m.base(n)+"/ping", nil, "")
		return err == nil && a.body == "pong"
	})
}

// app is what the test looks at.
type app struct {
	ID          string
	Version     string
	Instances   int
	Running     int `json:"tasksRunning"`
	Healthy     int `json:"tasksHealthy"`
	Deployments []struct{ ID string }
	Tasks       []struct {
		ID, State, Version string
		Ports              []int
	}
	LastTaskFailure struct{ Message, State string }
}

func (m *marathons) app(n int, id string) (a app) {
	m.t.Helper()
	got, err := try(http.MethodGet, m.base(n)+"/v2/apps/"+id+"?embed=app.lastTaskFailure", nil, "")
	if err == nil && got.status == 200 {
		if err := json.Unmarshal([]byte(got.body), &struct{ App *app }{&a}); err != nil {
			m.t.Fatal(err)
		}
	}
	return a
}

func (m *marathons) call(method, path, body string, status int) answer {
	m.t.Helper()
	a := request(m.t, method, m.base(1)+path, http.Header{"Content-Type": {"application/json"}}, body)
	if a.status != status {
		m.t.Fatalf("%s %s: %d %s", method, path, a.status, a.body)
	}
	return a
}

// events reads the stream of the leader.
func (m *marathons) events(n int) <-chan string {
	req, _ := http.NewRequest(http.MethodGet, m.base(n)+"/v2/events", nil)
	req.Header.Set("Accept", "text/event-stream")
	resp, err := http.DefaultClient.Do(req)
	if err != nil || resp.StatusCode != 200 {
		m.t.Fatal(err, resp)
	}
	m.t.Cleanup(func() { resp.Body.Close() })
	out := make(chan string, 10000)
	go func() {
		defer close(out)
		for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				out <- data
			}
		}
	}()
	return out
}

// await reads events until one of a kind is there that holds text.
func await(t *testing.T, events <-chan string, kind, text string) string {
	t.Helper()
	late := time.After(30 * time.Second)
	for {
		select {
		case e, ok := <-events:
			if !ok {
				t.Fatal("the event stream has ended")
			}
			if strings.Contains(e, `"eventType":"`+kind+`"`) && strings.Contains(e, text) {
				return e
			}
		case <-late:
			t.Fatalf("no %s with %s", kind, text)
		}
	}
}

// TestMarathon deploys, scales and changes an app, makes it unhealthy, and kills the leader.
func TestMarathon(t *testing.T) {
	t.Parallel()
	m := newMarathons(t)
	m.start(1)
	m.start(2)
	events := m.events(1)
	deployment := func(a answer) string { return a.header.Get("Marathon-Deployment-Id") }

	// The app answers 500 after a request for /ill.
	const command = `python3 -c 'import http.server as h, os\nclass S(h.BaseHTTPRequestHandler):\n  ill = False\n  def do_GET(s):\n    S.ill = S.ill or s.path == \"/ill\"\n    s.send_response(500 if S.ill else 200)\n    s.end_headers()\nh.HTTPServer((\"127.0.0.1\", int(os.environ[\"PORT0\"])), S).serve_forever()'`
	id := deployment(m.call(http.MethodPost, "/v2/apps", `{"id":"/web","cmd":"`+command+`","cpus":0.1,"mem":32,
"healthChecks":[{"protocol":"HTTP","path":"/","intervalSeconds":1,"gracePeriodSeconds":20,"maxConsecutiveFailures":2}]}`, 201))
	await(t, events, "deployment_success", id)
	first := m.app(1, "/web")
	if first.Healthy != 1 || len(first.Deployments) != 0 || first.Tasks[0].State != "TASK_RUNNING" {
		t.Fatalf("%+v", first)
	}
	id = deployment(m.call(http.MethodPut, "/v2/apps//web", `{"instances":2}`, 200))
	await(t, events, "deployment_success", id)
	two := m.app(1, "/web")
	if two.Healthy != 2 || !slices.Contains(two.names(), first.Tasks[0].ID) {
		t.Fatalf("%+v", two)
	}
	id = deployment(m.call(http.MethodPut, "/v2/apps//web", `{"env":{"A":"1"}}`, 200))
	await(t, events, "deployment_success", id)
	changed := m.app(1, "/web")
	if changed.Healthy != 2 || changed.Tasks[0].Version != changed.Version || changed.Tasks[1].Version != changed.Version {
		t.Fatalf("%+v", changed)
	}

	// Marathon kills an unhealthy task, and its instance gets another one.
	ill := changed.Tasks[0]
	request(t, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/ill", ill.Ports[0]), nil, "")
	await(t, events, "unhealthy_instance_kill_event", ill.ID)
	instance, attempt, _ := strings.Cut(ill.ID, "._app.")
	n, _ := strconv.Atoi(attempt) // a number
	next := fmt.Sprintf("%s._app.%d", instance, n+1)
	await(t, events, "status_update_event", `"taskId":"`+next+`","taskStatus":"TASK_RUNNING"`)
	if now := m.app(1, "/web"); !strings.Contains(now.LastTaskFailure.Message, "health check failed") {
		t.Errorf("%+v", now.LastTaskFailure)
	}
	waitFor(t, "the new task to be healthy", func() bool { return m.app(1, "/web").Healthy == 2 })
	changed = m.app(1, "/web")

	// The leader is killed. The other one takes over with the same tasks.
	m.nodes[1].signal(syscall.SIGKILL)
	<-m.nodes[1].done
	if a := request(t, http.MethodGet, m.base(2)+"/v2/leader", nil, ""); a.status != 502 || !strings.Contains(a.body, "Connection to leader refused.") {
		t.Errorf("%d %s", a.status, a.body)
	}
	waitFor(t, "another leader", func() bool { return m.app(2, "/web").Healthy == 2 })
	if now, before := m.app(2, "/web").names(), changed.names(); !slices.Equal(now, before) {
		t.Errorf("tasks %v, want %v", now, before)
	}
	// The killed one comes back as a standby and forwards a change. The framework is the same.
	m.start(1)
	m.call(http.MethodPut, "/v2/apps//web", `{"instances":1}`, 200)
	waitFor(t, "one task to end", func() bool { a := m.app(2, "/web"); return len(a.Deployments) == 0 && a.Running == 1 })
	if a := m.app(2, "/web"); !slices.Contains(changed.names(), a.Tasks[0].ID) {
		t.Errorf("%+v", a)
	}
	m.call(http.MethodDelete, "/v2/leader", "", 200)
	if s := m.nodes[2].status(10 * time.Second); s != 103 {
		t.Errorf("the old leader ended with %d", s)
	}
	waitFor(t, "the first one to lead again", func() bool { return m.app(1, "/web").Running == 1 })
	id = deployment(m.call(http.MethodDelete, "/v2/apps//web", "", 200))
	waitFor(t, "the app to end", func() bool { return m.call(http.MethodGet, "/v2/deployments", "", 200).body == "[]" && id != "" })
	if a := request(t, http.MethodGet, m.master+"/frameworks", nil, ""); strings.Count(a.body, `"name":"marathon"`) != 1 {
		t.Error(a.body)
	}
	if a := tasksOf(t, m.master); !strings.Contains(a.body, `"tasks":[]`) {
		t.Error(a.body)
	}
}

func (a app) names() (out []string) {
	for _, t := range a.Tasks {
		out = append(out, t.ID)
	}
	slices.Sort(out)
	return out
}
