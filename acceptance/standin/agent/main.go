package agent

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/flags"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Main runs the double until it ends; it returns the exit status of the cases in
// which nothing was started.
func Main(build daemon.Build, argv0 string, args, environ []string, stdout, stderr io.Writer) int {
	if slices.Contains(environ, executorMark+"=1") {
		return executorMain(build, environ, stderr)
	}
	defaults := map[string]string{}
	if build.AtLeast("1.1.0") {
		defaults["launcher"] = "posix"
		if os.Geteuid() == 0 {
			defaults["launcher"] = "linux"
		}
	}
	f, err := flags.Load(args, flags.Options{Component: release.Agent, Build: build, Environ: environ, Defaults: defaults})
	if err == nil {
		err = checkDomain(f)
	}
	if done, status := flags.Early(f, err, build, filepath.Base(argv0), stdout, stderr); done {
		return status
	}
	log := daemon.OpenLog(stderr, f, filepath.Base(argv0))
	for _, w := range f.Warnings {
		log.Warnf("main.cpp:440", "%s", w)
	}
	if !f.Has("master") && !f.Has("master_detector") {
		log.Exit("main.cpp:473", "Missing required option `--master` or `--master_detector`")
	}
	if f.Has("ip_discovery_command") && f.Given("ip") {
		log.Exit("main.cpp:480", "Only one of `--ip` or `--ip_discovery_command` should be specified")
	}
	log.Infof("main.cpp:540", "Build: stand-in. %s", daemon.Notice)
	log.Infof("main.cpp:546", "Version: %s", build.Version)
	tls := daemon.ReadTLS(log, build, environ)
	at := daemon.Listen(log, f)
	checkSystemd(log, f)
	checkContainerizers(log, build, f)
	detect := detector(log, f)

	a := &Agent{build: build, log: log, flags: f, start: time.Now(), meta: filepath.Join(f.String("work_dir"), "meta"), environ: environ,
		frameworks: map[string]*framework{}, counters: map[string]float64{}}
	a.scheme, a.http = tls.Client()
	// The link and one connection for all else stay open, so a firewall against new ones shows after a restart only.
	a.http.Transport.(*http.Transport).MaxConnsPerHost = 2
	a.pid = fmt.Sprintf("slave(1)@%s:%d", at.IP, at.Port)
	log.Infof("slave.cpp:283", "Mesos agent started on (1)@%s:%d", at.IP, at.Port)
	log.Infof("slave.cpp:284", "Flags at startup: %s", f.Line())
	realms := a.readCredentials()
	a.describe(at)
	daemon.Signals(log, a.decommission)

	server := &http.Server{Handler: a.server(realms), ReadHeaderTimeout: time.Minute}
	go func() {
		err := server.Serve(tls.Wrap(at.Listener))
		log.Abort("process.cpp:1124", "Failed to serve: %v", err)
	}()
	a.recover()
	detect(a)
	select {}
}

// describe builds the agent info out of the flags and the host.
func (a *Agent) describe(at daemon.Address) {
	rs, err := a.resources()
	if err != nil {
		a.log.Exit("slave.cpp:493", "Failed to determine agent resources: %s", err)
	}
	attrs, err := info.ParseAttributes(a.flags.String("attributes"))
	if err != nil {
		a.log.Abort("attributes.cpp:168", "%s", err)
	}
	a.log.Infof("slave.cpp:631", "Agent resources: %s", endpoint.Encode(rs))
	a.log.Infof("slave.cpp:639", "Agent attributes: %s", endpoint.Encode(attrs))
	a.log.Infof("slave.cpp:648", "Agent hostname: %s", at.Hostname)
	if p := a.flags.String("reconfiguration_policy"); a.flags.Has("reconfiguration_policy") && p != "equal" && p != "additive" {
		a.log.Exit("slave.cpp:966", "Unknown option for 'reconfiguration_policy' flag %s. Please run the agent with '--help' to see the valid options.", p)
	}
	a.info = info.Agent{Hostname: at.Hostname, Port: at.Port, Resources: rs, Attributes: attrs, Checkpoint: true}
	if d := a.flags.String("domain"); d != "" {
		a.info.Domain = []byte(d)
	}
}
