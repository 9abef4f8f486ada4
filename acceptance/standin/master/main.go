package master

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/flags"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/zkgroup"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Main runs the double until it ends; it returns the exit status of the cases in
// which nothing was started.
func Main(build daemon.Build, argv0 string, args, environ []string, stdout, stderr io.Writer) int {
	f, err := flags.Load(args, flags.Options{Component: release.Master, Build: build, Environ: environ})
	if done, status := flags.Early(f, err, build, filepath.Base(argv0), stdout, stderr); done {
		return status
	}
	log := daemon.OpenLog(stderr, f, filepath.Base(argv0))
	if f.Has("ip_discovery_command") && f.Given("ip") {
		log.Exit("main.cpp:199", "Only one of `--ip` or `--ip_discovery_command` should be specified")
	}
	for _, w := range f.Warnings {
		log.Warnf("main.cpp:185", "%s", w)
	}
	daemon.Signals(log, nil)
	tls := daemon.ReadTLS(log, build, environ)
	at := daemon.Listen(log, f)
	log.Infof("main.cpp:243", "Build: stand-in. %s", daemon.Notice)
	log.Infof("main.cpp:244", "Version: %s", build.Version)
	zkURL := checkRegistry(log, f)

	m := &Master{build: build, log: log, flags: f, start: time.Now(), agents: map[string]*agent{},
		returning: map[string]info.Agent{}, sched: newAllocation()}
	m.info, m.bound = newInfo(build, at), at.Listener.Addr().String()
	log.Infof("master.cpp:448", "Master %s (%s) started on %s:%d", m.info.ID, m.info.Hostname, at.IP, at.Port)
	log.Infof("master.cpp:451", "Flags at startup: %s", f.Line())
	checkValues(log, f)
	m.secrets = checkCredentials(log, build, f)
	m.registrar = newRegistrar(m, zkURL != nil, tls)

	server := &http.Server{Handler: m.server(), ReadHeaderTimeout: time.Minute}
	go func() {
		err := server.Serve(tls.Wrap(at.Listener))
		log.Abort("process.cpp:1124", "Failed to serve: %v", err)
	}()
	go m.allocate()
	if zkURL == nil {
		m.standalone()
	} else {
		m.contend(*zkURL)
	}
	select {}
}

func newInfo(build daemon.Build, at daemon.Address) Info {
	i := Info{ID: uuid.New().String(), PID: fmt.Sprintf("master@%s:%d", at.IP, at.Port), Port: at.Port,
		Hostname: at.Hostname, Version: build.Version, Address: Address{at.Hostname, at.IP, at.Port}}
	for _, name := range build.Since(capabilities) {
		i.Capabilities = append(i.Capabilities, task.Capability{Type: name})
	}
	return i
}

// checkRegistry checks what the registry needs and returns the ZooKeeper address,
// nil without one.
func checkRegistry(log *daemon.Log, f *flags.Set) *zkgroup.URL {
	zk, err := f.Address("zk")
	if err != nil {
		log.Exit("main.cpp:365", "Failed to read from file: %s", daemon.Reason(err))
	}
	switch f.String("registry") {
	case "in_memory":
		if f.Has("registry_strict") && f.Bool("registry_strict") {
			log.Exit("main.cpp:350", "Cannot use '--registry_strict' when using in-memory storage based registry")
		}
	case "replicated_log":
		if !f.Has("work_dir") {
			log.Exit("main.cpp:360", "--work_dir needed for replicated log based registry")
		}
		if zk != "" && !f.Has("quorum") {
			log.Exit("main.cpp:374", "Need to specify --quorum for replicated log based registry when using ZooKeeper")
		}
		if err := os.MkdirAll(f.String("work_dir"), 0o755); err != nil {
			log.Exit("main.cpp:365", "Failed to create work directory '%s': %s", f.String("work_dir"),
				daemon.Reason(err))
		}
	default:
		log.Exit("main.cpp:400", "'%s' is not a supported option for registry persistence", f.String("registry"))
	}
	if zk == "" {
		return nil
	}
	u, err := zkgroup.Parse(zk)
	if err != nil {
		log.Exit("main.cpp:381", "Error parsing ZooKeeper URL: %s", err)
	}
	return &u
}

