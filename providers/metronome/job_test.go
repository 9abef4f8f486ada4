package metronome

import (
	"cmp"
	"encoding/json"
	"maps"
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
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// store is the file in which the Metronome of a scenario keeps its jobs, by id.
const store = "/jobs.json"

func kept(h *conformance.Host) map[string]definition.JSON {
	out := map[string]definition.JSON{}
	_ = json.Unmarshal([]byte(h.Files[store].Content), &out)
	return out
}

// answered is a job as Metronome gives it back.
func answered(o definition.JSON) definition.JSON {
	o = fields().Fill(definition.Copied(o), nil).(definition.JSON)
	run := definition.Member(o, "run")
	if run["volumes"] = cmp.Or(run["volumes"], any([]any{})); run["restart"] == nil {
		run["restart"] = definition.JSON{"policy": "NEVER"}
	}
	for _, c := range definition.Objects(definition.Member(run, "placement")["constraints"]) {
		if c["operator"] == "EQ" {
			c["operator"] = "IS"
		}
	}
	for _, s := range definition.Objects(o["schedules"]) {
		if c, _, err := schedule(s); err == nil {
			s["cron"] = c.normal
		}
		s["nextRunAt"] = "2026-12-23T02:00:00.000+0000"
	}
	o["activeRuns"] = []any{}
	return o
}

// serve gives a host a Metronome that runs as long as its service does.
func serve(hs conformance.Hosts) {
	h := hs["m1"]
	h.Services["metronome"] = conformance.Service{Active: "inactive", Enabled: "disabled"}
	h.Files[store] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"}
	h.Remote = func(h *conformance.Host, q plan.Query) any {
		ask, ok := q.(steps.Ask)
		if !ok || h.Services["metronome"].Active != "active" {
			return nil
		}
		path, _, _ := strings.Cut(ask.Path, "?")
		all := kept(h)
		id := strings.TrimPrefix(strings.TrimPrefix(path, "/v1/jobs"), "/")
		if id != "" && all[id] == nil {
			return steps.HTTPFact{Status: 404}
		}
		list := []any{}
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if name == id {
				return steps.HTTPFact{Status: 200, Body: definition.Encoded(answered(all[id]))}
			}
			list = append(list, answered(all[name]))
		}
		return steps.HTTPFact{Status: 200, Body: definition.Encoded(list)}
	}
	h.Called = func(h *conformance.Host, q steps.HTTP) (int, string) {
		if h.Services["metronome"].Active != "active" {
			return 503, "No consistent leadership"
		}
		all, o := kept(h), definition.JSON{}
		_ = json.Unmarshal([]byte(q.Body), &o)
		path, _, _ := strings.Cut(q.URL, "?")
		id := path[strings.LastIndex(path, "/")+1:]
		status := 200
		switch old := all[id]; {
		case q.Method == "POST":
			if id = o["id"].(string); all[id] != nil {
				return 409, "Job with this id already exists"
			}
			status, all[id] = 201, o
		case old == nil:
			return 404, ""
		case q.Method == "DELETE":
			delete(all, id)
		case strings.Contains(path, "/v1/"):
			o["schedules"], all[id] = old["schedules"], o
		case definition.Member(o, "run")[graceField] != nil:
			return 422, graceField
		default:
			all[id] = o
		}
		n := h.Files[store]
		n.Content = string(definition.Encoded(all))
		h.Files[store] = n
		return status, "{}"
	}
}

type emptyBlock struct{}

// standing is a provider whose metronome block is a service.
func standing() providers.Provider {
	p := app.Provider(move.Hosts{}, Kind())
	p.Blocks = append(p.Blocks, providers.Define("metronome", "", false,
		func(in *providers.Instance, _ *emptyBlock) (providers.Expansion, diag.List) {
			h := handle()
			h.Name, h.Ready = string(in.Addr), string(in.Addr)
			return providers.Expansion{Handle: h, Orphan: h.orphan, Resources: []*plan.Resource{in.Resource("service", "m1", linux.Service{Name: "metronome", Enabled: linux.On(), Running: linux.On()})}}, nil
		}))
	return p
}

