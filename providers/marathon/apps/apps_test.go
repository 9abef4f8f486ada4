package apps

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/steps"
)

func handle(v string) *marathon.Handle {
	return &marathon.Handle{Name: "marathon.main", API: steps.API{Servers: []steps.Server{{URL: "http://m1:8080"}}}, Hosts: []string{"m1", "m2"},
		Version: version.Must(version.NewVersion(v)), Ready: "marathon.main",
		Features: "secrets,gpu_resources,external_volumes"}
}

// declare expands an app block on a Marathon of some version.
func declare(t *testing.T, v string, b providers.Body) (*plan.Resource, diag.List) {
	t.Helper()
	all, ds := declareAll(t, v, b)
	if ds.HasErrors() {
		return nil, ds
	}
	return all[0], ds
}

// declareAll is declare for a block that may hold several apps.
func declareAll(t *testing.T, v string, b providers.Body) ([]*plan.Resource, diag.List) {
	t.Helper()
	p := app.Provider(move.Hosts{}, (&Marathons{}).Kind())
	b.Set("platform", providers.RefTo("marathon.main"), "")
	in := &providers.Instance{Addr: "app.web", Block: "app.web", Type: "app", Label: "web", Range: diag.Range{File: "x.cf.hcl"}, Body: b,
		World: &providers.World{Name: "shop", Handles: map[string]any{"marathon.main": handle(v)}}}
	s := p.Blocks[0].New()
	ds := providers.Decode(b, s)
	if ds.HasErrors() {
		return nil, ds
	}
	x, more := p.Blocks[0].Expand(in, s)
	if ds = append(ds, more...); ds.HasErrors() {
		return nil, ds
	}
	return x.Resources, ds
}

// fromJSON is an app that is declared with an existing definition alone.
func fromJSON(text string) (b providers.Body) {
	at := diag.Range{File: "x.cf.hcl", Start: diag.Pos{Line: 11}}
	b.Block("marathon", providers.Body{Attrs: map[string]providers.Value{"json": {Value: cty.StringVal(text), At: at, Name: at}}})
	return b
}

// listed are the facts when Marathon has these apps.
func listed(apps ...object) plan.Facts {
	q := Platform{Handle: handle("1.10.26")}.all()
	return plan.Facts{q.Key(): steps.HTTPFact{Status: 200, Body: encoded(object{"apps": apps})}.Keeping()}
}

func running(definition object) object {
	o := copied(definition)
	o["version"], o["tasksRunning"], o["tasksStaged"], o["deployments"] = "2026-12-21T11:09:31.877Z", o["instances"], 0, []any{}
	if o["healthChecks"] != nil {
		o["tasksHealthy"] = o["instances"]
	}
	return o
}

type answer struct{ Sent, Answered object }

func accepted(t *testing.T) []answer {
	text, err := os.ReadFile("testdata/accepted.json")
	if err != nil {
		t.Fatal(err)
	}
	var list []answer
	if err := json.Unmarshal(text, &list); err != nil {
		t.Fatal(err)
	}
	return list
}

// Definitions equal what Marathon 1.10.26 made of them, so nothing is deployed again.
func TestUnchanged(t *testing.T) {
	for _, a := range accepted(t) {
		r, ds := declare(t, "1.10.26", fromJSON(string(encoded(a.Sent))))
		if len(ds) > 0 {
			t.Errorf("%s: %v", a.Sent["id"], ds)
			continue
		}
		if c := r.Spec.Diff(plan.Input{Facts: listed(running(a.Answered))}); c.Action != plan.None || c.Refusal != nil {
			t.Errorf("%s would be deployed again: %+v", a.Sent["id"], c.Deltas)
		}
	}
}

// The plan refuses what Marathon 1.10.26 refused, at the line of the definition.
func TestRefused(t *testing.T) {
	text, err := os.ReadFile("testdata/refused.txt")
	if err != nil {
		t.Fatal(err)
	}
	for l := range strings.Lines(string(text)) {
		definition, words, ok := strings.Cut(strings.TrimSpace(l), "  ")
		if !ok || strings.HasPrefix(l, "#") {
			continue
		}
		_, ds := declare(t, "1.10.26", fromJSON(definition))
		said := ""
		for _, d := range ds {
			said += d.Detail + "\n"
			if d.Subject == nil || d.Subject.Start.Line != 11 {
				t.Errorf("%s: said at %v", definition, d.Subject)
			}
		}
		if !ds.HasErrors() || !strings.Contains(said, strings.TrimSpace(words)) {
			t.Errorf("%s\nwant %s\ngot  %s", definition, words, said)
		}
	}
}

