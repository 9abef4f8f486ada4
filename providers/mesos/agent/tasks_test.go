package agent

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// restart is when the agent of a test started, in seconds since 1970.
const restart = 1_700_000_000

// agentTasks is an agent's answer to GET_TASKS. Each task is "framework/id state reason";
// the list of the answer that has it is the first word.
func agentTasks(tasks ...string) steps.HTTPFact {
	lists := map[string][]any{"pending": {}, "queued": {}, "launched": {}, "terminated": {}, "completed": {}}
	for _, t := range tasks {
		f := append(strings.Fields(t), "", "")
		framework, id, _ := strings.Cut(f[1], "/")
		ended := restart + 1
		if slices.Contains(f, "earlier") {
			ended = restart - 60
		}
		lists[f[0]] = append(lists[f[0]], map[string]any{"task_id": map[string]string{"value": id}, "framework_id": map[string]string{"value": framework}, "state": f[2],
			"statuses": []any{map[string]string{"state": "TASK_RUNNING", "source": "SOURCE_EXECUTOR"},
				map[string]any{"state": f[2], "reason": f[3], "message": "Executor terminated", "timestamp": ended}}})
	}
	get := map[string]any{}
	for name, list := range lists {
		get[name+"_tasks"] = list
	}
	b, err := json.Marshal(map[string]any{"type": "GET_TASKS", "get_tasks": get})
	if err != nil {
		panic(err)
	}
	return steps.HTTPFact{Status: 200, Body: b}
}

// After a restart an agent must have its old id and its tasks, or the rollout stops. Tasks that
// ended before the restart, or by themselves, are no loss. Counters of ended tasks don't prove one
// either: real agents count such tasks again at every restart.
func TestAgentAsBefore(t *testing.T) {
	w := &Window{Marker: MarkerOf("x"), Host: "a1"}
	own, latest := steps.HTTP{URL: "http://x" + operator.MetricsPath}, steps.File{Path: "/w/meta/slaves/latest"}
	at := func(id string) steps.FileFact {
		return steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/" + id}
	}
	counters := steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/executors_running":0,"slave/executors_terminated":12,"slave/tasks_finished":2,"slave/tasks_failed":2,"slave/tasks_killed":7}`)}
	unit := steps.Service{Name: "mesos-slave"}
	after := w.AsBefore(own, latest, unit)
	if qs, until := after(plan.Facts{latest.Key(): steps.FileFact{Kind: steps.Absent}}); len(qs) > 0 {
		t.Errorf("a new agent is looked at: %v", qs)
	} else if ok, _ := until(plan.Facts{latest.Key(): at("S1")}); !ok {
		t.Error("a new agent had something before")
	}
	const ran, ended = "launched f/a TASK_RUNNING", "completed f/old TASK_FAILED REASON_EXECUTOR_TERMINATED"
	two := []string{ran, "queued f/b TASK_STAGING", ended}
	const lostA, lostB = "terminated f/a TASK_LOST REASON_EXECUTOR_REREGISTRATION_TIMEOUT", "completed f/b TASK_FAILED REASON_EXECUTOR_TERMINATED"
	for _, c := range []struct {
		name          string
		now, marker   string
		before, after []string
		bad           string
	}{
		{"it was empty", "S1", "", []string{ended}, []string{ended}, ""},
		{"they run on", "S1", "", two, two, ""},
		{"one of them does", "S1", "", two, []string{ran, lostB}, "one task ended with the agent (b; "},
		{"one has failed", "S1", "", two, []string{ran, "completed f/b TASK_FAILED"}, "one task ended with the agent (b; "},
		{"one was lost before the restart", "S1", "", two, []string{ran, lostB + " earlier"}, ""},
		{"none does", "S1", "", two, []string{lostA, lostB, ended}, "two tasks ended with the agent (a, b; Executor terminated)"},
		{"the only one doesn't", "S1", "", []string{ran}, []string{lostA}, "one task ended with the agent"},
		{"they ended by themselves", "S1", "", two, []string{
			"completed f/a TASK_FAILED - earlier", "completed f/b TASK_FINISHED", ended}, ""},
		{"they don't checkpoint", "S1", "", two, []string{ended}, ""},
		{"it still lists one of a framework that is no more", "S1", "", two, []string{lostA, lostB, "launched gone/x TASK_RUNNING"}, "two tasks ended"},
		{"it only lists such ones", "S1", "", []string{"launched gone/x TASK_RUNNING"}, []string{"launched gone/x TASK_RUNNING REASON_EXECUTOR_TERMINATED"}, ""},
		{"of another framework", "S1", "", []string{ran}, []string{"completed g/a TASK_FAILED REASON_EXECUTOR_TERMINATED"}, ""},
		{"it doesn't say", "S1", "", two, nil, "doesn't report its tasks"},
		{"asked to leave", "S1", "maintenance a1 10.0.0.21\n", two, []string{lostA, lostB}, "two tasks ended"},
		{"vacated", "S1", "vacating a1 10.0.0.21\n", two, []string{lostA, lostB}, ""},
		{"drained", "S1", "drained S1\n", two, nil, ""},
		{"another agent", "S2", "", two, two, "it was S1, and is S2 now"},
		{"another agent, asked to leave", "S2", "maintenance a1 10.0.0.21\n", two, two, "it was S1, and is S2 now"},
		{"another agent, drained", "S2", "drained S1\n", two, nil, ""},
		{"another agent, replaced", "S2", "replacing S1\n", two, nil, ""},
		{"another agent, vacated", "S2", "vacating a1 10.0.0.21\n", two, nil, ""},
	} {
		q, active := tasksOf(own), steps.HTTPFact{Status: 200, Body: []byte(`{"get_frameworks":{"frameworks":[{"framework_info":{"id":{"value":"f"},"checkpoint":true}}],"completed_frameworks":[{"framework_info":{"id":{"value":"gone"}}}]}}`)}
		qs, until := after(plan.Facts{latest.Key(): at("S1"), own.Key(): counters, q.Key(): agentTasks(c.before...), FrameworksOf(own).Key(): active})
		f := plan.Facts{latest.Key(): at(c.now), own.Key(): counters, FrameworksOf(own).Key(): active, w.Marker.Key(): steps.FileFact{Kind: steps.Absent}, q.Key(): steps.HTTPFact{Status: 503}}
		f[unit.Key()] = steps.ServiceFact{StartedAt: time.Unix(restart, 0)}
		if c.after != nil {
			f[q.Key()] = agentTasks(c.after...)
		}
		if c.marker != "" {
			f[w.Marker.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte(c.marker)}
		}
		for key := range f {
			if key != own.Key() && !slices.ContainsFunc(qs, func(q plan.Query) bool { return q.Key() == key }) {
				delete(f, key) // it isn't asked for
			}
		}
		if ok, last := until(f); ok != (c.bad == "") || !strings.Contains(last, c.bad) {
			t.Errorf("%s: %v %q, want %q", c.name, ok, last, c.bad)
		}
	}
}

