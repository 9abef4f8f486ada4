package agent

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/kernel"
	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// These variables tell the agent's binary to run as an executor, and the user of its task.
const (
	executorMark = "STANDIN_EXECUTOR"
	executorUser = "STANDIN_EXECUTOR_USER"
)

// defaultPath is the PATH of executors and tasks that get no other.
const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// process is the command executor: a process of its own that runs one task and
// outlives its agent where the framework has checkpoints.
type process struct {
	log     *daemon.Log
	env     map[string]string
	environ []string
	base    string
	http    *http.Client
	hello   wire.Hello
	docker  engine

	orders  chan wire.Order
	reports chan task.Status
	told    chan struct{} // the last report was taken
	lost    chan string   // the agent is gone for good
}

// executorMain runs an executor until its task is over and its agent knows.
func executorMain(build daemon.Build, environ []string, stderr io.Writer) int {
	// The task must die with this process. For the kernel, its parent is the thread that
	// started it.
	runtime.LockOSThread()
	p := &process{log: daemon.NewLog(stderr), env: map[string]string{}, orders: make(chan wire.Order), reports: make(chan task.Status, 16), told: make(chan struct{}), lost: make(chan string, 1)}
	for _, e := range environ {
		k, v, _ := strings.Cut(e, "=")
		p.env[k] = v
		if !strings.HasPrefix(k, "STANDIN_") {
			p.environ = append(p.environ, e)
		}
	}
	tls := daemon.ReadTLS(p.log, build, environ)
	scheme, client := tls.Client()
	p.base, p.http = scheme+"://"+p.env["MESOS_AGENT_ENDPOINT"]+"/", client
	p.hello = wire.Hello{Framework: p.env["MESOS_FRAMEWORK_ID"], Executor: p.env["MESOS_EXECUTOR_ID"], Container: p.env["MESOS_CONTAINER_ID"], PID: os.Getpid()}
	p.docker.program, p.docker.socket, _ = strings.Cut(p.env[executorDocker], " ")
	go p.follow()
	go p.tell()
	return p.run()
}

// run is the executor's life. All of it happens on one thread.
func (p *process) run() int {
	var cmd *exec.Cmd
	var inEngine bool // the task is a container of Docker
	var ended chan error
	var killed *wire.Order
	var force <-chan time.Time
	end := func(o wire.Order) {
		if killed != nil {
			return
		}
		if killed = &o; ended == nil {
			return
		}
		if o.Killing {
			p.reports <- task.Status{State: task.Killing, Reason: o.Reason}
		}
		if inEngine {
			go p.docker.stop(p.hello.Container, o.Policy.Grace())
			return
		}
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) // it may have ended
		force = time.After(o.Policy.Grace())
	}
	abort := func(state, reason, message string) { // the task doesn't start
		p.reports <- task.Status{State: state, Reason: reason, Message: message}
		close(p.reports)
		killed, cmd = nil, &exec.Cmd{}
	}
	grace := time.Duration(0)
	health := make(chan bool)
	checks, stopChecks := context.WithCancel(context.Background())
	defer stopChecks()
	for {
		select {
		case o := <-p.orders:
			switch {
			case o.Type == "launch" && killed != nil:
				abort(task.Killed, "REASON_TASK_KILLED_DURING_LAUNCH", "Command terminated before it was launched")
			case o.Type == "launch" && cmd == nil:
				if err := p.fetch(o.Task); err != nil {
					abort(task.Failed, "REASON_CONTAINER_LAUNCH_FAILED", "Failed to launch container: "+err.Error())
					continue
				}
				p.reports <- task.Status{State: task.Starting}
				start, err := p.launch, error(nil)
				if inEngine = inDocker(o.Task); inEngine {
					start = p.contained
				}
				if cmd, err = start(o.Task); err != nil {
					abort(task.Failed, "", "Failed to launch task: "+err.Error())
					continue
				}
				p.reports <- task.Status{State: task.Running}
				ended = make(chan error, 1)
				go func() { ended <- cmd.Wait() }()
				if o.Task.Check != nil {
					go p.check(checks, *o.Task.Check, cmd.Env, health)
				}
			case o.Type == "kill":
				end(o)
			case o.Type == "shutdown":
				end(wire.Order{})
			}
		case ok := <-health:
			if ended != nil && killed == nil {
				p.reports <- task.Status{State: task.Running, Reason: task.HealthUpdated, Healthy: &ok}
			}
		case why := <-p.lost:
			p.log.Infof("exec.cpp:500", "%s", why)
			end(wire.Order{})
			grace = 5 * time.Second
			time.AfterFunc(grace, func() { os.Exit(1) })
			if cmd == nil || ended == nil {
				return 1
			}
		case <-force:
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have ended
		case <-ended:
			ended, force = nil, nil
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // what it left running
			if grace > 0 {
				return 1
			}
			last := outcome(cmd.ProcessState, killed)
			if inEngine {
				last.Message = strings.Replace(last.Message, "Command", "Container", 1)
			}
			p.reports <- last
			close(p.reports)
		case <-p.told:
			time.Sleep(200 * time.Millisecond) // the agent looks at it once more
			return 0
		}
	}
}

