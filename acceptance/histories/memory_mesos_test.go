package histories

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/marathon"
	"github.com/clusterform/clusterform/acceptance/standin/metronome"
	tasks "github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// mesos is one master with its agents, frameworks and tasks. Its answers are in
// memory_answers_test.go.
type mesos struct {
	w          *memory
	registry   []*admitted
	frameworks map[string]*scheduler // by host and service
	tasks      []*launched
	ids, ports int             // how many were given out
	endedAt    map[info.ID]int // numbers the tasks in the order of their ends
	offering   bool
	schedule   string // the maintenance schedule, as it was posted
}

// admitted is an agent as the master knows it.
type admitted struct {
	info.Agent
	m                      *machine
	connected, deactivated bool
	drains                 bool
	recovered              bool // it hasn't registered with this master yet
	unreachable            bool
}

// agent is what the process on a host knows.
type agent struct {
	info.Agent
	rebooted bool
	useless  bool // its tasks fail at their start
}

type scheduler struct {
	*marathon.Simulated // nil while it doesn't run
	id, name, role      string
	stored              map[string]string
	connected           bool
	wants               bool // offers
}

type launched struct {
	*tasks.Task
	by     *scheduler
	m      *machine
	port   int
	answer string
	from   time.Time // when it begins to answer; zero for never
	doomed bool      // a kill waits for its agent
	untold bool      // its framework doesn't know its state yet
	volume string    // its directory, if it has a persistent volume
}

func (t *launched) active() bool { return !tasks.Terminal(t.State) }

func (t *launched) serves() bool { return !t.from.IsZero() && !time.Now().Before(t.from) }

func newMesos(w *memory) mesos {
	return mesos{w: w, frameworks: map[string]*scheduler{}, endedAt: map[info.ID]int{}, schedule: "{}"}
}

func (s *mesos) master() *machine { return s.w.machines["m1"] }

func (s *mesos) agent(id string) *admitted {
	for _, a := range s.registry {
		if a.ID.Value == id {
			return a
		}
	}
	return nil
}

func (s *mesos) scheduled(a *admitted) bool {
	return strings.Contains(s.schedule, `"`+a.m.address()+`"`)
}

func (s *mesos) answers() (out []string) {
	for _, t := range s.tasks {
		if t.serves() {
			out = append(out, t.answer)
		}
	}
	return out
}

func (s *mesos) answerAt(m *machine, port int) string {
	for _, t := range s.tasks {
		if t.m == m && t.port == port && t.serves() {
			return t.answer
		}
	}
	return ""
}

// whileRuns calls a function after some time, unless the process of a service has ended.
func (s *mesos) whileRuns(m *machine, service string, d time.Duration, f func()) {
	pid := m.processes[service].pid
	s.w.later(d, func() {
		if pid != "" && m.processes[service].pid == pid {
			f()
		}
	})
}

func (s *mesos) started(m *machine, service string) {
	switch service {
	case "mesos-slave":
		s.startAgent(m)
	case "marathon", "metronome":
		if s.frameworks[m.name+" "+service] == nil {
			s.ids++
			s.frameworks[m.name+" "+service] = &scheduler{id: fmt.Sprint("F", s.ids), stored: map[string]string{}}
		}
		s.whileRuns(m, service, 5*time.Second, func() { s.startFramework(m, service) })
	case "mesos-master":
		for _, name := range agents {
			s.whileRuns(s.w.machines[name], "mesos-slave", time.Second, func() { s.register(s.w.machines[name]) })
		}
	}
}

func (s *mesos) stopped(m *machine, service string) {
	switch service {
	case "mesos-slave":
		for _, a := range s.registry {
			if a.m == m && a.connected {
				a.connected = false
				s.giveUp(a)
			}
		}
	case "marathon", "metronome":
		s.frameworks[m.name+" "+service].stop()
	case "mesos-master":
		for _, a := range s.registry {
			a.connected, a.recovered = false, true
		}
		fallthrough
	case "zookeeper": // frameworks exit when they lose either
		for _, name := range slices.Sorted(maps.Keys(s.frameworks)) {
			if host, service, _ := strings.Cut(name, " "); s.frameworks[name].Simulated != nil {
				s.w.machines[host].exit(service)
			}
		}
	}
}

