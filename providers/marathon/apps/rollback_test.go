package apps

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/steps"
)

// stored is a Marathon with one app or pod, /site. It keeps the versions that it is sent, and a
// test says which tasks run.
type stored struct {
	t        *testing.T
	pod      bool
	versions []object
	changed  string // the last version that replaced tasks
	healthy  []int  // the tasks, by the number of their version
	ill      []int
	deploys  bool
	// spec made the last change, and failure has its input.
	spec    plan.Spec
	failure plan.Failure
}

func versionOf(n int) string { return fmt.Sprintf("2026-12-22T03:00:%02d.000Z", n) }

// declare returns the app with a command, which stands for its version.
func (m *stored) declare(command string, instances int) app.Resource {
	program := fmt.Sprintf("command = %q\nenv = { TOKEN = sensitive(\"sesame\") }\nhealth { command = \"true\" }",
		command)
	if m.pod {
		program = "container \"c\" {\n" + program + "\n}"
	}
	r, ds := written(m.t, fmt.Sprintf("instances = %d\n%s", instances, program), nil)
	if ds.HasErrors() {
		m.t.Fatal(ds)
	}
	return r.Spec.(app.Resource)
}

func (m *stored) present() object {
	def, tasks := copied(m.versions[len(m.versions)-1]), []any{}
	for i, n := range slices.Concat(m.healthy, m.ill) {
		alive := i < len(m.healthy)
		tasks = append(tasks, object{"state": "TASK_RUNNING", "version": versionOf(n),
			"healthCheckResults": []any{object{"alive": alive}},
			"status":             "STABLE", "specReference": "::versions/" + versionOf(n),
			"containers": []any{object{"status": "TASK_RUNNING",
				"conditions": []any{object{"name": "healthy", "value": fmt.Sprint(alive)}}}}})
	}
	if m.pod {
		return object{"id": "/site", "spec": def, "instances": tasks}
	}
	maps.Copy(def, object{"tasks": tasks, "tasksRunning": len(tasks), "tasksHealthy": len(m.healthy),
		"versionInfo": object{"lastConfigChangeAt": m.changed}})
	if m.deploys {
		def["deployments"] = []any{object{"id": "d"}}
	}
	return def
}

func (m *stored) ask(qs ...plan.Query) (plan.Facts, error) {
	f := plan.Facts{}
	for _, q := range qs {
		path, _, _ := strings.Cut(q.(steps.Ask).Path, "?")
		_, version, _ := strings.Cut(path, "versions/")
		var v any
		switch at := slices.IndexFunc(m.versions, func(o object) bool { return o["version"] == version }); {
		case path == "/v2/deployments" && m.deploys:
			action := "RestartPod"
			if m.changed != versionOf(len(m.versions)) {
				action = "ScalePod"
			}
			v = []any{object{"id": "d", "affectedPods": []any{"/site"},
				"steps": []any{object{"actions": []any{object{"action": action, "pod": "/site"}}}}}}
		case path == "/v2/deployments":
			v = []any{}
		case len(m.versions) == 0 && path == "/v2/groups", path == "/v2/queue":
			v = object{}
		case len(m.versions) == 0, version != "" && at < 0:
		case version != "":
			v = m.versions[at]
		case strings.HasSuffix(path, "versions"):
			var all []any
			for _, o := range m.versions {
				all = append(all, o["version"])
			}
			if v = all; !m.pod {
				v = object{"versions": all}
			}
		case strings.HasSuffix(path, "::status"):
			v = m.present()
		case m.pod:
			v = object{"pods": []any{m.present()}}
		default:
			v = object{"app": m.present(), "apps": []any{m.present()}}
		}
		if f[q.Key()] = (steps.HTTPFact{Status: 200, Body: encoded(v)}); v == nil {
			f[q.Key()] = steps.HTTPFact{Status: 404}
		}
	}
	return f, nil
}

