package standin_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// After a restart, an agent's counters include everything in its metadata, however long ago it
// ended.
func TestCountersAfterRestart(t *testing.T) {
	t.Parallel()
	o := newOneOf(t, []string{"--allocation_interval=100ms"})
	s := subscribe(t, o.base, "", `,"checkpoint":true,`+capabilities)
	s.launch("a", "exit 1")
	s.state("a", "TASK_FAILED")
	s.launch("b", "true")
	s.state("b", "TASK_FINISHED")
	waitFor(t, "the executors to end", func() bool { return metric(o.agent, "slave/executors_terminated") == 2 })
	for range 2 {
		o.a.signal(syscall.SIGTERM)
		o.a.status(5 * time.Second)
		o.startAgent()
		for name, want := range map[string]float64{"executors_running": 0, "executors_terminated": 2, "tasks_failed": 1, "tasks_finished": 1} {
			if got := metric(o.agent, "slave/"+name); got != want {
				t.Errorf("%s = %g after a restart, want %g", name, got, want)
			}
		}
	}
}

// An agent is compared with its first registration. Later changes aren't written down.
func TestMetadataIsOfTheFirstRegistration(t *testing.T) {
	t.Parallel()
	o := newOne(t, "--resources=cpus:2;mem:1024;disk:2048;ports:[31000-31100]")
	file := filepath.Join(o.work, "meta/slaves/latest/slave.info")
	first, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	own := o.args
	with := func(flags ...string) { o.args = dedupe(append(append([]string{}, own...), flags...)) }
	restart := func() {
		o.a.signal(syscall.SIGTERM)
		o.a.status(5 * time.Second)
		o.startAgent()
		if now, err := os.ReadFile(file); err != nil || !bytes.Equal(now, first) || latest(t, o.work) != o.id {
			t.Errorf("%s: the metadata changed: %q %v", o.args, now, err)
		}
	}
	const three = "--resources=cpus:3;mem:1024;disk:2048;ports:[31000-31100]"
	with(three, "--reconfiguration_policy=additive")
	restart()
	o.a.signal(syscall.SIGTERM)
	o.a.status(5 * time.Second)
	with(three)
	o.a = start(t, "mesos-agent", nil, o.args...)
	if status := o.a.status(5 * time.Second); status != 1 || !strings.Contains(o.a.out.String(), "Incompatible agent info detected") {
		t.Errorf("without the policy it ended with %d", status)
	}
	with()
	o.startAgent()
	restart()
}

// A drain kills the tasks of a disconnected framework at once, but the agent stays DRAINING,
// because nobody acknowledges that.
func TestDrainWithoutFramework(t *testing.T) {
	t.Parallel()
	o := newOneOf(t, []string{"--allocation_interval=100ms"})
	const info = `,"checkpoint":true,"failover_timeout":600,` + capabilities
	s := subscribe(t, o.base, "", info)
	s.launch("t", "sleep 1000")
	s.state("t", "TASK_RUNNING")
	s.body.Close()
	waitFor(t, "the framework to be disconnected", func() bool {
		return strings.Contains(request(t, http.MethodGet, o.base+"/frameworks", nil, "").body, `"connected":false`)
	})
	o.ok("DRAIN_AGENT", `{"agent_id":{"value":"$AGENT"}}`)
	waitFor(t, "the task to be killed", func() bool { return metric(o.agent, "slave/tasks_killed") == 1 })
	for range 2 {
		o.ok("DRAIN_AGENT", `{"agent_id":{"value":"$AGENT"}}`)
		if got := o.agents(); !strings.Contains(got, `"drain_info":{"state":"DRAINING"`) {
			t.Errorf("nobody acknowledged, and it says %s", got)
		}
	}
	if a := o.v1("REACTIVATE_AGENT", `{"agent_id":{"value":"$AGENT"}}`); a.status != http.StatusBadRequest {
		t.Errorf("reactivated while it drains: %d %s", a.status, a.body)
	}
	s = subscribe(t, o.base, s.id, info)
	s.state("t", "TASK_KILLED")
	waitFor(t, "the agent to be drained", func() bool { return strings.Contains(o.agents(), `"drain_info":{"state":"DRAINED"`) })
}
