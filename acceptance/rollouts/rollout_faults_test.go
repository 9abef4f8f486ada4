//go:build acceptance

package rollouts

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// another changes a flag of all agents, so that all of them must restart.
func (f *fleet) another() {
	f.t.Helper()
	f.changes++
	f.flags = fmt.Sprintf(`executor_registration_timeout = "%dmins"`, 5+f.changes)
	f.write()
}

// lost fails if a task was lost after this many records.
func (f *fleet) lost(since int) {
	f.t.Helper()
	for _, r := range f.tasks.Records()[since:] {
		if r.Lost() {
			f.t.Errorf("a task was lost: %s", r)
		}
	}
}

// follow starts an apply and calls at for every operation that begins, until at reports that it
// has seen enough. The run then continues on its own.
func (f *fleet) follow(at func(host, what string) (enough bool)) (*suite.Running, func() string) {
	f.t.Helper()
	return f.followed([]string{"apply", "-auto-approve", "-json", "-lock-timeout=60s"}, at)
}

// followed is follow for any command.
func (f *fleet) followed(args []string, at func(host, what string) (enough bool)) (*suite.Running, func() string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	f.t.Cleanup(cancel)
	r := &suite.Running{Cmd: f.dir.Command(ctx, args...), Began: time.Now()}
	r.Cmd.Stderr = &r.Err
	out, err := r.Cmd.StdoutPipe()
	if err != nil {
		f.t.Fatal(err)
	}
	if err := r.Cmd.Start(); err != nil {
		f.t.Fatal(err)
	}
	in := bufio.NewScanner(out)
	in.Buffer(nil, 1<<20)
	enough := false
	read := func() {
		r.Out.Write(append(slices.Clone(in.Bytes()), '\n'))
		var e suite.Event
		if json.Unmarshal(in.Bytes(), &e) == nil && e.Hook.Operation != "" && !enough {
			enough = at(e.Hook.Resource.Host, e.Hook.Operation)
		}
	}
	for !enough && in.Scan() {
		read()
	}
	return r, func() string {
		for in.Scan() {
			read()
		}
		return r.Out.String()
	}
}

// finished waits for the end of a run that follow began.
func finished(r *suite.Running, rest func() string) (code int, text string) {
	text = rest()
	res := r.Wait()
	return res.Code, text + res.Stderr
}

func racingRollouts(f *fleet) {
	f.another()
	first, rest := f.follow(func(_, what string) bool { return strings.HasPrefix(what, "drain ") })
	second := f.dir.Run(f.t.Context(), "apply", "-auto-approve")
	if second.Code != 4 {
		f.t.Errorf("want exit status 4 beside another run: %s", second)
	}
	suite.Want(f.t, second.Stderr, "Lock is held", `pid `+strconv.Itoa(first.Cmd.Process.Pid)+`\b`)
	if code, text := finished(first, rest); code != 0 {
		f.t.Errorf("the first run ended with %d:\n%s", code, tail(text, 4000))
	}
}

func leaderKilled(f *fleet) {
	f.another()
	since, was := len(f.tasks.Records()), f.ids()
	lead := mesostest.Leader(f.t, f.lab, f.masters...)
	drains := 0
	r, rest := f.follow(func(_, what string) bool {
		if strings.HasPrefix(what, "drain ") {
			drains++
		}
		return drains == 2
	})
	suite.On(f.t, f.lab, lead, "kill -9 $(pidof mesos-master)")
	if code, text := finished(r, rest); code != 0 {
		f.t.Fatalf("the run ended with %d:\n%s", code, tail(text, 6000))
	}
	f.lost(since)
	var addresses []string
	for _, h := range f.masters {
		addresses = append(addresses, suite.Address(f.t, f.lab, h))
	}
	suite.Eventually(f.t, "three masters", func() bool { _, _, up, elected := mesostest.SampleQuorum(addresses); return up == 3 && elected == 1 })
	f.sameIDs("after the leader was killed", was)
}

// pidsOf are the agents' processes by host.
func (f *fleet) pidsOf() map[string]string {
	f.t.Helper()
	out := map[string]string{}
	for _, h := range f.agents {
		out[h] = strings.TrimSpace(suite.On(f.t, f.lab, h, "systemctl show -p MainPID --value mesos-slave"))
	}
	return out
}

// outOfService reports whether clusterform has drained an agent: its marker on the host says
// so, and the masters have deactivated the agent.
func (f *fleet) outOfService(host string) bool {
	f.t.Helper()
	return strings.Contains(suite.On(f.t, f.lab, host, "cat /var/lib/clusterform/fleet/window 2>/dev/null || :"), "drained") && f.drained(host)
}

func (f *fleet) drained(host string) bool {
	f.t.Helper()
	var view struct {
		Slaves []struct {
			Hostname    string
			Deactivated bool
		}
	}
	if err := mesostest.GetJSON("http://"+suite.Address(f.t, f.lab, mesostest.Leader(f.t, f.lab, f.masters...))+":5050/slaves", &view); err != nil {
		f.t.Fatal(err)
	}
	for _, a := range view.Slaves {
		if f.name(a.Hostname) == host {
			return a.Deactivated
		}
	}
	return false
}

