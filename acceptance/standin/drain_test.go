package standin_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestDrainCalls replays the calls, with a task whose framework never acknowledges
// its end and then disappears: that leaves the agent DRAINING.
func TestDrainCalls(t *testing.T) {
	t.Parallel()
	o := newOneOf(t, []string{"--allocation_interval=100ms"})
	t.Cleanup(func() { killExecutors(o.work) })
	stuck, after := false, false
	var s *scheduler
	for _, c := range of(captures(t, "operator-v1.txtar"), "", o.id) {
		switch {
		case strings.HasPrefix(c.name, "stuck-after-") && !after:
			after = true
			s.call(`"type":"TEARDOWN"`)
			waitFor(t, "the stream to end", func() bool { s.mu.Lock(); defer s.mu.Unlock(); return s.ended })
		case strings.HasPrefix(c.name, "stuck-") && !stuck:
			stuck = true
			s = subscribe(t, o.base, "", `,"checkpoint":true,"capabilities":[{"type":"RESERVATION_REFINEMENT"}]`) // no TASK_KILLING before the end
			s.launch("t", "sleep 1000")
			s.state("t", "TASK_RUNNING")
			s.mu.Lock()
			s.noAcks = true
			s.mu.Unlock()
		case strings.HasPrefix(c.name, "restarted-"): // the agent stays deactivated
			o.a.signal(syscall.SIGTERM)
			o.a.status(5 * time.Second)
			o.startAgent()
			if got := o.agents(); !strings.Contains(got, `"active":false,"deactivated":true`) || !strings.Contains(got, `"state":"DRAINED"`) {
				t.Errorf("after a restart: %s", got)
			}
		}
		t.Run(c.name, func(t *testing.T) { c.replay(t, o.base) })
		if c.name == "stuck-drain-4-ok" {
			s.state("t", "TASK_KILLED")
		}
	}
	if a, i, c := metric(o.base, "master/slaves_active"), metric(o.base, "master/slaves_inactive"), metric(o.base, "master/slaves_connected"); a != 1 || i != 0 || c != 1 {
		t.Errorf("reactivated: %g active, %g inactive, %g connected", a, i, c)
	}
	o.ok("DEACTIVATE_AGENT", `{"agent_id":{"value":"$AGENT"}}`)
	if a, i, c := metric(o.base, "master/slaves_active"), metric(o.base, "master/slaves_inactive"), metric(o.base, "master/slaves_connected"); a != 0 || i != 1 || c != 1 {
		t.Errorf("deactivated: %g active, %g inactive, %g connected", a, i, c)
	}
	o.restartMaster()
	o.a.signal(syscall.SIGKILL)
	o.startAgent()
	if got := o.agents(); !strings.Contains(got, `"active":false,"deactivated":true`) {
		t.Errorf("after a restart of the master: %s", got)
	}
}

// Tasks get their grace period. The agent is drained once the ends of its tasks are
// acknowledged, and gets no tasks before it is reactivated.
func TestDrainTasks(t *testing.T) {
	t.Parallel()
	o := newOneOf(t, []string{"--allocation_interval=100ms"})
	t.Cleanup(func() { killExecutors(o.work) })
	s := subscribe(t, o.base, "", `,"checkpoint":true,`+capabilities)
	s.launch("deaf", "trap '' TERM; touch ready; while :; do sleep 0.1; done")
	s.state("deaf", "TASK_RUNNING")
	waitFor(t, "the trap", func() bool {
		ready, _ := filepath.Glob(filepath.Join(o.work, "slaves/*/frameworks/*/executors/deaf/runs/latest/ready"))
		return len(ready) == 1
	})
	o.ok("DRAIN_AGENT", `{"agent_id":{"value":"$AGENT"}}`)
	start := time.Now()
	if got := o.agents(); !strings.Contains(got, `"drain_info":{"state":"DRAINING"`) {
		t.Errorf("while the task runs: %s", got)
	}
	if e := s.state("deaf", "TASK_KILLED"); e.Update.Status.Reason != "REASON_AGENT_DRAINING" {
		t.Error(e.raw)
	}
	if d := time.Since(start); d < 2900*time.Millisecond || d > 6*time.Second {
		t.Errorf("a deaf task ended after %v, its grace was 3s", d)
	}
	waitFor(t, "the agent to be drained", func() bool { return strings.Contains(o.agents(), `"drain_info":{"state":"DRAINED"`) })
	s.mu.Lock()
	s.events = nil
	s.mu.Unlock()
	s.none("an offer of a drained agent", 500*time.Millisecond, func(e event) bool { return len(e.Offers.Offers) > 0 })
	o.ok("REACTIVATE_AGENT", `{"agent_id":{"value":"$AGENT"}}`)
	s.launch("next", "true")
	s.state("next", "TASK_FINISHED")
}

