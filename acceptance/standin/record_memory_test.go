//go:build acceptance

package standin_test

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/acceptance/world"
)

// heldInMemory are the facts by which gates and drains know the state of an agent.
var heldInMemory = strings.Fields(`status master/elected master/slaves_active master/slaves_connected
	master/frameworks_connected registrar/log/recovered slave/registered slave/executors_running slaves.active
	slaves.deactivated slaves.drain_info.state slaves.registered_time slaves.reregistered_time slaves.attributes
	slaves.version recovered_slaves.attributes windows.unavailability draining_machines.id.ip`)

// TestRecordInMemory holds the Mesos of the package world to the record.
func TestRecordInMemory(t *testing.T) {
	r := readRecord(t)
	for part, play := range map[string]func(*inMemory){"agents": agentsInMemory, "maintenance": maintenanceInMemory} {
		t.Run(part, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { play(newInMemory(t, r.paragraphs(part))) })
		})
	}
}

func agentsInMemory(m *inMemory) {
	m.scene("an agent has registered")
	m.agent("stop")
	m.scene("the agent is stopped")
	m.agent("start")
	m.scene("the agent is back")
	m.restartWith("a1", world.Firewall, "5051", "the master can't reach the restarted agent")
	m.agent("restart")
	m.scene("the agent is back again")
	m.restartWith("m1", world.Firewall, "5050", "the restarted agent can't reach the master")
	m.restartWith("a1", "/etc/mesos-slave/advertise_ip", "127.0.0.9", "the agent advertises a wrong address")
	m.restartWith("a1", "/etc/mesos-slave/advertise_port", "5999", "the agent advertises another port")

	m.Erase("a1", "/var/lib/mesos/meta")
	m.Write("a1", map[string]string{"/etc/mesos-slave/attributes": "rack:r2"})
	m.agent("restart")
	m.scene("the agent has lost its identity, and has other resources")
	m.agent("stop")
	m.Systemctl("m1", "restart", "mesos-master")
	m.scene("a new leader waits for the agent")
}

func maintenanceInMemory(m *inMemory) {
	m.runTask()
	id := pick(decoded(m.ask("master GET /slaves", "")), []string{"slaves", "id"}, plain)
	operate := func(call string) {
		m.ask("master "+call, fmt.Sprintf(`{"type":%q,%q:{"agent_id":{"value":%q}}}`, call, strings.ToLower(call), id))
	}
	schedule := func(text string) { m.ask("master POST /maintenance/schedule", text) }
	window := fmt.Sprintf(`{"windows":[{"machine_ids":[{"ip":%q}],"unavailability":{"start":{"nanoseconds":1}}}]}`,
		m.At.Addresses["a1"])
	m.scene("an agent with a task is in service")

	schedule(window)
	operate("DRAIN_AGENT")
	m.scene("its machine is scheduled, which forbids a drain")

	schedule("{}")
	operate("DEACTIVATE_AGENT")
	schedule(window)
	m.scene("it is deactivated first, and then scheduled")
	operate("REACTIVATE_AGENT")
	m.scene("it is reactivated, but still scheduled")

	schedule("{}")
	operate("DRAIN_AGENT")
	schedule(window)
	operate("REACTIVATE_AGENT")
	m.scene("it is drained first, and then scheduled; its task is slow to end")
	time.Sleep(settling)
	m.scene("its task has ended")

	m.agent("stop")
	m.scene("the drained agent is stopped")
	m.restartWith("a1", world.Firewall, "5051", "the master can't reach the restarted, drained agent")
	m.agent("restart")
	m.scene("the drained agent is back")
	operate("REACTIVATE_AGENT")
	schedule("{}")
	m.scene("it is in service again")

	operate("DEACTIVATE_AGENT")
	m.agent("stop")
	m.Systemctl("m1", "restart", "mesos-master")
	operate("REACTIVATE_AGENT")
	m.scene("it is reactivated before it has registered with a new leader")
	m.agent("start")
	m.scene("it has registered there")
}

// settling is enough time for an agent to register, and for a task to start or end, on the simulated clock.
const settling = 3 * time.Second

// inMemory is a master on m1 and an agent on a1, while they play a scenario.
type inMemory struct {
	*world.Memory
	t        *testing.T
	recorded []string
	view     view
	statuses map[string]string // of the last answer, by source
}

