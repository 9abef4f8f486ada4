// Package agent is the double of mesos-agent (also called mesos-slave): it
// refuses bad flags and settings as the real one does, keeps the same metadata
// below its work directory, refuses incompatible restarts, follows the leading
// master through a real ZooKeeper and registers there. Tasks are real processes
// under executors of their own, which outlive the agent where the framework has
// checkpoints; they are not isolated.
//
// It belongs to the stand-in core, a test double of Apache Mesos. Start reading
// at Main (main.go); checks.go holds the refusals at start, recovery.go the
// metadata, register.go the talk with the master, http.go the endpoints. Of tasks
// start at tasks.go; launch.go starts executors, executor.go is one, and
// task_recovery.go finds them again after a restart.
package agent

import (
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/flags"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// Agent is one running double.
type Agent struct {
	build   daemon.Build
	log     *daemon.Log
	flags   *flags.Set
	start   time.Time
	pid     string // slave(1)@ip:port
	meta    string // <work_dir>/meta
	cred    *daemon.Credential
	scheme  string
	http    *http.Client
	environ []string

	mu         sync.Mutex
	info       info.Agent
	recovered  bool
	detected   bool // it knows the address of a leading master
	registered bool
	master     string // pid of the master it is registered with
	base       string // of that master
	frameworks map[string]*framework
	past       []*framework
	stopping   bool
	staleDrain bool // it drops the next task
	counters   map[string]float64
}

// capabilities are those of agents, with the version that has them first.
var capabilities = [][2]string{
	{"1.3.0", "MULTI_ROLE"}, {"1.4.0", "HIERARCHICAL_ROLE"}, {"1.4.0", "RESERVATION_REFINEMENT"},
	{"1.5.0", "RESOURCE_PROVIDER"}, {"1.6.0", "RESIZE_VOLUME"}, {"1.8.0", "AGENT_OPERATION_FEEDBACK"},
	{"1.9.0", "AGENT_DRAINING"}, {"1.9.0", "TASK_RESOURCE_LIMITS"},
}

// terminate ends the agent in order, on SIGUSR1 or because a master told it to. Before 1.4.0,
// an agent that ended like this came back as a new one.
func (a *Agent) terminate(reason string, args ...any) {
	if !a.build.AtLeast("1.4.0") {
		a.removeLatest()
	}
	a.log.Infof("slave.cpp:1041", "%s", fmt.Sprintf(reason, args...))
	a.stopAll()
	a.log.Infof("slave.cpp:1004", "Agent terminating")
	os.Exit(0)
}
