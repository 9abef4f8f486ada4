//go:build acceptance

package standin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// rig is a master and an agent on a stage, with the sources that most scenes look at.
type rig struct {
	*stage
	dir, work             string
	masterPort, agentPort int
	m, a                  *process
	master, agent         server

	masterMetrics, slaves, frameworks, summary, agentMetrics source
}

func newRig(s *stage) *rig {
	r := &rig{stage: s, dir: s.t.TempDir(), masterPort: freePort(s.t), agentPort: freePort(s.t)}
	r.work = filepath.Join(r.dir, "agent")
	r.master, r.agent = serverAt("master", r.masterPort), serverAt("agent", r.agentPort)
	r.masterMetrics, r.agentMetrics = r.master.get("/metrics/snapshot"), r.agent.get("/metrics/snapshot")
	r.slaves, r.summary = r.master.get("/slaves"), r.master.get("/state-summary")
	r.frameworks = r.master.v1("GET_FRAMEWORKS")
	return r
}

// runMaster starts a master. Later flags override earlier ones.
func (r *rig) runMaster(port int, args ...string) *process {
	r.t.Helper()
	return r.run("mesos-master", nil, dedupe(append([]string{"--ip=127.0.0.1", "--port=" + strconv.Itoa(port),
		"--hostname=127.0.0.1", fmt.Sprintf("--work_dir=%s/master-%d", r.dir, port), "--allocation_interval=100ms"},
		args...))...)
}

// startMaster replaces the master, and waits until it has read its registry.
func (r *rig) startMaster(args ...string) {
	r.t.Helper()
	stop(r.m)
	r.m = r.runMaster(r.masterPort, args...)
	r.m.says("agents from the registry")
}

// runAgent replaces the agent, once the master has noticed that the former one is gone.
func (r *rig) runAgent(args ...string) {
	r.t.Helper()
	r.stopAgent()
	r.a = r.run("mesos-agent", nil, dedupe(slices.Concat(agentArgs(r.work, r.agentPort, r.masterPort), []string{
		"--hostname=127.0.0.1", "--launcher_dir=" + r.launcherDir(), "--fetcher_cache_dir=" + r.dir + "/cache",
		"--registration_backoff_factor=100ms", r.executorPath("/usr/bin:/bin")}, args))...)
}

func (r *rig) executorPath(path string) string {
	return fmt.Sprintf(`--executor_environment_variables={"LD_LIBRARY_PATH":"%s/usr/lib","PATH":%q}`, r.root, path)
}

// startAgent is runAgent for an agent that registers.
func (r *rig) startAgent(args ...string) {
	r.t.Helper()
	r.runAgent(args...)
	r.a.says("egistered with master ")
}

func (r *rig) stopAgent() {
	r.t.Helper()
	stop(r.a)
	waitFor(r.t, "the master to miss the agent", func() bool { return r.value(r.slaves, "slaves.active") != "true" })
}

func stop(p *process) {
	if p != nil {
		p.signal(syscall.SIGTERM)
		p.status(patience())
	}
}

// operate sends a call about the agent, and returns the answer.
func (r *rig) operate(call string) source {
	r.t.Helper()
	body := fmt.Sprintf(`{"type":%q,%q:{"agent_id":{"value":%q}}}`, call, strings.ToLower(call), latest(r.t, r.work))
	return r.master.source(call, http.MethodPost, "/api/v1", body).once()
}

// tasks is what the master and the agent list of one task.
func (r *rig) tasks(name string) (atMaster, atAgent source) {
	id := `"task_id":{"value":"` + name + `"}`
	return r.master.v1("GET_TASKS").only(id), r.agent.v1("GET_TASKS").only(id)
}

// server is a program that answers HTTP.
type server struct{ name, url string }

func serverAt(name string, port int) server {
	return server{name, "http://127.0.0.1:" + strconv.Itoa(port)}
}

// as returns the server as a user sees it.
func (s server) as(user, password string) server {
	return server{s.name, strings.Replace(s.url, "//", "//"+user+":"+password+"@", 1)}
}

func (s server) source(name, method, path, body string) source {
	return source{s.name + " " + name, func() (facts, string) {
		header := http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json"}}
		a, err := try(method, s.url+path, header, body)
		if err != nil {
			return facts{"status": "no answer"}, ""
		}
		return facts{"status": strconv.Itoa(a.status)}, a.body
	}}
}

func (s server) get(path string) source {
	name, _, _ := strings.Cut(path, "?")
	return s.source("GET "+name, http.MethodGet, path, "")
}

func (s server) v1(call string) source {
	return s.source(call, http.MethodPost, "/api/v1", `{"type":"`+call+`"}`)
}

