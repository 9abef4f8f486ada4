package agent

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"uuid"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// run starts an executor for a task. Any failure becomes a status of the task.
func (a *Agent) run(in wire.Run) {
	id, fid := in.Task.ID.Value, in.Framework.ID.Value
	a.log.Infof("slave.cpp:2200", "Got assigned task '%s' for framework %s", id, fid)
	if a.find(fid, id) != nil {
		return
	}
	f := a.frameworks[fid]
	if f == nil {
		f = &framework{executors: map[string]*executor{}}
		a.frameworks[fid] = f
		a.past = slices.DeleteFunc(a.past, func(old *framework) bool { // it is no longer completed
			back := old.info.ID.Value == fid
			if back {
				f.done = append(f.done, old.done...)
			}
			return back
		})
	}
	f.info = in.Framework
	e := &executor{framework: f, info: in.Task, task: task.New(fid, in.Task), hello: wire.Hello{Framework: fid,
		Executor: id, Container: uuid.New().String()}}
	f.executors[id] = e
	runs := filepath.Join("slaves", a.info.ID.Value, "frameworks", fid, "executors", id, "runs")
	e.dir = filepath.Join(a.flags.String("work_dir"), runs, e.hello.Container)
	if f.info.Checkpoint {
		e.meta = filepath.Join(runs, e.hello.Container)
	}
	if a.staleDrain {
		a.staleDrain, e.exited = false, true
		s := task.Status{State: task.Lost, Source: task.FromAgent, Reason: "REASON_AGENT_DRAINING",
			Message: "The agent is draining"}
		if f.info.Can("PARTITION_AWARE") {
			s.State = "TASK_DROPPED"
		}
		e.meta = ""
		a.status(e, s)
		return
	}
	if err := a.startExecutor(e, runs); err != nil {
		e.exited = true
		a.log.Warnf("slave.cpp:6800", "Container '%s' for executor '%s' of framework %s failed to start: %s", e.hello.Container, id, fid, err)
		a.status(e, task.Status{State: task.Failed, Source: task.FromAgent, Reason: "REASON_CONTAINER_LAUNCH_FAILED", Message: "Failed to launch container: " + err.Error()})
	}
}