func (m *stored) input(spec plan.Spec, interrupted bool) plan.Input {
	f, _ := m.ask(spec.Queries()...)
	claim := spec.Claim()
	return plan.Input{Facts: f, Lanes: map[string]plan.Facts{}, Owned: &claim, Interrupted: interrupted}
}

// apply plans a spec and sends its request, if it has one.
func (m *stored) apply(spec plan.Spec, interrupted bool) steps.Call {
	m.t.Helper()
	m.spec, m.failure = spec, plan.Failure{Input: m.input(spec, interrupted)}
	c := spec.Diff(m.failure.Input)
	if len(c.Ops) != 1 || strings.Contains(fmt.Sprintf("%+v", c), "sesame") {
		m.t.Fatalf("%+v", c)
	}
	call := c.Ops[0].(steps.Call)
	if !strings.HasPrefix(call.What, "finish") {
		m.send(call)
	}
	return call
}

func (m *stored) send(call steps.Call) {
	m.t.Helper()
	f, _ := m.ask(call.Watch...)
	def, version := sends(m.t, call, f), versionOf(len(m.versions)+1)
	if strings.Contains(call.Next(f, steps.Turn{}).Send.Path, "partialUpdate=true") {
		all := copied(m.versions[len(m.versions)-1])
		maps.Copy(all, def)
		def = all
	}
	n := len(m.versions)
	if n == 0 || len(differences(member(m.versions[n-1], "labels"), member(def, "labels"), "")) > 0 {
		m.changed = version
	}
	if !strings.Contains(string(encoded(def)), `"TOKEN":"sesame"`) {
		m.t.Errorf("the sensitive value is lost: %v", def)
	}
	def["version"], m.deploys = version, true
	m.versions = append(m.versions, def)
}

// succeed ends the deployment, with two healthy tasks.
func (m *stored) succeed() {
	m.healthy, m.ill, m.deploys = []int{len(m.versions), len(m.versions)}, nil, false
}

// fail lets the last change fail, sends its way back, and expects a command and scale then.
func (m *stored) fail(_ steps.Call, want string) (back steps.Call) {
	m.t.Helper()
	m.failure.Ask = m.ask
	spec := m.spec.(plan.Reverter).Return(plan.Snapshot{Failure: &m.failure})
	c := spec.Diff(m.input(spec, false))
	if c.Refusal != nil {
		m.t.Fatal(c.Problem())
	}
	if len(c.Ops) > 0 {
		back = c.Ops[0].(steps.Call)
	}
	if c.IsChange() {
		m.send(back)
	}
	m.has(want)
	return back
}

func (m *stored) has(want string) {
	m.t.Helper()
	def := m.versions[len(m.versions)-1]
	command := def["cmd"]
	if m.pod {
		def = fromPod(def)
		command = member(def, "containers", "c", "exec", "command")["shell"]
	}
	if got := fmt.Sprint(command, " ", def["instances"]); got != want {
		m.t.Fatalf("Marathon has %q, want %q", got, want)
	}
}