// Every field but instances replaces all tasks, as seen with Marathon 1.10.26.
func TestReplaces(t *testing.T) {
	base := `{"id":"/c","cmd":"sleep 5000","cpus":0.1,"mem":32,"instances":2`
	r, ds := declare(t, "1.10.26", fromJSON(base+"}"))
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	def := r.Spec.(app.Resource).App.(App).def
	for change, want := range map[string]struct {
		Replaces, Accepted bool
		Least, Wanted      int
	}{
		`"instances":3`:                                  {Least: 2, Wanted: 3},
		`"instances":0`:                                  {Least: 0, Wanted: 0, Accepted: true},
		`"cpus":0.2`:                                     {Replaces: true, Least: 2, Wanted: 2},
		`"env":{"A":""}`:                                 {Replaces: true, Least: 2, Wanted: 2},
		`"labels":{"a":"1"}`:                             {Replaces: true, Least: 2, Wanted: 2},
		`"portDefinitions":[]`:                           {Replaces: true, Least: 2, Wanted: 2},
		`"unreachableStrategy":"disabled"`:               {Replaces: true, Least: 2, Wanted: 2},
		`"taskKillGracePeriodSeconds":3`:                 {Replaces: true, Least: 2, Wanted: 2},
		`"dependencies":["none"]`:                        {Replaces: true, Least: 2, Wanted: 2},
		`"resourceLimits":{"cpus":"unlimited"}`:          {Replaces: true, Least: 2, Wanted: 2},
		`"healthChecks":[{"protocol":"TCP"}],"cpus":0.1`: {Replaces: true, Least: 2, Wanted: 2},
		`"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}`: {Replaces: true, Least: 1, Wanted: 2, Accepted: true},
		`"upgradeStrategy":{"minimumHealthCapacity":0,"maximumOverCapacity":0}`:   {Replaces: true, Least: 0, Wanted: 2, Accepted: true},
	} {
		r, ds := declare(t, "1.10.26", fromJSON(base+","+change+"}"))
		if ds.HasErrors() {
			t.Errorf("%s: %v", change, ds)
			continue
		}
		got := r.Spec.(app.Resource).State(plan.Input{Facts: listed(running(def))})
		if len(got.Deltas) == 0 || got.Replaces != want.Replaces || got.Least != want.Least || got.Wanted != want.Wanted || got.Accepted != want.Accepted || got.Running != 2 {
			t.Errorf("%s: %+v", change, got)
		}
	}
}

