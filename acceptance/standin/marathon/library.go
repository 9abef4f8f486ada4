package marathon

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
)

// Guest is a framework that contains Marathon as a library, as Metronome does. Its tasks belong
// to apps outside all groups. Marathon calls it under its lock, except for HTTP requests.
type Guest interface {
	http.Handler
	// Lead is called when this process has been elected.
	Lead()
	// Update reports the state of an app's task. Marathon doesn't restart a task that has
	// ended.
	Update(app, task, state string)
}

// Host runs a guest until it ends, with flags of Marathon.
func Host(build daemon.Build, args, environ []string, stdout, stderr io.Writer, guest func(*Marathon) Guest) int {
	f, err := read(build, args, nil)
	if err != nil {
		fmt.Fprintf(stderr, "[scallop] Error: %s\n", err)
		return 1
	}
	m := newMarathon(build, f, stdout)
	m.guest = guest(m)
	return m.run(environ, stderr)
}

// Do calls a function under the lock.
func (m *Marathon) Do(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// Leads reports whether this process leads and is ready for requests. The leader is host:port,
// "" for none.
func (m *Marathon) Leads() (leader string, own bool) {
	m.election.mu.Lock()
	defer m.election.mu.Unlock()
	_, leader, _ = strings.Cut(m.election.leader, "://")
	if m.election.own {
		select {
		case <-m.election.ready:
		default:
			return "", false
		}
	}
	return leader, m.election.own
}

// Address is host:port, by which the others know this process.
func (m *Marathon) Address() string { return m.address }

// Launch starts the task of an app on the next suitable offer.
func (m *Marathon) Launch(a *App) {
	a.Role, a.Networks = m.flags.text("mesos_role"), []Network{{Mode: "host"}}
	if a.User == "" {
		a.User = m.flags.text("mesos_user")
	}
	m.schedule(a)
	m.revive()
}

// Kill ends what there is of an app.
func (m *Marathon) Kill(app string) {
	for _, i := range m.of(app) {
		m.end(i)
	}
}

// Keep stores a value beside those of Marathon; nil removes it.
func (m *Marathon) Keep(path string, value any) { m.store("state/"+path, value) }
