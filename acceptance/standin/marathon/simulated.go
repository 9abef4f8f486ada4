package marathon

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
)

// Simulated is a leading Marathon inside a test, without ports, ZooKeeper or processes. The test
// plays its master, with the JSON of the scheduler API.
type Simulated struct{ m *Marathon }

// Surroundings are what a simulated Marathon gets instead of a host.
type Surroundings struct {
	Environ []string
	// Stored replaces ZooKeeper. The next instance continues with it.
	Stored map[string]string
	// Serves replaces all health checks.
	Serves func(host string, port int) bool
}

// Simulate starts a Marathon, or with a guest the framework that contains it.
func Simulate(build daemon.Build, args []string, in Surroundings, guest func(*Marathon) Guest) (Simulated, error) {
	f, err := read(build, args, in.Environ)
	if err != nil {
		return Simulated{}, err
	}
	m := newMarathon(build, f, io.Discard)
	m.zk = stored(in.Stored)
	m.probe = func(_ context.Context, _ HealthCheck, host string, ports []int, _ []string) error {
		if len(ports) == 0 || !in.Serves(host, ports[0]) {
			return errors.New("connection refused")
		}
		return nil
	}
	m.election.leader, m.election.own, m.election.ready = m.url(), true, make(chan struct{})
	if guest != nil {
		m.guest = guest(m)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.load()
	m.resume()
	return Simulated{m}, nil
}

func (s Simulated) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.m.guest != nil {
		s.m.guest.ServeHTTP(w, r)
		return
	}
	s.m.ServeHTTP(w, r)
}

// Name and Role are those that the framework registers with.
func (s Simulated) Name() string { return s.m.flags.text("framework_name") }
func (s Simulated) Role() string { return s.m.flags.text("mesos_role") }

// Subscribe registers the framework with the master at a URL, and returns its calls. Stop closes
// the channel.
func (s Simulated) Subscribe(master, id string) <-chan []byte {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	link := &session{url: master + "/standin/scheduler", roles: s.m.roles(), calls: make(chan []byte, 1<<10), stop: func() {}}
	e := event{Type: "SUBSCRIBED"}
	e.Subscribed.Framework.Value = id
	s.m.event(link, &e)
	return link.calls
}

// Tell delivers an event to a framework that has subscribed, and returns the calls that answer it.
func (s Simulated) Tell(text []byte) (calls [][]byte) {
	var e event
	if err := json.Unmarshal(text, &e); err != nil {
		panic("marathon: " + err.Error())
	}
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	link := s.m.session
	later, now := link.calls, make(chan []byte, 1<<7)
	link.calls = now
	s.m.event(link, &e)
	link.calls = later
	close(now)
	for c := range now {
		calls = append(calls, c)
	}
	return calls
}

// Copy returns what the instance has stored.
func (s Simulated) Copy() map[string]string {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	return maps.Clone(s.m.zk.(stored))
}

// Stop ends the instance. Its timers may still fire, but change nothing that others see.
func (s Simulated) Stop() {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if s.m.session != nil {
		close(s.m.session.calls)
	}
	s.m.zk, s.m.session = stored{}, nil
	for _, i := range s.m.instances {
		i.unwatch()
	}
}

// stored is a ZooKeeper for one client.
type stored map[string]string

func (s stored) Get(path string) ([]byte, error) { return []byte(s[path]), nil }

func (s stored) Children(path string) (out []string, err error) {
	for k := range s {
		if name, ok := strings.CutPrefix(k, path+"/"); ok {
			out = append(out, name)
		}
	}
	return out, nil
}

func (s stored) Put(path string, data []byte) error {
	if s[path] = string(data); len(data) == 0 {
		delete(s, path)
	}
	return nil
}
