// Package workload is a Mesos framework for suites and benchmarks. It keeps a number of long
// tasks running, starts new ones for those that ended, and records every status with its time.
// Tests use the records to find out what a cluster did to its tasks.
//
// It goes through the protocol of providers/mesos/scheduler, and must know nothing
// of lab, harness or stand-in core.
//
// Start reading at Start; loop.go is its event loop.
package workload

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/steps"
)

// Command is what each task runs. Tests find the processes of tasks by its argument.
const Command = "exec sleep 86399"

// Config says what to keep running.
type Config struct {
	Masters []string // URLs, such as http://10.0.0.1:5050
	Tasks   int
	Name    string // of the framework; "" is workload
	Command string // of each task; "" is Command
	// Quits: the framework ends when one of its tasks is killed, without acknowledging
	// that, as mesos-execute does.
	Quits bool
	// Obeys: inverse offers are followed, by killing the tasks of that agent, and
	// offers with a maintenance window are not taken. Otherwise both are ignored.
	Obeys bool
	// Forgetful: the framework does not checkpoint, so that its tasks end with their
	// agent.
	Forgetful bool
	// Principal and Secret are what masters that ask frameworks for a credential know.
	Principal, Secret string
	// Dial connects to masters; nil is the usual way.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Record is one status of a task, when it was heard.
type Record struct {
	At      time.Time
	Task    string
	State   string // TASK_RUNNING
	Reason  string // REASON_AGENT_DRAINING
	Message string
	Agent   string // id
	Host    string // as the agent's offers name it
	Ran     bool   // the task was running before
}

func (r Record) String() string {
	return fmt.Sprintf("%s on %s: %s %s %s", r.Task, r.Host, r.State, r.Reason, r.Message)
}

// Lost reports whether a task that ran ended in a way that nobody asked for.
func (r Record) Lost() bool { return r.Ran && over(r.State) && r.State != killed }

// Workload runs until Stop.
type Workload struct {
	config Config
	cancel context.CancelFunc
	done   chan struct{}
	http   *http.Transport
	obeys  atomic.Bool

	mu      sync.Mutex
	id      string // of the framework
	slots   []*slot
	records []Record
	hosts   map[string]string // by agent id
	away    bool              // see Disconnect
	err     error
}

// IgnoreWindows makes a framework that has followed inverse offers decline them from now on.
func (w *Workload) IgnoreWindows() { w.obeys.Store(false) }

// slot is a place that always has a task, or waits for one.
type slot struct {
	n, tries int
	task     string
	agent    string
	state    string // "" waits for an offer
	ran      bool
	since    time.Time // of the state
}

// Start subscribes and begins to launch tasks. It returns at once; see Wait.
func Start(c Config) *Workload {
	w := &Workload{config: c, done: make(chan struct{}), hosts: map[string]string{}}
	w.http = &http.Transport{DialContext: c.Dial}
	w.obeys.Store(c.Obeys)
	for n := range c.Tasks {
		w.slots = append(w.slots, &slot{n: n, since: time.Now()})
	}
	ctx, cancel := context.WithCancel(context.Background())
	w.cancel = cancel
	go w.run(ctx)
	return w
}

// Stop tears the framework down, and its tasks with it.
func (w *Workload) Stop() error {
	w.cancel()
	<-w.done
	w.http.CloseIdleConnections() // they would count as users of the masters
	return w.err
}

// Learn sets the secret with which the framework subscribes from now on.
func (w *Workload) Learn(secret string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.config.Secret = secret
}

// client returns a client with the current secret, for one subscription.
func (w *Workload) client() *scheduler.Client {
	w.mu.Lock()
	defer w.mu.Unlock()
	var api steps.API
	for _, m := range w.config.Masters {
		api.Servers = append(api.Servers, steps.Server{URL: m})
	}
	if w.config.Principal != "" {
		api.Authorization = steps.Basic(w.config.Principal, secret.New(w.config.Secret))
	}
	return &scheduler.Client{API: api, HTTP: w.http, Timeout: 5 * time.Second}
}

// Disconnect leaves the masters without ending the framework, until Reconnect.
func (w *Workload) Disconnect() { w.setAway(true) }

// Reconnect comes back under the same id, with the tasks that are left.
func (w *Workload) Reconnect() { w.setAway(false) }

func (w *Workload) setAway(away bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.away = away
}

func (w *Workload) isAway() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.away
}

// Running is how many tasks run now, as far as is known.
func (w *Workload) Running() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	for _, s := range w.slots {
		if s.state == running {
			n++
		}
	}
	return n
}

// On counts the tasks that run, by host.
func (w *Workload) On() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[string]int{}
	for _, s := range w.slots {
		if s.state == running {
			out[w.hosts[s.agent]]++
		}
	}
	return out
}

// Records are all statuses so far.
func (w *Workload) Records() []Record {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.records)
}

// Wait returns when all tasks run, or with an error when they do not in time.
func (w *Workload) Wait(within time.Duration) error {
	for end := time.Now().Add(within); w.Running() < w.config.Tasks; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			return fmt.Errorf("%d of %d tasks run after %s: %v", w.Running(), w.config.Tasks, within, w.On())
		}
	}
	return nil
}
