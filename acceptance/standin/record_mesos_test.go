//go:build acceptance

package standin_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
)

// scenarios are the parts of the record. A scene brings about a state, waits for a sign of it, and calls well or fault
// with the sources to look at.
var scenarios = []struct {
	name string
	play func(*stage)
}{
	{"marathon", playMarathon},
	{"marathon-offers", playMarathonOffers},
	{"marathon-ends", playMarathonEnds},
	{"marathon-starts", playMarathonStarts},
	{"marathon-exits", playMarathonExits},
	{"masters", playMasters},
	{"agents", playAgents},
	{"useless-agents", playUselessAgents},
	{"lost-agents", playLostAgents},
	{"tasks", playTasks},
	{"recovery", playRecovery},
	{"maintenance", playMaintenance},
	{"access", playAccess},
	{"docker", playDocker},
}

// durable are the members of a framework whose tasks survive restarts.
const durable = `,"checkpoint":true,"failover_timeout":3600,` + capabilities

func remove(s *stage, file string) {
	s.t.Helper()
	if err := os.Remove(file); err != nil {
		s.t.Fatal(err)
	}
}

// zooKeeper starts one, and returns its address.
func zooKeeper(s *stage) (url string, stop func()) {
	port := freePort(s.t)
	return "zk://127.0.0.1:" + strconv.Itoa(port), zookeeper(s.t, port, s.t.TempDir())
}

// runBehindFirewall is runAgent for an agent that keeps its identity, but refuses connections at its address.
func (r *rig) runBehindFirewall(args ...string) (metrics source) {
	r.t.Helper()
	port := freePort(r.t)
	r.runAgent(append(args, "--port="+strconv.Itoa(port), "--advertise_port="+strconv.Itoa(r.agentPort))...)
	return serverAt("agent", port).get("/metrics/snapshot")
}

func playMasters(s *stage) {
	r := newRig(s)
	health, version := r.master.v1("GET_HEALTH"), r.master.get("/version")
	nowhere := fmt.Sprintf("zk://127.0.0.1:%d/mesos", freePort(s.t))
	r.fault("no master runs", version)

	r.m = r.runMaster(r.masterPort, "--zk="+nowhere, "--quorum=2")
	r.runAgent("--master=" + nowhere)
	r.a.says("Finished recovery")
	r.await(version, "status", "200")
	r.fault("ZooKeeper is down", version, r.masterMetrics, health, r.slaves, r.agentMetrics)

	zk, _ := zooKeeper(s)
	flags := []string{"--zk=" + zk + "/mesos", "--quorum=2", "--registry_fetch_timeout=10mins"}
	stop(r.m)
	r.m = r.runMaster(r.masterPort, flags...)
	r.runAgent("--master=" + zk + "/mesos")
	r.a.says("New master detected")
	r.await(r.masterMetrics, "master/elected", "1")
	r.fault("one master of three runs", r.masterMetrics, health, r.slaves, r.agentMetrics)

	port := freePort(s.t)
	standby := serverAt("standby", port)
	r.runMaster(port, flags...)
	r.runMaster(freePort(s.t), flags...)
	r.await(r.slaves, "slaves.active", "true")
	r.await(standby.get("/metrics/snapshot"), "registrar/log/recovered", "1")
	r.well("three masters run", version, r.masterMetrics, health, r.agentMetrics, standby.get("/metrics/snapshot"),
		standby.get("/slaves"), standby.v1("GET_HEALTH"))

	r = newRig(s)
	r.startMaster("--zk="+zk+"/other", "--quorum=1", "--advertise_ip=127.0.0.9")
	r.runAgent("--master=" + zk + "/other")
	r.a.says("New master detected")
	r.fault("a single master advertises a wrong address", r.masterMetrics, r.master.v1("GET_HEALTH"), r.slaves,
		r.agentMetrics)
}