func handle() *Handle {
	return &Handle{Name: "metronome.main", Hosts: []string{"m1"}, Version: version.Must(version.NewVersion("0.6.48")), jobs: &jobs{},
		API: steps.API{Proxied: true, Servers: []steps.Server{{URL: "http://10.0.0.11:9000"}}}}
}

func TestScenarios(t *testing.T) {
	conformance.RunOn(t, []providers.Provider{standing(), linux.Provider()}, "testdata/*.txtar", serve)
}

// Jobs that Metronome would refuse, or run otherwise than written, are refused.
func TestRefusedJobs(t *testing.T) {
	for text, want := range map[string]string{
		`{"run": {"cmd": "x"}}`:              "",
		`{"id": "A_b", "run": {"cmd": "x"}}`: "lower case letters",
		`{"run": []}`:                        "run must be an object",
		`{"id": "ab", "cron": "0 2 * * *"}`:  "holds a schedule, not a job",
		`[{"run": {"cmd": "x"}}]`:            "has no job with an id at [0]",
		`[{"id": "a", "run": {"cmd": "x"}}, {"id": "b", "run": {"cmd": "x"}}]`:                "",
		`[{"id": "a", "run": {"cmd": "x"}}, {"id": "b", "run": {}}]`:                          "b: The job needs something to run",
		`{"run": {"cmd": "x"}, "schedules": [{"id": "a.b", "cron": "0 2 * * *", "note": 1}]}`: "silently ignore it",
		`{"run": {}}`:                                                "needs something to run",
		`{"run": {"args": ["x"]}}`:                                   "needs an image",
		`{"run": {"cmd": "x", "mem": 16}}`:                           "at least 32",
		`{"run": {"cmd": "x", "memory": 64}}`:                        "Metronome would refuse it",
		`{"run": {"cmd": "x", "networks": [{"mode": "container"}]}}`: "needs an image",
		`{"run": {"cmd": "x", "volumes": [{"containerPath": "a", "hostPath": "/b", "mode": "RO"}]}}`:                                     "silently ignores volumes",
		`{"run": {"cmd": "x", "secrets": {"db": {"source": "db"}}}}`:                                                                     "isn't used",
		`{"run": {"cmd": "x", "env": {"A": {"secret": "db"}}}}`:                                                                          "which secrets doesn't have",
		`{"run": {"cmd": "x", "gpus": 1, "docker": {"image": "a"}}}`:                                                                     "aren't available with docker",
		`{"run": {"cmd": "x", "placement": {"constraints": [{"attribute": "rack", "operator": "UNIQUE", "value": "a"}]}}}`:               "IS, EQ, LIKE or UNLIKE",
		`{"run": {"cmd": "x", "placement": {"constraints": [{"attribute": "rack", "operator": "IS"}]}}}`:                                 "has no value",
		`{"run": {"cmd": "x"}, "schedules": [{"id": "ab", "cron": "0 2 * *"}]}`:                                                          "this has 4",
		`{"run": {"cmd": "x"}, "schedules": [{"id": "ab", "cron": "0 0 30 2 *"}]}`:                                                       "doesn't exist",
		`{"run": {"cmd": "x"}, "schedules": [{"id": "ab", "cron": "0 2 * * *", "timezone": "Berlin"}]}`:                                  "Europe/Berlin",
		`{"run": {"cmd": "x"}, "schedules": [{"id": "ab", "cron": "0 2 * * *", "startingDeadlineSeconds": 30}]}`:                         "at least 60",
		`{"run": {"cmd": "x"}, "schedules": [{"id": "ab", "cron": "0 2 * * *"}, {"id": "cd", "cron": "0 3 * * *"}]}`:                     "one schedule only",
		`{"run": {"cmd": "x"}, "schedules": [{"id": "ab", "cron": "0 2 * * *", "nextRunAt": "2026-12-23"}], "history": {}, "labls": {}}`: `Did you mean "labels"?`,
	} {
		jobs, said := evaluate(t, standing(), nestedBlock("metronome", "main", nil)+nestedBlock("job", "report", args{"platform": "metronome.main"}, nestedBlock("metronome", "", args{"json": str(text)})))
		if want == "" && jobs == nil || !strings.Contains(said, want) || strings.Count(said, "\n") > 1 {
			t.Errorf("%s: want %q, got\n%s", text, want, said)
		}
	}
}

