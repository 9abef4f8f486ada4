package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/plan/secret"
)

func src(line int) diag.Range {
	return diag.Range{File: "prod.cf.hcl", Start: diag.Pos{Line: line, Column: 1}, End: diag.Pos{Line: line, Column: 10}}
}

// samplePlan has one of everything.
func samplePlan() *planfile.Outline {
	p := &planfile.Outline{Name: "prod", Lanes: []string{"a1", "a2", "m1", "m2", "m3"}}
	add := func(it planfile.OutlineItem) { p.Items = append(p.Items, it) }
	for i := 1; i <= 3; i++ {
		h := fmt.Sprintf("m%d", i)
		add(planfile.OutlineItem{Addr: plan.Addr(`file.motd["` + h + `"]`), Lane: h, Path: "/etc/motd", Source: src(80),
			Within: `file "motd"`, Action: plan.Create,
			Deltas: []plan.Delta{{Field: "mode", After: "0644"}, {Field: "content", After: "master " + h + " of prod\n"}}, Ops: []string{"write /etc/motd"}})
		add(planfile.OutlineItem{Addr: plan.Addr(`mesos.prod.master["` + h + `"].file["/etc/mesos-master/quorum"]`),
			Lane: h, Path: "/etc/mesos-master/quorum", Source: src(31), Within: `mesos "prod"`,
			Group:  "mesos.prod.masters",
			Action: plan.Update, Deltas: []plan.Delta{{Field: "content", Before: "1\n", After: "2\n"}}, Ops: []string{"write /etc/mesos-master/quorum"}})
		add(planfile.OutlineItem{Addr: plan.Addr(`mesos.prod.master["` + h + `"].service["mesos-master"]`), Lane: h,
			Source: src(31), Within: `mesos "prod"`, Group: "mesos.prod.masters",
			Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}, Why: []string{`its file mesos.prod.master["` + h + `"].file["/etc/mesos-master/quorum"] changes`},
			Ops: []string{"restart mesos-master", "wait until mesos-master runs"}})
	}
	add(planfile.OutlineItem{Addr: `file.app`, Lane: "a1", Source: src(90), Within: `file "app"`, Action: plan.Update,
		Deltas: []plan.Delta{
			{Field: "content", Text: true, Before: "listen 80;\nroot /srv;\nindex index.html;\n", After: "listen 8080;\nroot /srv;\nindex index.html;\n"}}})
	add(planfile.OutlineItem{Addr: `file.conf`, Lane: "a1", Source: src(95), Within: `file "conf"`, Drift: true,
		Action: plan.Update, Why: []string{"changed on the host since it was applied"}, Deltas: []plan.Delta{
			{Field: "content", Text: true, Before: "{\"a\": 1,\n \"list\": [1, 2, 3], \"b\": {\"c\": true}}\n", After: "{\"b\": {\"c\": false, \"d\": \"<x>\"},\n \"list\": [1, 3], \"a\": 1}\n"},
			{Field: "mode", Before: "0600", After: "0644"}}})
	add(planfile.OutlineItem{Addr: `file.token`, Lane: "a1", Source: src(99), Within: `file "token"`,
		Action: plan.Replace, Deltas: []plan.Delta{
			{Field: "content", Secrecy: plan.Secret}, {Field: "owner", Before: "", After: "root"}, {Field: "note",
				Before: " padded ", After: "uses hunter22"}}})
	long := strings.Repeat("line\n", 30)
	add(planfile.OutlineItem{Addr: `file.long`, Lane: "a1", Source: src(100), Within: `file "long"`,
		Action: plan.Create, Deltas: []plan.Delta{{Field: "content", After: long, Text: true}}})
	add(planfile.OutlineItem{Addr: `mesos.prod.agent["a2"].service["mesos-slave"]`, Lane: "a2", Removal: true,
		Group: "mesos.prod.agents.ssd", Action: plan.Delete, Risk: plan.Risk{Level: plan.Drains, Tasks: 12},
		Notes: []string{"12 tasks of 2 frameworks run there now"}})
	add(planfile.OutlineItem{Addr: `directory.conf`, Lane: "a1", Source: src(120), Within: `directory "conf"`,
		Action: plan.None, Notes: []string{"/etc/mesos-slave/work_dir.dpkg-dist isn't declared"}})
	add(planfile.OutlineItem{Addr: `file.motd["a9"]`, Lane: "a9", Source: src(80), Within: `file "motd"`,
		Action: plan.Unknown})
	p.Unreachable = map[string]string{"a9": "The address 10.0.1.19 did not answer within 20 s."}
	const masters, agents = "mesos.prod.masters", "mesos.prod.agents.ssd"
	master := func(m string, serving int) rollout.GroupStep {
		return rollout.GroupStep{Group: masters, Working: []string{m}, Down: []string{m}, Up: []string{m}, Serving: serving, Need: 2, Size: 3, What: "quorum"}
	}
	p.Timeline = []rollout.Step{
		{N: 1, Lanes: []string{"a1", "m1"}}, {N: 2, Lanes: []string{"a1"}},
		{N: 3, Lanes: []string{"m1"}, Groups: []rollout.GroupStep{master("m1", 2)}},
		{N: 4, Lanes: []string{"a2", "m2"}, Groups: []rollout.GroupStep{master("m2", 2), {Group: agents, Working: []string{"a2"}, Down: []string{"a2"}, Serving: 8, Need: 8, Size: 10, What: "available agents", Drains: 12}}, Seconds: 10},
		{N: 5, Lanes: []string{"a2"}, Groups: []rollout.GroupStep{{Group: agents, Working: []string{"a2"}, Gone: []string{"a2"}, Serving: 8, Need: 8, Size: 10, What: "available agents"}}},
		{N: 6, Lanes: []string{"a3"}, Groups: []rollout.GroupStep{{Group: agents, Working: []string{"a3"}, Down: []string{"a3"}, Up: []string{"a3"}, Serving: 7, Need: 8, Size: 10, What: "available agents", Kills: 3, Pause: 120, Seconds: 2}}, Seconds: 122},
	}
	p.Timeline[3].Groups[0].Seconds, p.Timeline[3].Groups[0].Restarts = 10, []string{"marathon.main"}
	p.Groups = []rollout.Start{{Group: masters, Members: []string{"m1", "m2", "m3"}, Serving: []string{"m1", "m2", "m3"}}, {Group: agents, Members: []string{"a2", "a3", "a9"}, Serving: []string{"a2", "a3"}}}
	p.Groups[1].Apps = []rollout.AppCost{
		rollout.App{Name: "/web", Wanted: 3, Serving: 3, Budget: 1}.Cost(3, 1, ""),
		rollout.App{Name: "/db", Wanted: 1, Serving: 1, Budget: 1}.Cost(1, 1, ""),
	}
	return p
}