func TestFirstTaskAfterDrainedRestartOf190(t *testing.T) {
	t.Parallel()
	o := newOneOf(t, []string{"--allocation_interval=100ms"})
	t.Cleanup(func() { killExecutors(o.work) })
	o.ok("DRAIN_AGENT", `{"agent_id":{"value":"$AGENT"}}`)
	waitFor(t, "the agent to be drained", func() bool { return strings.Contains(o.agents(), `"DRAINED"`) })
	o.a.signal(syscall.SIGKILL)
	o.a = startVersion(t, "1.9.0", "mesos-agent", nil, o.args...)
	registered(t, o.agent)
	o.ok("REACTIVATE_AGENT", `{"agent_id":{"value":"$AGENT"}}`)
	s := subscribe(t, o.base, "", `,"checkpoint":true,`+capabilities)
	s.launch("first", "true")
	s.state("first", "TASK_DROPPED")
	s.launch("second", "true")
	s.state("second", "TASK_FINISHED")
}

// Marking an agent gone ends what runs on it.
func TestGoneEndsTasks(t *testing.T) {
	t.Parallel()
	o := newOneOf(t, []string{"--allocation_interval=100ms"})
	t.Cleanup(func() { killExecutors(o.work) })
	s := subscribe(t, o.base, "", `,"checkpoint":true,`+capabilities)
	s.launch("t", "sleep 1000")
	s.state("t", "TASK_RUNNING")
	o.ok("MARK_AGENT_GONE", `{"agent_id":{"value":"$AGENT"}}`)
	s.state("t", "TASK_GONE_BY_OPERATOR")
	o.ends("Agent has been marked gone")
	pids, _ := filepath.Glob(filepath.Join(o.work, "meta/slaves/*/frameworks/*/executors/*/runs/*/pids/forked.pid"))
	waitFor(t, "the executor to end", func() bool {
		data, _ := os.ReadFile(strings.Join(pids, ""))
		line, _ := os.ReadFile("/proc/" + string(data) + "/cmdline")
		return !strings.Contains(string(line), "--container=")
	})
}

// An agent that is in the schedule can be deactivated, but not drained.
func TestDrainAndMaintenance(t *testing.T) {
	t.Parallel()
	newOne(t).replay("drain-and-maintenance.txtar", "", "")
}

func TestMarkGone(t *testing.T) {
	t.Parallel()
	o := newOne(t, "--hostname=a1.example")
	request(t, http.MethodPost, o.base+"/maintenance/schedule", nil, `{"windows":[{"machine_ids":[{"hostname":"a1.example","ip":"127.0.0.1"}],"unavailability":{"start":{"nanoseconds":1}}}]}`)
	o.replay("gone.txtar", "", "mark")
	o.ends("Agent has been marked gone")
	o.replay("gone.txtar", "mark-again", "")
	o.restartMaster()
	o.a = start(t, "mesos-agent", nil, o.args...)
	o.ends("Agent has been marked gone")
}

// The available calls depend on the version.
func TestCallsOfTheBuiltVersion(t *testing.T) {
	t.Parallel()
	for version, calls := range map[string]map[string]int{
		"1.4.0":  {"MARK_AGENT_GONE": 400, "DRAIN_AGENT": 400},
		"1.8.0":  {"MARK_AGENT_GONE": 404, "DRAIN_AGENT": 400, "DEACTIVATE_AGENT": 400},
		"1.11.0": {"MARK_AGENT_GONE": 404, "DRAIN_AGENT": 400, "DEACTIVATE_AGENT": 400},
	} {
		port := freePort(t)
		base := startMaster(t, version, port, "--registry=in_memory")
		for call, status := range calls {
			a := request(t, http.MethodPost, base+"/api/v1", http.Header{"Content-Type": {"application/json"}},
				`{"type":"`+call+`","`+strings.ToLower(call)+`":{"agent_id":{"value":"x"}}}`)
			unknown := strings.Contains(a.body, "Expecting 'type' to be present")
			if want := version == "1.4.0" || version == "1.8.0" && call != "MARK_AGENT_GONE"; a.status != status || unknown != want {
				t.Errorf("%s %s: %d %s", version, call, a.status, a.body)
			}
		}
	}
}
