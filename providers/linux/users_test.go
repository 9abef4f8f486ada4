package linux

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/clusterform/clusterform/steps"
)

// here runs a query on this machine.
func here(t *testing.T, q steps.Output) *activity {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the query reads Linux's /proc")
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", q.Script).Output()
	if err != nil {
		t.Fatal(err)
	}
	return readActivity("h1", steps.OutputFact{Stdout: out})
}

func TestConnections(t *testing.T) {
	listen := func() netip.AddrPort {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l.Addr().(*net.TCPAddr).AddrPort()
	}
	busy, idle := listen(), listen()
	c, err := net.Dial("tcp", busy.String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	a, pid := here(t, Connections()), strconv.Itoa(os.Getpid())
	if ports := a.listens[pid]; !slices.Contains(ports, busy.Port()) || !slices.Contains(ports, idle.Port()) {
		t.Errorf("this process listens on %v, not on %v and %v", ports, busy, idle)
	}
	if !slices.Contains(a.clients, client{busy.Addr(), busy}) || slices.Contains(a.clients, client{idle.Addr(), idle}) {
		t.Errorf("only %v has a client: %v", busy, a.clients)
	}
	if !slices.Equal(a.calls[busy], []string{pid}) || a.processes[pid].parent != strconv.Itoa(os.Getppid()) {
		t.Errorf("the callers are %v; this process is %+v", a.calls[busy], a.processes[pid])
	}
}

func TestHolders(t *testing.T) {
	top := t.TempDir()
	dir := func(name string) string {
		if err := os.MkdirAll(filepath.Join(top, name), 0o755); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(top, name)
	}
	task := exec.Command("sleep", "600")
	task.Dir, task.Env = dir("it's work/below"), []string{"MESOS_SANDBOX=/x", "MARATHON_APP_ID=/shop/web"}
	if err := task.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = task.Process.Kill(), task.Wait() }()
	file, err := os.Create(filepath.Join(dir("data"), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	a := here(t, Holders(dir("it's work")))
	if len(a.holds) != 1 || a.user(a.holds[0]).Name != "a task of /shop/web on h1" {
		t.Errorf("the working directory is held by %v", a.holds)
	}
	if a := here(t, Holders(dir("data"))); !slices.Equal(a.holds, []string{strconv.Itoa(os.Getpid())}) {
		t.Errorf("the open file is held by %v", a.holds)
	}
	if a := here(t, Holders(dir("dat"))); len(a.holds)+len(a.mounts) > 0 {
		t.Errorf("an unused directory is held by %v and %v", a.holds, a.mounts)
	}
}

func TestProcessesAreNamed(t *testing.T) {
	a := readActivity("h1", steps.OutputFact{Stdout: []byte(`10/status:Name:	java
10/status:PPid:	1
10/cgroup:0::/system.slice/kafka.service
20/status:Name:	vim
20/cgroup:1:name=systemd:/machine.service/user.slice/session-3.scope
30/cgroup:0::/mesos_executors.slice
31/status:PPid:	30
40/cgroup:0::/system.slice/marathon.service
40/runs:/marathon-main
41/cgroup:0::/system.slice/docker-0123.scope
41/container:/marathon-main
client 0000000000000000FFFF00000500000A 0000000000000000FFFF00000B00000A:0885
`)})
	for pid, want := range map[string]string{
		"10": "the service kafka on h1", "20": "the process vim (pid 20) on h1", "31": "a Mesos task on h1",
		"41": "the service marathon on h1"} {
		if got := a.user(pid).Name; got != want {
			t.Errorf("%s is %q, not %q", pid, got, want)
		}
	}
	if got := fmt.Sprint(a.clients[0].peer, " ", a.clients[0].server); got != "10.0.0.5 10.0.0.11:2181" {
		t.Errorf("the connection is %s", got)
	}
}
