//go:build acceptance

package standin_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// engine is a real Docker with live-restore, in a network of its own.
type engine struct {
	*stage
	dir, client string
	daemon      *process
}

// importImage makes the image sleeper from programs of this machine.
const importImage = `tar -ch /bin/sh /bin/sleep $(ldd /bin/sh /bin/sleep | grep -o '/[^ ]*\.so[^ ]*' | sort -u) |
"$0" -H "$1" import - sleeper:1`

func newEngine(s *stage) *engine {
	client, err := exec.LookPath("docker")
	if _, missing := exec.LookPath("dockerd"); err != nil || missing != nil || os.Geteuid() != 0 {
		s.t.Skip("needs root, docker and dockerd")
	}
	e := &engine{stage: s, dir: s.t.TempDir(), client: client}
	// An engine that stops with running containers may leave its directory mounted.
	s.t.Cleanup(func() { _ = exec.Command("umount", e.dir+"/data").Run() })
	e.restart()
	if out, err := exec.Command("sh", "-c", importImage, client, "unix://"+e.socket()).CombinedOutput(); err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
	return e
}

func (e *engine) socket() string { return filepath.Join(e.dir, "docker.sock") }

func (e *engine) call(args ...string) ([]string, error) {
	out, err := exec.Command(e.client, append([]string{"-H", "unix://" + e.socket()}, args...)...).Output()
	return strings.Fields(string(out)), err
}

func (e *engine) restart(args ...string) {
	e.t.Helper()
	stop(e.daemon)
	e.daemon = startFile(e.t, "unshare", nil, append([]string{"--net", "dockerd", "--live-restore",
		"--host=unix://" + e.socket(), "--data-root=" + e.dir + "/data", "--exec-root=" + e.dir + "/run",
		"--pidfile=" + e.dir + "/pid", "--config-file=" + write(e.t, e.dir+"/daemon.json", "{}"),
		"--storage-driver=vfs", "--bridge=none", "--iptables=false"}, args...)...)
	e.daemon.says("API listen on")
	e.t.Cleanup(func() {
		if ids, _ := e.call("ps", "-aq"); len(ids) > 0 {
			_, _ = e.call(append([]string{"rm", "-f"}, ids...)...) // the removal of the directory reports what is left
		}
		stop(e.daemon)
	})
}

func (e *engine) containers() source {
	return source{"docker ps", func() (facts, string) {
		ids, _ := e.call("ps", "-q") // none without an engine
		return facts{"running": strconv.Itoa(len(ids))}, ""
	}}
}

func playDocker(s *stage) {
	e := newEngine(s)
	r := newRig(s)
	flags := []string{"--containerizers=docker,mesos", "--docker=" + e.client, "--docker_socket=" + e.socket()}
	if s.versions["clusterd"] != "" { // its executor doesn't start without them
		none := s.t.TempDir()
		flags = append(flags, "--network_cni_config_dir="+none, "--network_cni_plugins_dir="+none)
		// Only the real agent mounts this.
		s.t.Cleanup(func() { _ = exec.Command("umount", r.work+"-run/isolators/network/cni").Run() })
	}
	r.startMaster()
	r.startAgent(flags...)
	f := subscribe(s.t, r.master.url, "", durable)
	update := f.event("UPDATE")
	place := func(task, state string) {
		const container = `%s,"container":{"type":"DOCKER","docker":{"image":"sleeper:1","network":"NONE"}}`
		f.place(task, fmt.Sprintf(container, shell("exec sleep 1000")))
		f.state(task, state)
	}
	place("web", "TASK_RUNNING")
	r.await(e.containers(), "running", "1")
	r.well("a task runs in Docker", update, e.containers())

	e.restart("--log-driver=syslog", "--log-opt=syslog-address=tcp://127.0.0.1:514")
	f.state("web", "TASK_FAILED")
	r.await(r.agentMetrics, "slave/frameworks_active", "0")
	r.fault("Docker has restarted with live-restore", update, e.containers())

	r.startAgent(flags...)
	r.well("the agent has restarted", e.containers())

	place("unlogged", "TASK_FAILED")
	r.fault("the log driver can't connect", update, e.containers())
}
