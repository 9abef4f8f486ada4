package services

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

const cluster = `clusterform { name = "apptest" }
host "s1" { address = "10.77.0.11" }
host "s2" { address = "10.77.0.12" }
swarm "main" {
  managers = host.s1
  workers  = host.s2
  secret "token" { value = "sesame" }
}
`

func load(t *testing.T, text string) (*eval.Result, diag.List) {
	t.Helper()
	dir, m := t.TempDir(), &Swarms{}
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(cluster+text), 0o600); err != nil {
		t.Fatal(err)
	}
	both := []providers.Provider{m.Of(swarm.Provider()), app.Provider(move.Hosts{}, m.Kind())}
	return eval.Load(eval.Options{Dir: dir, Providers: both})
}

func block(body string) string {
	return "app \"web\" {\nplatform = swarm.main\nimage = \"localhost:1/box:1\"\n" + body + "\n}\n"
}

// declare returns the app with this body.
func declare(t *testing.T, body string) App {
	t.Helper()
	res, ds := load(t, block(body))
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	r, _ := providers.First(res.Desired.Resources, func(r *plan.Resource) bool { return r.Addr == "app.web" })
	return r.Spec.(app.Resource).App.(App)
}

// engine has the answers of Docker 20.10.24 on two nodes of two CPUs, by path. The service apptest is
// that of package apptest, and the others were made with docker service create.
type engine object