// giveUp marks an agent unreachable unless it comes back in time.
func (s *mesos) giveUp(a *admitted) {
	starts := a.m.started["mesos-slave"]
	s.w.later(75*time.Second, func() {
		if a.connected || !a.m.started["mesos-slave"].Equal(starts) && a.m.agent.ID == a.ID {
			return
		}
		a.unreachable = true
		for _, t := range s.tasks {
			if t.Agent == *a.ID && (t.active() || t.untold) && t.by.connected {
				s.tell(t.by, update(tasks.Status{Task: t.ID, State: tasks.Unreachable}))
				t.untold = true
			}
		}
	})
}

const (
	latest   = "/var/lib/mesos/meta/slaves/latest"
	metadata = latest + "/slave.info" // hosts in memory don't follow links
)

// startAgent lets an agent exit if a flag is broken, or if it differs from the one that registered.
func (s *mesos) startAgent(m *machine) {
	flags := map[string]string{}
	for _, arg := range m.processes["mesos-slave"].args {
		name, value, _ := strings.Cut(arg[2:], "=")
		flags[name] = value
	}
	resources, bad := info.ParseResources(flags["resources"], "*")
	attributes, worse := info.ParseAttributes(flags["attributes"])
	now := info.Agent{Hostname: flags["hostname"], Port: 5051, Resources: resources, Attributes: attributes}
	m.agent.Agent, m.agent.useless = now, flags[uselessFlag] == brokenValue
	fails := bad != nil || worse != nil || flags[brokenFlag] == brokenValue || flags["master"] == ""
	if old, err := info.ReadMetadata([]byte(m.Files[metadata].Content)); err == nil && m.Files[latest].Target != "" {
		if now.ID = old.ID; info.Compatible("equal", old, now) == nil {
			m.agent.Agent = now
		} else if !m.agent.rebooted {
			fails = true
		}
	}
	if fails {
		m.exit("mesos-slave")
		return
	}
	m.agent.rebooted = false
	s.whileRuns(m, "mesos-slave", time.Second, func() { s.register(m) })
}

func (s *mesos) register(m *machine) {
	if !s.master().runs("mesos-master") {
		return
	}
	if m.agent.ID == nil {
		s.ids++
		m.agent.ID = &info.ID{Value: fmt.Sprint("S", s.ids)}
		dir := path.Join(path.Dir(latest), m.agent.ID.Value)
		m.put(latest, conformance.Node{Kind: steps.Symlink, Target: dir})
		m.put(metadata, regular(string(m.agent.Metadata())))
	}
	a := s.agent(m.agent.ID.Value)
	if a == nil {
		a = &admitted{m: m}
		s.registry = append(s.registry, a)
	}
	a.Agent, a.connected, a.recovered, a.unreachable = m.agent.Agent, true, false, false
	for _, t := range s.tasks {
		if t.Agent == *a.ID && (t.doomed || a.drains) {
			s.kill(t)
		}
	}
	s.report()
}

// shutDown ends an agent with its tasks, and makes the master forget it.
func (s *mesos) shutDown(m *machine) {
	if !m.runs("mesos-slave") {
		return
	}
	s.endTasks(m, tasks.Lost)
	s.registry = slices.DeleteFunc(s.registry, func(a *admitted) bool { return a.m == m && a.connected })
	m.exit("mesos-slave")
}

func (s *mesos) reboot(m *machine) {
	m.agent.rebooted = true
	s.endTasks(m, tasks.Gone)
}

func (s *mesos) endTasks(m *machine, state string) {
	for _, t := range s.tasks {
		if t.m == m && t.active() {
			s.silence(t)
			s.change(t, state)
		}
	}
}

func (s *mesos) silence(t *launched) {
	t.from = time.Time{}
	if s.w.watcher != nil {
		s.w.watcher(s.answers())
	}
}