// startExecutor makes the sandbox, writes down what a later agent needs to know, and
// starts the executor's process in a session of its own.
func (a *Agent) startExecutor(e *executor, runs string) error {
	if err := a.canRun(e.info.Container); err != nil {
		return err
	}
	if err := os.MkdirAll(e.dir, 0o755); err != nil {
		return err
	}
	relink(filepath.Join(a.flags.String("work_dir"), runs, "latest"), e.dir)
	who, err := a.user(e)
	if err != nil {
		return err
	}
	if who != nil {
		if err := os.Chown(e.dir, int(who.Uid), int(who.Gid)); err != nil {
			return err
		}
	}
	if err := a.linkVolumes(e, who); err != nil {
		return err
	}
	a.checkpointRun(e)
	open := func(name string) (*os.File, error) {
		return os.OpenFile(filepath.Join(e.dir, name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	}
	stdout, err := open("stdout")
	if err != nil {
		return err
	}
	defer stdout.Close()
	stderr, err := open("stderr")
	if err != nil {
		return err
	}
	defer stderr.Close()
	if inDocker(&e.info) {
		if err := login(a.flags.String("docker_config"), e.dir); err != nil {
			return err
		}
	}
	patience := a.flags.Duration("executor_registration_timeout")
	switch { // the real messages don't name these causes either
	case patience < launchTime:
		return info.Says("Container is being destroyed during preparing")
	case !a.hasLauncher():
		return info.Says("Container is being destroyed during isolating")
	}
	e.due = time.Now().Add(patience)
	time.AfterFunc(patience, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.overdue(e)
	})
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{"mesos-executor", "--container=" + e.hello.Container}, Env: a.environment(e), Dir: e.dir,
		Stdout: stdout, Stderr: stderr, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	if err := cmd.Start(); err != nil {
		return err
	}
	e.hello.PID = cmd.Process.Pid
	if e.meta != "" {
		a.write(filepath.Join(e.meta, "pids", "forked.pid"), []byte(strconv.Itoa(e.hello.PID)))
	}
	a.log.Infof("containerizer.cpp:1400", "Launched executor '%s' of framework %s in container %s with pid %d", e.hello.Executor, e.hello.Framework, e.hello.Container, e.hello.PID)
	e.orders.Line(wire.Order{Type: "launch", Task: &e.info})
	go func() {
		err := cmd.Wait()
		how := "exited with status 0"
		if err != nil {
			how = "terminated: " + err.Error()
		}
		a.gone(e, how)
	}()
	return nil
}

// launchTime is the least that the real containerizer takes for a launch.
const launchTime = 10 * time.Millisecond

// hasLauncher reports whether --launcher_dir is right. The double is its own launcher, so the
// directory of the packages always is.
func (a *Agent) hasLauncher() bool {
	dir := filepath.Clean(a.flags.String("launcher_dir"))
	_, err := os.Stat(filepath.Join(dir, "mesos-containerizer"))
	return err == nil || dir == "/usr/libexec/mesos"
}

// overdue ends an executor that hasn't connected in time, and reports whether it is one.
func (a *Agent) overdue(e *executor) bool {
	if e.due.IsZero() || time.Now().Before(e.due) {
		return false
	}
	a.status(e, task.Status{State: task.Failed, Source: task.FromAgent, Reason: "REASON_EXECUTOR_REGISTRATION_TIMEOUT",
		Message: "Executor did not register within " + a.flags.String("executor_registration_timeout")})
	e.destroy()
	return true
}

// canRun goes by the containerizers and image providers that the flags enable.
// Containers of the Mesos containerizer run as plain processes here.
func (a *Agent) canRun(c *task.Container) error {
	enabled := strings.Split(a.flags.String("containerizers"), ",")
	kind := "mesos"
	if c != nil && c.Type == "DOCKER" {
		kind = "docker"
	}
	if !slices.Contains(enabled, kind) && !(c == nil && slices.Contains(enabled, "docker")) {
		return info.Says("None of the enabled containerizers (%s) could create a container for the provided "+
			"TaskInfo/ExecutorInfo message", strings.Join(enabled, ", "))
	}
	if c != nil && c.Mesos != nil && c.Mesos.Image != nil {
		wanted := c.Mesos.Image.Type
		if !slices.Contains(strings.Split(strings.ToUpper(a.flags.String("image_providers")), ","), wanted) {
			return info.Says("Unsupported container image type: %s", wanted)
		}
	}
	return nil
}

// user is whom the task runs as; nil for the agent's own user.
func (a *Agent) user(e *executor) (*syscall.Credential, error) {
	name := e.info.User(e.framework.info)
	if name == "" || os.Geteuid() != 0 || !a.flags.Bool("switch_user") {
		return nil, nil
	}
	u, err := user.Lookup(name)
	if err != nil {
		return nil, info.Says("Failed to chown work directory: No such user '%s'", name)
	}
	uid, _ := strconv.ParseUint(u.Uid, 10, 32) // numbers, on Linux
	gid, _ := strconv.ParseUint(u.Gid, 10, 32)
	if uid == 0 {
		return nil, nil
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
}

// environment returns the variables of an executor. It inherits the agent's variables except
// those of libprocess and Mesos, or only gets the ones in the flag (Mesos
// docs/configuration/agent.md, executor_environment_variables).
func (a *Agent) environment(e *executor) []string {
	var out []string
	given := map[string]string{}
	if text := a.flags.String("executor_environment_variables"); text != "" && json.Unmarshal([]byte(text), &given) == nil {
		out = append(out, "PATH="+defaultPath)
		for k, v := range given {
			out = append(out, k+"="+v)
		}
	}
	for _, v := range a.environ {
		own := strings.HasPrefix(v, "STANDIN_") // tells a test binary what it is
		if own || len(given) == 0 && !strings.HasPrefix(v, "LIBPROCESS_") && !strings.HasPrefix(v, "MESOS_") && !strings.HasPrefix(v, "SSL_") {
			out = append(out, v)
		}
	}
	_, at, _ := strings.Cut(a.pid, "@")
	docker := a.engine()
	out = append(out, executorMark+"=1", executorDocker+"="+docker.program+" "+docker.socket, "MESOS_AGENT_ENDPOINT="+at, "MESOS_SLAVE_PID="+a.pid, "MESOS_SLAVE_ID="+a.info.ID.Value, "MESOS_FRAMEWORK_ID="+e.hello.Framework,
		"MESOS_EXECUTOR_ID="+e.hello.Executor, "MESOS_CONTAINER_ID="+e.hello.Container, "MESOS_DIRECTORY="+e.dir, "MESOS_SANDBOX="+e.dir,
		"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD="+cmp.Or(a.flags.String("executor_shutdown_grace_period"), "5secs"))
	if e.framework.info.Checkpoint {
		out = append(out, "MESOS_CHECKPOINT=1", "MESOS_RECOVERY_TIMEOUT="+cmp.Or(a.flags.Duration("recovery_timeout"), 15*time.Minute).String())
	} else {
		out = append(out, "MESOS_CHECKPOINT=0")
	}
	if who, err := a.user(e); err == nil && who != nil {
		out = append(out, fmt.Sprintf("%s=%d:%d", executorUser, who.Uid, who.Gid))
	}
	return out
}

func relink(link, to string) {
	_ = os.Remove(link)      // of the run before
	_ = os.Symlink(to, link) // a convenience
}

// hello streams orders to one executor. If the stream ends, the executor may still run: either
// it connects again, or the agent sees its process end.
func (a *Agent) hello(w http.ResponseWriter, r *http.Request) {
	var in wire.Hello
	if !endpoint.Decode(w, r, &in) {
		return
	}
	a.mu.Lock()
	e := a.find(in.Framework, in.Executor)
	if e == nil || e.hello.Container != in.Container || a.overdue(e) {
		a.mu.Unlock()
		endpoint.Text(w, http.StatusNotFound, "no executor of this agent")
		return
	}
	a.heard(e)
	a.mu.Unlock()
	e.orders.Serve(w, r)
}

// heard notes that an executor has connected.
func (a *Agent) heard(e *executor) {
	e.due = time.Time{}
	if e.recovering {
		a.log.Infof("slave.cpp:5675", "Received re-registration message from executor '%s' of framework %s", e.hello.Executor, e.hello.Framework)
		e.recovering = false
	}
}

// report takes a status from an executor.
func (a *Agent) report(w http.ResponseWriter, r *http.Request) {
	var in wire.Report
	if !endpoint.Decode(w, r, &in) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	e := a.find(in.Framework, in.Executor)
	if e == nil || e.hello.Container != in.Container {
		endpoint.Text(w, http.StatusNotFound, "no executor of this agent")
		return
	}
	a.heard(e)
	in.Status.Source = task.FromExecutor
	a.status(e, in.Status)
}

// destroy kills what is left of an executor: its session and that of its task.
func (e *executor) destroy() {
	if e.alive() {
		_ = syscall.Kill(e.hello.PID, syscall.SIGKILL) // its task dies with it
	}
}

// alive reports whether the executor's process still runs, and isn't another process with the
// same id.
func (e *executor) alive() bool {
	if e.hello.PID == 0 {
		return false
	}
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", e.hello.PID))
	return err == nil && strings.Contains(string(line), e.hello.Container)
}