func captured(t *testing.T) (e engine) {
	data, err := os.ReadFile("testdata/engine.json")
	if err == nil {
		err = json.Unmarshal(data, &e)
	}
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func (e engine) service(name string) object {
	s, _ := providers.First(items(e, "/services"), func(s object) bool { return text(s, "Spec.Name") == name })
	return s
}

// ask ignores filters, except that no version is stored unless the engine has "/versions".
func (e engine) ask(qs ...plan.Query) (plan.Facts, error) {
	f := plan.Facts{}
	for _, q := range qs {
		if _, isScript := q.(steps.Output); isScript {
			continue
		}
		path, filter, _ := strings.Cut(q.(steps.Ask).Path, "?")
		if strings.Contains(filter, versionLabel) {
			path = "/versions"
		}
		f[q.Key()] = steps.HTTPFact{Status: 200, Body: []byte(codec.JSON(e[path]))}
	}
	return f, nil
}

func (e engine) state(a App, in plan.Input) app.State {
	in.Facts, _ = e.ask(a.Queries()...)
	return app.Resource{App: a}.State(in)
}

// move returns the next move towards a goal. It stores versions as the engine would.
func (e engine) move(a App, goal app.Goal, s app.State, turn steps.Turn) steps.Move {
	call := a.Apply(goal, s)[0].(steps.Call)
	f, _ := e.ask(call.Watch...)
	m := call.Next(f, turn)
	if m.Try == nil || m.Try.Path != "/configs/create" {
		return m
	}
	add(e, "/versions", object{"Spec": json.RawMessage(m.Try.Body)})
	return e.move(a, goal, s, turn)
}

func sent(t *testing.T, m steps.Move) object {
	t.Helper()
	if m.Send == nil {
		t.Fatalf("nothing is sent: %+v", m)
	}
	return as[object](json.RawMessage(m.Send.Body))
}

const plain = `name = "plain"
command = ["httpd", "-f"]
labels = { team = "a" }
env = { A = "b", DB_PASSWORD = sensitive("hunter2") }
port "http" {
  container = 80
  host = 8080
}
swarm { variables = false }
`

func TestMistakes(t *testing.T) {
	for body, want := range map[string]string{
		"port \"a\" {\nroute { host = \"a.test\" }\n}\n" +
			`swarm { container_labels = { "traefik.frontend.auth.basic" = "u:x" } }`: "Only Traefik enforces",
		`name = "-x"`:                                      "Invalid name of a service",
		`memory = "2MB"`:                                   "at least 6MB",
		`disk = "1GB"`:                                     "neither reserves nor limits",
		`health { http = "/" }`:                            "needs a TCP port",
		`volume "data" { size = "1GB" }`:                   "would start empty",
		`volume "data" { host = "/srv" }`:                  `"/mnt/mesos/sandbox/data"`,
		`container "a" { command = "true" }`:               "Swarm has no pods",
		`env = { "A=B" = "c" }`:                            "Invalid name of a variable",
		`swarm { constraints = ["rack == 1"] }`:            "node.labels.NAME",
		`swarm { spread = ["node.hostname"] }`:             "silently ignores",
		`swarm { update_order = "first" }`:                 "start-first, stop-first",
		`swarm { max_per_node = -1 }`:                      "less than 0",
		`swarm { spec = { A = sensitive("b") } }`:          "sensitive",
		"instances = 2\nswarm { global = true }":           "one task on each node",
		"health {\ncommand = \"true\"\nfailures = 0\n}":    "never reached",
		"port \"a\" {}\nswarm { networks = [\"host\"] }":   "Port isn't fixed",
		"command = \"x\"\nswarm { entrypoint = [\"/y\"] }": "list of arguments",
	} {
		_, ds := load(t, block(body))
		if len(ds) != 1 || !strings.Contains(ds[0].Summary+ds[0].Detail, want) ||
			ds[0].Subject.Start.Line < strings.Count(cluster, "\n")+4 {
			t.Errorf("%s: %+v", body, ds)
		}
	}
	_, ds := load(t, "job \"x\" {\nplatform = swarm.main\ncommand = \"true\"\n}")
	if len(ds) != 1 || !strings.Contains(ds[0].Detail, "Swarm has no schedules") {
		t.Errorf("a job: %+v", ds)
	}
}

func TestVariables(t *testing.T) {
	a := declare(t, `name = "/shop/web"
memory = "32MB"
labels = { "a.b" = "{{x}}" }
env = { TEXT = "{{.Node.ID}}", HOST = "0.0.0.0" }
port "http" {}
port "admin" { container = 10000 }
port "gossip" {
  container = 70
  host = 7000
}`)
	env := as[[]string](get(a.spec(), variables))
	for want := range strings.FieldsSeq(`MARATHON_APP_ID=/shop/web MARATHON_APP_RESOURCE_MEM=32.0 HOST=0.0.0.0
		MARATHON_APP_LABEL_A_B={{"{{"}}x}} TEXT={{"{{"}}.Node.ID}} MESOS_TASK_ID={{.Task.ID}} PORT=10001 PORT0=10001
		PORT_HTTP=10001 PORT1=10000 PORT_70=7000 PORTS=10001,10000,7000`) {
		if !slices.Contains(env, want) || a.Name() != "shop-web" {
			t.Errorf("%s has no %s in %q", a.Name(), want, env)
		}
	}
}

func TestProbeOnlyWhereNeeded(t *testing.T) {
	for body, want := range map[string]int{`health { command = "true" }`: 0, "port \"a\" {}\nhealth {}": 2} {
		res, _ := load(t, block(body))
		probes := providers.Filter(res.Desired.Resources, func(r *plan.Resource) bool {
			p, is := r.Spec.(probe)
			return is && p.needed() && len(r.Needs) == 0
		})
		if len(probes) != want || res.Desired.Orphan(plan.Orphan{Claim: probe{File: probeFile}.Claim()}) == nil {
			t.Errorf("%s: %d probes", body, len(probes))
		}
		for _, r := range probes {
			if p, ok := r.Spec.(plan.Reverter); !ok || p.Return(plan.Snapshot{}).Diff(plan.Input{}).IsChange() {
				t.Errorf("a rollback removes %s", r.Addr)
			}
		}
	}
}

// The block that adopt writes for a service equals the service.
func TestAdoptedServicesAreUnchanged(t *testing.T) {
	e, p := captured(t), declare(t, "").Platform
	f, _ := e.ask(p.queries(p.everything())...)
	names, _ := p.networkNames(f)
	for _, name := range []string{"plain", "9full", "everywhere", "mixed", "apptest"} {
		found, s := blockOf(named(member(e.service(name), "Spec"), names), "swarm.main", ""), new(app.Spec)
		ds := providers.Decode(found.Body, s)
		a, more := p.Accept(&providers.Instance{Label: found.Labels[0], Body: found.Body}, s)
		if ds = append(ds, more...); len(ds) > 0 {
			t.Fatalf("%s: %v", name, ds)
		}
		if state := e.state(a.(App), plan.Input{}); !state.Exists || len(state.Deltas) > 0 {
			t.Errorf("%s: %+v", name, state)
		}
	}
}

func TestDeltas(t *testing.T) {
	e := captured(t)
	const off = "variables = false"
	for _, c := range []struct{ old, new, want string }{
		{"", "", ""},
		{"hunter2", "other", "replaces; env.DB_PASSWORD secret"},
		{`, DB_PASSWORD = sensitive("hunter2")`, "", "replaces; env.DB_PASSWORD (not shown)>"},
		{`team = "a"`, `team = "b"`, "; labels.team a>b"},
		{"8080", "8081", "replaces; ports 8080:80>8081:80"},
		{"labels", "instances = 2\nlabels", "; instances 1>2"},
		{"labels", "memory = \"1GB\"\ncpus = 0.1\nlabels", "replaces; cpus >0.1; memory >1GB"},
		{off, "\n" + off + "\nstop_grace = 10\nrestart = \"any\"\n", ""},
		{off, "\n" + off + "\nstop_grace = 0\n", "replaces; swarm.stop_grace 10s>0s"},
	} {
		s, got := e.state(declare(t, strings.Replace(plain, c.old, c.new, 1)), plan.Input{Owned: &plan.Claim{}}), ""
		if s.Replaces {
			got = "replaces"
		}
		slices.SortFunc(s.Deltas, func(a, b plan.Delta) int { return strings.Compare(a.Field, b.Field) })
		for _, d := range s.Deltas {
			if got += "; " + d.Field + " "; d.Secret() {
				got += "secret" + d.Before + d.After
			} else {
				got += d.Before + ">" + d.After
			}
		}
		if got != c.want {
			t.Errorf("%q: %q, want %q", c.new, got, c.want)
		}
	}
}

func TestPrintedFindersHaveNoSecret(t *testing.T) {
	e, a := captured(t), declare(t, strings.Replace(plain, "8080", "8081", 1))
	f, _ := e.ask(a.Queries()...)
	removal, _ := a.Removal(f)
	finders := append(e.state(a, plan.Input{}).Capacity.Guards, removal.Guards...)
	if printed := fmt.Sprintf("%+v", finders); len(finders) == 0 || strings.Contains(printed, "hunter2") {
		t.Errorf("the finders are %.2000s", printed)
	}
}

// Swarm would replace the tasks if their template came back in another notation.
func TestLabelChangeKeepsTheTemplate(t *testing.T) {
	e, a := captured(t), declare(t, strings.Replace(plain, `team = "a"`, `team = "b"`, 1))
	s := e.state(a, plan.Input{})
	spec, before := sent(t, e.move(a, app.Deploy, s, steps.Turn{})), member(e.service("plain"), "Spec")
	for _, part := range []string{"TaskTemplate", "EndpointSpec", "Mode"} {
		if codec.JSON(spec[part]) != codec.JSON(before[part]) {
			t.Errorf("%s: %s, was %s", part, codec.JSON(spec[part]), codec.JSON(before[part]))
		}
	}
	if healthy := member(spec, "Labels")[healthyLabel]; healthy != s.Version {
		t.Errorf("it records %v, want %s", healthy, s.Version)
	}

	e.service("plain")["Spec"] = spec
	old, err := a.Revision(e.ask, app.Previous)
	if err != nil {
		t.Fatal(err)
	}
	if deltas := e.state(old.(App), plan.Input{}).Deltas; len(deltas) != 1 || deltas[0].After != "a" {
		t.Errorf("the way back: %+v", deltas)
	}
}

func TestPortLosesItsFixedNumber(t *testing.T) {
	e, a := captured(t), declare(t, strings.Replace(plain, "host = 8080", "", 1))
	spec := sent(t, e.move(a, app.Deploy, e.state(a, plan.Input{}), steps.Turn{}))
	if len(list(spec, ports)) != 2 {
		t.Errorf("Swarm would keep port 8080 for %v", get(spec, ports))
	}
	e.service("plain")["Spec"] = spec
	if deltas := e.state(a, plan.Input{}).Deltas; len(deltas) > 0 {
		t.Errorf("the second plan has %+v", deltas)
	}
}

func TestFailuresEndTheWait(t *testing.T) {
	for state, want := range map[string]string{"rollback_completed": "has rolled the update", "": "for labels.team"} {
		e, a := captured(t), declare(t, strings.Replace(plain, `team = "a"`, `team = "b"`, 1))
		set(e.service("plain"), "UpdateStatus.State", state)
		if m := e.move(a, app.Deploy, e.state(a, plan.Input{}), steps.Turn{Sent: 1}); !strings.Contains(m.Fail, want) {
			t.Errorf("%s: %+v", state, m)
		}
	}
}

func TestGlobalServiceWithoutLivingNodes(t *testing.T) {
	e, a := captured(t), declare(t, "name = \"everywhere\"\nswarm { global = true }")
	for state, want := range map[string]string{"ready": "", "down": "0 of 1 tasks are healthy"} {
		set(items(e, "/nodes")[0], "Status.State", state)
		if got := e.state(a, plan.Input{}).Unhealthy; got != want {
			t.Errorf("%s: %q", state, got)
		}
	}
}

func TestCapacity(t *testing.T) {
	e := captured(t)
	lanes := map[string]plan.Facts{"s2": {swarm.IPVS().Key(): steps.OutputFact{Status: 1}}}
	for body, want := range map[string]string{
		"instances = 2\ncpus = 1.5":                                  "",
		"instances = 3\ncpus = 1.5":                                  "2 of the app's three tasks, because of CPUs",
		"instances = 2\nport \"a\" { host = 8080 }":                  "two tasks, because of port 8080",
		"instances = 3\nswarm { max_per_node = 1 }":                  "because of the limit per node of web",
		`swarm { constraints = ["node.labels.disk==SSD"] }`:          "",
		`swarm { constraints = ["node.ip==10.78.0.0/16"] }`:          "No active node",
		`swarm { networks = ["back"] }`:                              "",
		`swarm { networks = ["front"] }`:                             `no network "front"`,
		"swarm {\nsecret \"token\" {}\nsecret \"db\" {}\n}":          "",
		"swarm {\nconfig \"db\" {}\n}":                               `no config "db"`,
		"name = \"everywhere\"":                                      "Also change name",
		"port \"a\" {}\nswarm { publish_mode = \"ingress\" }":        `s2 has no IPVS, so ingress ports`,
		"swarm {\nnetworks = [\"back\"]\nendpoint_mode = \"vip\"\n}": `endpoint_mode = "dnsrr"`,
		"name = \"plain\"\nport \"a\" { host = 8080 }\n" +
			"swarm {\nupdate_order = \"start-first\"\nconstraints = [\"node.hostname==s1\"]\n}": "would never end",
	} {
		got := e.state(declare(t, body), plan.Input{Lanes: lanes}).Impossible
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q", body, got)
		}
	}
}

