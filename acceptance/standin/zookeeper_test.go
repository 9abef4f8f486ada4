//go:build acceptance

package standin_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// zookeeper runs a real server out of Debian's jars (package libzookeeper-java)
// on the loopback and returns host:port and a stop function.
func zookeeper(t *testing.T, port int, data string) (stop func()) {
	t.Helper()
	if _, err := os.Stat("/usr/share/java/zookeeper.jar"); err != nil {
		t.Skip("Debian's libzookeeper-java is not installed")
	}
	java, err := exec.LookPath("java")
	if err != nil {
		t.Skip("java is not installed")
	}
	cfg := filepath.Join(t.TempDir(), "zoo.cfg")
	text := fmt.Sprintf("tickTime=1000\ndataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n", data, port)
	if err := os.WriteFile(cfg, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(java, "-Xmx128m", "-cp", "/usr/share/java/*", "org.apache.zookeeper.server.quorum.QuorumPeerMain", cfg)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stopped := false
	stop = func() {
		if !stopped {
			stopped = true
			_ = cmd.Process.Kill() // it may have ended
			_ = cmd.Wait()         // killed on purpose
		}
	}
	t.Cleanup(stop)
	waitFor(t, "ZooKeeper", func() bool {
		c, err := net.DialTimeout("tcp", fmt.Sprintf("127.0.0.1:%d", port), time.Second)
		if err != nil {
			return false
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(time.Second))
		_, _ = io.WriteString(c, "srvr") // a lost question has no answer
		text, _ := io.ReadAll(c)
		return strings.Contains(string(text), "Mode: standalone") // it accepts before it serves
	})
	return stop
}

// cluster is up to three masters m1, m2, m3 on 127.0.0.1-3.
type cluster struct {
	t       *testing.T
	zk      string
	port    int
	dir     string
	masters map[int]*process
}

func newCluster(t *testing.T) (*cluster, int) {
	zk := freePort(t)
	return &cluster{t: t, zk: fmt.Sprintf("zk://127.0.0.1:%d/mesos", zk), port: freePort(t), dir: t.TempDir(), masters: map[int]*process{}}, zk
}

func (c *cluster) start(n int, args ...string) *process {
	c.masters[n] = start(c.t, "mesos-master", nil, dedupe(append([]string{fmt.Sprintf("--ip=127.0.0.%d", n), fmt.Sprintf("--port=%d", c.port),
		fmt.Sprintf("--hostname=m%d.example", n), "--zk=" + c.zk, "--quorum=2", "--cluster=ha", fmt.Sprintf("--work_dir=%s/m%d", c.dir, n)}, args...))...)
	return c.masters[n]
}

func (c *cluster) base(n int) string { return fmt.Sprintf("http://127.0.0.%d:%d", n, c.port) }

func (c *cluster) waitMetric(n int, name string, want float64) {
	c.t.Helper()
	waitFor(c.t, fmt.Sprintf("%s = %g on m%d", name, want, n), func() bool { return metric(c.base(n), name) == want })
}

func (c *cluster) leader() int {
	c.t.Helper()
	found := 0
	waitFor(c.t, "a leader", func() bool {
		for n := range c.masters {
			if metric(c.base(n), "master/elected") == 1 {
				found = n
			}
		}
		return found > 0
	})
	return found
}

func (c *cluster) replay(prefix string, n int) {
	for _, k := range captures(c.t, "three-masters.txtar") {
		if strings.HasPrefix(k.name, prefix) {
			c.t.Run(k.name, func(t *testing.T) { k.replay(t, c.base(n)) })
		}
	}
}

// TestThreeMasters replays a real cluster: one master alone, all three, a
// fail-over with an agent.
func TestThreeMasters(t *testing.T) {
	t.Parallel()
	c, zk := newCluster(t)
	zookeeper(t, zk, t.TempDir())
	c.start(1)
	c.waitMetric(1, "master/elected", 1)
	if v := metric(c.base(1), "registrar/log/recovered"); v != 0 {
		t.Errorf("recovered is %g with one of three masters", v)
	}
	c.replay("one-of-three-", 1)
	// The registry can't be written yet, and requests hang instead of failing.
	short := http.Client{Timeout: time.Second}
	if resp, err := short.Post(c.base(1)+"/maintenance/schedule", "application/json", strings.NewReader(`{"windows":[]}`)); err == nil {
		resp.Body.Close()
		t.Errorf("one of three masters took a schedule: %s", resp.Status)
	}
	c.start(2)
	c.start(3)
	for n := 1; n <= 3; n++ {
		c.waitMetric(n, "registrar/log/recovered", 1)
		c.waitMetric(n, "registrar/log/ensemble_size", 3)
	}
	waitFor(t, "the registry", func() bool { return ready(c.base(1)) })
	c.replay("leader-", 1)
	c.replay("follower-", 2)

	port, work := freePort(t), filepath.Join(t.TempDir(), "a")
	args := agentArgs(work, port, 0)
	for i, a := range args {
		if strings.HasPrefix(a, "--master=") {
			args[i] = "--master=" + c.zk
		}
	}
	start(t, "mesos-agent", nil, args...)
	agent := fmt.Sprintf("http://127.0.0.1:%d", port)
	registered(t, agent)
	id := latest(t, work)

	request(t, http.MethodPut, c.base(1)+"/weights", http.Header{"Content-Type": {"application/json"}}, `[{"role":"r1","weight":2.5}]`)
	c.masters[1].signal(syscall.SIGTERM)
	if s := c.masters[1].status(5 * time.Second); s != 143 {
		t.Errorf("SIGTERM: %d", s)
	}
	delete(c.masters, 1)
	// The session isn't closed, so the others redirect to the dead leader for a while.
	if a := request(t, http.MethodGet, c.base(2)+"/state", nil, ""); a.status != 307 || !strings.HasPrefix(a.header.Get("Location"), "//m1.example:") {
		t.Errorf("right after the leader's death: %d %s", a.status, a.header.Get("Location"))
	}
	next := c.leader()
	c.waitMetric(next, "master/slaves_active", 1)
	if now := latest(t, work); now != id {
		t.Errorf("the agent's id is %s, was %s", now, id)
	}
	if got := request(t, http.MethodGet, c.base(next)+"/weights", nil, "").body; got != `[{"role":"r1","weight":2.5}]` {
		t.Errorf("weights after the fail-over: %s", got)
	}
	c.start(1) // comes back as a follower and catches up
	c.waitMetric(1, "registrar/log/recovered", 1)
	waitFor(t, "m1 to follow", func() bool {
		a, err := try(http.MethodGet, c.base(1)+"/redirect", nil, "")
		return err == nil && a.header.Get("Location") == fmt.Sprintf("//m%d.example:%d", next, c.port)
	})
}

// Without a quorum a first start ends after the fetch timeout.
func TestNoQuorum(t *testing.T) {
	t.Parallel()
	c, zk := newCluster(t)
	zookeeper(t, zk, t.TempDir())
	p := c.start(1, "--registry_fetch_timeout=2secs")
	if s := p.status(30 * time.Second); s != 134 || !strings.Contains(p.out.String(), "Recovery failed: Failed to recover registrar: Failed to perform fetch within 2secs") {
		t.Errorf("%d %s", s, p.out)
	}
}

// A leader that loses ZooKeeper exits; followers stay and know no leader.
func TestLostZooKeeper(t *testing.T) {
	t.Parallel()
	c, zk := newCluster(t)
	data := t.TempDir()
	stop := zookeeper(t, zk, data)
	for n := 1; n <= 3; n++ {
		c.start(n, "--zk_session_timeout=4secs")
	}
	for n := 1; n <= 3; n++ {
		c.waitMetric(n, "registrar/log/recovered", 1)
	}
	leader := c.leader()
	waitFor(t, "the registry", func() bool { return ready(c.base(leader)) })
	stop()
	p := c.masters[leader]
	if s := p.status(30 * time.Second); s != 1 || !strings.Contains(p.out.String(), "EXIT with status 1: Lost candidacy as a leader... committing suicide!") {
		t.Errorf("leader: %d %s", s, p.out)
	}
	delete(c.masters, leader)
	follower := leader%3 + 1
	waitFor(t, "no leader to be known", func() bool {
		a, err := try(http.MethodGet, c.base(follower)+"/state", nil, "")
		return err == nil && a.status == 503 && a.body == "No leader elected"
	})
	if a := request(t, http.MethodGet, c.base(follower)+"/health", nil, ""); a.status != 200 {
		t.Errorf("health without a leader: %d", a.status)
	}
	zookeeper(t, zk, data)
	next := c.leader()
	if next == leader {
		t.Errorf("m%d leads, which had ended", next)
	}
}

// With a name and password in the address the nodes belong to that user, and
// /flags shows the password as the real one does.
func TestDigest(t *testing.T) {
	t.Parallel()
	c, zk := newCluster(t)
	zookeeper(t, zk, t.TempDir())
	c.zk = strings.Replace(c.zk, "zk://", "zk://u:secret@", 1)
	c.start(1, "--registry=in_memory")
	c.waitMetric(1, "master/elected", 1)
	if a := request(t, http.MethodGet, c.base(1)+"/flags", nil, ""); !strings.Contains(a.body, "u:secret@") {
		t.Errorf("flags: %s", a.body)
	}
}

// agentOf starts an agent that finds its master through ZooKeeper.
func (c *cluster) agentOf(args ...string) (p *process, base, work string, all []string) {
	c.t.Helper()
	port := freePort(c.t)
	work = filepath.Join(c.t.TempDir(), "a")
	all = dedupe(append(agentArgs(work, port, 0), append(args, "--master="+c.zk)...))
	base = fmt.Sprintf("http://127.0.0.1:%d", port)
	p = start(c.t, "mesos-agent", nil, all...)
	registered(c.t, base)
	return p, base, work, all
}

// stop ends a master and waits until another one leads; 0 when none is left.
func (c *cluster) stop(n int) int {
	c.t.Helper()
	c.masters[n].signal(syscall.SIGTERM)
	c.masters[n].status(5 * time.Second)
	delete(c.masters, n)
	if len(c.masters) == 0 {
		return 0
	}
	next := c.leader()
	waitFor(c.t, "the registry", func() bool { return ready(c.base(next)) })
	return next
}

// The state that operators set survives a failover: windows, agents
// that are drained or gone, quota.
func TestRegistrySurvives(t *testing.T) {
	t.Parallel()
	c, zk := newCluster(t)
	zookeeper(t, zk, t.TempDir())
	for n := 1; n <= 3; n++ {
		c.start(n, "--zk_session_timeout=4secs")
	}
	for n := 1; n <= 3; n++ {
		c.waitMetric(n, "registrar/log/recovered", 1)
	}
	leader := c.leader()
	waitFor(t, "the registry", func() bool { return ready(c.base(leader)) })
	_, _, work, _ := c.agentOf("--hostname=drained.example")
	drained := latest(t, work)
	gone, _, work, goneArgs := c.agentOf("--hostname=gone.example")
	goneID := latest(t, work)

	post := func(path, body string) {
		t.Helper()
		h := http.Header{"Content-Type": {"application/json"}}
		if a := request(t, http.MethodPost, c.base(leader)+path, h, body); a.status != 200 {
			t.Errorf("%s %s: %d %s", path, body, a.status, a.body)
		}
	}
	const machine = `{"hostname":"down.example","ip":"127.0.0.1"}`
	post("/maintenance/schedule", `{"windows":[{"machine_ids":[`+machine+`,{"hostname":"x","ip":"10.0.0.1"}],"unavailability":{"start":{"nanoseconds":5}}}]}`)
	post("/api/v1", `{"type":"DRAIN_AGENT","drain_agent":{"agent_id":{"value":"`+drained+`"}}}`)
	post("/api/v1", `{"type":"MARK_AGENT_GONE","mark_agent_gone":{"agent_id":{"value":"`+goneID+`"}}}`)
	post("/api/v1", `{"type":"UPDATE_QUOTA","update_quota":{"force":true,"quota_configs":[{"role":"r","limits":{"cpus":{"value":1}}}]}}`)
	if s := gone.status(10 * time.Second); s != 0 {
		t.Errorf("the agent ended with %d", s)
	}
	paths := []string{"/maintenance/schedule", "/maintenance/status", "/quota"}
	before := map[string]string{}
	for _, p := range paths {
		before[p] = request(t, http.MethodGet, c.base(leader)+p, nil, "").body
	}
	leader = c.stop(leader)
	for _, p := range paths {
		if now := request(t, http.MethodGet, c.base(leader)+p, nil, "").body; now != before[p] {
			t.Errorf("%s after the fail-over: %s, was %s", p, now, before[p])
		}
	}
	c.waitMetric(leader, "master/slaves_inactive", 1)
	agents := request(t, http.MethodGet, c.base(leader)+"/slaves", nil, "").body
	for _, want := range []string{drained, `"deactivated":true`, `"drain_info":{"state":"DRAINED"}`, `"recovered_slaves":[]`} {
		if !strings.Contains(agents, want) {
			t.Errorf("agents after the fail-over lack %s: %s", want, agents)
		}
	}
	p := start(t, "mesos-agent", nil, goneArgs...)
	if s := p.status(10 * time.Second); s != 0 || !strings.Contains(p.out.String(), "Agent has been marked gone") {
		t.Errorf("the agent ended with %d", s)
	}
}

// One master with its log can't become three: with two blank logs and a quorum of two, nobody
// can tell what was written. With all logs removed, three masters start, and what the one knew
// is lost. Its agent comes back unchanged.
func TestOneMasterDoesNotBecomeThree(t *testing.T) {
	t.Parallel()
	c, zk := newCluster(t)
	zookeeper(t, zk, t.TempDir())
	c.start(1, "--quorum=1", "--zk_session_timeout=4secs")
	c.waitMetric(1, "registrar/log/recovered", 1)
	waitFor(t, "the registry", func() bool { return ready(c.base(1)) })
	_, _, work, _ := c.agentOf()
	id := latest(t, work)
	weights := func(n int) string { return request(t, http.MethodGet, c.base(n)+"/weights", nil, "").body }
	request(t, http.MethodPut, c.base(1)+"/weights", nil, `[{"role":"r","weight":2}]`)
	if got := weights(1); got != `[{"role":"r","weight":2.0}]` {
		t.Fatalf("weights: %s", got)
	}
	c.stop(1)
	three := func(args ...string) {
		for n := 1; n <= 3; n++ {
			c.start(n, append(args, "--zk_session_timeout=4secs")...)
		}
	}
	three("--registry_fetch_timeout=3secs")
	first := 0
	waitFor(t, "a leader to give up", func() bool {
		for n, p := range c.masters {
			select {
			case <-p.done:
				first = n
			default:
			}
		}
		return first > 0
	})
	if s := c.masters[first].status(time.Second); s != 134 || !strings.Contains(c.masters[first].out.String(), "Failed to perform fetch within 3secs") {
		t.Errorf("m%d ended with %d", first, s)
	}
	for n, p := range c.masters {
		p.signal(syscall.SIGKILL)
		p.status(5 * time.Second)
		if err := os.RemoveAll(fmt.Sprintf("%s/m%d/replicated_log", c.dir, n)); err != nil {
			t.Fatal(err)
		}
	}
	three()
	leader := c.leader()
	c.waitMetric(leader, "master/slaves_active", 1)
	if got := weights(leader); got != "[]" {
		t.Errorf("weights of three new logs: %s", got)
	}
	if now := latest(t, work); now != id {
		t.Errorf("the agent is %s, was %s", now, id)
	}
}
