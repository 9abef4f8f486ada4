package standin_test

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestTaskAnswers replays what a master and an agent say of a task whose framework
// is gone before it acknowledged the end, and of one that runs.
func TestTaskAnswers(t *testing.T) {
	t.Parallel()
	base, at, _ := standalone(t, "--allocation_interval=100ms")
	agent, _, _ := canaryAgent(t, "a", "--master=127.0.0.1:"+strconv.Itoa(at))
	captured := captures(t, "tasks.txtar")
	one := func(name string) capture {
		return captured[slices.IndexFunc(captured, func(c capture) bool { return c.name == name })]
	}
	info := `,"name":"mesos-execute instance","failover_timeout":0.0,"role":"*","capabilities":[{"type":"RESERVATION_REFINEMENT"},{"type":"TASK_KILLING_STATE"},{"type":"REVOCABLE_RESOURCES"},{"type":"PARTITION_AWARE"}]`
	s := subscribe(t, base, "", info)
	s.noAcks = true
	s.launch("t", "echo hi")
	for _, state := range []string{"TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"} {
		if e := s.state("t", state); state != "TASK_FINISHED" {
			s.acknowledge(e)
		}
	}
	s.body.Close()
	waitFor(t, "the framework to be removed", func() bool {
		return strings.HasPrefix(request(t, http.MethodGet, base+"/frameworks", nil, "").body, `{"frameworks":[]`)
	})
	for _, c := range captured {
		if name, ok := strings.CutPrefix(c.name, "master/"); ok {
			c.answer = strings.ReplaceAll(c.answer, "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-0000", s.id)
			t.Run(name, func(t *testing.T) { c.replay(t, base) })
		}
	}
	waitFor(t, "the executor to end", func() bool { return metric(agent.URL, "slave/executors_terminated") == 1 })
	t.Run("agent/state", func(t *testing.T) {
		var want, got any
		if err := decode(one("state").answer, &want); err != nil {
			t.Fatal(err)
		}
		if err := decode(request(t, http.MethodGet, agent.URL+"/state", nil, "").body, &got); err != nil {
			t.Fatal(err)
		}
		compare(t, "/completed_frameworks", want.(object).values["completed_frameworks"], got.(object).values["completed_frameworks"])
	})
	s = subscribe(t, base, "", info)
	s.launch("tfail", "exec sleep 1000; exit 3")
	s.state("tfail", "TASK_RUNNING")
	t.Run("agent/containers", func(t *testing.T) {
		c := one("containers")
		c.answer = strings.Replace(c.answer, "sh -c 'exit 3'", "sh -c 'exec sleep 1000; exit 3'", 1)
		c.replay(t, agent.URL)
	})
	for _, m := range []string{"slave/executors_running", "slave/tasks_running", "slave/frameworks_active"} {
		if v := metric(agent.URL, m); v != 1 {
			t.Errorf("%s = %g", m, v)
		}
	}
	if v := metric(base, "master/tasks_running"); v != 1 {
		t.Error(fmt.Sprint("master/tasks_running = ", v))
	}
}