// outcome is the last status of a task.
func outcome(ps *os.ProcessState, killed *wire.Order) task.Status {
	s := task.Status{State: task.Failed}
	ws := ps.Sys().(syscall.WaitStatus)
	if ws.Signaled() {
		s.Message = "Command terminated with signal " + signalName(ws.Signal())
	} else {
		if ws.ExitStatus() == 0 {
			s.State = task.Finished
		}
		s.Message = fmt.Sprintf("Command exited with status %d", ws.ExitStatus())
	}
	if killed != nil {
		s.State, s.Reason = task.Killed, killed.Reason
	}
	return s
}

// signalName is strsignal of the signals that end tasks.
func signalName(s syscall.Signal) string { return strings.ToUpper(s.String()[:1]) + s.String()[1:] }

// launch starts the task's command in a session of its own.
func (p *process) launch(t *task.Info) (*exec.Cmd, error) {
	c := t.Command
	args := []string{"sh", "-c", c.Value}
	if c.Shell != nil && !*c.Shell {
		if c.Value == "" {
			return nil, fmt.Errorf("this stand-in cannot run an image's own command")
		}
		args = append([]string{c.Value}, c.Arguments...)
		if len(c.Arguments) > 0 { // the first one is argv[0]
			args = args[1:]
		}
	}
	cmd := &exec.Cmd{Args: args, Env: append(p.environ[:len(p.environ):len(p.environ)], "MESOS_TASK_ID="+t.ID.Value), Dir: p.env["MESOS_SANDBOX"], Stdout: os.Stdout, Stderr: os.Stderr,
		SysProcAttr: kernel.EndWithParent(&syscall.SysProcAttr{Setsid: true}, syscall.SIGKILL)}
	if c.Environment != nil {
		for _, v := range c.Environment.Variables {
			cmd.Env = append(cmd.Env, v.Name+"="+v.Value)
		}
	}
	program := "sh"
	if c.Shell != nil && !*c.Shell {
		program = c.Value
	}
	if cmd.Path = lookUp(program, cmd.Dir, cmd.Env); cmd.Path == "" {
		// The real executor has forked by now, so the task runs for a moment.
		const fail = `echo "Failed to execute '$0': No such file or directory" >&2; exit 1`
		cmd.Path, cmd.Args = "/bin/sh", []string{"sh", "-c", fail, program}
	}
	var who syscall.Credential
	if n, _ := fmt.Sscanf(p.env[executorUser], "%d:%d", &who.Uid, &who.Gid); n == 2 {
		cmd.SysProcAttr.Credential = &who
	}
	fmt.Printf("Starting task %s\n", t.ID.Value)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	fmt.Printf("Forked command at %d\n", cmd.Process.Pid)
	return cmd, nil
}

// lookUp finds a task's program in its sandbox or in its own PATH, and returns "" if it is missing.
func lookUp(program, sandbox string, environ []string) string {
	path := defaultPath
	for _, v := range environ {
		if value, ok := strings.CutPrefix(v, "PATH="); ok {
			path = value
		}
	}
	dirs := append([]string{sandbox}, filepath.SplitList(path)...)
	if filepath.IsAbs(program) {
		dirs = []string{"/"}
	}
	for _, dir := range dirs {
		if found, err := exec.LookPath(filepath.Join(dir, program)); err == nil {
			return found
		}
	}
	return ""
}

// follow keeps the connection to the agent. Without checkpoints the first loss is
// final; with them the agent has the recovery timeout to come back.
func (p *process) follow() {
	timeout, _ := time.ParseDuration(p.env["MESOS_RECOVERY_TIMEOUT"]) // 0 without checkpoints
	seen, known := time.Now(), false
	for tries := 0; ; tries++ {
		resp, err := p.http.Post(p.base+wire.Executor, "application/json", bytes.NewReader(endpoint.Encode(p.hello)))
		if err == nil && resp.StatusCode == http.StatusOK {
			known = true
			lines := bufio.NewScanner(resp.Body)
			lines.Buffer(nil, 1<<20)
			for lines.Scan() {
				var o wire.Order
				if json.Unmarshal(lines.Bytes(), &o) == nil {
					p.orders <- o
				}
			}
			seen = time.Now()
			p.log.Infof("exec.cpp:518", "Agent exited")
		}
		if err == nil {
			resp.Body.Close()
		}
		switch {
		case !known && tries > 5:
			p.lost <- fmt.Sprintf("Could not register with the agent: %v", err)
			return
		case known && p.env["MESOS_CHECKPOINT"] != "1":
			p.lost <- "Agent exited, shutting down because the framework does not checkpoint"
			return
		case known && time.Since(seen) > timeout:
			p.lost <- fmt.Sprintf("Recovery timeout of %s exceeded; Shutting down", timeout)
			return
		}
		time.Sleep(300 * time.Millisecond)
	}
}

// tell sends the reports to the agent one by one, and repeats each until the agent has accepted
// it.
func (p *process) tell() {
	for s := range p.reports {
		report := wire.Report{Hello: p.hello, Status: s}
		for endpoint.Ask(context.Background(), p.http, http.MethodPost, p.base+wire.ExecutorUpdate, report,
			nil) != nil {
			time.Sleep(300 * time.Millisecond)
		}
	}
	close(p.told)
}
