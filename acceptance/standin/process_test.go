package standin_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/kernel"
	"github.com/clusterform/clusterform/acceptance/standin/agent"
	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/marathon"
	"github.com/clusterform/clusterform/acceptance/standin/master"
	"github.com/clusterform/clusterform/acceptance/standin/metronome"
)

// TestMain lets the test binary be a double: the tests start themselves.
func TestMain(m *testing.M) {
	build := daemon.Build{Version: os.Getenv("STANDIN_VERSION"), ClusterD: os.Getenv("STANDIN_CLUSTERD"),
		Options: "USE_SSL_SOCKET,ENABLE_SECCOMP_ISOLATOR"}
	switch name := os.Getenv("STANDIN_AS"); name {
	case "mesos-master":
		os.Exit(master.Main(build, name, os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
	case "mesos-agent", "mesos-slave":
		os.Exit(agent.Main(build, name, os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
	case "metronome":
		os.Exit(metronome.Main(build.Version, os.Environ(), os.Stdout, os.Stderr))
	case "marathon":
		os.Exit(marathon.Main(build, name, os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
	}
	_ = flag.Set("test.parallel", "6") // they mostly wait; the command line has the last word
	os.Exit(m.Run())
}

// process is a running double.
type process struct {
	t    *testing.T
	cmd  *exec.Cmd
	out  *output
	done chan struct{}
}

// listeners has the newest process by its port.
var listeners sync.Map

type output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// start runs a double of 1.12.0, the version of the captures; env is NAME=value.
func start(t *testing.T, name string, env []string, args ...string) *process {
	t.Helper()
	return startVersion(t, "1.12.0", name, env, args...)
}

func startVersion(t *testing.T, version, name string, env []string, args ...string) *process {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return startFile(t, self, append([]string{"STANDIN_AS=" + name, "STANDIN_VERSION=" + version}, env...), args...)
}

// startFile runs a program until the test ends.
func startFile(t *testing.T, file string, env []string, args ...string) *process {
	t.Helper()
	p := &process{t: t, cmd: exec.Command(file, args...), out: &output{}, done: make(chan struct{})}
	p.cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "GOCOVERDIR=" + os.Getenv("GOCOVERDIR"),
		"GORACE=atexit_sleep_ms=0",                          // with the race detector programs sleep a second before they end
		"LIBPROCESS_METRICS_SNAPSHOT_ENDPOINT_RATE_LIMIT="}, // tests look often
		env...)
	p.cmd.Stdout, p.cmd.Stderr = p.out, p.out
	p.cmd.SysProcAttr = kernel.EndWithParent(&syscall.SysProcAttr{}, syscall.SIGKILL)
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for _, arg := range args {
		if port, ok := strings.CutPrefix(arg, "--port="); ok {
			listeners.Store(port, p)
		}
	}
	go func() {
		_ = p.cmd.Wait() // the status is read from ProcessState
		close(p.done)
	}()
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // it may have ended
		<-p.done
		for _, arg := range args {
			if dir, ok := strings.CutPrefix(arg, "--work_dir="); ok {
				endTasks(t, dir)
			}
		}
		if t.Failed() {
			t.Logf("%s:\n%s", strings.Join(args, " "), p.out)
		}
	})
	return p
}

// endTasks kills the processes in the sandboxes of a test's agent, which outlive the agent.
func endTasks(t *testing.T, workDir string) {
	t.Helper()
	waitFor(t, "the end of the tasks in "+workDir, func() bool {
		return signalTasks(workDir, syscall.SIGKILL) == 0
	})
}

// signalTasks signals the executors and tasks of a test's agent, and returns their number.
func signalTasks(workDir string, s syscall.Signal) (n int) {
	links, _ := filepath.Glob("/proc/[0-9]*/cwd") // the pattern is valid
	for _, link := range links {
		if dir, _ := os.Readlink(link); strings.HasPrefix(dir, filepath.Join(workDir, "slaves")+"/") {
			pid, _ := strconv.Atoi(strings.Split(link, "/")[2]) // the pattern matches numbers
			_ = syscall.Kill(pid, s)                            // it may have ended
			n++
		}
	}
	return n
}

// status waits for the end and returns the exit status as a shell shows it.
func (p *process) status(within time.Duration) int {
	p.t.Helper()
	select {
	case <-p.done:
	case <-time.After(within):
		p.t.Fatalf("still running after %v:\n%s", within, p.out)
	}
	ws := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if ws.Signaled() {
		return 128 + int(ws.Signal())
	}
	return ws.ExitStatus()
}

func (p *process) signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) } // it may have ended

// says waits until the output holds text.
func (p *process) says(text string) {
	p.t.Helper()
	waitFor(p.t, "output "+text, func() bool { return strings.Contains(p.out.String(), text) })
}

// patience is the limit of a wait. Real programs are slow to start.
func patience() time.Duration {
	if os.Getenv("CLUSTERFORM_ACCEPTANCE_MESOS") != "" {
		return 3 * time.Minute
	}
	return 30 * time.Second
}

func waitFor(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(patience()); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if ok() {
			return
		}
	}
	t.Fatalf("waited %v for %s", patience(), what)
}

// freePort reserves a port on all of 127.0.0.0/8 until the test ends. Its socket doesn't listen, so a double can
// bind the port, but the kernel gives it to no other test or connection.
func freePort(t *testing.T) int {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	syscall.CloseOnExec(fd)
	t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{}); err != nil {
		t.Fatal(err)
	}
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		t.Fatal(err)
	}
	bound, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return bound.(*syscall.SockaddrInet4).Port
}

// client follows no redirects: they are what is tested.
var client = &http.Client{Timeout: 10 * time.Second, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

type answer struct {
	status int
	header http.Header
	body   string
}

func request(t *testing.T, method, url string, header http.Header, body string) answer {
	t.Helper()
	a, err := try(method, url, header, body)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func try(method, url string, header http.Header, body string) (answer, error) {
	req, err := http.NewRequestWithContext(context.Background(), method, url, strings.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	maps.Copy(req.Header, header)
	resp, err := client.Do(req)
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	return answer{resp.StatusCode, resp.Header, string(data)}, err
}

// metric reads one metric; -1 when it is missing or nobody answers.
func metric(base, name string) float64 {
	a, err := try(http.MethodGet, base+"/metrics/snapshot", nil, "")
	if err != nil {
		return -1
	}
	_, rest, ok := strings.Cut(a.body, `"`+name+`":`)
	if !ok {
		return -1
	}
	var v float64
	_, _ = fmt.Sscanf(strings.TrimRight(strings.FieldsFunc(rest, func(r rune) bool { return r == ',' || r == '}' })[0], "}"), "%g", &v)
	return v
}

// ready says that a master leads and has read its registry: before that it answers 503.
func ready(base string) bool {
	a, err := try(http.MethodPost, base+"/api/v1", http.Header{"Content-Type": {"application/json"}}, `{"type":"GET_HEALTH"}`)
	return err == nil && a.status == http.StatusOK
}
