package agent

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// Windows of others stay byte for byte, whatever happens to ours. To masters, a machine with a host
// name alone isn't the same as one that also has an empty IP.
func TestScheduleOfOthers(t *testing.T) {
	const theirs = `{"machine_ids":[{"hostname":"b","ip":"10.0.0.2"},{"hostname":"c"},{"ip":"10.0.0.4"}],"unavailability":{"start":{"nanoseconds":1900000000000000000}}}`
	read := func(text string) Schedule {
		var s struct{ Windows []Scheduled }
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatal(err)
		}
		return Schedule{Windows: s.Windows}
	}
	text := func(s Schedule) string {
		var b bytes.Buffer
		if err := json.Compact(&b, []byte(s.Text())); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	a, b := Machine{Hostname: "A", IP: "10.0.0.1"}, Machine{Hostname: "b", IP: "10.0.0.2"}
	start := read(`{"windows":[` + theirs + `]}`)
	both, changed := start.With(Machine{Hostname: "a", IP: "10.0.0.1"})
	const ours = `{"machine_ids":[{"hostname":"a","ip":"10.0.0.1"}],"unavailability":{"start":{"nanoseconds":1}}}`
	if want := `{"windows":[` + theirs + `,` + ours + `]}`; !changed || text(both) != want {
		t.Errorf("with a window of ours: %s, want %s", text(both), want)
	}
	again := read(text(both))
	if s, changed := again.With(a); changed {
		t.Errorf("a machine is scheduled twice: %s", text(s))
	}
	if s, changed := again.Without(a); !changed || text(s) != text(start) {
		t.Errorf("without ours: %s, want %s", text(s), text(start))
	}
	if s, changed := start.With(b); changed {
		t.Errorf("a machine of others is scheduled twice: %s", text(s))
	}
	if s, changed := again.Without(b); changed {
		t.Errorf("a window of others is ended: %s", text(s))
	}
	if s := text(Schedule{}); s != `{"windows":[]}` {
		t.Errorf("an empty schedule is %s", s)
	}
}