// Plans say what is wrong with apps that aren't as declared, or that belong to somebody else.
func TestStates(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"id":"/c","cmd":"sleep 5000","instances":2}`))
	def := r.Spec.(app.Resource).App.(App).def
	with := func(kv ...any) object {
		o := running(def)
		for i := 0; i < len(kv); i += 2 {
			o[kv[i].(string)] = kv[i+1]
		}
		return o
	}
	deployment := []any{object{"id": "d1"}}
	owned := r.Spec.Claim()
	for name, c := range map[string]struct {
		facts       plan.Facts
		interrupted bool
		action      plan.Action
		says        string
	}{
		"as declared":              {listed(with()), false, plan.None, ""},
		"without our label":        {listed(with("labels", object{})), false, plan.None, ""},
		"of somebody else":         {listed(with("labels", object{ownerLabel: "other"})), false, plan.None, `belongs to the configuration "other"`},
		"unhealthy":                {listed(with("tasksRunning", 1)), false, plan.None, "1 of 2 running"},
		"never got healthy":        {listed(with("tasksRunning", 1)), true, plan.Update, "its last deployment isn't finished: 1 of 2 running"},
		"still deployed":           {listed(with("deployments", deployment)), false, plan.Update, "isn't finished"},
		"done before another":      {listed(with("deployments", deployment), object{"id": "/d", "deployments": deployment}), false, plan.None, ""},
		"interrupted with another": {listed(with("deployments", deployment), object{"id": "/d", "deployments": deployment}), true, plan.Update, "isn't finished"},
		"changed while deployed":   {listed(with("deployments", deployment, "cmd", "x")), false, plan.Update, "this cancels deployment d1"},
		"deployed with another":    {listed(with("deployments", deployment, "cmd", "x"), object{"id": "/d", "deployments": deployment}), false, plan.Update, "deployment d1 locks it, and apply waits for its end; -force cancels it"},
		"scaled by somebody":       {listed(with("instances", 5, "tasksRunning", 5)), false, plan.Update, "scales from 5 to 2"},
		"Marathon needs a login":   {plan.Facts{Platform{Handle: handle("1.10.26")}.all().Key(): steps.HTTPFact{Status: 401}}, false, plan.Update, "401"},
		"Marathon answers no JSON": {plan.Facts{Platform{Handle: handle("1.10.26")}.all().Key(): steps.HTTPFact{Status: 200, Body: []byte("<html>")}}, false, plan.Update, "unreadable"},
	} {
		got := r.Spec.Diff(plan.Input{Facts: c.facts, Owned: &owned, Interrupted: c.interrupted})
		said := strings.Join(append(append(got.Why, got.Notes...), got.Problem()), "\n")
		if got.Action != c.action || !strings.Contains(said, c.says) {
			t.Errorf("%s: %s %q, want %s %q", name, got.Action, said, c.action, c.says)
		}
	}
	if got := r.Spec.Diff(plan.Input{Facts: listed(with("cmd", "x", "labels", object{}, "env", object{"PASSWORD": "sesame"}))}); !strings.Contains(strings.Join(got.Why, ""), "takes it over") || strings.Contains(strings.Join(got.Why, "")+string(encoded(got.Deltas)), "sesame") {
		t.Errorf("taking an app over: %+v", got)
	}
	handMade := listed(with("cmd", "x", "labels", object{}))
	for claim, want := range map[*plan.Claim]int{nil: 1, {Adopted: true}: 0} {
		got := r.Spec.Diff(plan.Input{Facts: handMade, Owned: claim})
		if len(plan.Options{}.RefusedEffects(got)) != want {
			t.Errorf("a hand-made app with the claim %v: %v", claim, got.Effects)
		}
	}
}

// A deployment of others is only cancelled with -force.
func TestForce(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"id":"/c","cmd":"sleep 5000"}`))
	res, owned := r.Spec.(app.Resource), r.Spec.Claim()
	a, deployment := res.App.(App), []any{object{"id": "d1"}}
	mine := running(a.def)
	mine["cmd"], mine["deployments"] = "x", deployment
	facts := listed(mine, object{"id": "/other", "deployments": deployment, "tasks": []any{object{"state": "TASK_STAGING"}}})
	facts[a.each().Key()] = facts[a.all().Key()]
	for _, force := range []bool{false, true} {
		in := plan.Input{Facts: facts, Lanes: map[string]plan.Facts{}, Owned: &owned, Force: force}
		if waits := res.Diff(in).Ops[0].(steps.Call).Next(facts, steps.Turn{}).Needs; (waits == "") != force {
			t.Errorf("force %v: the deployment waits for %q", force, waits)
		}
		for _, act := range []plan.Spec{res.Restarted(), res.Scaled(3)} {
			c := act.Diff(in)
			if force && (c.Refusal != nil || !slices.Contains(c.Notes, "this cancels deployment d1")) || !force && !strings.Contains(c.Problem(), "-force") {
				t.Errorf("force %v: %T: %+v", force, act, c)
			}
		}
	}
}

// Fields of later versions are refused.
func TestVersions(t *testing.T) {
	for definition, want := range map[string]string{
		`{"id":"/a","cmd":"xx","role":"*"}`:                           "role needs Marathon 1.9",
		`{"id":"/a","cmd":"xx","resourceLimits":{"mem":"unlimited"}}`: "resourceLimits.mem needs Marathon 1.10",
	} {
		if _, ds := declare(t, "1.8.0", fromJSON(definition)); !ds.HasErrors() || !strings.Contains(ds[0].Detail, want) {
			t.Errorf("%s: %v", definition, ds)
		}
	}
	if _, ds := declare(t, "0.15.7", fromJSON(`{"id":"/a","cmd":"xx"}`)); !ds.HasErrors() ||
		!strings.Contains(ds[0].Detail, "need Marathon 1.1") {
		t.Error(ds)
	}
}