func (s *mesos) kill(t *launched) {
	if a := s.agent(t.Agent.Value); a == nil || !a.connected {
		t.doomed = true
	} else if t.active() {
		s.silence(t)
		s.w.later(time.Second, func() { s.change(t, tasks.Killed) })
	}
}

func (s *mesos) change(t *launched, state string) {
	if t.active() {
		t.Add(tasks.Status{Task: t.ID, State: state, Timestamp: tasks.Now()})
		if t.untold = true; !t.active() {
			s.endedAt[t.ID] = len(s.endedAt)
		}
		s.report()
	}
}

// report tells frameworks of their tasks, as far as they and the agents are connected.
func (s *mesos) report() {
	for _, t := range s.tasks {
		if !t.untold || !t.by.connected {
			continue
		}
		if a := s.agent(t.Agent.Value); a == nil || a.connected {
			t.untold = false
			s.tell(t.by, update(tasks.Status{Task: t.ID, State: t.State}))
		}
	}
	s.offerSoon()
}

type object = map[string]any

func encode(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return text
}

func update(status tasks.Status) object {
	return object{"type": "UPDATE", "update": object{"status": status}}
}

func (s *mesos) startFramework(m *machine, service string) {
	if !s.master().runs("zookeeper") || !s.master().runs("mesos-master") {
		s.whileRuns(m, service, time.Second, func() { s.startFramework(m, service) })
		return
	}
	f := s.frameworks[m.name+" "+service]
	in := marathon.Surroundings{Stored: f.stored, Serves: func(host string, port int) bool {
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		at, _ := s.w.listener(nil, host)
		return s.answerAt(at, port) != ""
	}}
	for name, value := range m.variables("/etc/default/"+service, "/etc/"+service+"/secrets") {
		in.Environ = append(in.Environ, name+"="+value)
	}
	var started marathon.Simulated
	var err error
	if service == "marathon" {
		started, err = marathon.Simulate(daemon.Build{Version: "1.10.26"}, nil, in, nil)
	} else {
		started, err = metronome.Simulate("0.6.48", in)
	}
	if err != nil {
		m.exit(service)
		return
	}
	f.Simulated, f.name, f.role, f.connected = &started, started.Name(), started.Role(), true
	calls := started.Subscribe("http://"+s.master().address()+":5050", f.id)
	go func() {
		for c := range calls {
			s.w.mu.Lock()
			if f.Simulated == &started {
				s.call(f, c)
			}
			s.w.mu.Unlock()
		}
	}()
	s.report()
}

func (f *scheduler) stop() {
	if f.Simulated != nil {
		f.Stop()
	}
	f.Simulated, f.connected = nil, false
}

func (f *scheduler) ask(q steps.HTTP) steps.HTTPFact {
	if f.Simulated == nil {
		return refused
	}
	r, err := http.NewRequest(cmp.Or(q.Method, http.MethodGet), q.URL, strings.NewReader(q.Body))
	if err != nil {
		return steps.HTTPFact{Error: err.Error()}
	}
	r.Header.Set("Authorization", q.Authorization.Reveal())
	w := httptest.NewRecorder()
	f.ServeHTTP(w, r)
	return steps.HTTPFact{Status: w.Code, Body: w.Body.Bytes(), Taken: true}
}

func (s *mesos) tell(f *scheduler, event object) {
	for _, c := range f.Tell(encode(event)) {
		s.call(f, c)
	}
}

func (s *mesos) call(f *scheduler, text []byte) {
	var c struct {
		Type   string
		Accept struct {
			Operations []struct {
				Launch struct {
					Tasks []tasks.Info `json:"task_infos"`
				}
			}
		}
		Kill struct {
			Task   info.ID          `json:"task_id"`
			Policy tasks.KillPolicy `json:"kill_policy"`
		}
	}
	if err := json.Unmarshal(text, &c); err != nil {
		panic(err)
	}
	switch c.Type {
	case "REVIVE":
		f.wants = true
		s.offerSoon()
	case "ACCEPT":
		for _, i := range c.Accept.Operations[0].Launch.Tasks {
			s.launch(f, i)
		}
	case "KILL":
		for _, t := range s.tasks {
			if t.ID == c.Kill.Task {
				s.kill(t)
				if c.Kill.Policy.DestroyVolumes && t.volume != "" {
					t.m.remove(t.volume)
				}
			}
		}
	}
}