func secrets() *secret.Set {
	var s secret.Set
	s.Add(secret.New("hunter22"))
	return &s
}

func TestPlanHuman(t *testing.T) {
	drift, _ := samplePlan().OnlyDrift()
	none := &planfile.Outline{Name: "prod", Lanes: []string{"m1"}}
	waits := &planfile.Outline{Name: "prod", Lanes: []string{"m1"}, Items: []planfile.OutlineItem{{Addr: "app.web",
		Lane: "m1", Removal: true, Action: plan.Unknown, Notes: []string{"the platform doesn't answer"}}}}
	for _, c := range []struct {
		name string
		p    *planfile.Outline
		o    PlanOptions
	}{
		{"plan.txt", samplePlan(), PlanOptions{}},
		{"plan-expand.txt", samplePlan(), PlanOptions{Expand: true}},
		{"plan-drift.txt", drift, PlanOptions{Drift: true}},
		{"plan-none.txt", none, PlanOptions{}},
		{"plan-waits.txt", waits, PlanOptions{}},
		{"plan-nodrift.txt", none, PlanOptions{Drift: true}},
	} {
		s, buf := paper(100)
		s.Secrets = secrets()
		s.Print(s.plan(c.p, c.o))
		golden(t, c.name, buf.String())
		if strings.Contains(buf.String(), "hunter22") {
			t.Errorf("%s: the secret shows", c.name)
		}
	}
}

