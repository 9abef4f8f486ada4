package world

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/marathon"
	"github.com/clusterform/clusterform/acceptance/standin/metronome"
	tasks "github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/steps"
)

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
	return steps.HTTPFact{Status: w.Code, Body: w.Body.Bytes(), Taken: true}.Keeping()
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
		t.volume = VolumesDir + "/roles/" + volume
		t.m.put(t.volume+"/rows", regular(Rows))
	}
	env := map[string]string{}
	for _, v := range i.Command.Environment.Variables {
		env[v.Name] = v.Value
	}
	_, _ = fmt.Sscan(env["PORT_HTTP"], &t.port) // jobs have none
	useless := t.m.agent.useless
	if env["VERSION"] != Broken && t.port != 0 && !useless {
		t.answer, t.from = env["MARATHON_APP_ID"]+" "+env["VERSION"], time.Now().Add(s.w.At.Startup)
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

// testTask is the result of a task of clusterform's scheduler on a host.
func (m *machine) testTask(what string) error {
	if strings.Contains(what, "pre_deploy") {
		m.script(steps.Command{Script: "note pre_deploy"})
	}
	if m.agent.ID != nil {
		if a := m.w.mesos.agent(m.agent.ID.Value); a != nil && !a.connected && !a.recovered {
			return errors.New("the agent is disconnected, so nobody is offered it")
		}
	}
	if m.agent.useless || m.Files[BrokenCurl].Content != "" {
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