// frameworks is the masters' answer about frameworks, by id: whether each is connected.
func frameworks(list map[string]bool) steps.HTTPFact {
	var out []any
	for id, connected := range list {
		out = append(out, map[string]any{"framework_info": map[string]any{"id": map[string]string{"value": id}, "name": "name-" + id}, "active": connected, "connected": connected})
	}
	b, err := json.Marshal(map[string]any{"type": "GET_FRAMEWORKS", "get_frameworks": map[string]any{"frameworks": out, "completed_frameworks": []any{}}})
	if err != nil {
		panic(err)
	}
	return steps.HTTPFact{Status: 200, Body: b}
}

// Nobody restarts the tasks of a disconnected framework elsewhere, so a drain kills them. The agent
// comes back as a new one, since masters wouldn't reactivate the old one.
func TestDrainKillsTasksOfDisconnectedFrameworks(t *testing.T) {
	w := &Window{Marker: MarkerOf("x"), Host: "a1"}
	o := &MastersView{Lanes: []string{"m1"}, Masters: operator.Masters{}}
	for _, c := range []struct {
		name      string
		rule      DrainRule
		way       string
		connected map[string]bool
		tasks     []string
		want      plan.Risk
		action    plan.Action
		why       string
	}{
		{"all are connected", "", "drain", map[string]bool{"f": true, "g": true}, []string{"launched f/a TASK_RUNNING", "launched g/b TASK_RUNNING"}, plan.Risk{Level: plan.Drains, Tasks: 3}, plan.Update, ""},
		{"one isn't", "", "drain", map[string]bool{"f": true, "g": false}, []string{"launched f/a TASK_RUNNING", "launched g/b TASK_RUNNING", "queued g/c TASK_STAGING"}, plan.Risk{Level: plan.Kills, Tasks: 2}, plan.Replace, `the framework "name-g" is disconnected: a drain kills its two tasks`},
		{"its tasks run elsewhere", "", "drain", map[string]bool{"f": true, "g": false}, []string{"launched f/a TASK_RUNNING", "completed g/b TASK_RUNNING"}, plan.Risk{Level: plan.Drains, Tasks: 3}, plan.Update, ""},
		{"its task has ended, and it has yet to hear of it", "", "drain", map[string]bool{"f": true, "g": false}, []string{"launched f/a TASK_RUNNING", "terminated g/b TASK_KILLED"}, plan.Risk{Level: plan.Drains, Tasks: 3}, plan.Replace, "until the frameworks of all its tasks reconnect"},
		{"the agent must keep its id", "", "refuse", map[string]bool{"g": false}, []string{"launched g/b TASK_RUNNING"}, plan.Risk{Level: plan.Kills, Tasks: 1}, plan.Update, "one task"},
		{"it isn't drained", "needed", "drain", map[string]bool{"g": false}, []string{"launched g/b TASK_RUNNING"}, plan.Risk{Level: plan.Restart}, plan.Update, ""},
	} {
		a := State{WorkDir: "/w", Policy: "equal", Incompatible: c.way, Window: &Window{Marker: w.Marker, Host: "a1", Drain: c.rule}, Masters: o, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
		f := plan.Facts{
			a.Latest().Key():         steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
			a.Metrics.Key():          steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":3}`)},
			tasksOf(a.Metrics).Key(): agentTasks(c.tasks...),
		}
		lanes := map[string]plan.Facts{"a1": f, "m1": {AskFrameworks(o.Masters).Key(): frameworks(c.connected)}}
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		a.Recovery(process.Daemon{Want: map[string]string{}, Role: a,
			Jump: &process.VersionChange{To: version.Must(version.NewVersion("1.11.0"))}}, &change, map[string]string{},
			plan.Input{Facts: f, Lanes: lanes})
		l := Departure{Off: stopping{plan.Restart}, Window: a.Window, Drains: true, Masters: o, Latest: a.Latest(), Metrics: a.Metrics}
		if leaves := l.Diff(plan.Input{Facts: f, Lanes: lanes}).Risk; c.rule == "" && leaves != c.want {
			t.Errorf("%s: it leaves at the risk %v, want %v", c.name, leaves, c.want)
		}
		if why := strings.Join(change.Why, "\n"); change.Risk != c.want || change.Action != c.action || !strings.Contains(why, c.why) || change.Agreed {
			t.Errorf("%s: %s at the risk %v because %s", c.name, change.Action, change.Risk, why)
		}
	}
}

// An agent that an earlier run drained can't be reactivated before the frameworks of its
// tasks are back. A run that waited for them would fail, and so would the next one.
func TestStuckDrainIsTold(t *testing.T) {
	const id = "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"
	o := &MastersView{Lanes: []string{"m1"}, Masters: operator.Masters{}}
	b := Back{Window: Window{Marker: MarkerOf("x"), Host: "a1"}, Latest: steps.File{Path: "/w/meta/slaves/latest"}, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}, Masters: o}
	for _, c := range []struct {
		connected bool
		agents    string
		want      plan.Action
	}{{false, "agents-draining", plan.None}, {true, "agents-draining", plan.Update}, {false, "agents-drained", plan.Update}} {
		f := plan.Facts{
			b.Window.Marker.Key():    steps.FileFact{Kind: steps.Regular, Content: []byte("drained " + id + "\n")},
			b.Latest.Key():           steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/" + id},
			tasksOf(b.Metrics).Key(): agentTasks("terminated f/a TASK_KILLED"),
		}
		lanes := map[string]plan.Facts{"a1": f, "m1": {AskAgents(o.Masters, "").Key(): answer(t, c.agents), AskFrameworks(o.Masters).Key(): frameworks(map[string]bool{"f": c.connected})}}
		got := b.Diff(plan.Input{Facts: f, Lanes: lanes})
		if told := strings.Contains(strings.Join(got.Notes, ""), `reconnect: "name-f"`); got.Action != c.want || told != (c.want == plan.None) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestUsersOfVolumes(t *testing.T) {
	metrics := steps.HTTP{URL: "http://x" + operator.MetricsPath}
	f := plan.Facts{tasksOf(metrics).Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"type":"GET_TASKS","get_tasks":{
		"completed_tasks":[{"task_id":{"value":"old"},"resources":[{"name":"disk","disk":{"persistence":{"id":"v1"}}}]}],
		"launched_tasks":[{"task_id":{"value":"db.1"},"resources":[{"name":"cpus"},{"name":"disk","disk":{"persistence":{"id":"v1"}}}]},
			{"task_id":{"value":"db.2"},"resources":[{"name":"disk","disk":{"persistence":{"id":"v2"}}}]}]}}`)}}
	for volume, want := range map[string]string{"v1": `["db.1"]`, "v2": `["db.2"]`, "v3": "[]"} {
		if got := fmt.Sprint(UsersOf(metrics)(f, volume)); got != want {
			t.Errorf("%s is used by %s, want %s", volume, got, want)
		}
	}
	if got := UsersOf(metrics)(nil, "v1"); got != nil {
		t.Errorf("an agent that told nothing runs %v", got)
	}
}