// clusterform doesn't drain an agent that somebody else has drained, but does drain one that it
// began to drain in a run that was killed.
func TestNotDrainedByOthers(t *testing.T) {
	w := Window{Keeper: operator.Masters{}, Marker: MarkerOf("x"), Host: "a1"}
	machine := Machine{Hostname: "a1", IP: "10.0.0.21"}
	wait := w.free("S1", machine).(steps.WaitFor)
	for _, c := range []struct {
		agent, marker, machines string
		ok                      bool
	}{
		{`"deactivated":false`, "", "{}", true},
		{`"x":0`, "", "{}", true},
		{`"deactivated":true,"drain_info":{"state":"DRAINED"}`, "", "{}", false},
		{`"deactivated":true`, "", "{}", false},
		{`"deactivated":true,"drain_info":{"state":"DRAINED"}`, "drained S1\n", "{}", true},
		{`"deactivated":false`, "", `{"draining_machines":[{"id":{"hostname":"a1","ip":"10.0.0.21"}}]}`, false},
		{`"deactivated":false`, "", `{"draining_machines":[{"id":{"hostname":"a2","ip":"10.0.0.22"}}]}`, true},
	} {
		mark := steps.FileFact{Kind: steps.Absent}
		if c.marker != "" {
			mark = steps.FileFact{Kind: steps.Regular, Content: []byte(c.marker)}
		}
		f := plan.Facts{w.Marker.Key(): mark, AskAgents(w.Keeper, "S1").Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"slaves":[{"id":"S1",` + c.agent + `}]}`)},
			askMachines(w.Keeper).Key(): steps.HTTPFact{Status: 200, Body: []byte(c.machines)}}
		if ok, why := wait.Until(f); ok != c.ok {
			t.Errorf("%s, marker %q: %v %q", c.agent, c.marker, ok, why)
		}
	}
}

// Masters can drain only agents that support it, whichever package their hosts have now.
func TestWayOutOfService(t *testing.T) {
	for _, c := range []struct {
		version bool
		known   View
		drains  bool
	}{
		{true, View{}, true},
		{true, View{Address: "10.0.0.21:5051", Drains: true}, true},
		{true, View{Address: "10.0.0.21:5051"}, false},
		{false, View{Address: "10.0.0.21:5051", Drains: true}, false},
	} {
		if got := (Window{}).Drains(c.version, c.known); got != c.drains {
			t.Errorf("%+v: it is drained: %v", c, got)
		}
	}
}

// Masters refuse the drain of an agent whose machine is in the schedule. So the window opens after the drain has
// begun, and that of an earlier run ends before.
func TestWindowFollowsDrain(t *testing.T) {
	const opens, drains, ends = "schedule maintenance of a1", "drain the agent on a1", "end the maintenance of a1"
	for _, c := range []struct {
		marker, way string
		unscheduled bool
		want        []string
	}{
		{"", Drained, false, []string{drains, opens}},
		{"", Drained, true, []string{drains}},
		{"", Vacating, true, []string{opens}},
		{"drained S1", Replacing, false, []string{drains, opens}},
		{"drained S1 a1 10.0.0.21", Drained, false, []string{ends, drains, opens}},
		{"maintenance a1 10.0.0.21", Replacing, false, []string{ends, drains, opens}},
		{"maintenance a1 10.0.0.21", Vacating, false, []string{opens}},
		{"maintenance old 10.0.0.21", Vacating, false, []string{ends, opens}},
	} {
		w := &Window{Marker: MarkerOf("x"), Host: "a1", Unscheduled: c.unscheduled}
		in := plan.Input{Facts: plan.Facts{w.Marker.Key(): steps.FileFact{Kind: steps.Regular, Content: []byte(c.marker)}}}
		var calls []string
		for _, op := range w.Leave(in, "S1", Machine{"a1", "10.0.0.21"}, steps.HTTP{}, c.way, false) {
			if call, ok := op.(steps.Call); ok {
				calls = append(calls, call.What)
			}
		}
		if !slices.Equal(calls, c.want) {
			t.Errorf("%+v: %q", c, calls)
		}
	}
}

// The markers of earlier releases name either an agent or a machine.
func TestMarker(t *testing.T) {
	w, a1 := Window{Marker: MarkerOf("x")}, Machine{"a1", "10.0.0.21"}
	for text, want := range map[string]marker{
		"drained S1":                {Drained, "S1", Machine{}},
		"vacating a1 10.0.0.21":     {Vacating, "", a1},
		"replacing S1 a1 10.0.0.21": {Replacing, "S1", a1},
		"maintenance  10.0.0.21":    {Maintenance, "", Machine{IP: a1.IP}},
	} {
		got := w.marker(plan.Facts{w.Marker.Key(): steps.FileFact{Kind: steps.Regular, Content: []byte(text + "\n")}})
		if got != want || !strings.Contains(w.set(want).(steps.Command).Script, steps.Quote(text)) {
			t.Errorf("%q is %+v, and is written by %v", text, got, w.set(want))
		}
	}
}

// Where frameworks can only be asked to move their tasks, clusterform doesn't wait for that before
// a restart that the tasks survive, unless the block says so.
func TestDrainedByDefault(t *testing.T) {
	for _, c := range []struct {
		declared, installed string
		rule                DrainRule
		want                plan.Level
	}{
		{"1.9.0", "1.9.0", "", plan.Drains},
		{"1.9.0", "1.9.0", "needed", plan.Restart},
		{"1.8.0", "1.8.0", "", plan.Restart},
		{"1.8.0", "1.8.0", "always", plan.Drains},
		{"1.9.0", "1.8.0", "", plan.Restart},
	} {
		a := State{WorkDir: "/w", Policy: "equal", Window: &Window{Marker: MarkerOf("x"), Drain: c.rule}, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
		f := plan.Facts{
			a.Latest().Key():                   steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
			a.Metrics.Key():                    steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":3}`)},
			steps.Package{Name: "mesos"}.Key(): steps.PackageFact{Version: c.installed},
		}
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		a.Recovery(process.Daemon{Want: map[string]string{}, Role: a,
			Jump: &process.VersionChange{To: version.Must(version.NewVersion(c.declared))}}, &change,
			map[string]string{"ip": "10.0.0.21"}, plan.Input{Facts: f})
		scheduled := slices.ContainsFunc(change.Ops, func(o plan.Operation) bool {
			return strings.HasPrefix(o.Describe(), "schedule maintenance")
		})
		if change.Risk.Level != c.want || !scheduled {
			t.Errorf("%+v: %+v", c, change)
		}
	}
}

