package agent

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/flags"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// isolators are those of a Linux build, with the version that has them first.
var isolators = map[string]string{
	"filesystem/posix": "0.24.0", "filesystem/linux": "0.24.0", "filesystem/shared": "0.21.0",
	"posix/cpu": "0.19.0", "posix/mem": "0.19.0", "posix/disk": "0.22.0", "posix/rlimits": "1.2.0",
	"process": "0.13.0", "cgroups": "0.13.0", "cgroups/all": "1.7.0", "cgroups/blkio": "1.2.0", "cgroups/cpu": "0.19.0",
	"cgroups/cpuset": "1.2.0", "cgroups/devices": "1.0.0", "cgroups/hugetlb": "1.2.0", "cgroups/mem": "0.19.0",
	"cgroups/net_cls": "0.27.0", "cgroups/net_prio": "1.2.0", "cgroups/perf_event": "0.20.0", "cgroups/pids": "1.2.0",
	"appc/runtime": "1.1.0", "docker/runtime": "0.28.0", "linux/capabilities": "1.1.0", "linux/devices": "1.7.0",
	"linux/nnp": "1.9.0", "linux/seccomp": "1.8.0", "namespaces/ipc": "1.2.0", "namespaces/pid": "0.21.0",
	"volume/host_path": "1.5.0", "volume/image": "1.1.0", "volume/sandbox_path": "1.1.0", "volume/secret": "1.4.0",
	"volume/csi": "1.11.0", "environment_secret": "1.4.0", "docker/volume": "1.0.0", "disk/du": "1.0.0", "disk/xfs": "1.0.0",
	"gpu/nvidia": "1.0.0", "network/cni": "1.0.0", "network/port_mapping": "0.20.0", "network/ports": "1.5.0",
}

func checkDomain(f *flags.Set) error {
	if !f.Has("domain") {
		return nil
	}
	var d map[string]json.RawMessage
	if json.Unmarshal([]byte(f.String("domain")), &d) == nil && d["fault_domain"] == nil {
		return errors.New("`domain` must define `fault_domain`")
	}
	return nil
}

// checkSystemd checks what an agent needs from systemd, on hosts that run it.
func checkSystemd(log *daemon.Log, f *flags.Set) {
	if !f.Bool("systemd_enable_support") {
		return
	}
	target, err := filepath.EvalSymlinks("/sbin/init")
	if err != nil || !strings.Contains(target, "systemd") {
		return
	}
	log.Infof("main.cpp:668", "Initializing systemd state")
	if dir := f.String("systemd_runtime_directory"); !exists(dir) {
		log.Exit("main.cpp:677", "Failed to initialize systemd: Failed to locate systemd runtime directory: %s", dir)
	}
	if !exists(filepath.Join(f.String("cgroups_hierarchy"), "systemd")) {
		log.Exit("main.cpp:677", "Failed to initialize systemd: Failed to locate systemd cgroups hierarchy: does not exist")
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func checkContainerizers(log *daemon.Log, b daemon.Build, f *flags.Set) {
	refuse := func(format string, args ...any) {
		log.Exit("main.cpp:790", "Failed to create a containerizer: "+format, args...)
	}
	for c := range strings.SplitSeq(f.String("containerizers"), ",") {
		switch c {
		case "mesos":
			checkIsolation(log, b, f, refuse)
		case "docker":
			if _, err := exec.LookPath(f.String("docker")); err != nil {
				refuse("Could not create DockerContainerizer: Failed to create docker: Failed to get docker version: Failed to execute '%s -H unix://%s --version': exited with status 127", f.String("docker"), f.String("docker_socket"))
			}
		default:
			refuse("Unknown or unsupported containerizer: %s", c)
		}
	}
}

func checkIsolation(log *daemon.Log, b daemon.Build, f *flags.Set, refuse func(string, ...any)) {
	const mesos = "Could not create MesosContainerizer: "
	names := strings.Split(f.String("isolation"), ",")
	if f.Has("image_providers") && !slices.Contains(names, "filesystem/linux") {
		refuse(mesos + "The 'filesystem/linux' isolator must be enabled for container image support")
	}
	launcher := f.String("launcher")
	if launcher != "" && launcher != "posix" && launcher != "linux" {
		refuse(mesos+"Failed to create launcher: Unknown or unsupported launcher: %s", launcher)
	}
	for _, n := range names {
		since, ok := isolators[n]
		if !ok || !b.AtLeast(since) {
			refuse(mesos+"Unknown or unsupported isolator '%s'", n)
		}
	}
	for _, n := range names {
		if strings.HasPrefix(n, "cgroups") && launcher == "posix" {
			log.Abort("containerizer.cpp:582", `Check failed: flags.launcher == "linux" `)
		}
	}
}

// checkDocker runs the command by which the agent looks for its old containers.
func (a *Agent) checkDocker() error {
	if !slices.Contains(strings.Split(a.flags.String("containerizers"), ","), "docker") {
		return nil
	}
	socket := "unix://" + a.flags.String("docker_socket")
	cmd := exec.Command(a.flags.String("docker"), "-H", socket, "ps", "-a")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return info.Says("Collect failed: Failed to run '%s -H %s ps -a': exited with status %d; stderr='%s'",
			a.flags.String("docker"), socket, cmd.ProcessState.ExitCode(), stderr.String())
	}
	return nil
}

// readCredentials loads --credential and --http_credentials and returns the
// realms that ask for a password.
func (a *Agent) readCredentials() map[string]map[string]string {
	if path := a.flags.String("credential"); path != "" {
		c, err := daemon.ReadCredential(a.build, path, "credential")
		if err != nil {
			a.log.Exit("slave.cpp:309", "%s", err)
		}
		a.cred = &c
	}
	var secrets map[string]string
	if path := a.flags.String("http_credentials"); path != "" {
		var err error
		if secrets, err = daemon.ReadCredentials(a.build, path, "http_credentials"); err != nil {
			a.log.Exit("slave.cpp:330", "%s", err)
		}
	}
	realms := map[string]map[string]string{}
	for _, realm := range []string{"readonly", "readwrite"} {
		if !a.flags.Bool("authenticate_http_" + realm) {
			continue
		}
		if secrets == nil {
			a.log.Exit("slave.cpp:360", "Failed to create HTTP authenticator module 'basic': No credentials provided for the default 'basic' HTTP authenticator for realm 'mesos-agent-%s'", realm)
		}
		realms[realm] = secrets
	}
	return realms
}