func newInMemory(t *testing.T, recorded []string) *inMemory {
	m := &inMemory{Memory: world.NewMemory(t, []string{"m1", "a1"}, nil), t: t, recorded: recorded,
		view: view{names: heldInMemory, order: map[string][]string{}}, statuses: map[string]string{}}
	m.Install("m1", []string{"zookeeperd", "mesos"})
	m.Install("a1", []string{"mesos"})
	m.Write("a1", map[string]string{"/etc/mesos-slave/master": "zk://m1:2181/mesos",
		"/etc/mesos-slave/hostname": m.At.Addresses["a1"], "/etc/mesos-slave/attributes": "rack:r1;zone:z1"})
	m.Systemctl("m1", "start", "zookeeper")
	m.Systemctl("m1", "start", "mesos-master")
	m.agent("start")
	return m
}

func (m *inMemory) runTask() {
	m.Install("m1", []string{"marathon"})
	m.Write("m1", map[string]string{
		"/etc/default/marathon": "MARATHON_MASTER=zk://m1:2181/mesos\nMARATHON_ZK=zk://m1:2181/marathon"})
	m.Systemctl("m1", "start", "marathon")
	time.Sleep(time.Minute)
	m.ask("marathon POST /v2/apps", `{"id":"/slow","cmd":"serve","portDefinitions":[{"name":"http","port":0}]}`)
	time.Sleep(settling)
}

func (m *inMemory) agent(verb string) {
	m.Systemctl("a1", verb, "mesos-slave")
	time.Sleep(settling)
}

// restartWith restarts the agent while a host has a file, for one scene.
func (m *inMemory) restartWith(host, path, text, title string) {
	m.t.Helper()
	m.Write(host, map[string]string{path: text})
	m.agent("restart")
	m.scene(title)
	m.agent("stop")
	m.Erase(host, path)
}

// ask sends a request to a source of the record, such as "master GET /slaves" or "master DRAIN_AGENT".
func (m *inMemory) ask(source, body string) string {
	at, words := m.At.Addresses, strings.Fields(source)
	servers := map[string]string{"master": at["m1"] + ":5050", "marathon": at["m1"] + ":8080",
		"agent": at["a1"] + ":5051"}
	method, path := http.MethodPost, "/api/v1"
	if len(words) == 3 {
		method, path = words[1], words[2]
	}
	status, answer := m.Request(method, "http://"+servers[words[0]]+path, "", body)
	m.statuses[source] = strconv.Itoa(status)
	if status == 0 {
		m.statuses[source] = "no answer"
	}
	return strings.ReplaceAll(string(answer), at["a1"], "127.0.0.1")
}

// scene compares the answers of master and agent with those of a recorded scene.
func (m *inMemory) scene(title string) {
	m.t.Helper()
	n := slices.IndexFunc(m.recorded, func(text string) bool { return strings.Contains(text, ": "+title+"\n") })
	if n < 0 {
		m.t.Fatalf("the record has no scene %q", title)
	}
	earlier := observationsIn(m.recorded[:n])
	for _, want := range observationsIn(m.recorded[:n+1])[len(earlier):] {
		got, names := m.factsOf(want.source), heldInMemory
		if !want.facts.answered() {
			names = []string{"status"}
		} else if want.facts["exit"] != "" {
			names = []string{"exit"}
		}
		for _, name := range names {
			if got[name] != want.facts[name] {
				m.t.Errorf("%s: %s: %s is %q, want %q", title, want.source, name, got[name], want.facts[name])
			}
		}
	}
}

// factsOf asks a source that only reads. Of others, it returns the last status.
func (m *inMemory) factsOf(source string) facts {
	_, request, _ := strings.Cut(source, " ")
	_, processes := m.Inspect("a1")
	got := facts{}
	switch {
	case strings.HasPrefix(request, "GET"):
		body := ""
		if strings.HasPrefix(request, "GET_") {
			body = fmt.Sprintf(`{"type":%q}`, request)
		}
		got = m.view.facts(decoded(m.ask(source, body)))
	case request == "process" && processes["mesos-slave"].PID == "":
		got["exit"] = "1" // an agent in memory has no other
	}
	got["status"] = m.statuses[source]
	return got
}

func observationsIn(scenes []string) []observation {
	return record{&txtar.Archive{Files: []txtar.File{{Data: []byte(strings.Join(scenes, "\n\n"))}}}}.observations()
}