// The plan names the next runs by the clock of the host.
func TestNextRuns(t *testing.T) {
	j := Job{Handle: handle(), id: "report", def: definition.JSON{"id": "report", "run": definition.JSON{"cmd": "x"},
		"schedules": []any{definition.JSON{"id": "default", "cron": "0 2 * * 1-5", "timezone": "Europe/Berlin"}}}}
	h := conformance.NewHost()
	facts := plan.Facts{j.all().Key(): steps.HTTPFact{Status: 200, Body: []byte("[]")}, steps.Clock{}.Key(): h.Answer([]plan.Query{steps.Clock{}})[steps.Clock{}.Key()]}
	first := j.Compare(plan.Input{Facts: facts}).Notes
	now, _ := steps.Clock{}.In(facts)
	facts[steps.Clock{}.Key()] = steps.ClockFact{Now: now.Now.AddDate(0, 1, 0)}
	if later := j.Compare(plan.Input{Facts: facts}).Notes; len(first) != 1 || strings.Count(first[0], ", ") != 2 ||
		!strings.Contains(first[0], " 02:00 CE") || first[0] == later[0] {
		t.Errorf("%q, and a month later %q", first, later)
	}
}

// A job isn't removed if another configuration has taken it over, before the plan or after it.
func TestForeignJobStays(t *testing.T) {
	j := Job{Handle: handle(), id: "report"}
	claim := plan.Claim{Kind: app.Jobs, ID: "metronome.main:report", Data: j.Data()}
	removal := j.orphan(plan.Orphan{Claim: claim, Configuration: "shop"})
	facts := func(owner string) plan.Facts {
		job := definition.JSON{"id": "report", "labels": definition.JSON{definition.OwnerLabel: owner}}
		return plan.Facts{
			j.all().Key(): steps.HTTPFact{Status: 200, Body: definition.Encoded([]any{job})},
			j.one().Key(): steps.HTTPFact{Status: 200, Body: definition.Encoded(job)},
		}
	}
	c := removal.Diff(plan.Input{Facts: facts("other")})
	if c.Action != plan.Forget || !strings.Contains(c.Why[0], `configuration "other"`) {
		t.Errorf("%+v", c)
	}
	call := removal.Diff(plan.Input{Facts: facts("shop")}).Ops[0].(steps.Call)
	for owner, waits := range map[string]bool{"shop": false, "other": true} {
		if missing := call.Next(facts(owner), steps.Turn{}).Needs; (missing != "") != waits {
			t.Errorf("of %s when its turn comes: %q", owner, missing)
		}
	}
}

func TestPausedScheduleIsUndeclared(t *testing.T) {
	const declared = `{"id": "report", "run": {"cmd": "sum"}, "schedules": [{"id": "a", "cron": "0 2 * * *"}]}`
	in := &providers.Instance{Label: "report", World: &providers.World{}}
	in.Body.Block("metronome", providers.Body{Attrs: map[string]providers.Value{
		"json": {Value: cty.StringVal(declared)}}})
	for enabled, want := range map[bool]string{true: "", false: "schedule.enabled"} {
		var live definition.JSON
		if err := json.Unmarshal([]byte(declared), &live); err != nil {
			t.Fatal(err)
		}
		require(definition.Member(live, "run"))
		definition.Objects(live["schedules"])[0]["enabled"] = enabled
		j := Job{Handle: handle(), id: "report"}
		f := plan.Facts{j.all().Key(): steps.HTTPFact{Status: 200, Body: definition.Encoded([]any{answered(live)})}}
		if fields, ok := j.Undeclared(f, in, new(app.JobSpec)); !ok || strings.Join(fields, " ") != want {
			t.Errorf("enabled is %v: %q, %v", enabled, fields, ok)
		}
	}
}