func playAgents(s *stage) {
	r := newRig(s)
	all := []source{r.masterMetrics, r.slaves, r.agentMetrics}
	r.startMaster()
	r.startAgent()
	r.well("an agent has registered", all...)

	r.stopAgent()
	r.fault("the agent is stopped", all...)

	r.startAgent()
	r.well("the agent is back", all...)

	before := r.value(r.slaves, "slaves.reregistered_time")
	metrics := r.runBehindFirewall()
	waitFor(s.t, "an attempt to register", func() bool { return r.value(r.slaves, "slaves.reregistered_time") != before })
	r.await(r.slaves, "slaves.active", "false")
	r.fault("the master can't reach the restarted agent", r.masterMetrics, r.slaves, metrics)

	r.startAgent()
	r.well("the agent is back again", all...)

	r.runAgent("--master=127.0.0.1:" + strconv.Itoa(freePort(s.t)))
	r.a.says("New master detected")
	r.fault("the restarted agent can't reach the master", all...)

	r.runAgent("--advertise_ip=127.0.0.9")
	r.m.says("with different IP / hostname")
	r.fault("the agent advertises a wrong address", all...)

	r.runAgent("--advertise_port=" + strconv.Itoa(freePort(s.t)))
	r.a.says("Incompatible agent info")
	r.fault("the agent advertises another port", exit("agent", r.a), r.slaves)

	remove(s, filepath.Join(r.work, "meta/slaves/latest"))
	r.startAgent("--resources=cpus:1;mem:512;disk:1024;cpus(apps):0.5;ports:[31000-31100]", "--attributes=rack:r2")
	r.fault("the agent has lost its identity, and has other resources", all...)

	r.stopAgent()
	r.startMaster()
	r.fault("a new leader waits for the agent", r.masterMetrics, r.slaves)
}

func playUselessAgents(s *stage) {
	r := newRig(s)
	r.startMaster()
	r.startAgent()
	f := subscribe(s.t, r.master.url, "", durable)
	f.place("sound", shell("true"))
	f.state("sound", "TASK_FINISHED")
	atMaster, _ := r.tasks("sound")
	r.well("a task has finished", f.event("UPDATE"), atMaster, r.agentMetrics)

	fail := func(task, flag string) (atMaster source) {
		s.t.Helper()
		r.await(r.agentMetrics, "slave/frameworks_active", "0")
		r.startAgent(flag)
		f.place(task, shell("true"))
		f.state(task, "TASK_FAILED")
		r.await(r.agentMetrics, "slave/frameworks_active", "0")
		atMaster, _ = r.tasks(task)
		return atMaster
	}
	atMaster = fail("launcher", "--launcher_dir="+r.dir)
	r.fault("launcher_dir is wrong", f.event("UPDATE").withoutLauncher(), atMaster.withoutLauncher(), r.agentMetrics)

	atMaster = fail("timeout", "--executor_registration_timeout=1ms")
	r.fault("executor_registration_timeout is 1ms", f.event("UPDATE"), atMaster, r.agentMetrics)

	atMaster = fail("path", r.executorPath("/nonexistent"))
	r.fault("the PATH of executors lacks sh", f.event("UPDATE"), atMaster, r.agentMetrics)
}

func playLostAgents(s *stage) {
	r := newRig(s)
	r.startMaster("--agent_ping_timeout=2secs", "--max_agent_ping_timeouts=3")
	r.startAgent()
	f := subscribe(s.t, r.master.url, "", `,"role":"apps","principal":"team"`)
	f.place("brief", shell("exec sleep 1000"))
	f.state("brief", "TASK_RUNNING")
	r.well("a framework without checkpoints runs a task", f.event("UPDATE"), r.frameworks)

	r.stopAgent()
	f.state("brief", "TASK_LOST")
	r.fault("its agent is stopped", f.event("UPDATE"))

	f.body.Close()
	r.await(r.frameworks, "get_frameworks.completed_frameworks.connected", "false")
	r.startAgent()
	f = subscribe(s.t, r.master.url, "", durable)
	f.place("lasting", shell("exec sleep 1000"))
	f.state("lasting", "TASK_RUNNING")
	r.a.signal(syscall.SIGKILL)
	f.state("lasting", "TASK_UNREACHABLE")
	r.fault("the agent of a framework with checkpoints stays away", f.event("UPDATE"), r.frameworks, r.slaves)

	reconcile := func(task string) {
		f.call(fmt.Sprintf(`"type":"RECONCILE","reconcile":{"tasks":[{"task_id":{"value":%q},"agent_id":{"value":%q}}]}`,
			task, latest(s.t, r.work)))
	}
	r.startAgent()
	reconcile("strange")
	f.state("strange", "TASK_GONE")
	r.fault("the agent is back, and the framework asks for a task that it doesn't have", f.event("UPDATE"))

	gone := r.operate("MARK_AGENT_GONE")
	f.state("lasting", "TASK_GONE_BY_OPERATOR")
	r.fault("the agent is marked gone", gone, f.event("UPDATE"), exit("agent", r.a))
}