func (s *mesos) launch(f *scheduler, i tasks.Info) {
	t := &launched{Task: tasks.New(f.id, i), by: f, m: s.agent(i.Agent.Value).m}
	for _, volume := range i.Volumes {
		t.volume = volumesDir + "/roles/" + volume
		t.m.put(t.volume+"/rows", regular(rows))
	}
	env := map[string]string{}
	for _, v := range i.Command.Environment.Variables {
		env[v.Name] = v.Value
	}
	_, _ = fmt.Sscan(env["PORT_HTTP"], &t.port) // jobs have none
	useless := t.m.agent.useless
	if env["VERSION"] != broken && t.port != 0 && !useless {
		t.answer, t.from = env["MARATHON_APP_ID"]+" "+env["VERSION"], time.Now().Add(s.w.at.startup)
	}
	// A Marathon that is restored twice gives out the same ids again. Here, the newer task replaces the older one.
	s.tasks = slices.DeleteFunc(s.tasks, func(o *launched) bool { return o.ID == t.ID })
	holds := func(o *launched) bool { return o.m == t.m && o.port == t.port && o.active() }
	taken := slices.ContainsFunc(s.tasks, holds)
	s.tasks = append(s.tasks, t)
	s.w.later(500*time.Millisecond, func() {
		if s.change(t, tasks.Running); useless {
			s.change(t, tasks.Failed)
		} else if t.port == 0 {
			s.change(t, tasks.Finished)
		} else if taken { // by a task that the master has forgotten
			t.from = time.Time{}
			s.change(t, tasks.Failed)
		}
	})
}

// testTask is the result of a test task on a host.
func (m *machine) testTask() error {
	if m.agent.useless || m.Files[brokenCurl].Content != "" {
		return errors.New("the task ended with TASK_FAILED")
	}
	return nil
}

func (s *mesos) offerSoon() {
	if s.offering {
		return
	}
	s.offering = true
	s.w.later(200*time.Millisecond, func() {
		s.offering = false
		for _, name := range slices.Sorted(maps.Keys(s.frameworks)) {
			if f := s.frameworks[name]; f.connected && f.wants {
				// Fixed ports come last, so that no app which takes any port gets one of them.
				for _, port := range []int{0, 31080, 31081} {
					for s.offer(f, port) {
					}
				}
			}
		}
	})
}

// mostOffers keeps a framework's answers within its queue, which nobody reads meanwhile.
const mostOffers = 16

// offer offers agents once, with a fixed port or with 0 an unused one. It reports whether the
// framework launched something.
func (s *mesos) offer(f *scheduler, fixed int) bool {
	var offers []object
	for n := range min(len(s.registry), mostOffers) {
		a := s.registry[(n+len(s.tasks))%len(s.registry)]
		holds := func(t *launched) bool { return t.Agent == *a.ID && t.port == fixed && t.active() }
		if !a.connected || a.deactivated || fixed != 0 && slices.ContainsFunc(s.tasks, holds) {
			continue
		}
		s.ports++
		port := cmp.Or(fixed, 10000+s.ports%20000)
		resources, _ := info.ParseResources(fmt.Sprintf("cpus:1;mem:512;disk:512;ports:[%d-%[1]d]", port), "*")
		offer := object{"agent_id": a.ID, "hostname": a.Hostname, "resources": resources,
			"attributes": a.Attributes, "allocation_info": object{"role": f.role}}
		if s.scheduled(a) {
			offer["unavailability"] = object{"start": object{"nanoseconds": 1}}
		}
		offers = append(offers, offer)
	}
	before := len(s.tasks)
	for _, c := range f.Tell(encode(object{"type": "OFFERS", "offers": object{"offers": offers}})) {
		s.call(f, c)
		// A framework that waits for nothing declines for longer.
		f.wants = f.wants && !strings.Contains(string(c), `"refuse_seconds":120`)
	}
	return f.wants && len(s.tasks) > before
}