var agentStep = regexp.MustCompile(`(?m)^ +\d+ +mesos\.\w+\.agents +(a\d) `)

// stopsAt applies a change that must fail on one agent. Agents before it in the plan must
// change, and agents after it must stay untouched.
func (f *fleet) stopsAt(host string, patterns ...string) {
	f.t.Helper()
	since, before := len(f.tasks.Records()), f.pidsOf()
	r := suite.Must(f.t, f.dir, 1, "apply", "-auto-approve")
	suite.Want(f.t, r.Stderr, patterns...)
	var order []string // depends on where the tasks are
	for _, step := range agentStep.FindAllStringSubmatch(r.Stdout, -1) {
		order = append(order, step[1])
	}
	if order = slices.Compact(order); len(order) != len(f.agents) {
		f.t.Fatalf("the plan has the order %v: %s", order, r)
	}
	after := f.pidsOf()
	for i, h := range order {
		if at := slices.Index(order, host); i > at && after[h] != before[h] {
			f.t.Errorf("the agent of %s was restarted although that of %s failed", h, host)
		} else if i < at && after[h] == before[h] {
			f.t.Errorf("the agent of %s was not restarted before that of %s", h, host)
		}
	}
	f.lost(since)
	if f.t.Failed() {
		f.t.Fatal(r)
	}
}

func brokenFlag(f *fleet) {
	const dir = "/opt/units"
	for _, h := range f.agents {
		if h != "a2" {
			suite.On(f.t, f.lab, h, "mkdir -p "+dir)
		}
	}
	was := f.ids()
	f.flags = fmt.Sprintf("systemd_runtime_directory = %q", dir)
	f.write()
	f.stopsAt("a2", "a2", "mesos-slave", "Failed to locate systemd runtime directory: "+dir,
		"restored to its last working configuration and runs again", "main.cf.hcl")
	if !f.outOfService("a2") {
		f.t.Error("the agent whose change failed is in service")
	}
	suite.Want(f.t, suite.On(f.t, f.lab, "a2", "ls /etc/mesos-slave; systemctl is-active mesos-slave"),
		"executor_registration_timeout.*\nactive")
	suite.On(f.t, f.lab, "a2", "mkdir -p "+dir)
	f.elsewhere()
	r := f.dir.Run(f.t.Context(), "plan")
	suite.Want(f.t, r.Stdout, `agent\["a2"\]\.back on a2: an earlier run took this agent out of service \(drained\)`)
	suite.Must(f.t, f.dir, 0, "apply", "-auto-approve")
	f.sameIDs("after the fault was removed", was)
}

func neverBack(f *fleet) {
	suite.On(f.t, f.lab, "a2", "cp -a /usr/sbin/mesos-agent /usr/sbin/mesos-agent.good; printf '#!/bin/sh\\necho no such luck >&2\\nexit 1\\n' >/tmp/bad; chmod 755 /tmp/bad; mv /tmp/bad /usr/sbin/mesos-agent")
	was := f.ids()
	f.another()
	f.stopsAt("a2", "a2", "could not be restored", "main.cf.hcl")
	suite.Want(f.t, suite.On(f.t, f.lab, "a2", "cat /var/lib/clusterform/fleet/window"), "^drained ")
	suite.On(f.t, f.lab, "a2", "mv /usr/sbin/mesos-agent.good /usr/sbin/mesos-agent")
	f.elsewhere()
	suite.Must(f.t, f.dir, 0, "apply", "-auto-approve")
	f.sameIDs("after the agent was mended", was)
}

func drainedByOthers(f *fleet) {
	id := f.ids()["a2"]
	f.post("/api/v1", fmt.Sprintf(`{"type":"DRAIN_AGENT","drain_agent":{"agent_id":{"value":%q}}}`, id))
	suite.Eventually(f.t, "the agent to be drained", func() bool { return f.tasks.Running() == 5 && f.tasks.On()[suite.Address(f.t, f.lab, "a2")] == 0 })
	f.another()
	before := f.pidsOf()
	suite.Want(f.t, suite.Must(f.t, f.dir, 7, "apply", "-auto-approve").Stderr, "a2", "This agent is drained by somebody else", "REACTIVATE_AGENT", "-limit='!a2'")
	if after := f.pidsOf(); !maps.Equal(after, before) {
		f.t.Errorf("agents were restarted by a run that was refused: %v, before %v", after, before)
	}
	suite.Must(f.t, f.dir, 0, "apply", "-auto-approve", "-limit=!a2")
	if after := f.pidsOf(); after["a2"] != before["a2"] || after["a1"] == before["a1"] || !f.drained("a2") {
		f.t.Errorf("all but the agent that somebody else drained were to be changed: %v, before %v", after, before)
	}
	suite.Want(f.t, suite.On(f.t, f.lab, "a2", "ls /var/lib/clusterform/fleet/window 2>&1 || :"), "No such file")
	f.post("/api/v1", fmt.Sprintf(`{"type":"REACTIVATE_AGENT","reactivate_agent":{"agent_id":{"value":%q}}}`, id))
	suite.Must(f.t, f.dir, 0, "apply", "-auto-approve")
}