// Hundreds of unchanged apps cost one answer, which is taken apart once.
func TestManyApps(t *testing.T) {
	var specs []plan.Spec
	var all []object
	for i := range 500 {
		r, ds := declare(t, "1.10.26", fromJSON(strings.ReplaceAll(`{"id":"/a-N","cmd":"sleep N","env":{"A":"N"},"healthChecks":[{"protocol":"TCP"}]}`, "N", string(encoded(i)))))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		a := appOf(r)
		specs, all = append(specs, r.Spec), append(all, running(normal(a.def, a.Version)))
	}
	facts := listed(all...)
	for _, s := range specs {
		if c := s.Diff(plan.Input{Facts: facts}); c.Action != plan.None || len(s.Queries()) != 1 {
			t.Fatalf("%+v", c)
		}
	}
	if n := testing.AllocsPerRun(10, func() { specs[0].Diff(plan.Input{Facts: facts}) }); n > 2000 {
		t.Errorf("one of them takes %v allocations", n)
	}
}

func appOf(r *plan.Resource) App { return r.Spec.(app.Resource).App.(App) }

// An app can't have the name of a group, be that of a declared app or of one that exists.
func TestAppBesideGroup(t *testing.T) {
	seen := &Marathons{}
	for _, c := range []struct{ id, clash string }{{"/prod/back/db", ""}, {"/prod/web", ""}, {"/prod", "/prod/web"}, {"/prod/web/cache", "/prod/web"}, {"/production", ""}, {"/prod/web", ""}} {
		r, ds := declare(t, "1.10.26", fromJSON(`{"id":"`+c.id+`","cmd":"xx"}`))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		if c.clash == "" {
			if other := seen.declare(appOf(r)); other != "" {
				t.Errorf("%s clashes with %s", c.id, other)
			}
		}
		there := object{"id": "/prod/web", "cmd": "xx", "instances": 0}
		got := r.Spec.Diff(plan.Input{Facts: listed(there)})
		if refused := strings.Contains(got.Problem(), "no app can have the name of a group"); refused != (c.clash != "") {
			t.Errorf("%s on a Marathon with /prod/web: %q", c.id, got.Problem())
		}
	}
	for _, id := range []string{"/prod", "/prod/web/cache"} {
		r, _ := declare(t, "1.10.26", fromJSON(`{"id":"`+id+`","cmd":"xx"}`))
		if seen.declare(appOf(r)) == "" {
			t.Errorf("%s is accepted beside /prod/web", id)
		}
	}
}

// Marathon refuses apps that depend on each other.
func TestDependencyRing(t *testing.T) {
	seen := &Marathons{}
	for _, c := range []struct{ id, needs, other string }{{"/a", "b", ""}, {"/b", "/shop/c", ""}, {"/shop/c", "/d", ""}, {"/d", "/nosuch", ""}, {"/d", "/a", "/a"}} {
		r, ds := declare(t, "1.10.26", fromJSON(`{"id":"`+c.id+`","cmd":"xx","dependencies":["`+c.needs+`"]}`))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		if got := seen.ring(appOf(r)); got != c.other {
			t.Errorf("%s, which needs %s: %q, want %q", c.id, c.needs, got, c.other)
		}
	}
}