func TestDeploymentObeysAllRulesOfTheScheduler(t *testing.T) {
	const lacking = "lack the app's platform, or a plugin"
	e := captured(t)
	add(e, "/networks", object{"Id": "w", "Name": "woven", "Driver": "weave"})
	for _, n := range items(e, "/nodes") {
		set(n, "Description.Engine.Plugins",
			[]object{{"Type": "Log", "Name": "syslog"}, {"Type": "Network", "Name": "overlay"}})
	}
	tasks := func(fields string) string { return "spec = { TaskTemplate = { " + fields + " } }" }
	for settings, want := range map[string]string{
		tasks(`Resources = { Reservations = { GenericResources = ` +
			`[{ DiscreteResourceSpec = { Kind = "gpu", Value = 1 } }] } }`): "because of gpu",

		tasks(`Placement = { Platforms = [{ Architecture = "arm64" }] }`): lacking,
		tasks(`Placement = { Platforms = [{ Architecture = "amd64" }] }`): "",
		tasks(`LogDriver = { Name = "loki" }`):                            lacking,
		tasks(`LogDriver = { Name = "syslog" }`):                          "",
		`networks = ["woven"]`:                                            lacking,
		`networks = ["back"]`:                                             "",
	} {
		got := e.state(declare(t, "swarm {\n"+settings+"\n}"), plan.Input{}).Impossible
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q", settings, got)
		}
	}
}

