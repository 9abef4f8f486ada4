package standin_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan/secret"
	canary "github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/steps"
)

var slaveID = regexp.MustCompile(`given agent ID (\S+)`)

// canaryAgent starts an agent and tells how a canary reaches it.
func canaryAgent(t *testing.T, name string, args ...string) (canary.Agent, *process, func() *process) {
	t.Helper()
	work, port := filepath.Join(t.TempDir(), "a"), freePort(t)
	args = dedupe(append(append(agentArgs(work, port, 0), "--recovery_timeout=20secs", "--registration_backoff_factor=10ms"), args...))
	a := canary.Agent{Name: name, URL: "http://127.0.0.1:" + strconv.Itoa(port)}
	t.Cleanup(func() { killExecutors(work) })
	run := func() *process {
		p := start(t, "mesos-agent", nil, args...)
		registered(t, a.URL)
		return p
	}
	p := run()
	p.says("given agent ID")
	a.ID = slaveID.FindStringSubmatch(p.out.String())[1]
	return a, p, run
}

// nothingLeft fails when a framework is registered or resources are held.
func nothingLeft(t *testing.T, base string) {
	t.Helper()
	if a := request(t, http.MethodGet, base+"/frameworks", nil, ""); !strings.HasPrefix(a.body, `{"frameworks":[]`) {
		t.Errorf("frameworks are left: %s", a.body)
	}
	for _, m := range []string{"master/cpus_used", "master/outstanding_offers"} {
		if v := metric(base, m); v != 0 {
			t.Errorf("%s = %g", m, v)
		}
	}
}