func playTasks(s *stage) {
	r := newRig(s)
	r.startMaster()
	r.startAgent()
	f := subscribe(s.t, r.master.url, "", durable)
	update := f.event("UPDATE")
	r.await(f.event("OFFERS"), "type", "OFFERS")
	r.well("a framework has subscribed", f.event("SUBSCRIBED"), f.event("OFFERS"), f.event("ERROR"), r.frameworks,
		r.summary, r.masterMetrics)

	sign := write(s.t, filepath.Join(r.dir, "healthy"), "")
	f.place("web", `"command":{"value":"echo hello >out; exec sleep 1000","user":"root"},`+
		`"health_check":{"type":"COMMAND","delay_seconds":0,`+
		`"interval_seconds":1,"timeout_seconds":60,"grace_period_seconds":0,"consecutive_failures":1000,`+
		shell("test -e "+sign)+`}`)
	atMaster, atAgent := r.tasks("web")
	file := r.agent.get("/files/read?offset=0&path=/frameworks/" + f.id + "/executors/web/runs/latest/out")
	r.await(update, "update.status.healthy", "true")
	r.well("a task passes its health check", update, atMaster, atAgent, r.agentMetrics, r.agent.v1("GET_FRAMEWORKS"),
		r.agent.get("/state"), file)

	remove(s, sign)
	r.await(update, "update.status.healthy", "false")
	r.fault("it fails its health check", update, atMaster)

	signalTasks(r.work, syscall.SIGSTOP) // or the executor might report the end of its task
	signalTasks(r.work, syscall.SIGKILL)
	f.state("web", "TASK_FAILED")
	r.await(r.agentMetrics, "slave/frameworks_active", "0")
	r.fault("its executor is killed", update, atMaster, atAgent, r.agentMetrics, r.agent.v1("GET_FRAMEWORKS"),
		r.agent.get("/state"), r.agent.get("/files/read?offset=0&path=/frameworks/none"))

	var asked atomic.Bool
	answer := make(chan struct{})
	files := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Store(true)
		select {
		case <-answer:
		case <-s.t.Context().Done():
		}
		w.WriteHeader(http.StatusNotFound)
	}))
	s.t.Cleanup(files.Close)
	f.place("fetch", fmt.Sprintf(`"command":{"value":"true","uris":[{"value":"%s/file"}]}`, files.URL))
	waitFor(s.t, "the download", asked.Load)
	atMaster, atAgent = r.tasks("fetch")
	r.fault("a download hangs", atMaster, atAgent, r.agentMetrics)

	close(answer)
	f.state("fetch", "TASK_FAILED")
	r.fault("the download fails", update)

	f.placeOn("old", latest(s.t, r.work), "late", shell("true"))
	f.state("late", "TASK_DROPPED")
	r.fault("an offer is no longer valid", update)

	f.place("", shell("true"))
	f.state("", "TASK_ERROR")
	r.fault("a task is invalid", update)

	f.call(`"type":"RECONCILE","reconcile":{"tasks":[{"task_id":{"value":"strange"}}]}`)
	f.state("strange", "TASK_UNKNOWN")
	r.fault("the master doesn't know a task", update)

	f.body.Close()
	r.await(r.frameworks, "get_frameworks.frameworks.connected", "false")
	r.fault("the scheduler has disconnected", r.frameworks, r.summary, r.masterMetrics)

	f = subscribe(s.t, r.master.url, f.id, durable)
	f.call(`"type":"TEARDOWN"`)
	f = trySubscribe(s.t, r.master.url, f.id, durable)
	r.fault("the framework was removed, and subscribes again", f.event("SUBSCRIBED"), f.event("OFFERS"), f.event("ERROR"),
		r.frameworks, r.summary)
}