// The tasks that serve after a failed update don't have the reservations of the service.
func TestOldTasksKeepTheirReservations(t *testing.T) {
	const body = "name = \"plain\"\nswarm { constraints = [\"node.hostname==s1\"] }\n"
	e := captured(t)
	e.service("plain")["Spec"] = declare(t, body+"cpus = 64").spec()
	if why := e.state(declare(t, body+"cpus = 1"), plan.Input{}).Impossible; why != "" {
		t.Error(why)
	}
}

func TestSuccessorGetsThePortOfAStoppedApp(t *testing.T) {
	const body = "port \"a\" { host = 8080 }\nswarm { constraints = [\"node.hostname==s1\"] }\n"
	in := plan.Input{Predecessors: []plan.Orphan{{Data: map[string]string{nameKey: "plain"}}}}
	for overlap, fits := range map[string]bool{"false": true, "true": false} {
		why := captured(t).state(declare(t, body+"overlap = "+overlap), in).Impossible
		if (why == "") != fits || !fits && !strings.Contains(why, "Set overlap = false") {
			t.Errorf("overlap = %s: %q", overlap, why)
		}
	}
}

func TestLines(t *testing.T) {
	frame := func(stream byte, text string) string {
		return string([]byte{stream, 0, 0, 0, 0, 0, 0, byte(len(text))}) + text
	}
	const one, two = "2026-01-02T03:04:05.000000001Z one\n", "2026-01-02T03:04:05.000000002Z two 2\n"
	for _, log := range []string{frame(1, one) + frame(1, two), one + two} {
		_, first, _ := linesAfter([]byte(one), task{}.CreatedAt)
		got, last, err := linesAfter([]byte(log), first)
		if string(got) != "two 2\n" || !last.After(first) || err != nil {
			t.Errorf("%q: %q, %v, %v", log, got, last, err)
		}
	}
	if _, _, err := linesAfter([]byte(frame(3, "node is down\n")), task{}.CreatedAt); fmt.Sprint(err) != "node is down" {
		t.Error(err)
	}
}

