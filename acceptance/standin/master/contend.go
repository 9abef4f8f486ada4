package master

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/zkgroup"
)

// standalone is a master without ZooKeeper: it leads at once.
func (m *Master) standalone() {
	m.registrar.recoverAlone()
	m.mu.Lock()
	m.leader = &m.info
	m.mu.Unlock()
	m.log.Infof("master.cpp:2174", "Elected as the leading master!")
	m.becomeLeader(1)
}

// contend joins the groups of masters and of log replicas and follows them. A
// follower whose session ends joins again; a leader whose session ends exits, and
// relies on its service manager.
func (m *Master) contend(u zkgroup.URL) {
	go m.replicaGroup(u)
	go func() {
		for {
			m.contendOnce(u)
		}
	}()
}

func (m *Master) connect(u zkgroup.URL) *zkgroup.Group {
	g, err := zkgroup.Connect(u, m.flags.Duration("zk_session_timeout"), func(format string, args ...any) {
		m.log.Infof("group.cpp:341", format, args...)
	})
	if err != nil {
		m.log.Exit("main.cpp:381", "Failed to create a ZooKeeper session: %s", err)
	}
	return g
}

func (m *Master) contendOnce(u zkgroup.URL) {
	g := m.connect(u)
	defer g.Close()
	go func() { // apart, so that an expired session is handled at once, whatever blocks here
		m.log.Infof("contender.cpp:152", "Joining the ZK group")
		own, err := g.Join("", zkgroup.Masters, endpoint.Encode(m.info))
		if err != nil {
			if g.Session.Err() == nil {
				m.log.Exit("master.cpp:2130", "Failed to contend: %s", err)
			}
			return
		}
		m.log.Infof("contender.cpp:268", "New candidate (id='%d') has entered the contest for leadership", own)
		g.Watch("", zkgroup.Masters, func(members []zkgroup.Member) { m.detected(members, own) })
	}()
	<-g.Session.Done()
	m.lostSession()
}

// lostSession handles the end of a master's ZooKeeper session.
func (m *Master) lostSession() {
	m.mu.Lock()
	leading := m.leading()
	m.leader = nil
	m.mu.Unlock()
	if leading {
		m.log.Exit("master.cpp:2148", "Lost candidacy as a leader... committing suicide!")
	}
	m.log.Infof("master.cpp:2155", "Lost candidacy as a follower... Contend again")
	m.log.Infof("detector.cpp:152", "Detected a new leader: None")
}

func (m *Master) detected(members []zkgroup.Member, own int) {
	if len(members) == 0 {
		m.mu.Lock()
		m.leader = nil
		m.mu.Unlock()
		m.log.Infof("detector.cpp:152", "Detected a new leader: None")
		return
	}
	first := members[0]
	var leader Info
	if err := json.Unmarshal(first.Data, &leader); err != nil {
		m.log.Exit("zookeeper.cpp:262", "Failed to parse leading master's info: %s", err)
	}
	m.mu.Lock()
	before, was := m.leader, m.leading()
	m.leader = &leader
	is := m.leading()
	m.mu.Unlock()
	if before != nil && before.ID == leader.ID {
		return
	}
	m.log.Infof("detector.cpp:152", "Detected a new leader: (id='%d')", first.Sequence)
	m.log.Infof("zookeeper.cpp:262", "A new leading master (UPID=%s) is detected", leader.PID)
	switch {
	case was && !is:
		m.log.Exit("master.cpp:2180", "Lost leadership... committing suicide!")
	case is && !was:
		m.log.Infof("master.cpp:2174", "Elected as the leading master!")
		go m.becomeLeader(int64(own) + 1)
	default:
		m.log.Infof("master.cpp:2187", "The newly elected leader is %s with id %s", leader.PID, leader.ID)
	}
}

// becomeLeader reads the registry, within the time that the flags give, and then
// waits for the agents it names. term grows from leader to leader.
func (m *Master) becomeLeader(term int64) {
	m.log.Infof("master.cpp:1670", "Recovering from registrar")
	reg, err := m.registrar.fetch(term)
	if err != nil {
		m.log.Abort("master.cpp:1659", "Recovery failed: Failed to recover registrar: %s", err)
	}
	m.log.Infof("registrar.cpp:416", "Successfully recovered registrar")
	if missing := m.lacks(reg.minimum()); missing != "" {
		m.log.Exit("master.cpp:1700", "Master is missing the following minimum capabilities: %s. See the following documentation for steps to safely recover from this state: http://mesos.apache.org/documentation/latest/downgrades", missing)
	}
	m.mu.Lock()
	maps.Copy(m.returning, reg.Agents)
	m.recovered = true
	m.mu.Unlock()
	wait := m.flags.Duration("agent_reregister_timeout")
	m.log.Infof("master.cpp:1823", "Recovered %d agents from the registry; allowing %s for agents to reregister",
		len(reg.Agents), m.flags.String("agent_reregister_timeout"))
	time.AfterFunc(wait, func() { m.giveUpReturning(len(reg.Agents)) })
}

func (m *Master) lacks(capabilities []string) string {
	var missing []string
	for _, c := range capabilities {
		if !slices.Contains(m.info.Capabilities, task.Capability{Type: c}) {
			missing = append(missing, c)
		}
	}
	return strings.Join(missing, ", ")
}

// replicaGroup announces this master's log replica and follows the others.
func (m *Master) replicaGroup(u zkgroup.URL) {
	if m.flags.String("registry") != "replicated_log" {
		return
	}
	go m.registrar.recover()
	for {
		g := m.connect(u)
		m.log.Infof("log.cpp:108", "Attempting to join replica to ZooKeeper group")
		pid := fmt.Sprintf("log-replica(1)@%s:%d", m.info.Address.IP, m.info.Port)
		if _, err := g.Join("log_replicas", "", []byte(pid)); err == nil {
			g.Watch("log_replicas", "", m.registrar.members)
		}
		<-g.Session.Done()
		g.Close()
	}
}