func playRecovery(s *stage) {
	r := newRig(s)
	r.startMaster()
	r.startAgent()
	f := subscribe(s.t, r.master.url, "", durable)
	f.place("kept", shell("exec sleep 1000"))
	f.state("kept", "TASK_RUNNING")
	_, atAgent := r.tasks("kept")
	r.startAgent("--executor_reregistration_timeout=4secs")
	r.well("a task has survived a restart of its agent", atAgent, r.agentMetrics)

	signalTasks(r.work, syscall.SIGSTOP)
	r.startAgent("--executor_shutdown_grace_period=10mins")
	f.state("kept", "TASK_GONE")
	r.await(r.agentMetrics, "slave/frameworks_active", "0")
	r.fault("its executor hangs during the next restart", atAgent, r.agentMetrics)

	f.place("hung", shell("exec sleep 1000"))
	f.state("hung", "TASK_RUNNING")
	signalTasks(r.work, syscall.SIGSTOP)
	f.call(`"type":"TEARDOWN"`)
	r.a.says("Shutting down executor 'hung'")
	_, atAgent = r.tasks("hung")
	r.fault("an executor hangs while its framework is removed", atAgent, r.agentMetrics, r.agent.v1("GET_FRAMEWORKS"))

	endTasks(s.t, r.work)
	r.await(r.agentMetrics, "slave/frameworks_active", "0")
	f = subscribe(s.t, r.master.url, "", durable)
	end := filepath.Join(r.dir, "end")
	f.place("unheard", shell("until test -e "+end+"; do sleep 0.1; done; exit 3"))
	f.state("unheard", "TASK_RUNNING")
	atMaster, atAgent := r.tasks("unheard")
	f.mu.Lock()
	f.noAcks = true
	f.mu.Unlock()
	write(s.t, end, "")
	f.state("unheard", "TASK_FAILED")
	r.fault("the scheduler doesn't acknowledge the end of a task", atMaster, atAgent)

	r.stopAgent()
	endTasks(s.t, r.work)
	write(s.t, filepath.Join(r.work, "meta/slaves/latest/frameworks", f.id, "framework.info"), "\x04\x00\x00\x00junk")
	r.runAgent()
	r.fault("the metadata is damaged", exit("agent", r.a))

	r.startAgent("--no-strict")
	r.fault("the agent ignores the damage", r.agentMetrics)
}

