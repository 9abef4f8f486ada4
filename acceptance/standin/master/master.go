// Package master is the double of mesos-master: it refuses bad flags as the real
// one does, contends for leadership in a real ZooKeeper, keeps a registry that
// survives fail-over, admits agents and answers the operator endpoints.
//
// It belongs to the stand-in core, a test double of Apache Mesos. Start reading
// at Main (main.go), then Master; election is in contend.go, the registry in
// registry.go and replica.go, agents in agents.go and liveness.go, maintenance in
// maintenance.go, draining in drain.go, answers in views.go, http.go and calls.go,
// quota in quota.go, reservations and volumes in reserve.go. Frameworks and their
// tasks begin at scheduler.go and offers.go; what happens to them when an
// agent comes or goes is in scheduler_workload.go.
package master

import (
	"sync"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/flags"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// Info is MasterInfo as it stands in ZooKeeper.
type Info struct {
	ID           string            `json:"id"`
	Port         int               `json:"port"`
	PID          string            `json:"pid"`
	Hostname     string            `json:"hostname"`
	Version      string            `json:"version"`
	Address      Address           `json:"address"`
	Capabilities []task.Capability `json:"capabilities,omitempty"`
}

// Address is the readable address of a master.
type Address struct {
	Hostname string `json:"hostname"`
	IP       string `json:"ip"`
	Port     int    `json:"port"`
}

// Master is one running double.
type Master struct {
	build daemon.Build
	log   *daemon.Log
	flags *flags.Set
	info  Info
	start time.Time
	bound string // the address that it listens at, which may not be the one in info

	registrar *registrar

	mu        sync.Mutex
	leader    *Info // nil: none known
	recovered bool  // the registry was read after the election
	agents    map[string]*agent
	returning map[string]info.Agent // in the registry, not back yet
	next      int                   // number of the next agent
	secrets   map[string]string     // --credentials; nil when not given
	permit    time.Time             // when the next agent may be marked unreachable
	sched     allocation
}

func (m *Master) leading() bool { return m.leader != nil && m.leader.ID == m.info.ID }

// capabilities are those of masters, with the version that has them first.
var capabilities = [][2]string{{"1.5.0", "AGENT_UPDATE"}, {"1.9.0", "AGENT_DRAINING"}, {"1.9.0", "QUOTA_V2"}}