// Apps and pods go back to the last version that was healthy, whatever happened since.
func TestWayBack(t *testing.T) {
	for name, history := range map[string]func(m *stored){
		"a failure": func(m *stored) {
			back := m.fail(m.apply(m.declare("broken", 3), false), "two 2")
			f, _ := m.ask(back.Watch...)
			if back.Next(f, steps.Turn{Sent: 1}).Done {
				m.t.Error("it counts as rolled back while the deployment goes on")
			}
			m.succeed()
			f, _ = m.ask(back.Watch...)
			if last := back.Next(f, steps.Turn{Sent: 1}); !last.Done {
				m.t.Error(last)
			}
		},
		"the same run again after a crash": func(m *stored) {
			m.apply(m.declare("broken", 2), false)
			m.healthy, m.ill = nil, []int{3, 3}
			m.fail(m.apply(m.declare("broken", 2), true), "two 2")
		},
		"another failure after a crash": func(m *stored) {
			m.apply(m.declare("broken", 2), false)
			m.healthy, m.ill = nil, []int{3, 3}
			m.apply(m.declare("worse", 2), true)
			m.fail(m.apply(m.declare("worst", 2), true), "two 2")
		},
		"a crash on the way back": func(m *stored) {
			m.fail(m.apply(m.declare("broken", 2), false), "two 2")
			m.healthy = nil
			m.fail(m.apply(m.declare("broken", 2), true), "two 2")
		},
		"a version that got healthy after a crash": func(m *stored) {
			m.apply(m.declare("three", 2), false)
			m.succeed()
			m.fail(m.apply(m.declare("broken", 2), true), "three 2")
		},
		"tasks that are away": func(m *stored) {
			m.healthy = nil
			m.fail(m.apply(m.declare("broken", 2), false), "two 2")
		},
		"a deployment without a record": func(m *stored) {
			m.apply(m.declare("broken", 2), false)
			delete(member(m.versions[2], "labels"), replacesLabel)
			m.fail(m.apply(m.declare("broken", 2), true), "two 2")
		},
		"scaling that fails": func(m *stored) {
			m.fail(m.apply(m.declare("two", 9), false), "two 2")
			if m.changed != versionOf(2) {
				m.t.Error("the tasks are replaced")
			}
		},
		"scaling that fails after a crash": func(m *stored) {
			m.apply(m.declare("two", 9), false)
			m.fail(m.apply(m.declare("two", 9), true), "two 9")
		},
		"an app that was never healthy": func(m *stored) {
			m.versions, m.healthy, m.ill = nil, nil, []int{1}
			m.apply(m.declare("broken", 2), false)
			if back := m.fail(m.apply(m.declare("worse", 2), true), "worse 2"); back.What != "cancel deployment d" {
				m.t.Errorf("its deployment still locks it: %q", back.What)
			}
		},
		"app scale that fails": func(m *stored) {
			m.fail(m.apply(m.declare("two", 2).Scaled(9), false), "two 2")
		},
		"scaling that fails while its tasks are away": func(m *stored) {
			m.healthy = nil
			m.fail(m.apply(m.declare("two", 9), false), "two 2")
		},
		"apply -rollback that fails": func(m *stored) {
			back := m.declare("two", 2).Return(plan.Snapshot{Noted: map[string]string{
				"id": "marathon.main:/site", "version": versionOf(1)}})
			m.fail(m.apply(back, false), "two 2")
		},
		"app rollback": func(m *stored) {
			m.fail(m.apply(m.declare("broken", 2), false), "two 2")
			m.succeed()
			m.apply(m.declare("three", 2), true)
			for _, want := range []string{"two 2", "one 2", ""} {
				m.succeed()
				spec, err := m.declare("three", 2).Earlier(m.ask)
				if (err != nil) != (want == "") {
					m.t.Fatalf("on the way to %q: %v", want, err)
				}
				if err == nil {
					m.apply(spec, false)
					m.has(want)
				}
			}
		},
		"apply -rollback": func(m *stored) {
			r := m.declare("three", 3)
			noted := r.Note(m.input(r, false))
			m.apply(r, false)
			m.succeed()
			back := r.Return(plan.Snapshot{Noted: noted})
			m.apply(back, false)
			m.succeed()
			m.has("two 2")
			if c := back.Diff(m.input(back, false)); c.IsChange() || strings.Contains(fmt.Sprint(noted), "sesame") {
				m.t.Errorf("%v: %+v", noted, c)
			}
			m.versions = m.versions[2:]
			if c := back.Diff(m.input(back, false)); !strings.Contains(c.Problem(), "no longer stored") {
				m.t.Errorf("without the version: %+v", c)
			}
		},
		"apply -rollback of a new app": func(m *stored) {
			m.versions = nil
			r := m.declare("one", 2)
			in := m.input(r, false)
			noted := r.Note(in)
			if in.Predecessors = []plan.Orphan{{}}; r.Note(in) != nil {
				m.t.Error("a rollback would remove an app that has replaced another")
			}
			m.apply(r, false)
			if c := r.Return(plan.Snapshot{Noted: noted}).Diff(m.input(r, false)); c.Action != plan.Delete {
				m.t.Errorf("%+v", c)
			}
		},
	} {
		for _, pod := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", pod ", pod), func(t *testing.T) {
				m := &stored{t: t, pod: pod}
				for _, command := range []string{"one", "two"} {
					m.apply(m.declare(command, 2), false)
					m.succeed()
				}
				history(m)
			})
		}
	}
}