func TestPlanJSON(t *testing.T) {
	s, buf := paper(0)
	s.Secrets = secrets()
	j := NewJSON(s, nil, "0.1.0", "plan")
	j.Plan(samplePlan(), PlanOptions{})
	golden(t, "plan.jsonl", buf.String())
	for line := range bytes.SplitSeq(bytes.TrimSpace(buf.Bytes()), []byte("\n")) {
		var o map[string]any
		if err := json.Unmarshal(line, &o); err != nil {
			t.Errorf("%v: %s", err, line)
		}
		if o["type"] == nil || o["@message"] == nil {
			t.Errorf("no type or message: %s", line)
		}
	}
	if strings.Contains(buf.String(), "hunter22") {
		t.Error("the secret shows")
	}
}

func TestTwentyHostsAreOneEntry(t *testing.T) {
	var items []*planfile.OutlineItem
	for i := range 20 {
		h := fmt.Sprintf("a%d", i)
		items = append(items, &planfile.OutlineItem{Addr: plan.Addr(fmt.Sprintf("file.x[%d]", i)), Lane: h,
			Source: src(1), Ops: []string{"drain the agent on " + h},
			Action: plan.Create, Deltas: []plan.Delta{{Field: "content", After: "same\nfor\nall\n"}}})
	}
	es := entries(items, false)
	if len(es) != 1 || len(es[0].lanes) != 20 || es[0].Addr != "file.x[*]" {
		t.Fatalf("got %d entries, first %v on %v", len(es), es[0].Addr, es[0].lanes)
	}
	// Another content of several lines is another change.
	items[7].Deltas = []plan.Delta{{Field: "content", After: "other\nfor\none\n"}}
	if es := entries(items, false); len(es) != 2 {
		t.Errorf("got %d entries", len(es))
	}
	if es := entries(items, true); len(es) != 20 {
		t.Errorf("expanded: got %d entries", len(es))
	}
}

func TestSplitAddr(t *testing.T) {
	for in, want := range map[string]string{
		`mesos.prod.master["m.1"].file["/etc/x.y"]`: "mesos.prod",
		`module.a["k.z"].module.b.file.motd["m1"]`:  "module.a.module.b.file.motd",
		`file.motd`:          "file.motd",
		`x`:                  "x",
		`file.a["q\"].b"].c`: "file.a",
	} {
		if got := plan.Addr(in).Block(); got != want {
			t.Errorf("%s: got %s, want %s", in, got, want)
		}
	}
}

func TestJSONDiff(t *testing.T) {
	for _, c := range []struct{ name, before, after, want string }{
		{"same but for form", `{"a":1,"b":2}`, `{ "b": 2, "a": 1 }`, ""},
		{"no JSON", `a`, `b`, ""},
		{"two values", `{} {}`, `{}`, ""},
		{"changed", `{"a":{"b":[1,2]}}`, `{"a":{"b":[1,3]}}`, "~ a.b[1]: 2 -> 3"},
		{"other type", `{"a":[1]}`, `{"a":{"x":1}}`, `~ a: [1] -> {"x":1}`},
		{"big numbers", `{"a":12345678901234567890}`, `{"a":12345678901234567891}`, "~ a: 12345678901234567890 -> 12345678901234567891"},
		{"inserted", `[1,2,3]`, `[1,9,2,3]`, "+ []: 9"},
	} {
		if got := strings.Join(jsonDiff(c.before, c.after), "\n"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