func playMaintenance(s *stage) {
	const machine = `[{"hostname":"127.0.0.1","ip":"127.0.0.1"}]`
	const window = `{"windows":[{"machine_ids":` + machine + `,"unavailability":{"start":{"nanoseconds":1}}}]}`
	r := newRig(s)
	set := func(body string) source { return r.master.send(http.MethodPost, "/maintenance/schedule", body) }
	schedule, machines := r.master.get("/maintenance/schedule"), r.master.get("/maintenance/status")
	r.startMaster()
	r.startAgent()
	f := subscribe(s.t, r.master.url, "", durable)
	update, offers, inverse := f.event("UPDATE"), f.event("OFFERS"), f.event("INVERSE_OFFERS")
	end := r.stubborn(f, "slow")
	r.well("an agent with a task is in service", r.slaves, schedule, machines, inverse, r.agentMetrics)

	answer := set(window)
	r.await(inverse, "type", "INVERSE_OFFERS")
	r.fault("its machine is scheduled, which forbids a drain", answer, r.operate("DRAIN_AGENT"), r.slaves, schedule,
		machines, inverse)

	set(`{}`)
	answer = r.operate("DEACTIVATE_AGENT")
	r.await(r.slaves, "slaves.active", "false")
	f.forget()
	r.fault("it is deactivated first, and then scheduled", answer, set(window), r.slaves, schedule, offers, inverse)

	answer = r.operate("REACTIVATE_AGENT")
	r.await(offers, "type", "OFFERS")
	r.fault("it is reactivated, but still scheduled", answer, r.slaves, offers, inverse)

	set(`{}`)
	answer = r.operate("DRAIN_AGENT")
	f.state("slow", "TASK_KILLING")
	f.forget()
	atMaster, _ := r.tasks("slow")
	r.fault("it is drained first, and then scheduled; its task is slow to end", answer, set(window),
		r.operate("REACTIVATE_AGENT"), r.slaves, atMaster, r.agentMetrics)

	end()
	r.await(r.slaves, "slaves.drain_info.state", "DRAINED")
	r.fault("its task has ended", update, r.slaves, offers, inverse)

	r.stopAgent()
	r.await(r.masterMetrics, "master/slaves_disconnected", "1")
	r.fault("the drained agent is stopped", r.slaves, r.masterMetrics)

	metrics := r.runBehindFirewall()
	waitFor(s.t, "an attempt to register", func() bool { return r.value(r.slaves, "slaves.reregistered_time") != "" })
	r.fault("the master can't reach the restarted, drained agent", r.slaves, r.masterMetrics, metrics)

	r.startAgent()
	r.fault("the drained agent is back", r.slaves, r.masterMetrics)

	answer = r.operate("REACTIVATE_AGENT")
	r.await(offers, "type", "OFFERS")
	r.well("it is in service again", answer, set(`{}`), r.slaves, schedule, machines, offers)

	r.operate("DEACTIVATE_AGENT")
	r.stopAgent()
	r.startMaster()
	r.fault("it is reactivated before it has registered with a new leader", r.operate("REACTIVATE_AGENT"))

	r.startAgent()
	r.well("it has registered there", r.slaves)

	set(window)
	r.fault("its machine is taken down", r.master.send(http.MethodPost, "/machine/down", machine), exit("agent", r.a),
		r.slaves, machines)
}

func playAccess(s *stage) {
	r := newRig(s)
	all := write(s.t, filepath.Join(r.dir, "credentials"),
		`{"credentials":[{"principal":"agent","secret":"right"},{"principal":"operator","secret":"right"}]}`)
	credential := func(secret string) string {
		return "--credential=" + write(s.t, filepath.Join(r.dir, secret), `{"principal":"agent","secret":"`+secret+`"}`)
	}
	stranger := r.master
	r.master = r.master.as("operator", "right")
	r.slaves = r.master.get("/slaves")
	r.startMaster("--credentials="+all, "--authenticate_agents", "--authenticate_http_readonly",
		"--authenticate_http_readwrite", `--acls={"drain_agents":[{"principals":{"type":"ANY"},"agents":{"type":"NONE"}}]}`)
	r.startAgent(credential("right"))
	r.well("an agent and the operator have credentials", r.slaves, r.agentMetrics)

	r.fault("a request has no password, isn't allowed, or is unknown", stranger.get("/metrics/snapshot"),
		stranger.v1("GET_TASKS"), r.operate("DRAIN_AGENT"), r.master.get("/unknown"), r.master.v1("UNKNOWN_CALL"))

	metrics := r.runBehindFirewall(credential("right"))
	r.a.says("New master detected")
	r.fault("the master can't reach the restarted agent", r.slaves, metrics)

	r.runAgent()
	r.a.says("No credentials provided")
	r.fault("the agent has no credential", r.slaves, r.agentMetrics)

	r.runAgent(credential("wrong"))
	r.fault("the agent has a wrong secret", exit("agent", r.a), r.slaves)
}
