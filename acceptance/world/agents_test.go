package world

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// Edits of the cluster.
var (
	restart = []string{"1days", "2days"}
	newRack = []string{`"r1"`, `"r2"`}
	newHost = []string{"host.a3", "host.a4"}
	inPlace = []string{`"always"`, `"needed"`}
	byTwo   = []string{"max_unavailable = 1", "max_unavailable = 2"}
)

func withFlag(name, value string) []string {
	return []string{"gc_delay", fmt.Sprintf("%s = %q, gc_delay", name, value)}
}

const allAgents = "a1 a2 a3"

func TestRollouts(t *testing.T) {
	playAll(t, []scenario{
		{"an edit hides no drift", driftBesideEdits},
		{"attributes", rollout{edit: newRack, pids: allAgents, ids: allAgents, tasks: allAgents}.play},
		{"isolators", rollout{edit: []string{`mem"]`, `mem", "disk/du"]`}, pids: allAgents, tasks: allAgents}.play},
		{"a batch of two", rollout{edit: slices.Concat(restart, byTwo), pids: allAgents, tasks: allAgents}.play},
		{"restart in place", rollout{edit: slices.Concat(restart, inPlace), pids: allAgents}.play},
		{"another host", rollout{edit: newHost, pids: "a3 a4", ids: "a3 a4", tasks: "a3 a4"}.play},
		{"a single task gets its successor first", singleTask},
		{"a task that doesn't come back", hangingTask},
		{"drained by somebody else", drainedByOthers},
		{"refusals", refusals},
		{"rollback", rollback},
	})
}

// rollout is an edit, and the hosts on which it replaces the agent's process, its id and its tasks.
type rollout struct {
	edit             []string
	pids, ids, tasks string
}

func (r rollout) play(c *cluster) {
	before := c.state()
	c.edit(r.edit...)
	c.must(0, apply)
	after := c.state()
	c.wantChanged(r.pids, before.pids, after.pids)
	c.wantChanged(r.ids, before.ids, after.ids)
	c.wantChanged(r.tasks, before.tasks, after.tasks)
}

func singleTask(c *cluster) {
	c.more = app("single", "1", 1, "")
	c.must(0, apply)
	c.least["/single"] = 1
	c.edit(newRack...)
	c.must(0, apply)
}

func hangingTask(c *cluster) {
	before := c.state()
	c.Write("a1", map[string]string{Hang: ""})
	c.edit(newRack...)
	c.must(1, apply, "waited .*/web: 2 of 3 serve")
	c.wantChanged("a1", before.pids, c.state().pids)
	c.Erase("a1", Hang)
	c.must(0, apply)
}

func drainedByOthers(c *cluster) {
	before := c.state()
	operate := func(call string) {
		body := fmt.Sprintf(`{"type":%q,%q:{"agent_id":{"value":%q}}}`, call, strings.ToLower(call), before.ids["a2"])
		c.ask(http.MethodPost, "m1", ":5050/api/v1", body)
		time.Sleep(time.Minute)
	}
	operate("DRAIN_AGENT")
	c.least["/web"] = 1
	c.edit(restart...)
	c.must(7, apply, "This agent is drained by somebody else", "-limit='!a2'")
	c.must(0, apply+" -limit=!a2")
	c.wantChanged("a1 a3", before.pids, c.state().pids)
	if out := c.state().deactivated; !slices.Equal(out, []string{"a2"}) {
		c.t.Errorf("%v are out of service, want a2", out)
	}
	operate("REACTIVATE_AGENT")
	c.must(0, apply)
}

func refusals(c *cluster) {
	undo := c.edit(`"r1" }`, `"r2" }`+"\n"+`on_incompatible = "refuse"`)
	c.must(7, "plan", "would fail to start", "attribute rack changes from r1 to r2")
	undo()

	c.more = app("racked", "1", 1, `marathon { constraints = [["rack", "LIKE", "r1"]] }`)
	c.must(0, apply)
	undo = c.edit(newRack...)
	c.must(7, "plan", "App would have nowhere to run", "/racked")
	undo()

	// Containers don't survive this change, and no master can move them.
	c.Systemctl("m1", "stop", "mesos-master")
	undo = c.edit(`, "posix/mem"`, "")
	c.must(7, "plan", "Tasks would be lost", "posix/mem, which is removed", "-allow=kills")
	const anyData = " -allow=data-loss" // a master in memory has no files, so it seems to have lost them
	c.must(0, "plan -allow=kills"+anyData)
	c.edit("rollout {", "rollout {\nallow_kills = true")
	c.must(0, "plan"+anyData)
	undo()
	c.must(0, apply+anyData)
}

func rollback(c *cluster) {
	const path = "/etc/mesos-slave/gc_delay"
	before := c.state()
	undo := c.edit(restart...)
	c.must(0, apply)
	c.must(0, apply+" -rollback", "Rollback complete")
	c.wantChanged("", before.ids, c.state().ids)
	undo()
	c.must(0, "plan -detailed-exitcode")

	c.edit(restart...)
	c.must(0, apply)
	c.Write("a2", map[string]string{path: "9days"})
	c.must(7, apply+" -rollback", "Somebody else changed "+path)
	c.must(0, apply)
}

