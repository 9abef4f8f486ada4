package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// recover reads what an earlier run left below meta/ and decides whether this is
// still the same agent: meta/slaves/latest links to the directory of its id, where
// slave.info holds the agent info of its first registration, and meta/boot_id tells
// whether the host was rebooted since.
func (a *Agent) recover() {
	a.log.Infof("state.cpp:68", "Recovering state from '%s'", a.meta)
	old := a.checkpointed()
	a.log.Infof("slave.cpp:7753", "Finished recovering checkpointed state from '%s', beginning agent recovery", a.meta)
	if err := a.checkDocker(); err != nil {
		a.failRecovery(err)
	}
	if old != nil {
		a.compare(*old)
	}
	a.recoverTasks()
	a.write("boot_id", []byte(bootID()))
	a.log.Infof("slave.cpp:8388", "Finished recovery")
	a.mu.Lock()
	a.recovered = true
	a.mu.Unlock()
}

// compare keeps the old id if the agent is still compatible. Otherwise, the agent starts as a
// new one after a reboot, or ends.
func (a *Agent) compare(old info.Agent) {
	now := a.info
	now.ID = old.ID
	err := info.Compatible(a.flags.String("reconfiguration_policy"), old, now)
	kept, _ := os.ReadFile(filepath.Join(a.meta, "boot_id")) // missing: never booted here
	rebooted := strings.TrimSpace(string(kept)) != bootID()
	switch {
	case rebooted && (err != nil || !a.build.AtLeast("1.4.0")):
		if err != nil {
			a.log.Warnf("slave.cpp:7700", "Falling back to recover as a new agent due to error: %s", err)
		}
		a.removeLatest()
	case err != nil:
		a.failRecovery(err)
	default:
		a.mu.Lock()
		a.info = now
		a.mu.Unlock()
	}
}

func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // always there on Linux
	return strings.TrimSpace(string(id))
}

func (a *Agent) latest() string { return filepath.Join(a.meta, "slaves", "latest") }

func (a *Agent) removeLatest() { _ = os.Remove(a.latest()) }

// checkpointed reads the agent info of the latest run, nil when there is none.
func (a *Agent) checkpointed() *info.Agent {
	dir, err := os.Readlink(a.latest())
	if err != nil {
		return nil
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(filepath.Dir(a.latest()), dir)
	}
	data, err := os.ReadFile(filepath.Join(dir, "slave.info"))
	if err != nil {
		return nil // the directory alone is an agent that never finished its registration
	}
	old, err := info.ReadMetadata(data)
	if err != nil || old.ID == nil {
		if a.flags.Bool("strict") {
			a.failRecovery(info.Says("Failed to read agent info from '%s': %v", filepath.Join(dir, "slave.info"), err))
		}
		return nil
	}
	return &old
}

// checkpoint writes the agent info of a new agent and points latest at it. It stays as it
// is when the agent registers again with other flags.
func (a *Agent) checkpoint() {
	id := a.info.ID.Value
	a.write(filepath.Join("slaves", id, "slave.info"), a.info.Metadata())
	target := filepath.Join(a.meta, "slaves", id)
	if now, _ := os.Readlink(a.latest()); now != target {
		a.removeLatest()
		if err := os.Symlink(target, a.latest()); err != nil {
			a.log.Exit("slave.cpp:1700", "Failed to create symlink '%s': %s", a.latest(), err)
		}
	}
	_ = os.MkdirAll(filepath.Join(a.flags.String("work_dir"), "slaves", id), 0o755) // sandboxes
}

func (a *Agent) write(name string, data []byte) {
	path := filepath.Join(a.meta, name)
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = os.WriteFile(path+".tmp", data, 0o600)
	}
	if err == nil {
		err = os.Rename(path+".tmp", path)
	}
	if err != nil {
		a.log.Exit("slave.cpp:8366", "Failed to perform recovery: Failed to checkpoint '%s': %s", path, err)
	}
}

// failRecovery ends the process with the advice of the real agent.
func (a *Agent) failRecovery(err error) {
	advice := fmt.Sprintf("To remedy this do as follows:\nStep 1: rm -f %s\n        This ensures agent doesn't recover old live executors.\nStep 2: Restart the agent.", a.latest())
	if a.build.AtLeast("1.5.0") {
		advice = fmt.Sprintf("If recovery failed due to a change in configuration and you want to\n"+
			"keep the current agent id, you might want to change the\n`--reconfiguration_policy` flag to a more permissive value.\n\n"+
			"To restart this agent with a new agent id instead, do as follows:\nrm -f %s\n"+
			"This ensures that the agent does not recover old live executors.\n\n"+
			"If you use the Docker containerizer and think that the Docker\ndaemon state is broken, you can try to clear it. But be careful:\n"+
			"these commands will erase all containers and images from this host,\nnot just those started by Mesos!\n"+
			"docker kill $(docker ps -q)\ndocker rm $(docker ps -a -q)\ndocker rmi $(docker images -q)\n\nFinally, restart the agent.", a.latest())
	}
	a.log.Exit("slave.cpp:8366", "Failed to perform recovery: %s\n%s", err, advice)
}
