package master

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// agent is one admitted agent. The master's mu guards it.
type agent struct {
	info         info.Agent
	pid          string
	version      string
	capabilities []string
	registered   info.Number // when this master first admitted it
	reregistered info.Number // when it last asked with its id, 0 if never
	connected    bool
	deactivated  bool            // by the operator
	waiting      bool            // for a pong
	missed       int             // pings without an answer, one after the other
	doomed       bool            // it is to be marked unreachable
	link         int             // counts links; an older one is stale
	out          endpoint.Outbox // commands for the link
}

// active reports whether an agent may get offers.
func (a *agent) active() bool { return a.connected && !a.deactivated }

// tell queues a command for the agent's link and reports whether the agent is connected; the
// caller holds the master's mu. If the agent registers again, queued commands are dropped, like
// messages on a broken connection.
func (a *agent) tell(c wire.Command) bool {
	a.out.Line(c)
	return a.connected
}

func (a *agent) ip() string {
	_, at, _ := strings.Cut(a.pid, "@")
	host, _, _ := strings.Cut(at, ":")
	return host
}

func (m *Master) private() map[string]endpoint.Route {
	return map[string]endpoint.Route{
		wire.Register:   {Methods: []string{http.MethodPost}, Handle: m.register},
		wire.Link:       {Handle: m.link},
		wire.Pong:       {Methods: []string{http.MethodPost}, Handle: m.pong},
		wire.Unregister: {Methods: []string{http.MethodPost}, Handle: m.unregister},
		wire.Replica:    {Handle: m.registrar.serve},
		wire.Update:     {Methods: []string{http.MethodPost}, Handle: m.taskUpdate},
		wire.Scheduler:  m.scheduler("frameworks", "authenticate_frameworks"),
	}
}

func (m *Master) register(w http.ResponseWriter, r *http.Request) {
	var in wire.Registration
	if !endpoint.Decode(w, r, &in) {
		return
	}
	reached := m.reaches(r.Context(), in.PID)
	out := m.admit(in, reached)
	if !reached {
		out = wire.Admission{Retry: "the answer can't reach " + in.PID}
	}
	out.Master = m.info.PID
	endpoint.JSON(w, out)
}

// reaches reports whether an agent answers at the address that it advertises. The real master
// sends everything over a connection of its own to that address.
func (m *Master) reaches(ctx context.Context, pid string) bool {
	_, at, _ := strings.Cut(pid, "@")
	url := m.registrar.scheme + "://" + at + "/health"
	return endpoint.Ask(ctx, m.registrar.http, http.MethodGet, url, nil, nil) == nil
}

// admit handles a registration. An agent that isn't reached is admitted and disconnected at once,
// unless it authenticates: that takes answers.
func (m *Master) admit(in wire.Registration, reached bool) wire.Admission {
	m.mu.Lock()
	ready := m.leading() && m.recovered
	m.mu.Unlock()
	if !ready {
		return wire.Admission{Retry: "not the leading master, or still recovering"}
	}
	if in.Principal != "" && !reached {
		return wire.Admission{Retry: "authentication can't begin"}
	}
	if m.flags.Bool("authenticate_agents") || in.Principal != "" && m.secrets != nil {
		if want, ok := m.secrets[in.Principal]; in.Principal != "" && (!ok || want != in.Secret) {
			m.log.Warnf("master.cpp:10300", "Failed to authenticate %s", in.PID)
			return wire.Admission{Refused: true}
		}
		if in.Principal == "" {
			return wire.Admission{Retry: "agent is not authenticated"}
		}
	}
	if len(in.Info.Domain) > 0 && !m.flags.Has("domain") {
		return wire.Admission{Retry: "agent has a domain and the master has none"}
	}
	if p := (who{m.acls(), in.Principal, m}); !p.mayRegister(in.Info.Resources) {
		m.log.Warnf("master.cpp:6500", "Refusing registration of agent at %s because it is not authorized", in.PID)
		return wire.Admission{Retry: "agent is not authorized"}
	}
	if reg := m.registrar.read(); reg.isDown((&agent{info: in.Info, pid: in.PID}).machine()) {
		return wire.Admission{Shutdown: "Machine is `DOWN`"}
	}
	if in.Info.ID != nil {
		return m.readmit(in, reached)
	}
	m.mu.Lock()
	for id, a := range m.agents { // the same daemon came back as a new agent
		if a.pid == in.PID {
			m.log.Infof("master.cpp:6700", "Removing old disconnected agent %s at %s because a registration attempt occurred", id, a.pid)
			m.mu.Unlock()
			m.remove(id, replaced)
			m.mu.Lock()
			break
		}
	}
	id := fmt.Sprintf("%s-S%d", m.info.ID, m.next)
	m.next++
	m.mu.Unlock()
	in.Info.ID = &info.ID{Value: id}
	m.registrar.mustChange(func(r *Registry) { r.Agents[id] = in.Info })
	m.enter(in, reached, false)
	m.log.Infof("master.cpp:6950", "Registered agent %s at %s (%s)", id, in.PID, in.Info.Hostname)
	return wire.Admission{ID: id}
}

