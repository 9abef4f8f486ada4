package world

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/marathon"
	tasks "github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// mesos is one master with its agents, frameworks and tasks. Its answers are in answers.go.
type mesos struct {
	w          *Memory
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
	m                        *machine
	connected, deactivated   bool
	drains                   bool
	recovered                bool // it hasn't registered with this master yet
	unreachable              bool
	registered, reregistered info.Number // with this master, in seconds since 1970
}

// agent is what the process on a host knows.
type agent struct {
	info.Agent
	rebooted  bool
	useless   bool // its tasks fail at their start
	elsewhere bool // it advertises an address at which it doesn't listen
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

func (t *launched) serves() bool {
	hang, exists := t.m.Files[Hang]
	hangs := exists && hang.ModTime.Before(t.from)
	return !t.from.IsZero() && !time.Now().Before(t.from) && !hangs
}

func newMesos(w *Memory) mesos {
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
	pid := m.processes[service].PID
	s.w.later(d, func() {
		if pid != "" && m.processes[service].PID == pid {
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
		for _, name := range slices.Sorted(maps.Keys(s.w.machines)) {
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
	for _, arg := range m.processes["mesos-slave"].Args {
		name, value, _ := strings.Cut(arg[2:], "=")
		flags[name] = value
	}
	resources, bad := info.ParseResources(flags["resources"], "*")
	attributes, worse := info.ParseAttributes(flags["attributes"])
	now := info.Agent{Hostname: flags["hostname"], Port: 5051, Resources: resources, Attributes: attributes}
	if port, err := strconv.Atoi(flags["advertise_port"]); err == nil {
		now.Port = port
	}
	m.agent.elsewhere = now.Port != 5051 || cmp.Or(flags["advertise_ip"], m.address()) != m.address()
	m.agent.Agent, m.agent.useless = now, flags[UselessFlag] == BrokenValue
	fails := bad != nil || worse != nil || flags[BrokenFlag] == BrokenValue || flags["master"] == ""
	if dir := flags["systemd_runtime_directory"]; dir != "" && m.Files[dir].Kind != steps.Dir {
		fails = true
	}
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
	again := func() { s.whileRuns(m, "mesos-slave", time.Second, func() { s.register(m) }) }
	if m.agent.elsewhere || s.master().drops(m, 5050) {
		again()
		return
	}
	if m.agent.ID == nil {
		s.forget(m)
		s.ids++
		m.agent.ID = &info.ID{Value: fmt.Sprint("S", s.ids)}
		dir := path.Join(path.Dir(latest), m.agent.ID.Value)
		m.put(latest, conformance.Node{Kind: steps.Symlink, Target: dir})
		m.put(metadata, regular(string(m.agent.Metadata())))
	}
	a := s.agent(m.agent.ID.Value)
	if a == nil {
		a = &admitted{m: m, registered: tasks.Now()}
		s.registry = append(s.registry, a)
	} else {
		a.reregistered = tasks.Now()
	}
	if a.recovered {
		a.registered = tasks.Now()
	}
	a.Agent, a.recovered, a.unreachable = m.agent.Agent, false, false
	a.connected = !m.drops(s.master(), 5051)
	if !a.connected {
		again()
		return
	}
	for _, t := range s.tasks {
		if t.Agent == *a.ID && (t.doomed || a.drains) {
			s.kill(t)
		}
	}
	s.report()
}

// forget removes the agent that the master lists at the address of a new one.
func (s *mesos) forget(m *machine) {
	listed := func(a *admitted) bool { return a.m == m && !a.recovered && !a.unreachable }
	s.registry = slices.DeleteFunc(s.registry, listed)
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