// Marathon counts the old tasks of a deployment with the new ones.
func TestProgress(t *testing.T) {
	const head = `{"version": "2026-12-22T00:44:50.200Z", "instances": 2, "healthChecks": [{}], "versionInfo": {"lastConfigChangeAt": "2026-12-22T00:44:36.100Z"}, `
	const old, fresh = `{"version": "2026-12-22T00:43:17.733Z", "state": "TASK_RUNNING", "healthCheckResults": [{"alive": true}]}`, `{"version": "2026-12-22T00:44:36.100Z", "state": "TASK_RUNNING", "healthCheckResults": `
	for text, want := range map[string]string{
		head + `"tasksRunning": 2, "tasksHealthy": 2, "tasks": [` + fresh + `[{"alive": true}]}, ` + fresh + `[{"alive": true}]}]}`:                                                                    "",
		head + `"tasksRunning": 2, "tasksHealthy": 2, "tasksStaged": 2, "tasks": [` + old + `, ` + old + `, {"state": "TASK_STAGING"}]}`:                                                               "0 of 2 healthy, 2 starting, beside two old tasks",
		head + `"tasksRunning": 4, "tasksHealthy": 3, "tasks": [` + old + `, ` + old + `, ` + fresh + `[{"alive": true}]}, ` + fresh + `[]}]}`:                                                         "1 of 2 healthy, 1 not healthy yet (GET /), beside two old tasks",
		head + `"tasksRunning": 2, "tasksHealthy": 2, "tasks": [` + old + `, ` + old + `]}`:                                                                                                            "0 of 2 healthy, beside two old tasks",
		head + `"tasksRunning": 2, "tasksHealthy": 1, "tasks": [` + fresh + `[{"alive": true}]}, ` + fresh + `[{"alive": false}]}]}`:                                                                   "1 of 2 healthy, 1 not healthy yet (GET /)",
		`{"version": "2026-12-22T00:40:26.436Z", "instances": 2, "versionInfo": {"lastConfigChangeAt": "2026-12-22T00:40:26.436Z"}, "tasksRunning": 2, "tasks": [` + fresh + `[]}, ` + fresh + `[]}]}`: "0 of 2 running, beside two old tasks",
		head + `"tasksRunning": 3, "tasksHealthy": 3}`: "3 healthy, and others start or end",
	} {
		s, err := parse([]byte(text))
		if got := s.unhealthy(); err != nil || got != want {
			t.Errorf("%s\n%q, want %q (%v)", text, got, want, err)
		}
	}
}

// A group may enforce its role for new apps in it, and a new one does so by a flag. A group
// keeps its name when its last app is gone (Marathon 1.10.26).
func TestGroupsThatRefuse(t *testing.T) {
	const team, none = `{"id": "/", "apps": [], "groups": [{"id": "/team", "enforceRole": true, "apps": [], "groups": [{"id": "/team/old", "apps": [], "groups": []}]}]}`, `{"id": "/", "apps": [], "groups": []}`
	for _, c := range []struct{ definition, groups, enforce, says string }{
		{`{"id":"/team/a","cmd":"xx","role":"*"}`, team, "Off", "The group /team enforces its role"},
		{`{"id":"/team/a","cmd":"xx","role":"team"}`, team, "Top", ""},
		{`{"id":"/team/a","cmd":"xx"}`, team, "Top", ""},
		{`{"id":"/a","cmd":"xx","role":"*"}`, team, "Top", ""},
		{`{"id":"/team/a","cmd":"xx","role":"*"}`, none, "Top", "The group /team would be new"},
		{`{"id":"/team/a","cmd":"xx","role":"*"}`, none, "Off", ""},
		{`{"id":"/team/old","cmd":"xx"}`, team, "Off", "DELETE /v2/groups/team/old"},
		{`{"id":"/job","cmd":"xx"}`, `{"id": "/", "apps": [], "pods": [{"id": "/job"}], "groups": []}`, "Off",
			"DELETE /v2/pods/job"},
		{`{"id":"/a","cmd":"xx"}`, `{"id": "/", "apps": [{"id": "/x", "role": "old"}], "groups": []}`, "Off",
			"the app /x still has \"old\""},
		{`{"id":"/a","cmd":"xx"}`,
			`{"id": "/", "apps": [{"id": "/x", "role": "*"}], "groups": [{"id": "/old", "apps": [{"id": "/old/x", "role": "old"}], "groups": []}]}`, "Off", ""},
	} {
		r, ds := declare(t, "1.10.26", fromJSON(c.definition))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		all := (Platform{Handle: handle("1.10.26")}).all()
		f := plan.Facts{}
		for _, q := range r.Spec.Queries() {
			f[q.Key()] = steps.HTTPFact{Status: 200, Body: []byte(`{"marathon_config": {"new_group_enforce_role": "` + c.enforce + `"}}`)}
		}
		f[all.Key()] = steps.HTTPFact{Status: 200, Body: []byte(c.groups)}
		if got := r.Spec.Diff(plan.Input{Facts: f}); !strings.Contains(got.Problem(), c.says) || (got.Refusal == nil) != (c.says == "") {
			t.Errorf("%s in %s: %q", c.definition, c.groups, got.Problem())
		}
		// One that is there keeps the role that it has.
		f[all.Key()] = listed(running(normal(appOf(r).def, appOf(r).Version)))[all.Key()]
		if got := r.Spec.Diff(plan.Input{Facts: f}); got.Refusal != nil || got.Action != plan.None {
			t.Errorf("%s: %+v", c.definition, got)
		}
	}
}