// A run that planned while Marathon was down finds the app as declared: it sends no new record,
// which would replace the tasks, and goes back to nothing.
func TestNoRecordWithoutChange(t *testing.T) {
	m := &stored{t: t}
	for _, command := range []string{"one", "two"} {
		m.apply(m.declare(command, 2), false)
		m.succeed()
	}
	r := m.declare("two", 2)
	down := plan.Facts{r.Queries()[0].Key(): steps.HTTPFact{Error: "connection refused"}}
	m.failure = plan.Failure{Input: plan.Input{Facts: down}, Drift: true}
	call := r.Diff(m.failure.Input).Ops[0].(steps.Call)
	m.healthy = nil
	m.send(call)
	if m.fail(call, "two 2"); m.changed != versionOf(2) {
		t.Errorf("the tasks are replaced by %v", m.versions[2])
	}
}

// Scaling sends the limits that the app has: Marathon would drop them, and replace all tasks.
func TestScalingKeepsLimits(t *testing.T) {
	r, _ := declare(t, "1.10.26",
		fromJSON(`{"id":"/a","cmd":"xx","instances":2,"resourceLimits":{"cpus":"unlimited"}}`))
	a := appOf(r)
	have := running(a.def)
	have["instances"] = 1
	f := listed(have)
	f[a.one().Key()] = steps.HTTPFact{Status: 200, Body: encoded(object{"app": have})}
	got := string(encoded(sends(t, r.Spec.Diff(plan.Input{Facts: f}).Ops[0], f)))
	if got != `{"id":"/a","instances":2,"resourceLimits":{"cpus":"unlimited"}}` {
		t.Error(got)
	}
}

// An app isn't removed if another configuration has taken it over, before the plan or after it, or
// if its data would be lost by a move.
func TestRemovalSpares(t *testing.T) {
	claim := plan.Claim{Kind: "app", ID: "marathon.main:/web",
		Data: map[string]string{"name": "/web", "servers": "http://m1:8080"}}
	orphan := app.Provider(move.Hosts{}, (&Marathons{}).Kind()).Orphans["app"](
		plan.Orphan{Claim: claim, Configuration: "shop"})
	owned := func(by string) object { return object{"id": "/web", "labels": object{ownerLabel: by}} }
	c := orphan.Diff(plan.Input{Facts: listed(owned("other"))})
	if c.Action != plan.Forget || !strings.Contains(fmt.Sprint(c.Why), `configuration "other"`) {
		t.Errorf("of another configuration: %+v", c)
	}
	call := orphan.Diff(plan.Input{Facts: listed(owned("shop"))}).Ops[0].(steps.Call)
	for by, waits := range map[string]bool{"shop": false, "other": true} {
		f := plan.Facts{call.Watch[0].Key(): steps.HTTPFact{Status: 200, Body: encoded(object{"app": owned(by)})}}
		if missing := call.Next(f, steps.Turn{}).Needs; (missing != "") != waits {
			t.Errorf("of %s when its turn comes: %q", by, missing)
		}
	}
	resident := owned("shop")
	resident["container"] = object{"volumes": []any{object{"persistent": object{"size": 10}}}}
	if c := orphan.Diff(plan.Input{Facts: listed(resident), Successor: orphan}); !c.Unsafe() || len(c.Ops) > 0 {
		t.Errorf("with a persistent volume: %+v", c)
	}
}