// send makes a request that changes something, and returns its answer.
func (s server) send(method, path, body string) source {
	return s.source(method+" "+path, method, path, body).once()
}

// once asks now, and returns a source that keeps the answer.
func (s source) once() source {
	own, body := s.ask()
	return source{s.name, func() (facts, string) { return own, body }}
}

// only leaves those elements in the lists of an answer of the v1 API that have a text.
func (s source) only(text string) source {
	return source{s.name, func() (facts, string) {
		own, body := s.ask()
		answer, _ := decoded(body).(map[string]any)
		lacks := func(element any) bool {
			data, _ := json.Marshal(element) // it was JSON
			return !strings.Contains(string(data), text)
		}
		for value := range maps.Values(answer) {
			lists, _ := value.(map[string]any)
			for name, list := range lists {
				lists[name] = slices.DeleteFunc(list.([]any), lacks)
			}
		}
		data, _ := json.Marshal(answer) // as above
		return own, string(data)
	}}
}

// Without its launcher, the real agent notices the end of a container during the launch or after it, by chance.
var (
	lostMessage = regexp.MustCompile(`Executor terminated|Failed to launch container: Container is being [\w ]+`)
	lostReason  = regexp.MustCompile(`REASON_(EXECUTOR_TERMINATED|CONTAINER_LAUNCH_FAILED)`)
)

// withoutLauncher names both ends of a task in place of the one that it had.
func (s source) withoutLauncher() source {
	return source{s.name, func() (facts, string) {
		own, body := s.ask()
		body = lostMessage.ReplaceAllString(body,
			"Executor terminated, or Failed to launch container: Container is being destroyed during PHASE")
		return own, lostReason.ReplaceAllString(body, "REASON_EXECUTOR_TERMINATED or REASON_CONTAINER_LAUNCH_FAILED")
	}}
}

// exit waits for the end of a process.
func exit(name string, p *process) source {
	p.t.Helper()
	own := facts{"exit": strconv.Itoa(p.status(patience()))}
	return source{name + " process", func() (facts, string) { return own, "" }}
}

// event is the newest event of a type since forget.
func (s *scheduler) event(kind string) source {
	return source{"scheduler " + kind, func() (facts, string) { return nil, s.newest(kind) }}
}

// catchUp waits until the scheduler has read all that the master has sent so far.
func (s *scheduler) catchUp() {
	s.t.Helper()
	s.call(`"type":"RECONCILE","reconcile":{"tasks":[{"task_id":{"value":"marker"}}]}`)
	s.wait("the marker", func(e event) bool { return e.Update.Status.TaskID.Value == "marker" })
}

func (s *scheduler) forget() {
	s.t.Helper()
	s.catchUp()
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.latest)
}

// place launches a task with these members on the next offer.
func (s *scheduler) place(task, members string) {
	s.t.Helper()
	s.catchUp() // with rescinded offers
	o := s.wait("an offer", func(e event) bool { return len(e.Offers.Offers) > 0 }).Offers.Offers[0]
	s.placeOn(o.ID.Value, o.AgentID.Value, task, members)
}

func (s *scheduler) placeOn(offer, agent, task, members string) {
	s.t.Helper()
	const scalar = `{"name":%q,"type":"SCALAR","scalar":{"value":%g}}`
	resources := fmt.Sprintf(scalar+","+scalar+","+scalar, "cpus", 0.5, "mem", 64.0, "disk", 16.0)
	info := fmt.Sprintf(`{"name":%q,"task_id":{"value":%[1]q},"agent_id":{"value":%q},"resources":[%s],%s}`,
		task, agent, resources, members)
	s.call(fmt.Sprintf(`"type":"ACCEPT","accept":{"offer_ids":[{"value":%q}],"filters":{"refuse_seconds":0},`+
		`"operations":[{"type":"LAUNCH","launch":{"task_infos":[%s]}}]}`, offer, info))
}

func shell(command string) string { return fmt.Sprintf(`"command":{"value":%q}`, command) }

// stubborn starts a task that outlasts a kill, and returns a function that ends it.
func (r *rig) stubborn(s *scheduler, task string) (end func()) {
	r.t.Helper()
	begun, over := filepath.Join(r.dir, task+"-begun"), filepath.Join(r.dir, task+"-over")
	s.place(task, shell(fmt.Sprintf("trap '' TERM; touch %s; until test -e %s; do sleep 0.1; done", begun, over))+
		`,"kill_policy":{"grace_period":{"nanoseconds":3600000000000}}`)
	s.state(task, "TASK_RUNNING")
	waitFor(r.t, task+" to begin", func() bool { found, _ := filepath.Glob(begun); return found != nil })
	return func() {
		r.t.Helper()
		write(r.t, over, "")
		s.state(task, "TASK_KILLED")
	}
}