// An app whose block is gone stays known while its Marathon doesn't answer, as long as that is
// declared.
func TestRemovalWithoutAnswer(t *testing.T) {
	seen := &Marathons{}
	silent := plan.Facts{Platform{Handle: handle("1.10.26")}.all().Key(): steps.HTTPFact{Error: "connection refused"}}
	claim := plan.Claim{Kind: "app", ID: "marathon.main:/web",
		Data: map[string]string{"name": "/web", "servers": "http://m1:8080"}}
	orphan := app.Provider(move.Hosts{}, seen.Kind()).Orphans["app"]
	for _, want := range []plan.Action{plan.Forget, plan.Unknown} {
		if c := orphan(plan.Orphan{Claim: claim}).Diff(plan.Input{Facts: silent, Owned: &claim}); c.Action != want || !strings.Contains(strings.Join(append(c.Why, c.Notes...), ""), "connection refused") {
			t.Errorf("%+v, want %s", c, want)
		}
		seen.remember(handle("1.10.26"))
	}
}

// Progress counts the agents that can't run the next task, by reason.
func TestDeclined(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"id":"/a","cmd":"xx"}`))
	a := appOf(r)
	for queue, want := range map[string]string{
		`[]`: "",
		`[{"app": {"id": "/b"}, "count": 1, "processedOffersSummary": {"rejectSummaryLastOffers": [{"reason": "InsufficientCpus", "declined": 2}]}}]`: "",
		`[{"app": {"id": "/a"}, "count": 1, "processedOffersSummary": {"rejectSummaryLastOffers": [{"reason": "InsufficientCpus", "declined": 2},
			{"reason": "InsufficientMemory", "declined": 0}, {"reason": "TooNew", "declined": 1}]}}]`: "two agents without enough free cpus (a task needs 2 CPUs), one agent (TooNew)",
	} {
		f := plan.Facts{a.queue().Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"queue": ` + queue + `}`)}}
		if got := a.declined(f, object{"cpus": 2.0}).Text; got != want {
			t.Errorf("%q, want %q, from %s", got, want, queue)
		}
	}
}

// A task of an earlier version that waits for room blocks a deployment without over-capacity. The
// app gets another strategy until Marathon has ended it.
func TestLeftover(t *testing.T) {
	r, _ := declare(t, "1.10.26",
		fromJSON(
			`{"id":"/a","cmd":"xx","instances":3,"healthChecks":[{"protocol":"MESOS_TCP"}],"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}}`))
	a := appOf(r)
	const old, fresh = `{"id": "t1", "version": "2026-12-22T03:27:04.240Z", "state": "TASK_RUNNING"}`, `{"id": "t2", "version": "2026-12-22T03:31:12.476Z", "state": "TASK_STARTING"}`
	for _, c := range []struct {
		name, minimum, tasks, since string
		waiting                     int
		want                        string // minimumHealthCapacity
	}{
		{"waits for room of its own", "0.5", old + "," + old, "2026-12-22T03:31:12.500Z", 1, ""},
		{"blocked", "0.5", old + "," + old, "2026-12-22T03:29:00.000Z", 1, "0.166"},
		{"moves on", "0.5", old + "," + fresh, "2026-12-22T03:29:00.000Z", 1, ""},
		{"freed", "0.166", old + "," + old, "", 0, "0.5"},
	} {
		s, err := parse([]byte(`{"version": "2026-12-22T03:31:12.476Z", "instances": 3, "tasksHealthy": 2, "healthChecks": [{}], "deployments": [{"id": "d"}],
			"versionInfo": {"lastConfigChangeAt": "2026-12-22T03:31:12.476Z"}, "upgradeStrategy": {"minimumHealthCapacity": ` + c.minimum + `, "maximumOverCapacity": 0}, "tasks": [` + c.tasks + `]}`))
		got := ""
		if o := a.strategy(s, waiting{Count: c.waiting, Since: c.since}); o != nil {
			got = fmt.Sprint(o["minimumHealthCapacity"])
		}
		if err != nil || got != c.want {
			t.Errorf("%s: %q, want %q (%v)", c.name, got, c.want, err)
		}
	}
}