// enter adds an agent to those that this master knows, or updates it.
func (m *Master) enter(in wire.Registration, connected, again bool) {
	id := in.Info.ID.Value
	reg := m.registrar.read()
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.agents[id]
	if a == nil {
		a = &agent{registered: task.Now()}
		m.agents[id] = a
		go m.observe(id, a)
	}
	a.info, a.pid, a.version, a.capabilities = in.Info, in.PID, in.Version, in.Capabilities
	if again {
		a.reregistered = task.Now()
	}
	if a.connected = connected; connected {
		a.waiting, a.missed = true, 0
	}
	a.out.Clear()
	a.deactivated = reg.Deactivated[id]
	delete(m.returning, id)
	if reg.Draining[id] != "" {
		a.tell(wire.Command{Type: "drain"})
	}
	m.admitted(id, in)
	m.changed(id)
}

func (m *Master) readmit(in wire.Registration, reached bool) wire.Admission {
	id := in.Info.ID.Value
	reg := m.registrar.read()
	if _, gone := reg.Gone[id]; gone {
		return wire.Admission{Shutdown: "Agent has been marked gone"}
	}
	_, lost := reg.Unreachable[id]
	old, admitted := reg.Agents[id]
	m.mu.Lock()
	known := m.agents[id]
	if known != nil {
		probe := agent{pid: in.PID}
		if probe.ip() != known.ip() || in.Info.Hostname != known.info.Hostname {
			m.log.Warnf("master.cpp:7020", "Agent %s at %s attempted to reregister with different IP / hostname", id, in.PID)
			m.mu.Unlock()
			return wire.Admission{Shutdown: "Agent attempted to reregister with different IP / hostname"}
		}
	}
	if lost && !m.build.AtLeast("1.1.0") {
		m.log.Warnf("master.cpp:7100", "Agent %s at %s attempted to re-register after removal; shutting it down", id, in.PID)
		m.mu.Unlock()
		return wire.Admission{Shutdown: "Agent attempted to re-register after removal"}
	}
	m.mu.Unlock()
	if lost || !admitted || string(endpoint.Encode(old)) != string(endpoint.Encode(in.Info)) {
		m.registrar.mustChange(func(r *Registry) {
			delete(r.Unreachable, id)
			r.Agents[id] = in.Info
		})
	}
	m.enter(in, reached, true)
	m.log.Infof("master.cpp:7300", "Re-registered agent %s at %s (%s)", id, in.PID, in.Info.Hostname)
	m.settle(id)
	return wire.Admission{ID: id, Reregistered: true}
}

// link is the stream of commands to one agent. Its end is the agent's
// disconnection.
func (m *Master) link(w http.ResponseWriter, r *http.Request) {
	id := r.URL.Query().Get("id")
	m.mu.Lock()
	a := m.agents[id]
	if a == nil || !m.leading() {
		m.mu.Unlock()
		endpoint.Text(w, http.StatusConflict, "not an agent of this master")
		return
	}
	a.link++
	mine := a.link
	a.connected = true
	a.tell(wire.Command{Type: "ping"})
	m.changed(id)
	m.mu.Unlock()
	a.out.Serve(w, r)
	m.disconnected(id, a, mine)
}

func (m *Master) disconnected(id string, a *agent, link int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.agents[id] != a || a.link != link {
		return
	}
	a.connected = false
	m.log.Infof("master.cpp:1300", "Agent %s at %s (%s) disconnected", id, a.pid, a.info.Hostname)
	m.changed(id)
}

func (m *Master) unregister(_ http.ResponseWriter, r *http.Request) {
	id := r.URL.Query().Get("id")
	m.mu.Lock()
	known := m.agents[id] != nil
	m.mu.Unlock()
	if known {
		m.remove(id, unregistered)
	}
}

// remove removes an agent that ended by itself from the registry.
func (m *Master) remove(id string, why removal) {
	m.registrar.mustChange(func(r *Registry) { r.forget(id) })
	m.mu.Lock()
	defer m.mu.Unlock()
	m.end(id, why, wire.Command{})
	m.log.Infof("master.cpp:11000", "Removed agent %s: %s", id, why.message)
}

// end forgets a registration; the caller holds mu and has changed the registry. A last command,
// if it has a type, ends the agent's link.
func (m *Master) end(id string, why removal, last wire.Command) {
	if a := m.agents[id]; a != nil && last.Type != "" {
		a.tell(last)
		a.out.Close()
	}
	delete(m.agents, id)
	delete(m.returning, id)
	m.removed(id, why)
}
