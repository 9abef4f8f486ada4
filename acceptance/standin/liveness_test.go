package standin_test

import (
	"context"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// An unreachable agent isn't listed. It can be drained, and is drained when it comes back.
func TestUnreachable(t *testing.T) {
	t.Parallel()
	o := newOneOf(t, []string{"--agent_ping_timeout=1secs", "--max_agent_ping_timeouts=1"}, "--attributes=")
	o.a.signal(syscall.SIGKILL)
	waitFor(t, "the agent to be unreachable", func() bool { return metric(o.base, "master/slaves_unreachable") == 1 })
	o.replay("unreachable.txtar", "", "drain")
	if a := request(t, http.MethodGet, o.base+"/state", nil, ""); !strings.Contains(a.body, `"slaves":[]`) {
		t.Errorf("state: %s", a.body)
	}
	o.restartMaster() // unreachable agents and their drain state survive
	o.startAgent()
	if n := metric(o.base, "master/slaves_unreachable"); n != 0 {
		t.Errorf("%g agents are unreachable after the return", n)
	}
	waitFor(t, "the agent to be drained", func() bool { return strings.Contains(o.agents(), `"state":"DRAINED"`) })
	o.replay("unreachable.txtar", "react", "")
	if now := latest(t, o.work); now != o.id {
		t.Errorf("the agent came back as %s, was %s", now, o.id)
	}
}

// With a removal rate limit, the second of two lost agents has to wait, and stays if it answers
// in time.
func TestRemovalRate(t *testing.T) {
	t.Parallel()
	o := newOneOf(t, []string{"--agent_ping_timeout=1secs", "--max_agent_ping_timeouts=1", "--agent_removal_rate_limit=1/10mins"})
	work, port := filepath.Join(t.TempDir(), "b"), freePort(t)
	second := start(t, "mesos-agent", nil, agentArgs(work, port, o.at)...)
	registered(t, "http://127.0.0.1:"+strconv.Itoa(port))
	o.a.signal(syscall.SIGSTOP)
	second.signal(syscall.SIGSTOP)
	waitFor(t, "both to be late", func() bool { return strings.Count(o.m.out.String(), "to UNREACHABLE") == 2 })
	waitFor(t, "one to be unreachable", func() bool { return metric(o.base, "master/slaves_unreachable") == 1 })
	time.Sleep(300 * time.Millisecond) // nothing else may happen
	if n := metric(o.base, "master/slaves_active"); n != 1 {
		t.Errorf("%g agents are left, want 1", n)
	}
	o.a.signal(syscall.SIGCONT)
	second.signal(syscall.SIGCONT)
	if s := strings.Count(o.m.out.String(), "unreachable: health check timed out"); s != 1 {
		t.Errorf("%d removals were completed", s)
	}
}

// How agents react when they are told to end depends on their version. Before 1.1.0, an
// agent that was lost may not come back.
func TestOldVersionsOfAgents(t *testing.T) {
	t.Parallel()
	for version, newID := range map[string]bool{"1.3.0": true, "1.4.0": false} {
		port := freePort(t)
		startMaster(t, version, port, "--registry=in_memory")
		work, agentPort := filepath.Join(t.TempDir(), "a"), freePort(t)
		agentBase := "http://127.0.0.1:" + strconv.Itoa(agentPort)
		args := agentArgs(work, agentPort, port)
		a := startVersion(t, version, "mesos-agent", nil, args...)
		registered(t, agentBase)
		id := latest(t, work)
		a.signal(syscall.SIGUSR1)
		if s := a.status(10 * time.Second); s != 0 {
			t.Errorf("%s: the agent ended with %d", version, s)
		}
		startVersion(t, version, "mesos-agent", nil, args...)
		registered(t, agentBase)
		if now := latest(t, work); (now != id) != newID {
			t.Errorf("%s: id %s after SIGUSR1, was %s", version, now, id)
		}
	}
}

func TestUnreachableBefore110(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	base := startMaster(t, "1.0.1", port, "--registry=in_memory", "--slave_ping_timeout=1secs", "--max_slave_ping_timeouts=1")
	work, agentPort := filepath.Join(t.TempDir(), "a"), freePort(t)
	args := slices.DeleteFunc(agentArgs(work, agentPort, port), func(f string) bool { // version 1.0.1 doesn't have these flags yet
		return strings.HasPrefix(f, "--runtime_dir") || strings.HasPrefix(f, "--launcher")
	})
	a := startVersion(t, "1.0.1", "mesos-slave", nil, args...)
	registered(t, "http://127.0.0.1:"+strconv.Itoa(agentPort))
	a.signal(syscall.SIGKILL)
	waitFor(t, "the agent to be removed", func() bool { return metric(base, "master/slaves_active")+metric(base, "master/slaves_inactive") == 0 })
	a = startVersion(t, "1.0.1", "mesos-slave", nil, args...)
	if s := a.status(10 * time.Second); s != 0 || !strings.Contains(a.out.String(), "because 'Agent attempted to re-register after removal'") {
		t.Errorf("%d", s)
	}
}

// A registry with drained agents or quota of 1.9.0 stops older masters.
func TestMinimumCapabilities(t *testing.T) {
	t.Parallel()
	o := newOne(t)
	older := func(missing string) {
		t.Helper()
		o.m.signal(syscall.SIGTERM)
		o.m.status(5 * time.Second)
		p := startVersion(t, "1.8.0", "mesos-master", nil, o.m.cmd.Args[1:]...)
		if missing == "" {
			p.says("Recovered 1 agents from the registry")
			p.signal(syscall.SIGTERM)
			p.status(5 * time.Second)
		} else if s := p.status(10 * time.Second); s != 1 || !strings.Contains(p.out.String(), "Master is missing the following minimum capabilities: "+missing+". See") {
			t.Errorf("1.8.0 with %s in the registry: %d", missing, s)
		}
		o.m = start(t, "mesos-master", nil, o.m.cmd.Args[1:]...)
		waitFor(t, "the master to lead", func() bool { return ready(o.base) })
	}
	const me = `{"agent_id":{"value":"$AGENT"}}`
	o.ok("DEACTIVATE_AGENT", me)
	older("AGENT_DRAINING")
	o.a.signal(syscall.SIGTERM) // without ZooKeeper, it is slow to find the restarted master
	o.a.status(5 * time.Second)
	o.startAgent()
	o.ok("REACTIVATE_AGENT", me)
	older("")
	o.ok("UPDATE_QUOTA", `{"force":true,"quota_configs":[{"role":"r","limits":{"cpus":{"value":1}}}]}`)
	older("QUOTA_V2")
	o.ok("UPDATE_QUOTA", `{"quota_configs":[{"role":"r"}]}`)
	older("")
}

// Metrics are rate-limited: more frequent requests have to wait.
func TestMetricsRate(t *testing.T) {
	t.Parallel()
	port := strconv.Itoa(freePort(t))
	start(t, "mesos-master", []string{"LIBPROCESS_METRICS_SNAPSHOT_ENDPOINT_RATE_LIMIT=1/10mins"}, "--ip=127.0.0.1", "--port="+port, "--registry=in_memory")
	base := "http://127.0.0.1:" + port
	waitFor(t, "the master", func() bool { _, err := try(http.MethodGet, base+"/health", nil, ""); return err == nil })
	if a := request(t, http.MethodGet, base+"/metrics/snapshot", nil, ""); a.status != http.StatusOK {
		t.Errorf("the first: %d", a.status)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+"/metrics/snapshot", nil)
	if err != nil {
		t.Fatal(err)
	}
	if resp, err := client.Do(req); err == nil {
		resp.Body.Close()
		t.Errorf("the second did not wait: %d", resp.StatusCode)
	}
}