func checkValues(log *daemon.Log, f *flags.Set) {
	refuse := func(name, why string) {
		as := name
		for _, n := range []string{name, strings.Replace(name, "agent", "slave", 1)} {
			if f.Map()[n] != "" {
				as = n
			}
		}
		log.Exit("master.cpp:465", "Invalid value '%s' for --%s: %s", f.String(name), as, why)
	}
	if f.Has("agent_reregister_timeout") && f.Duration("agent_reregister_timeout") < 10*time.Minute {
		refuse("agent_reregister_timeout", "Must be at least 10mins")
	}
	if f.Has("recovery_agent_removal_limit") {
		n, err := strconv.ParseFloat(strings.TrimSuffix(f.String("recovery_agent_removal_limit"), "%"), 64)
		switch {
		case !strings.HasSuffix(f.String("recovery_agent_removal_limit"), "%") || err != nil:
			refuse("recovery_agent_removal_limit", "Invalid percentage")
		case n < 0 || n > 100:
			refuse("recovery_agent_removal_limit", "Must be within [0%-100%]")
		}
	}
	if f.Has("agent_ping_timeout") && (f.Duration("agent_ping_timeout") < time.Second || f.Duration("agent_ping_timeout") > 15*time.Minute) {
		log.Exit("main.cpp:256", "Invalid value '%s' for --agent_ping_timeout: Must be between 1secs and 15mins", f.String("agent_ping_timeout"))
	}
	if f.Has("max_agent_ping_timeouts") && f.Int("max_agent_ping_timeouts") < 1 {
		log.Exit("main.cpp:262", "Invalid value '%s' for --max_agent_ping_timeouts: Must be at least 1", f.String("max_agent_ping_timeouts"))
	}
}

func checkCredentials(log *daemon.Log, build daemon.Build, f *flags.Set) map[string]string {
	var secrets map[string]string
	if path := f.String("credentials"); path != "" {
		log.Infof("credentials.hpp:37", "Loading credentials for authentication from '%s'", path)
		var err error
		if secrets, err = daemon.ReadCredentials(build, path, "credentials"); err != nil {
			log.Exit("master.cpp:525", "%s", err)
		}
	} else {
		log.Warnf("authenticator.cpp:513", "No credentials provided, authentication requests will be refused")
		for _, realm := range []string{"readonly", "readwrite"} {
			if f.Bool("authenticate_http_"+realm) && strings.Contains(f.String("http_authenticators"), "basic") {
				log.Exit("master.cpp:602", "Failed to create HTTP authenticator module 'basic': No credentials provided for the default 'basic' HTTP authenticator for realm 'mesos-master-%s'", realm)
			}
		}
	}
	return secrets
}

func (m *Master) realms() map[string]map[string]string {
	out := map[string]map[string]string{}
	for _, realm := range []string{"readonly", "readwrite"} {
		if m.flags.Bool("authenticate_http_"+realm) || m.flags.Bool("authenticate_http") {
			out[realm] = m.secrets
		}
	}
	if m.flags.Bool("authenticate_http_frameworks") {
		out["scheduler"] = m.secrets
	}
	if m.flags.Bool("authenticate_frameworks") {
		out["frameworks"] = m.secrets
	}
	return out
}

func (m *Master) server() *endpoint.Server {
	global := endpoint.Globals(m.build, m.metrics)
	for _, name := range []string{"metrics/snapshot", "logging/toggle"} {
		global[name] = m.guarded("/"+name, global[name])
	}
	global["registrar(1)/registry"] = endpoint.View(m.registryView)
	return &endpoint.Server{Process: "master", Daemon: "master", Own: m.routes(), Global: global, Private: m.private(), Realms: m.realms()}
}
