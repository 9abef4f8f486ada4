package master

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/wire"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// observe pings one agent until its registration ends. If the agent misses as many pings in a
// row as the flags allow, it is marked unreachable, even if it is connected.
func (m *Master) observe(id string, a *agent) {
	every, limit := m.flags.Duration("agent_ping_timeout"), m.flags.Int("max_agent_ping_timeouts")
	tick := time.NewTicker(every)
	defer tick.Stop()
	for range tick.C {
		m.mu.Lock()
		if m.agents[id] != a {
			m.mu.Unlock()
			return
		}
		if a.waiting {
			a.missed++
		}
		a.waiting = true
		if a.connected {
			a.tell(wire.Command{Type: "ping"})
		}
		late := a.missed >= limit && !a.doomed
		if late {
			a.doomed = true
			m.log.Infof("master.cpp:280", "Scheduling transition of agent %s to UNREACHABLE", id)
		}
		m.mu.Unlock()
		if late {
			go m.doom(id, a)
		}
	}
}

// doom marks an agent unreachable as soon as the removal rate allows it, unless it
// answers before.
func (m *Master) doom(id string, a *agent) {
	m.limit()
	m.mu.Lock()
	still := a.doomed && m.agents[id] == a
	m.mu.Unlock()
	if still {
		m.log.Infof("master.cpp:300", "Marking agent %s unreachable: health check timed out", id)
		m.lose(id)
	}
}

// limit waits until --agent_removal_rate_limit permits another removal. The first one is
// permitted at once.
func (m *Master) limit() {
	every := removalInterval(m.flags.String("agent_removal_rate_limit"))
	m.mu.Lock()
	now := time.Now()
	if m.permit.Before(now) {
		m.permit = now
	}
	wait := m.permit.Sub(now)
	m.permit = m.permit.Add(every)
	m.mu.Unlock()
	time.Sleep(wait)
}

// removalInterval reads <number>/<duration>; 0 without a limit.
func removalInterval(s string) time.Duration {
	n, per, ok := strings.Cut(s, "/")
	count, err := strconv.Atoi(n)
	if !ok || err != nil || count <= 0 {
		return 0
	}
	d, err := release.ParseDuration(per)
	if err != nil {
		return 0
	}
	return d / time.Duration(count)
}

func (m *Master) pong(_ http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a := m.agents[r.URL.Query().Get("id")]; a != nil {
		a.missed, a.waiting, a.doomed = 0, false, false
	}
}

// lose marks an agent unreachable. Its drain state stays with it.
func (m *Master) lose(id string) {
	m.registrar.mustChange(func(r *Registry) {
		delete(r.Agents, id)
		r.Unreachable[id] = time.Now()
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.end(id, unreachable, wire.Command{Type: "drop"}) // if it still lives, it has to come back
}

// giveUpReturning marks agents unreachable that did not come back in time after a
// fail-over.
func (m *Master) giveUpReturning(of int) {
	m.mu.Lock()
	ids := slices.Sorted(maps.Keys(m.returning))
	m.mu.Unlock()
	limit, _ := strconv.ParseFloat(strings.TrimSuffix(m.flags.String("recovery_agent_removal_limit"), "%"), 64) // checked at start
	if share := 100 * float64(len(ids)) / float64(max(of, 1)); m.flags.Has("recovery_agent_removal_limit") && share > limit {
		m.log.Exit("master.cpp:1870", "Post-recovery agent removal limit exceeded! After %s there were %d (%v%%) agents recovered from the registry that did not reregister: \n%s\n  The configured removal limit is %s. Please investigate or increase this limit to proceed further",
			m.flags.String("agent_reregister_timeout"), len(ids), share, strings.Join(ids, "\n"), m.flags.String("recovery_agent_removal_limit"))
	}
	for _, id := range ids {
		m.limit()
		m.mu.Lock()
		_, still := m.returning[id]
		m.mu.Unlock()
		if !still {
			continue
		}
		m.log.Warnf("master.cpp:1850", "Agent %s did not reregister in time; marking it unreachable", id)
		m.lose(id)
	}
}
