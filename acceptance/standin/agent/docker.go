package agent

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
	"uuid"

	"github.com/clusterform/clusterform/acceptance/harness/kernel"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// executorDocker is the variable that tells an executor how its agent calls docker: program
// and socket.
const executorDocker = "STANDIN_EXECUTOR_DOCKER"

// engine is Docker as an agent's flags describe it, which runs tasks whose container has the
// type DOCKER.
type engine struct{ program, socket string }

func (a *Agent) engine() engine {
	return engine{a.flags.String("docker"), a.flags.String("docker_socket")}
}

func (e engine) command(args ...string) *exec.Cmd {
	return exec.Command(e.program, append([]string{"-H", "unix://" + e.socket}, args...)...)
}

// containerOf is the name of a task's container in Docker.
func containerOf(id string) string { return "mesos-" + id }

// login gives the client the agent's credentials for registries, in the sandbox (Mesos
// docs/configuration/agent.md, docker_config).
func login(config, sandbox string) error {
	if config == "" {
		return nil
	}
	dir := filepath.Join(sandbox, ".docker")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "config.json"), []byte(config), 0o600)
}

// pull brings the image of a task, unless the host has it.
func (e engine) pull(t *task.Info, sandbox string) error {
	var d struct{ Image string }
	if err := json.Unmarshal(t.Container.Docker, &d); err != nil {
		return err
	}
	if e.command("image", "inspect", d.Image).Run() == nil {
		return nil
	}
	said, err := e.command("--config", filepath.Join(sandbox, ".docker"), "pull", d.Image).CombinedOutput()
	if err != nil {
		return info.Says("Failed to run 'docker -H unix://%s pull %s': exited with status 1; stderr='%s'", e.socket,
			d.Image, said)
	}
	return nil
}

// run is the call by which the Docker containerizer starts a task (Mesos
// src/docker/docker.cpp). The client ends with the container and has its exit status.
func (e engine) run(t *task.Info, id, sandbox string) (*exec.Cmd, error) {
	const mounted = "/mnt/mesos/sandbox"
	var d struct {
		Image        string `json:"image"`
		Network      string `json:"network"`
		Privileged   bool   `json:"privileged"`
		PortMappings []struct {
			Host      int    `json:"host_port"`
			Container int    `json:"container_port"`
			Protocol  string `json:"protocol"`
		} `json:"port_mappings"`
		Parameters []struct{ Key, Value string } `json:"parameters"`
	}
	if err := json.Unmarshal(t.Container.Docker, &d); err != nil {
		return nil, err
	}
	args := []string{"--config", filepath.Join(sandbox, ".docker"), "run", "--name", containerOf(id),
		"--cpu-shares", fmt.Sprint(max(2, int(1024*task.Scalar(t.Resources, "cpus")))),
		"--memory", fmt.Sprint(int64(math.Max(32, task.Scalar(t.Resources, "mem"))) << 20),
		"-v", sandbox + ":" + mounted, "-e", "MESOS_SANDBOX=" + mounted, "-e", "MESOS_CONTAINER_NAME=" + containerOf(id), "-e", "MESOS_TASK_ID=" + t.ID.Value}
	if d.Privileged {
		args = append(args, "--privileged")
	}
	if t.Command.Environment != nil {
		for _, v := range t.Command.Environment.Variables {
			args = append(args, "-e", v.Name+"="+v.Value)
		}
	}
	var volumes []struct {
		Container string `json:"container_path"`
		Host      string `json:"host_path"`
		Mode      string `json:"mode"`
	}
	if len(t.Container.Volumes) > 0 {
		if err := json.Unmarshal(t.Container.Volumes, &volumes); err != nil {
			return nil, err
		}
	}
	for _, v := range volumes {
		if _, persistent := t.Volumes[v.Host]; persistent {
			v.Host = filepath.Join(sandbox, v.Host)
		}
		args = append(args, "-v", v.Host+":"+v.Container+":"+strings.ToLower(v.Mode))
	}
	args = append(args, "--net", strings.ToLower(d.Network))
	for _, p := range d.PortMappings {
		args = append(args, "-p", fmt.Sprintf("%d:%d/%s", p.Host, p.Container, p.Protocol))
	}
	for _, p := range d.Parameters {
		args = append(args, "--"+p.Key+"="+p.Value)
	}
	c := t.Command
	if c.Shell == nil || *c.Shell {
		args = append(args, "--entrypoint", "/bin/sh", d.Image, "-c", c.Value)
	} else {
		args = append(args, d.Image)
		if c.Value != "" {
			args = append(args, c.Value)
		}
		args = append(args, c.Arguments...)
	}
	return e.command(args...), nil
}

// stop ends a container as Mesos does: SIGTERM, and SIGKILL after the grace period.
func (e engine) stop(id string, grace time.Duration) {
	_ = e.command("stop", "--time", fmt.Sprint(int(math.Ceil(grace.Seconds()))), containerOf(id)).Run() // it may have ended
}

// remove ends a container whose executor is gone.
func (e engine) remove(id string) { _ = e.command("rm", "-f", containerOf(id)).Run() }

// tidy removes a container unless it still runs. Mesos gives a task up when docker run ends, as it does with the
// engine, and then leaves the container alone.
func (e engine) tidy(id string) { _ = e.command("rm", containerOf(id)).Run() }

// removeOrphans ends the containers that belong to no recovered executor (docker_kill_orphans).
func (a *Agent) removeOrphans(recovered []*executor) {
	if !strings.Contains(a.flags.String("containerizers"), "docker") || !a.flags.Bool("docker_kill_orphans") {
		return
	}
	names, _ := a.engine().command("ps", "-a", "--format", "{{.Names}}").Output() // none without an engine
	for name := range strings.FieldsSeq(string(names)) {
		id, ofMesos := strings.CutPrefix(name, containerOf(""))
		owns := func(e *executor) bool { return e.hello.Container == id }
		if _, err := uuid.Parse(id); ofMesos && err == nil && !slices.ContainsFunc(recovered, owns) {
			a.engine().remove(id)
		}
	}
}

// inDocker reports whether a task's container has the type DOCKER.
func inDocker(t *task.Info) bool { return t.Container != nil && t.Container.Type == "DOCKER" }

// contained starts a task in Docker.
func (p *process) contained(t *task.Info) (*exec.Cmd, error) {
	cmd, err := p.docker.run(t, p.hello.Container, p.env["MESOS_SANDBOX"])
	if err != nil {
		return nil, err
	}
	cmd.Env, cmd.Stdout, cmd.Stderr = p.environ, os.Stdout, os.Stderr
	cmd.SysProcAttr = kernel.EndWithParent(&syscall.SysProcAttr{Setsid: true}, syscall.SIGKILL)
	return cmd, cmd.Start()
}