// TestCanary runs the product's scheduler on agents of the stand-in core: one that
// is well, one that restarts meanwhile, one whose task cannot be started, and one
// that is deactivated.
func TestCanary(t *testing.T) {
	t.Parallel()
	credentials := filepath.Join(t.TempDir(), "c")
	if err := os.WriteFile(credentials, []byte(`{"credentials":[{"principal":"canary","secret":"s3"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	base, at, _ := standalone(t, "--allocation_interval=100ms", "--credentials="+credentials, "--authenticate_http_frameworks", "--http_framework_authenticators=basic")
	master := "--master=127.0.0.1:" + strconv.Itoa(at)
	well, _, _ := canaryAgent(t, "well", master)
	restarts, p, again := canaryAgent(t, "restarts", master)
	drained, _, _ := canaryAgent(t, "drained", master)
	if a := request(t, http.MethodPost, base+"/api/v1", http.Header{"Content-Type": {"application/json"}}, fmt.Sprintf(`{"type":"DEACTIVATE_AGENT","deactivate_agent":{"agent_id":{"value":%q}}}`, drained.ID)); a.status != 200 {
		t.Fatal(a)
	}
	spec := canary.Spec{API: steps.API{Servers: []steps.Server{{URL: base}}}, Principal: "canary", Secret: secret.New("s3"), Checkpoint: true,
		Task:   canary.Task{Command: canary.Probe(strings.TrimPrefix(base, "http://"), "127.0.0.1:1") + "sleep 3"},
		Agents: []canary.Agent{well, restarts, drained}, Limits: canary.Limits{Offer: 3 * time.Second, Run: 20 * time.Second}}
	go func() {
		for end := time.Now().Add(time.Minute); metric(restarts.URL, "slave/tasks_running") != 1 && time.Now().Before(end); {
			time.Sleep(20 * time.Millisecond)
		}
		p.signal(syscall.SIGTERM)
		<-p.done
		again()
	}()
	results, err := canary.Run(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range results[:2] {
		report := r.Report()
		if !r.Passed() || r.OutputErr != nil || report["uid"] != "0" && os.Geteuid() == 0 || report["net:127.0.0.1:1"] != "closed" || report["net:"+strings.TrimPrefix(base, "http://")] != "open" {
			t.Errorf("%s: %+v", r.Agent.Name, r)
		}
	}
	if r := results[2]; r.Err == nil || !strings.Contains(r.Err.Error(), "an offer of drained") {
		t.Errorf("%+v", r)
	}
	nothingLeft(t, base)
	// Images need an image provider, which these agents don't have.
	spec.Task, spec.Agents = canary.Task{Command: "true", Image: "alpine"}, spec.Agents[:1]
	results, err = canary.Run(t.Context(), spec)
	if err != nil || results[0].State != "TASK_FAILED" || results[0].Reason != "REASON_CONTAINER_LAUNCH_FAILED" {
		t.Errorf("%v %+v", err, results)
	}
	spec.Secret = secret.New("wrong")
	var refused *canary.Answer
	if _, err = canary.Run(t.Context(), spec); !errors.As(err, &refused) || refused.Status != http.StatusUnauthorized {
		t.Error(err)
	}
	nothingLeft(t, base)
}

// kept is a Store in memory.
type kept struct{ id string }

func (k *kept) Load(context.Context) (string, error)    { return k.id, nil }
func (k *kept) Save(_ context.Context, id string) error { k.id = id; return nil }

// TestCanaryInterrupted leaves a framework with a task, as a run that was killed
// does: the next run ends it first.
func TestCanaryInterrupted(t *testing.T) {
	t.Parallel()
	base, at, _ := standalone(t, "--allocation_interval=100ms")
	agent, _, _ := canaryAgent(t, "a", "--master=127.0.0.1:"+strconv.Itoa(at))
	s := subscribe(t, base, "", `,"failover_timeout":600,"checkpoint":true,`+capabilities)
	s.launch("left", "sleep 1000")
	s.state("left", "TASK_RUNNING")
	s.body.Close()
	agent.ID, agent.Address = "", strings.TrimPrefix(agent.URL, "http://") // the agent is found by its address
	store := &kept{s.id}
	results, err := canary.Run(t.Context(), canary.Spec{API: steps.API{Servers: []steps.Server{{URL: base}}}, Store: store, Task: canary.Task{Command: "exit 7"}, Agents: []canary.Agent{agent}})
	if err != nil || results[0].State != "TASK_FAILED" || results[0].Message != "Command exited with status 7" || store.id != "" {
		t.Errorf("%v %+v", err, results)
	}
	nothingLeft(t, base)
	waitFor(t, "the executors to end", func() bool { return metric(agent.URL, "slave/executors_terminated") == 2 })
}

// TestPartition has tasks on an agent that is away for too long. When it is back, tasks of
// partition-aware frameworks go on, and the others are killed.
func TestPartition(t *testing.T) {
	t.Parallel()
	base, at, _ := standalone(t, "--allocation_interval=100ms", "--agent_ping_timeout=1secs", "--max_agent_ping_timeouts=2")
	agent, p, again := canaryAgent(t, "a", "--master=127.0.0.1:"+strconv.Itoa(at))
	aware := subscribe(t, base, "", `,"checkpoint":true,`+capabilities)
	old := subscribe(t, base, "", `,"checkpoint":true`) // it has fewer resources, so it gets the next offer
	aware.launch("stays", "sleep 1000")
	aware.state("stays", "TASK_RUNNING")
	old.launch("goes", "sleep 1000")
	old.state("goes", "TASK_RUNNING")
	p.signal(syscall.SIGKILL)
	if e := aware.state("stays", "TASK_UNREACHABLE"); e.Update.Status.Message != "health check timed out" || e.Update.Status.Reason != "REASON_AGENT_REMOVED" || e.Update.Status.UUID != "" {
		t.Error(e.raw)
	}
	old.state("goes", "TASK_LOST")
	if v := metric(base, "master/tasks_unreachable"); v < 1 {
		t.Errorf("%g unreachable tasks", v)
	}
	again()
	if e := aware.state("stays", "TASK_RUNNING"); e.Update.Status.Message != "Unreachable agent re-reregistered" || e.Update.Status.Reason != "REASON_AGENT_REREGISTERED" {
		t.Error(e.raw)
	}
	waitFor(t, "the other task to end", func() bool { return metric(agent.URL, "slave/tasks_running") == 1 })
}

// TestInverseOffers schedules maintenance for an agent with a task.
func TestInverseOffers(t *testing.T) {
	t.Parallel()
	base, at, _ := standalone(t, "--allocation_interval=100ms")
	canaryAgent(t, "a", "--master=127.0.0.1:"+strconv.Itoa(at))
	s := subscribe(t, base, "", `,"checkpoint":true,`+capabilities)
	s.launch("t", "sleep 1000")
	s.state("t", "TASK_RUNNING")
	post := func(path, body string) {
		t.Helper()
		if a := request(t, http.MethodPost, base+path, nil, body); a.status != 200 {
			t.Fatal(path, a)
		}
	}
	machine := `{"hostname":"127.0.0.1","ip":"127.0.0.1"}`
	post("/maintenance/schedule", `{"windows":[{"machine_ids":[`+machine+`],"unavailability":{"start":{"nanoseconds":1700000000000000000}}}]}`)
	o := s.wait("an inverse offer", func(e event) bool { return len(e.InverseOffers.List) > 0 })
	s.call(fmt.Sprintf(`"type":"DECLINE_INVERSE_OFFERS","decline_inverse_offers":{"inverse_offer_ids":[{"value":%q}]}`, o.InverseOffers.List[0].ID.Value))
	s.wait("another inverse offer", func(e event) bool { return len(e.InverseOffers.List) > 0 })
	s.wait("an offer that says so", func(e event) bool { return strings.Contains(e.raw, `"unavailability":{"start"`) && e.Type == "OFFERS" })
}

// TestOffers checks what is offered to which framework.
func TestOffers(t *testing.T) {
	t.Parallel()
	base, at, _ := standalone(t, "--allocation_interval=100ms")
	_, _, _ = canaryAgent(t, "a", "--master=127.0.0.1:"+strconv.Itoa(at), "--resources=cpus:1;mem:512;cpus(prod):1;disk:10")
	plain := subscribe(t, base, "", "")
	o := plain.wait("an offer", func(e event) bool { return len(e.Offers.Offers) > 0 })
	for _, want := range []string{`"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":1.0},"role":"*"},`, `"attributes":[{"name":"rack","type":"TEXT","text":{"value":"r1"}}`, `"path":"/slave(1)"`} {
		if !strings.Contains(o.raw, want) {
			t.Errorf("no %s in %s", want, o.raw)
		}
	}
	if strings.Contains(o.raw, "prod") || strings.Contains(o.raw, "allocation_info") {
		t.Error(o.raw)
	}
	prod := subscribe(t, base, "", `,"roles":["prod"],"capabilities":[{"type":"MULTI_ROLE"},{"type":"RESERVATION_REFINEMENT"}]`)
	of := prod.wait("what is reserved", func(e event) bool { return len(e.Offers.Offers) > 0 })
	if !strings.Contains(of.raw, `"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":1.0},"allocation_info":{"role":"prod"},"reservations":[{"type":"STATIC","role":"prod"}]}]`) {
		t.Error(of.raw)
	}
	// Declined resources are offered to the other framework, and for a while not to the first
	// one.
	plain.call(fmt.Sprintf(`"type":"DECLINE","decline":{"offer_ids":[{"value":%q}],"filters":{"refuse_seconds":60}}`, o.Offers.Offers[0].ID.Value))
	prod.wait("the unreserved part", func(e event) bool { return strings.Contains(e.raw, `"name":"mem"`) })
	prod.call(`"type":"TEARDOWN"`)
	plain.none("refused resources came again", time.Second, func(e event) bool { return e.Type == "OFFERS" && !slices.Contains([]string{o.raw}, e.raw) })
	plain.call(`"type":"REVIVE"`)
	o = plain.wait("an offer after REVIVE", func(e event) bool { return len(e.Offers.Offers) > 0 })
	// A task may need more than the offer has, or name an offer that no longer exists.
	of2 := strings.ReplaceAll(o.Offers.Offers[0].ID.Value, "-O", "-X")
	task := func(offer, cpus string) string {
		return fmt.Sprintf(`"type":"ACCEPT","accept":{"offer_ids":[{"value":%q}],"operations":[{"type":"LAUNCH","launch":{"task_infos":[{"name":"t","task_id":{"value":"t%s"},"agent_id":{"value":%q},"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":%s}}],"command":{"value":"true"}}]}}]}`, offer, cpus, o.Offers.Offers[0].AgentID.Value, cpus)
	}
	plain.call(task(of2, "0.5"))
	if e := plain.state("t0.5", "TASK_LOST"); e.Update.Status.Reason != "REASON_INVALID_OFFERS" {
		t.Error(e.raw)
	}
	plain.call(task(o.Offers.Offers[0].ID.Value, "3"))
	if e := plain.state("t3", "TASK_ERROR"); e.Update.Status.Reason != "REASON_TASK_INVALID" {
		t.Error(e.raw)
	}
}
