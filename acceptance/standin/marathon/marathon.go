// Package marathon is a double of Marathon 1.5 and later: it elects a leader through
// a real ZooKeeper, registers with the stand-in master, runs apps as tasks of the
// stand-in agents and answers what clusterform and its suites ask in the shapes that
// Marathon 1.10.26 was seen to answer, and nothing else.
//
// It belongs to the stand-in core, a test double. Nothing outside acceptance/ may
// import it. Groups only come with their apps, a pod is one task, and persistent
// volumes last as long as their instances, without reservations.
//
// Start reading at Main. What is wanted is a state (state.go); deployments lead to it
// (deploy.go) by means of instances (instance.go), which offers turn into tasks
// (offers.go, framework.go). One mutex guards all of it.
package marathon

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
)

// Marathon is one process.
type Marathon struct {
	build   daemon.Build
	flags   *settings
	out     io.Writer
	tls     *daemon.TLS // towards Mesos
	address string      // host:port, by which the others know it

	election election
	guest    Guest // nil for Marathon itself
	// probe makes a health check once.
	probe func(ctx context.Context, c HealthCheck, host string, ports []int, env []string) error

	mu          sync.Mutex
	zk          nodes // of the leader
	stored      map[string]string
	last        time.Time // the newest version
	state       *state
	versions    map[string][]*App // by app, the newest last
	removed     []*App            // versions of removed apps, which the real one collects much later
	instances   []*instance
	stopped     []*instance // scaled away; the next instances of their apps get their volumes
	deployments []*deployment
	failures    map[string]*failure // by app
	delays      map[string]*backoff // by app
	queue       map[string]*waiting // by app
	stuck       bool                // nothing is started any more
	frameworkID string
	session     *session // nil without a master
	listeners   []*listener
}

// Main runs the double until it ends; it returns the exit status where nothing was
// started.
func Main(build daemon.Build, argv0 string, args, environ []string, stdout, stderr io.Writer) int {
	if slices.Contains(args, "--help") {
		fmt.Fprintf(stdout, "%s\n\nUsage: %s [options]\n\n%s", strings.ReplaceAll(daemon.Notice, "Apache Mesos", "Marathon"), filepath.Base(argv0), flagTable)
		return 0
	}
	f, err := read(build, args, environ)
	if err != nil {
		fmt.Fprintf(stderr, "[scallop] Error: %s\n", err)
		return 1
	}
	m := newMarathon(build, f, stdout)
	for name := range strings.SplitSeq(f.text("enable_features"), ",") {
		if name != "" && !slices.Contains(features, name) {
			m.log("ERROR", "Invalid command line flag")
			fmt.Fprintf(stdout, "java.lang.IllegalArgumentException: requirement failed: Unknown features specified: %s. Available features are: %s\n", name, strings.Join(features, ", "))
			return 112
		}
	}
	return m.run(environ, stderr)
}

// run takes part in the election until the process ends.
func (m *Marathon) run(environ []string, stderr io.Writer) int {
	m.log("INFO", "Starting Marathon %s. %s", m.build.Version, strings.ReplaceAll(daemon.Notice, "Apache Mesos", "Marathon"))
	m.tls = daemon.ReadTLS(daemon.NewLog(stderr), m.build, environ)
	end := make(chan os.Signal, 1)
	signal.Notify(end, syscall.SIGTERM, syscall.SIGINT)
	go func() {
		<-end
		m.exit(143, "Shutting down")
	}()
	m.contend()
	return 0
}

func newMarathon(build daemon.Build, f *settings, out io.Writer) *Marathon {
	port := "http_port"
	if f.on("disable_http") {
		port = "https_port"
	}
	return &Marathon{build: build, flags: f, out: out, address: net.JoinHostPort(f.text("hostname"), f.text(port)), stored: map[string]string{}, state: &state{},
		versions: map[string][]*App{}, failures: map[string]*failure{}, delays: map[string]*backoff{}, queue: map[string]*waiting{},
		probe: probe}
}

func (m *Marathon) log(level, format string, args ...any) {
	fmt.Fprintf(m.out, "[%s] %-5s %s\n", time.Now().Format("2006-01-02 15:04:05,000"), level, fmt.Sprintf(format, args...))
}

// exit ends the process in order: its ZooKeeper session ends with it, so that another
// one leads at once.
func (m *Marathon) exit(status int, format string, args ...any) {
	m.log("INFO", format, args...)
	m.election.leave()
	os.Exit(status)
}

// tick regularly reconciles tasks, and scales the apps that no deployment is changing.
func (m *Marathon) tick() {
	every := func(initial, interval string, f func()) {
		time.Sleep(time.Duration(m.flags.number(initial)) * time.Millisecond)
		for {
			m.mu.Lock()
			f()
			m.mu.Unlock()
			time.Sleep(time.Duration(max(m.flags.number(interval), 100)) * time.Millisecond)
		}
	}
	go every("reconciliation_initial_delay", "reconciliation_interval", m.reconcile)
	go every("scale_apps_initial_delay", "scale_apps_interval", func() {
		busy := map[string]bool{}
		for _, d := range m.deployments {
			for _, id := range d.affected() {
				busy[id] = true
			}
		}
		for _, a := range m.state.apps {
			if !busy[a.ID] {
				m.scale(a)
			}
		}
		m.revive()
	})
}