// What continues a deployment, if anything must: a restart if it was cancelled, room for the tasks
// of an earlier version, the end of a task that serves nobody, and the end of one that the app can
// spare. Only the second needs force, so it waits while the deployment starts tasks of other apps.
func TestUnblock(t *testing.T) {
	r, _ := declare(t, "1.10.26",
		fromJSON(
			`{"id":"/a","cmd":"xx","instances":2,"healthChecks":[{"protocol":"MESOS_TCP"}],"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}}`))
	a := appOf(r)
	const good, ill = `{"id": "t1", "version": "2026-12-22T03:27:04.240Z", "state": "TASK_RUNNING", "healthCheckResults": [{"alive": true}]}`, `{"id": "t2", "version": "2026-12-22T03:27:04.240Z", "state": "TASK_RUNNING"}`
	const waits = `{"app": {"id": "/a"}, "count": 1, "since": "2026-12-22T03:29:00.000Z"}`
	for _, c := range []struct {
		name, tasks, healthy, waiting, deployment, other, want string
	}{
		{"it was cancelled", good + "," + ill, "1", waits, "", "", "POST /v2/apps/a/restart"},
		{"earlier tasks wait", good + "," + ill, "1", waits, "d", "", "PUT /v2/apps?force=true&partialUpdate=true"},
		{"another app starts tasks", good + "," + ill, "1", waits, "d", "d", ""},
		{"another deployment starts tasks", good + "," + ill, "1", waits, "d", "e", "PUT /v2/apps?force=true&partialUpdate=true"},
		{"one is ill", good + "," + ill, "1", "", "d", "d", "DELETE /v2/apps/a/tasks/t2"},
		{"all are healthy", good + "," + good, "2", "", "d", "d", "DELETE /v2/apps/a/tasks/t1"},
		{"one is left", good, "1", "", "d", "", ""},
	} {
		deployments := func(id string) string {
			return strings.ReplaceAll(`"deployments": [{"id": "`+id+`"}]`, `{"id": ""}`, "")
		}
		body := `{"apps": [{"id": "/b", "tasks": [{"state": "TASK_STAGING"}], ` + deployments(c.other) + `}, {"id": "/a", "version": "2026-12-22T03:31:12.476Z", "instances": 2, "tasksRunning": 2, "tasksHealthy": ` + c.healthy + `, "healthChecks": [{}], ` + deployments(c.deployment) + `,
			"versionInfo": {"lastConfigChangeAt": "2026-12-22T03:31:12.476Z"}, "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0}, "tasks": [` + c.tasks + `]}]}`
		f, got := plan.Facts{
			a.each().Key():  steps.HTTPFact{Status: 200, Body: []byte(body)},
			a.queue().Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"queue": [` + c.waiting + `]}`)},
		}, ""
		if q := a.unblock(f, nil, 1); q != nil {
			got = q.Method + " " + q.Path
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
	if a.unblock(plan.Facts{a.one().Key(): steps.HTTPFact{Status: 503}}, nil, 1) != nil {
		t.Error("it acts without knowing the app")
	}
}

// A further change of an app waits while the deployment that takes several apps back starts tasks
// of others.
func TestChangeDuringRollback(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"id":"/a","cmd":"xx","healthChecks":[{"protocol":"MESOS_TCP"}]}`))
	a := appOf(r)
	facts := func(other string) plan.Facts {
		return plan.Facts{a.each().Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"apps": [{"id": "/b", "tasks": [{"state": "` + other + `"}], "deployments": [{"id": "d"}]},
			{"id": "/a", "cmd": "old", "version": "2026-12-22T03:31:12.476Z", "instances": 1, "healthChecks": [{}], "deployments": [{"id": "d"}], "versionInfo": {"lastConfigChangeAt": "2026-12-22T03:31:12.476Z"},
			"tasks": [{"id": "t1", "version": "2026-12-22T03:30:00.000Z", "state": "TASK_RUNNING"}]}]}`)}}
	}
	call := a.deploy(app.State{Exists: true, Replaces: true, Running: 1, Deployment: app.Deployment{Supersede: true}})
	for state, want := range map[string]string{"TASK_RUNNING": "", "TASK_STAGING": "the end of deployment d (-force cancels it)"} {
		if missing := call.Next(facts(state), steps.Turn{}).Needs; missing != want {
			t.Errorf("beside %s of another app, it waits for %q, want %q", state, missing, want)
		}
	}
}

// A real Marathon stood still like this after a rollback: it tried to end a task that had failed just
// before. The next old task ends if nothing has changed for a while.
func TestEndlessRollback(t *testing.T) {
	r, _ := declare(t, "1.10.26",
		fromJSON(
			`{"id":"/a","cmd":"xx","instances":3,"healthChecks":[{"protocol":"MESOS_TCP"}],"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}}`))
	a := appOf(r)
	facts := func(last, instances string) plan.Facts {
		task := func(id, version, state string) string {
			return `{"id": "` + id + `", "version": "` + version + `", "state": "` + state + `", "healthCheckResults": [{"alive": true}]}`
		}
		return plan.Facts{a.each().Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"apps": [{"id": "/a", "version": "2026-12-22T12:39:50.322Z", "instances": ` + instances + `, "healthChecks": [{}],
			"versionInfo": {"lastConfigChangeAt": "2026-12-22T12:39:50.322Z"}, "deployments": [{"id": "d"}], "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0}, "tasksHealthy": 3, "tasks": [` +
			task("new", "2026-12-22T12:39:50.322Z", "TASK_RUNNING") + "," + task("t1", "2026-12-22T12:37:00.000Z", "TASK_RUNNING") + "," + task("t2", "2026-12-22T12:37:00.000Z", last) + `]}]}`)}}
	}
	for _, c := range []struct {
		name, last, instances, want string
	}{
		{"it stands still", "TASK_RUNNING", "3", "DELETE /v2/apps/a/tasks/t1"},
		{"an old task ends", "TASK_KILLING", "3", ""},
		{"all must stay", "TASK_RUNNING", "6", ""},
	} {
		next := a.follow(app.State{Running: 3, Deployment: app.Deployment{Supersede: true}}).Next
		f, got := facts(c.last, c.instances), ""
		if next(f, steps.Turn{Stalled: true}).Try != nil {
			t.Errorf("%s: it doesn't wait", c.name)
		}
		if q := next(f, steps.Turn{Stalled: true, Earlier: f}).Try; q != nil {
			got = q.Method + " " + q.Path
		}
		if got != c.want {
			t.Errorf("%s: it sends %q", c.name, got)
		}
	}
}

// If an old task becomes healthy late and there is no room for new ones, Marathon doesn't begin
// the restart. One old task must end, as far as the upgrade strategy allows it. One that isn't
// healthy may always end.
func TestStuckRestart(t *testing.T) {
	const old = `{"id": "t1", "version": "2026-12-22T03:27:04.240Z", "state": "TASK_RUNNING", "healthCheckResults": [{"alive": true}]}`
	const ill, fresh = `{"id": "t3", "version": "2026-12-22T03:27:04.240Z", "state": "TASK_RUNNING"}`, `{"id": "t2", "version": "2026-12-22T03:31:12.476Z", "state": "TASK_STAGING"}`
	head := func(healthy, staged string) string {
		return `{"version": "2026-12-22T03:31:12.476Z", "instances": 2, "healthChecks": [{}], "versionInfo": {"lastConfigChangeAt": "2026-12-22T03:31:12.476Z"}, "deployments": [{"id": "d"}],
			"tasksRunning": 2, "tasksHealthy": ` + healthy + `, "tasksStaged": ` + staged + `, "tasks": `
	}
	for _, c := range []struct {
		answer     string
		least      int
		want, idle string
	}{
		{head("2", "0") + `[` + old + `, ` + old + `]}`, 1, "t1", ""},
		{head("2", "0") + `[` + old + `, ` + old + `]}`, 2, "", ""}, // Marathon waits for room, as it must
		{head("1", "0") + `[` + old + `, ` + ill + `]}`, 1, "", "t3"},
		{head("2", "1") + `[` + old + `, ` + old + `, ` + fresh + `]}`, 1, "", ""},
		{head("1", "0") + `[` + old + `]}`, 1, "", ""},
	} {
		s, err := parse([]byte(c.answer))
		if id := s.idle(); err != nil || id != c.idle {
			t.Errorf("%s\nidle: %q, want %q (%v)", c.answer, id, c.idle, err)
		}
		if got := s.stuck(c.least); err != nil || got != c.want {
			t.Errorf("%s\nat least %d: %q, want %q (%v)", c.answer, c.least, got, c.want, err)
		}
	}
}