func TestTolerantUpdateIsWatchedWithoutAHistory(t *testing.T) {
	for action, watched := range map[string]bool{"pause": false, "continue": true} {
		e := captured(t)
		set(e.service("plain"), "Spec.UpdateConfig.FailureAction", action)
		set(e.service("plain"), "UpdateStatus.State", "completed")
		v, err := declare(t, plain).fetch(e.ask)
		if m := v.converged(); err != nil || !m.Done || (m.Settle == probation) != watched {
			t.Errorf("%s: %+v, %v", action, m, err)
		}
	}
}

func TestUpdateEndsWithoutDoubledTasks(t *testing.T) {
	e := captured(t)
	a := declare(t, plain)
	v, err := a.fetch(e.ask)
	if err != nil {
		t.Fatal(err)
	}
	v.tasks = append(v.tasks, task{DesiredState: "ready"})
	for state, reminds := range map[string]bool{"completed": true, "updating": false, "paused": false} {
		v.UpdateStatus.State = state
		if m := (change{service: a}).finished(v); (m.Try != nil) != reminds || reminds && m.Done {
			t.Errorf("%s: %+v", state, m)
		}
	}
}

func TestNameThatDiffersOnlyInCase(t *testing.T) {
	s := captured(t).state(declare(t, `name = "Plain"`), plan.Input{})
	if !strings.Contains(s.Impossible, "has the service plain") {
		t.Errorf("got %q", s.Impossible)
	}
}