// After a restore onto new hosts, the declared masters can't drain an agent that still follows the former ones.
func TestAgentOfFormerMastersIsNotDrained(t *testing.T) {
	a := State{WorkDir: "/w", Policy: "equal", Window: &Window{Marker: MarkerOf("x")},
		Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
	f := plan.Facts{
		a.Latest().Key():                   steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
		a.Metrics.Key():                    steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":3}`)},
		steps.Package{Name: "mesos"}.Key(): steps.PackageFact{Version: "1.9.0"},
	}
	for master, want := range map[string]plan.Level{"zk://old/mesos": plan.Drains, "zk://new/mesos": plan.Restart} {
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		a.Recovery(process.Daemon{Want: map[string]string{"master": master}, Role: a,
			Jump: &process.VersionChange{To: version.Must(version.NewVersion("1.9.0"))}}, &change,
			map[string]string{"master": "zk://old/mesos"}, plan.Input{Facts: f})
		if change.Risk.Level != want {
			t.Errorf("with %s: %+v", master, change)
		}
	}
}

// The marker records that an agent comes back as a new one, and its maintenance window: the gate
// then expects a new id, and the window is closed.
func TestAnotherAgentIsNoted(t *testing.T) {
	w := &Window{Marker: MarkerOf("x"), Host: "a1"}
	for _, c := range []struct{ version, way, marker, want string }{
		{"1.9.0", "drain", "", "replacing S1 a1 10.0.0.21"},
		{"1.8.0", "drain", "", "vacating a1 10.0.0.21"},
		{"1.8.0", "replace", "", "replacing S1"},
		{"1.9.0", "replace", "maintenance a1 10.0.0.21", "vacating a1 10.0.0.21"},
	} {
		a := State{WorkDir: "/w", Policy: "equal", Incompatible: c.way, Window: w, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
		f := plan.Facts{
			a.Latest().Key(): steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
			a.Metrics.Key():  steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1}`)},
			w.Marker.Key():   steps.FileFact{Kind: steps.Regular, Content: []byte(c.marker)},
		}
		running := map[string]string{"hostname": "a1", "ip": "10.0.0.21"}
		s := process.Daemon{Want: map[string]string{"hostname": "a1", "ip": "10.0.0.21", "attributes": "rack:r2"},
			Role: a, Jump: &process.VersionChange{To: version.Must(version.NewVersion(c.version))}}
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		a.Recovery(s, &change, running, plan.Input{Facts: f})
		noted := slices.ContainsFunc(change.Ops, func(o plan.Operation) bool {
			note, ok := o.(steps.Command)
			return ok && strings.Contains(note.Script, steps.Quote(c.want))
		})
		if !noted {
			t.Errorf("%+v: not noted in %v", c, change.Ops)
		}
	}
}

// An agent is drained when the masters say so, or when it has no task left while they wait for an
// acknowledgement. An agent that the masters have lost may still run its tasks.
func TestDrained(t *testing.T) {
	w := Window{Keeper: operator.Masters{}, Marker: MarkerOf("x"), Host: "a1"}
	const id = "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"
	metrics := steps.HTTP{URL: "http://x" + operator.MetricsPath}
	call, heard := w.drained(id, metrics).Call(), w.acknowledged(id).Call()
	for name, want := range map[string]bool{"agents": false, "agents-draining": false, "agents-drained": true, "agents-deactivated": false, "agents-other-id": false, "agents-recovered": false} {
		f := plan.Facts{AskAgents(w.Keeper, id).Key(): answer(t, name)}
		for body, empty := range map[string]bool{`{"slave/tasks_running":0,"slave/tasks_killing":1}`: false, `{"slave/tasks_running":0}`: true, "": false} {
			f[metrics.Key()] = steps.HTTPFact{Status: 200, Body: []byte(body)}
			if ok, last := done(call, f); ok != (want || empty && name == "agents-draining") || !ok && last == "" {
				t.Errorf("%s, %s: drained is %v (%s)", name, body, ok, last)
			}
		}
		if ok, _ := done(heard, f); ok != want {
			t.Errorf("%s: the masters know it: %v", name, ok)
		}
	}
	if !heard.Next(nil, steps.Turn{Expired: true}).Done {
		t.Error("a missing acknowledgement fails the step")
	}
}

// The plan reports an agent that an earlier run left out of service, whether or not anything else
// changes on it.
func TestOutOfServiceIsTold(t *testing.T) {
	w := Window{Marker: MarkerOf("x"), Host: "a1"}
	mark := plan.Facts{w.Marker.Key(): steps.FileFact{Kind: steps.Regular, Content: []byte("drained S1\n")}}
	none := plan.Facts{w.Marker.Key(): steps.FileFact{Kind: steps.Absent}}
	const because = "an earlier run took this agent out of service"
	if c := (Back{Window: w}).Diff(plan.Input{Facts: mark}); c.Action != plan.Update || len(c.Why) != 1 || !strings.Contains(c.Why[0], because) {
		t.Errorf("nothing else to do: %+v", c)
	}
	if c := (Back{Window: w}).Diff(plan.Input{Facts: mark, Changed: []string{"service"}}); c.Action != plan.Wait || len(c.Notes) != 1 || !strings.Contains(c.Notes[0], because) {
		t.Errorf("its daemon changes as well: %+v", c)
	}
	if c := (Back{Window: w}).Diff(plan.Input{Facts: none, Changed: []string{"service"}}); c.Action != plan.Wait || len(c.Notes) > 0 {
		t.Errorf("in service: %+v", c)
	}
	if c := (Back{Window: w}).Diff(plan.Input{Facts: none}); c.Action != plan.None {
		t.Errorf("in service, and nothing to do: %+v", c)
	}
}

// An agent is back in service when the masters say so. If they don't list it, clusterform waits,
// unless the host has a new agent. It also completes a drain that an earlier run didn't see the end
// of.
func TestBackInService(t *testing.T) {
	const id = "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"
	b := Back{Window: Window{Marker: MarkerOf("x"), Host: "a1"}, Latest: steps.File{Path: "/w/meta/slaves/latest"}}
	facts := func(way, now, about string) plan.Facts {
		return plan.Facts{
			b.Window.Marker.Key():                steps.FileFact{Kind: steps.Regular, Content: []byte(way + " " + id + "\n")},
			b.Latest.Key():                       steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/" + now},
			AskAgents(b.Window.Keeper, id).Key(): answer(t, about),
		}
	}
	// An agent whose replacement was abandoned before it got a new id is reactivated.
	for _, way := range []string{Drained, Replacing} {
		ops := b.Diff(plan.Input{Facts: facts(way, id, "agents")}).Ops
		finish, reactivate := ops[1].(steps.Call), ops[2].(steps.Call)
		for _, c := range []struct {
			now, about     string
			finished, done bool
		}{
			{id, "agents", true, true},
			{id, "agents-draining", false, false},
			{id, "agents-drained", true, false},
			{id, "agents-other-id", true, false},
			{"S2", "agents-other-id", true, true},
		} {
			f := facts(way, c.now, c.about)
			if ok, _ := done(finish, f); ok != c.finished {
				t.Errorf("%s, %s, %s: the drain has ended: %v", way, c.now, c.about, ok)
			}
			if ok, last := done(reactivate, f); ok != c.done {
				t.Errorf("%s, %s, %s: it is in service: %v (%s)", way, c.now, c.about, ok, last)
			}
		}
	}
	// A run replaced the agent and ended before it removed the marker. The next run drains the new one.
	stale := facts(Replacing, id, "agents")
	stale[b.Window.Marker.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte(Replacing + " S-old\n")}
	reactivate := b.Diff(plan.Input{Facts: stale, Changed: []string{"service"}}).Ops[2].(steps.Call)
	if ok, _ := done(reactivate, facts(Drained, id, "agents-drained")); ok {
		t.Error("the new agent stays drained")
	}
	if ops := b.Diff(plan.Input{Facts: plan.Facts{b.Window.Marker.Key(): steps.FileFact{Kind: steps.Absent}}, Changed: []string{"service"}}).Ops; len(ops) != 2 {
		t.Errorf("a host without an agent: %v", ops)
	}
}

// An agent restarts in place only if its executors can reconnect. Tasks whose executors can't are
// moved first.
func TestExecutorsApart(t *testing.T) {
	flags := func(env string) map[string]string {
		return map[string]string{"executor_environment_variables": env}
	}
	plain, both, alone := map[string]string{}, flags(`{"LIBPROCESS_SSL_ENABLED":"true","LIBPROCESS_SSL_SUPPORT_DOWNGRADE":"true"}`), flags(`{"LIBPROCESS_SSL_ENABLED":"true","LIBPROCESS_SSL_SUPPORT_DOWNGRADE":"false"}`)
	for _, c := range []struct {
		name     string
		was, is  map[string]string
		mustMove bool
	}{
		{"plain to both", plain, both, false},
		{"both to alone", both, alone, true},
		{"plain to alone", plain, alone, true},
		{"alone to both", alone, both, false},
		{"both to plain", both, plain, true},
		{"alone stays", alone, alone, false},
		{"both stays", both, both, false},
		{"the default socket", plain, map[string]string{"docker_socket": "/var/run/docker.sock"}, false},
		{"another socket", plain, map[string]string{"docker_socket": "/run/other.sock"}, true},
		{"something else", flags(`{"A":"b"}`), flags("not JSON"), false},
	} {
		if got := len(unbearable(c.was, c.is)) > 0; got != c.mustMove {
			t.Errorf("%s: tasks must move: %v", c.name, got)
		}
	}
}

func done(c steps.Call, f plan.Facts) (bool, string) {
	m := c.Next(f, steps.Turn{Sent: 1})
	return m.Done, m.State
}
