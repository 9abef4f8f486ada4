package marathon

import (
	"sync"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/zkgroup"
)

// election is what a process knows about the leader.
type election struct {
	mu     sync.Mutex
	group  *zkgroup.Group
	leader string        // its URL; "" while there is none
	own    bool          // this process leads
	ready  chan struct{} // closed when it has read what is kept
}

func (e *election) leave() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.group != nil {
		e.group.Close()
	}
}

func (m *Marathon) sessionTimeout() time.Duration {
	return time.Duration(m.flags.number("zk_session_timeout")) * time.Millisecond
}

func (m *Marathon) logInfo(format string, args ...any) { m.log("INFO", format, args...) }

func (m *Marathon) url() string {
	if m.flags.on("disable_http") {
		return "https://" + m.address
	}
	return "http://" + m.address
}

// contend takes part in the election for as long as the process runs. It opens the ports once
// there is a leader.
func (m *Marathon) contend() {
	u, err := zkgroup.Parse(m.flags.text("zk"))
	if err != nil {
		m.exit(1, "%s", err) // the flag was checked
	}
	u.Hidden = true
	m.election.ready = make(chan struct{})
	var open sync.Once
	for {
		g, err := zkgroup.Connect(u, m.sessionTimeout(), m.logInfo)
		if err != nil {
			m.exit(1, "%s", err)
		}
		m.election.mu.Lock()
		m.election.group = g
		m.election.mu.Unlock()
		go func() {
			<-g.Suspended // the real one doesn't wait for another server, whether it leads or not
			m.exit(101, "ZooKeeper connection has been dropped. Shutting down with exit code 101")
		}()
		node, err := g.Join("leader-curator", "latch-", []byte(m.url()))
		if err != nil {
			m.exit(1, "%s", err)
		}
		g.Watch("leader-curator", "latch-", func(members []zkgroup.Member) {
			if len(members) == 0 {
				return
			}
			e := &m.election
			e.mu.Lock()
			e.leader = string(members[0].Data)
			elected := members[0].Sequence == node && !e.own
			e.own = e.own || elected
			e.mu.Unlock()
			m.log("INFO", "Leader is %s", e.leader)
			if elected {
				go m.lead(g)
			}
			open.Do(m.listen)
		})
		m.election.mu.Lock()
		own := m.election.own
		m.election.leader = ""
		m.election.mu.Unlock()
		if own {
			m.exit(103, "Lost leadership")
		}
		g.Close()
	}
}

// lead takes over from the previous leader.
func (m *Marathon) lead(g *zkgroup.Group) {
	m.log("INFO", "Elected as leader")
	m.mu.Lock()
	defer m.mu.Unlock()
	m.zk = g
	if err := m.migrate(); err != nil {
		m.exit(1, "Migration Failed: %s", err)
	}
	m.load()
	if m.frameworkID == "" && len(m.instances) > 0 {
		m.log("ERROR", "Refusing to create a new Framework ID while there are existing instances.")
		m.exit(108, "shutting down with exit code 108")
	}
	m.resume()
	go m.register()
	m.tick()
}

// resume continues to watch the tasks that were loaded, and lets requests in.
func (m *Marathon) resume() {
	for _, i := range m.instances {
		if i.State == "TASK_RUNNING" {
			m.watch(i, i.Spec)
		}
	}
	if m.guest != nil {
		m.guest.Lead()
	}
	close(m.election.ready)
}