func TestGates(t *testing.T) {
	useless := withFlag(UselessFlag, BrokenValue)
	restartInPlace := slices.Concat(restart, inPlace)
	playAll(t, []scenario{
		{"no launcher, in place", fault{edit: slices.Concat(useless, inPlace), cause: "TASK_FAILED"}.play},
		{"no launcher", fault{edit: useless, cause: "TASK_FAILED"}.play},
		{"no launcher, as a new agent", func(c *cluster) {
			fault{edit: slices.Concat(useless, newRack), cause: "a1 was restored"}.play(c)
			time.Sleep(10 * time.Second) // apply doesn't wait for the task of an agent that no longer exists
		}},
		{"wrong address", fault{edit: withFlag("advertise_ip", "127.0.0.1"), cause: `reach it at 127\.0\.0\.1`}.play},
		{"the master can't connect", fault{restart, "a1", "5051", "disconnected"}.play},
		{"the master can't connect, in place", fault{restartInPlace, "a1", "5051", "lost its connection"}.play},
		{"agents can't connect", fault{restart, "m1", "5050", "hasn't registered with the leading master"}.play},
		{"a flag that fails on one host", failsOnOneHost},
	})
}

// fault is an edit that must stop at the first agent, and name a cause. A host may have a closed port meanwhile.
type fault struct {
	edit              []string
	host, port, cause string
}

func (f fault) play(c *cluster) {
	before := c.state()
	if f.host != "" {
		c.Write(f.host, map[string]string{Firewall: f.port})
	}
	undo := c.edit(f.edit...)
	c.must(1, apply, f.cause)
	c.wantChanged("a1", before.pids, c.state().pids)
	if f.host != "" {
		c.Erase(f.host, Firewall)
	}
	undo()
	c.must(0, apply)
}

func failsOnOneHost(c *cluster) {
	before, units := c.state(), map[string]string{"/opt/units/README": ""}
	c.Write("a1", units)
	c.Write("a3", units)
	c.edit(withFlag("systemd_runtime_directory", "/opt/units")...)
	c.must(1, apply, "a2 was restored to its last working configuration")
	c.wantChanged("a1 a2", before.pids, c.state().pids)
	if out := c.state().deactivated; !slices.Equal(out, []string{"a2"}) {
		c.t.Errorf("%v are out of service, want a2", out)
	}
	c.Write("a2", units)
	c.must(0, apply, "an earlier run took this agent out of service")
	c.wantChanged("", before.ids, c.state().ids)
}

func TestKilledRollouts(t *testing.T) {
	playAll(t, []scenario{
		{"the next run ends only its own window", killedInAWindow},
		{"a batch of two", func(c *cluster) {
			c.edit(slices.Concat(newRack, byTwo)...)
			c.mustKillAt("the tasks on a1 to end")
			c.must(0, apply)
		}},
		{"draining", func(c *cluster) { killEverywhere(c, restart, "") }},
		{"replacing", func(c *cluster) { killEverywhere(c, newRack, allAgents) }},
	})
}

func killedInAWindow(c *cluster) {
	const path, foreign = ":5050/maintenance/schedule", "10.9.9.9"
	wantScheduled := func(address string) {
		if schedule := c.ask(http.MethodGet, "m1", path, ""); !strings.Contains(schedule, address) {
			c.t.Errorf("%s is missing in the schedule %s", address, schedule)
		}
	}
	c.ask(http.MethodPost, "m1", path, `{"windows":[{"machine_ids":[{"ip":"`+foreign+`"}],`+
		`"unavailability":{"start":{"nanoseconds":1900000000000000000}}}]}`)
	c.edit(slices.Concat(restart, inPlace)...)
	c.mustKillAt("restart mesos-slave")
	wantScheduled(c.At.Addresses["a1"])
	c.must(0, apply)
	wantScheduled(foreign)
}

// killEverywhere kills each run at the first operation on a2 that no earlier one has reached, until a run ends.
func killEverywhere(c *cluster, edit []string, newIDs string) {
	before, reached := c.state(), map[string]bool{}
	isNew := func(host, what string) bool {
		if host != "a2" || reached[what] {
			return false
		}
		reached[what] = true
		return true
	}
	c.edit(edit...)
	for c.killAt(isNew) {
	}
	if len(reached) < 10 {
		c.t.Errorf("runs were killed only at %v", reached)
	}
	c.wantChanged(newIDs, before.ids, c.state().ids)
}

func driftBesideEdits(c *cluster) {
	c.least = nil
	for _, edit := range [][]string{
		{`mesos "prod" {`, "# a comment\nmesos \"prod\" {"},
		{"host.a3]", "host.a3, host.a4]"},
		{"instances = 3", "instances = 2"},
		{`"1days"`, `"2days"`},
	} {
		undo := c.edit(edit...)
		c.Systemctl("a1", "stop", "mesos-slave")
		c.must(2, "drift", "a1")
		c.Systemctl("a1", "start", "mesos-slave")
		time.Sleep(time.Minute)
		undo()
	}
}