// An app that replaces another is waited for even if it is as declared.
func TestSuccessorMustBeHealthy(t *testing.T) {
	m := &stored{t: t}
	r := m.declare("one", 2)
	m.apply(r, false)
	m.deploys = false
	in := m.input(r, false)
	other := plan.Claim{Data: map[string]string{"name": "/old", "servers": "http://m1:8080"}}
	for want, predecessor := range map[plan.Action]plan.Claim{plan.Update: other, plan.None: r.Claim()} {
		if in.Predecessors = []plan.Orphan{{Claim: predecessor}}; r.Diff(in).Action != want {
			t.Errorf("after %v: %+v", predecessor.Data, r.Diff(in))
		}
	}
	m.succeed()
	in = m.input(r, true)
	if in.Predecessors = []plan.Orphan{{Claim: other}}; r.Diff(in).Action != plan.Update {
		t.Error("after a crash, one look at its tasks is taken for proof")
	}
}

// A check that succeeded before a task started was one of its predecessor.
func TestStaleHealth(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"id":"/a","cmd":"xx","instances":1,"healthChecks":[{"protocol":"TCP"}]}`))
	a := appOf(r)
	for checked, want := range map[int]string{10: "0 of 1 healthy, 1 not healthy yet (TCP)", 30: ""} {
		have := running(a.def)
		f := listed(have)
		have["tasks"] = []any{object{"state": "TASK_RUNNING", "version": have["version"], "startedAt": versionOf(20),
			"healthCheckResults": []any{object{"alive": true, "lastSuccess": versionOf(5)},
				object{"alive": true, "lastSuccess": versionOf(checked)}}}}
		f[a.one().Key()] = steps.HTTPFact{Status: 200, Body: encoded(object{"app": have})}
		done := a.deploy(app.State{}).Next(f, steps.Turn{Sent: 1}).Done
		if got := a.Compare(plan.Input{Facts: f}).Unhealthy; got != want || done != (want == "") {
			t.Errorf("checked at %d: %q, and the deployment is done: %v", checked, got, done)
		}
	}
}

func TestDeploymentOfOthersOutdatesTheRecord(t *testing.T) {
	stuck := shown{Version: "3", Instances: 1, Deployments: []struct{ ID string }{{"by hand"}},
		def: record{replaces: "1", healthy: "1"}.label(object{})}
	for interrupted, want := range map[bool]string{false: "", true: "1"} {
		if got := stuck.lastHealthy(interrupted); got != want {
			t.Errorf("interrupted %v: it goes back to %q, want %q", interrupted, got, want)
		}
	}
}

func TestRemovalWaitsForTasks(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"id":"/a","cmd":"xx"}`))
	a := appOf(r)
	for id, want := range map[string]bool{"/a": false, "/b": true} {
		deployments := `[{"affectedApps":["` + id + `"]}]`
		f := plan.Facts{a.one().Key(): steps.HTTPFact{Status: 404},
			a.deployments().Key(): steps.HTTPFact{Status: 200, Body: []byte(deployments)}}
		if m := a.remove(app.State{}).Next(f, steps.Turn{Sent: 1, Stalled: true}); m.Done != want || m.Try != nil {
			t.Errorf("with the deployments %s: %+v", deployments, m)
		}
		// The next run waits too.
		a.left = true
		f[a.all().Key()] = listed()[a.all().Key()]
		if s := a.Compare(plan.Input{Facts: f}); s.Ending == want {
			t.Errorf("with the deployments %s: %+v", deployments, s)
		}
	}
}

// A real Marathon 1.10.26 gave such a list after a forced deployment.
func TestVersionThatIsListedTwice(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"id":"/a","cmd":"xx"}`))
	a := appOf(r)
	const earlier, later = "2027-01-05T14:51:57.895Z", "2027-01-05T14:52:02.036Z"
	facts := plan.Facts{a.versions().Key(): steps.HTTPFact{Status: 200,
		Body: encoded(object{"versions": []string{later, earlier, later}})}}
	names, _, err := a.stored(func(...plan.Query) (plan.Facts, error) { return facts, nil }, 5)
	if len(names) != 2 || err != nil {
		t.Errorf("the versions are %q (%v)", names, err)
	}
}
