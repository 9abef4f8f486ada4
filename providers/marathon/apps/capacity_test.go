package apps

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// agents are as a master lists them.
const agents = `{"slaves":[
 {"hostname":"a1","active":true,"attributes":{"rack":"r1","disk":"ssd"},"unreserved_resources":{"cpus":4.0,"mem":8000.0,"disk":1000.0,"gpus":0.0,"ports":"[31000-32000]"},"reserved_resources":{}},
 {"hostname":"a2","active":true,"attributes":{"rack":"r2"},"unreserved_resources":{"cpus":2.0,"mem":8000.0,"disk":1000.0,"gpus":0.0,"ports":"[21000-21009, 31000-32000]"},"reserved_resources":{"shop":{"cpus":6.0,"ports":"[80-80]"}}},
 {"hostname":"a3","active":false,"domain":{"fault_domain":{"region":{"name":"eu"},"zone":{"name":"z1"}}},
  "unreserved_resources":{"cpus":0.5,"mem":8000.0,"disk":1000.0,"ports":"[31000-32000]"}}],"recovered_slaves":[]}`

const volume = `"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":1000}}]}`

// An app that no agent could ever run is refused, and no other.
func TestCapacity(t *testing.T) {
	ask := steps.Ask{API: steps.API{Servers: []steps.Server{{URL: "http://m1:5050"}}}, Path: "/slaves"}
	for definition, want := range map[string]string{
		`{"id":"/a","cmd":"xx","cpus":4}`:                                                               "",
		`{"id":"/a","cmd":"xx","cpus":5}`:                                                               "a task needs 5 of cpus, and the largest suitable agent has 4",
		`{"id":"/shop/a","cmd":"xx","cpus":8,"role":"shop"}`:                                            "",
		`{"id":"/a","cmd":"xx","cpus":5,"instances":0}`:                                                 "",
		`{"id":"/a","cmd":"xx","constraints":[["rack","LIKE","r[12]"]]}`:                                "",
		`{"id":"/a","cmd":"xx","constraints":[["rack","LIKE","r"]]}`:                                    `fulfils the constraint ["rack","LIKE","r"]`,
		`{"id":"/a","cmd":"xx","constraints":[["disk","CLUSTER","hdd"]]}`:                               "could ever run",
		`{"id":"/a","cmd":"xx","constraints":[["disk","UNLIKE","ssd"]]}`:                                "",
		`{"id":"/a","cmd":"xx","cpus":3,"constraints":[["disk","UNLIKE","ssd"]]}`:                       "could ever run",
		`{"id":"/a","cmd":"xx","instances":2,"constraints":[["hostname","UNIQUE"]]}`:                    "",
		`{"id":"/a","cmd":"xx","instances":3,"constraints":[["hostname","UNIQUE"]]}`:                    "there is room for 2",
		`{"id":"/a","cmd":"xx","instances":4,"constraints":[["hostname","MAX_PER","2"]]}`:               "",
		`{"id":"/a","cmd":"xx","instances":5,"constraints":[["hostname","MAX_PER","2"]]}`:               "there is room for 4",
		`{"id":"/a","cmd":"xx","constraints":[["hostname","LIKE","(?!a1).*"]]}`:                         "",
		`{"id":"/a","cmd":"xx","constraints":[["rack","GROUP_BY"]]}`:                                    "",
		`{"id":"/a","cmd":"xx","mem":9000}`:                                                             "9000 MB of mem",
		`{"id":"/a","cmd":"xx","portDefinitions":[{"port":80}]}`:                                        "",
		`{"id":"/a","cmd":"xx","requirePorts":true,"portDefinitions":[{"port":80}]}`:                    "offers the host port 80",
		`{"id":"/shop/a","cmd":"xx","role":"shop","requirePorts":true,"portDefinitions":[{"port":80}]}`: "",
		`{"id":"/a","cmd":"xx","instances":2,"requirePorts":true,"portDefinitions":[{"port":31080}]}`:   "",
		`{"id":"/a","cmd":"xx","instances":3,"requirePorts":true,"portDefinitions":[{"port":31080}]}`:   "each task needs the port 31080 of its agent, so there is room for 2",
		`{"id":"/a","instances":2,"container":{"docker":{"image":"x"},"portMappings":[{"containerPort":80,"hostPort":21000}]},"networks":[{"mode":"container/bridge"}]}`: "there is room for 1",
		`{"id":"/a","instances":6,"container":{"docker":{"image":"x"},"portMappings":[{"containerPort":80}]},"networks":[{"mode":"container/bridge"}]}`:                  "",
	} {
		r, ds := declare(t, "1.10.26", fromJSON(definition))
		if ds.HasErrors() {
			t.Errorf("%s: %v", definition, ds)
			continue
		}
		a := r.Spec.(app.Resource)
		own := a.App.(App)
		own.agents = ask
		a.App = own
		facts := listed()
		maps.Copy(facts, plan.Facts{ask.Key(): steps.HTTPFact{Status: 200, Body: []byte(agents)}})
		got := a.Diff(plan.Input{Facts: facts}).Problem()
		if (want == "") != (got == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", definition, got, want)
		}
	}
}

// A new version that could never start is refused: every agent has an old task, and none of them
// may end before a new one is healthy.
func TestNoRoomForNewVersion(t *testing.T) {
	const port = `"requirePorts":true,"portDefinitions":[{"port":31080}]`
	const gentle = `,"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}`
	for settings, want := range map[string]string{
		port:          "No new task of /a could start",
		port + gentle: "",
		`"cpus":1`:    "",

		`"constraints":[["hostname","UNIQUE"]]`: "",
	} {
		definition := `{"id":"/a","cmd":"new","instances":2,` + settings + "}"
		a, _ := onAgents(t, definition, agents, mesos.DeclaredAgents{})
		old := running(a.def)
		old["cmd"] = "old"
		a, f := onAgents(t, definition, agents, mesos.DeclaredAgents{}, old)
		if got := (app.Resource{App: a}).State(plan.Input{Facts: f}).Impossible; !says(got, want) {
			t.Errorf("%s: %q", settings, got)
		}
	}
}

// All instances must fit, with their volumes. The drained agent a3 counts, and so does its domain.
func TestRoom(t *testing.T) {
	for _, c := range []struct{ settings, want string }{
		{`"cpus":0.1,"instances":3,"constraints":[["hostname","UNIQUE"]]`, ""},
		{`"cpus":0.1,"constraints":[["@zone","IS","z1"],["@region","IS","eu"]]`, ""},
		{`"cpus":0.1,"constraints":[["@zone","IS","z2"]]`, "could ever run"},
		{`"cpus":0.5,"instances":13`, ""},
		{`"cpus":0.5,"instances":14`, "each task needs 0.5 of cpus, so there is room for 13"},
		{`"role":"shop",` + volume, ""},
		{`"role":"shop","disk":1,` + volume, "a task needs 1001 MB of disk"},
	} {
		a, f := onAgents(t, `{"id":"/shop/a","cmd":"xx",`+c.settings+"}", agents, mesos.DeclaredAgents{})
		if got := (app.Resource{App: a}).State(plan.Input{Facts: f}).Impossible; !says(got, c.want) {
			t.Errorf("%s: %q", c.settings, got)
		}
	}
}

// An app that needs a feature of Marathon is refused while that feature is off.
// onAgents returns an app on a cluster, and the facts when its masters list agents and Marathon has
// other apps.
func onAgents(t *testing.T, def, agents string, declared mesos.DeclaredAgents, others ...object) (App, plan.Facts) {
	t.Helper()
	r, ds := declare(t, "1.10.26", fromJSON(def))
	if ds.HasErrors() {
		t.Fatal(def, ds)
	}
	a, f := appOf(r), listed(others...)
	a.agents = steps.Ask{API: steps.API{Servers: []steps.Server{{URL: "http://m1:5050"}}}, Path: "/slaves"}
	a.declared, f[a.agents.Key()] = declared, steps.HTTPFact{Status: 200, Body: []byte(agents)}
	return a, f
}

func says(got, want string) bool { return (want == "") == (got == "") && strings.Contains(got, want) }

// The declared agents say which images can run. While one of them is away, nothing is refused.
func TestDeclaredAgents(t *testing.T) {
	const docker = `{"id":"/a","container":{"docker":{"image":"x"}}}`
	const image = `{"id":"/a","container":{"type":"MESOS","docker":{"image":"x"}}}`
	declared := func(count int, runtimes workload.Runtimes) mesos.DeclaredAgents {
		return mesos.DeclaredAgents{Hosts: make([]string, count), Runtimes: runtimes | workload.Commands}
	}
	for _, c := range []struct {
		definition         string
		declared           mesos.DeclaredAgents
		refused, unchecked string
	}{
		{docker, declared(3, workload.Images), `"docker" in containerizers`, ""},
		{docker, declared(3, workload.Docker), "", ""},
		{docker, declared(2, 0), "", ""}, // the third may have Docker
		{image, declared(3, workload.Docker), "image_providers", ""},
		{image, declared(3, workload.Images), "", ""},
		{`{"id":"/a","cmd":"xx","cpus":5}`, declared(4, 0), "", "don't list one declared agent"},
	} {
		a, f := onAgents(t, c.definition, agents, c.declared)
		if s := (app.Resource{App: a}).State(plan.Input{Facts: f}); !says(s.Impossible, c.refused) ||
			!says(s.Unchecked, c.unchecked) {
			t.Errorf("%+v: %q, %q", c, s.Impossible, s.Unchecked)
		}
	}
}

// A host port that another app holds on every agent is refused, unless the same run frees it.
func TestPortHeld(t *testing.T) {
	const held = `{"slaves":[{"hostname":"a1","used_resources":{"ports":"[31080-31080]"},
		"unreserved_resources":{"cpus":4,"mem":8000,"ports":"[31000-32000]"}}]}`
	on := func(id string, port int) string {
		return fmt.Sprintf(`{"id":%q,"cmd":"xx","requirePorts":true,"portDefinitions":[{"port":%d}]}`, id, port)
	}
	old := plan.Claim{Data: map[string]string{"name": "/old", "servers": "http://m1:8080"}}
	for name, c := range map[string]struct {
		owner string
		next  int // the port that its block declares, 0 without a block
		in    plan.Input
		want  string
	}{
		"of somebody else": {"other", 0, plan.Input{}, "hold it on 1 of 1 suitable agents. Use another port"},
		"it stays":         {"shop", 31080, plan.Input{}, "other tasks hold it"},
		"it moves":         {"shop", 31081, plan.Input{}, ""},
		"it is removed":    {"shop", 0, plan.Input{}, ""},
		"it is replaced":   {"shop", 0, plan.Input{Predecessors: []plan.Orphan{{Claim: old}}}, "runs until this one is healthy"},
		"after a crash":    {"shop", 31080, plan.Input{Interrupted: true}, ""},
	} {
		holder, _ := onAgents(t, on("/old", 31080), held, mesos.DeclaredAgents{})
		member(holder.def, "labels")[ownerLabel] = c.owner
		a, f := onAgents(t, on("/a", 31080), held, mesos.DeclaredAgents{}, holder.def)
		if c.next > 0 {
			next, _ := onAgents(t, on("/old", c.next), held, mesos.DeclaredAgents{})
			a.seen.declare(next)
		}
		if c.in.Facts = f; !says(app.Resource{App: a}.State(c.in).Impossible, c.want) {
			t.Errorf("%s: %q", name, app.Resource{App: a}.State(c.in).Impossible)
		}
	}
}

// Marathon refuses other resources and ports beside persistent volumes, and a first such volume.
func TestResidentChanges(t *testing.T) {
	const plain = `{"id":"/shop/a","role":"shop","cmd":"xx","instances":1`
	const resident = plain + "," + volume
	for _, c := range []struct{ have, want, says string }{
		{resident, resident + `,"cpus":0.2`, "can't change cpus of /shop/a"},
		{resident, resident + `,"mem":64`, "can't change mem"},
		{resident, resident + `,"requirePorts":true,"portDefinitions":[{"port":31080}]`, "can't change the ports"},
		{resident, resident + `,"portDefinitions":[]`, "can't change the ports"},
		{resident, plain, "can't change the persistent volumes"},
		{plain, resident, "can't add a persistent volume"},
		{resident, resident + `,"user":"nobody"`, "each ends before its successor starts"},
	} {
		before, _ := declare(t, "1.10.26", fromJSON(c.have+"}"))
		have := running(normal(appOf(before).def, appOf(before).Version))
		objects(have["portDefinitions"])[0]["port"] = 10000
		r, _ := declare(t, "1.10.26", fromJSON(c.want+"}"))
		got := r.Spec.Diff(plan.Input{Facts: listed(have)})
		if !strings.Contains(fmt.Sprint(got.Problem(), got.Notes), c.says) {
			t.Errorf("%s: %q %q", c.want, got.Problem(), got.Notes)
		}
	}
}

// Definitions that differ only in what Marathon doesn't keep are equal. A default shows as a value.
func TestSameMeaning(t *testing.T) {
	for _, c := range []struct{ version, sent, answered, differs string }{
		{"1.10.26", `"dependencies":["b","/c","b"]`, `"dependencies":["/c","/b"]`, ""},
		{"1.10.26", `"healthChecks":[{"protocol":"TCP"},{"protocol":"HTTP"}]`,
			`"healthChecks":[{"protocol":"HTTP"},{"protocol":"TCP"}]`, ""},
		{"1.10.26", volume + `,"role":"shop","residency":{"relaunchEscalationTimeoutSeconds":5}`,
			volume + `,"residency":{}`, ""},
		{"1.5.1", `"cpus":1`, `"unreachableStrategy":{"inactiveAfterSeconds":0,"expungeAfterSeconds":0}`, ""},
		{"1.10.26", `"healthChecks":[{"path":"/up"}]`, `"healthChecks":[{"path":"/"}]`, "healthChecks[0].path / /up"},
	} {
		r, ds := declare(t, c.version, fromJSON(`{"id":"/shop/a","cmd":"xx",`+c.sent+"}"))
		have, err := parse([]byte(`{"id":"/shop/a","cmd":"xx",` + c.answered + "}"))
		if ds.HasErrors() || err != nil || (len(ds) > 0) != strings.Contains(c.sent, "residency") {
			t.Fatal(ds, err)
		}
		got := ""
		for _, d := range appOf(r).differs(have, plan.Input{}) {
			if d.Field != "role" {
				got += d.Field + " " + d.Before + " " + d.After
			}
		}
		if got != c.differs {
			t.Errorf("%s: %q", c.sent, got)
		}
	}
}

func TestConstraintKeepsTheAgentOfAVolume(t *testing.T) {
	withVolume := strings.Replace(agents, `"reserved_resources":{}`,
		`"reserved_resources_full":{"shop":[{"disk":{"persistence":{"id":"shop_db#d#1"}}}]}`, 1)
	for rack, want := range map[string]string{"r1": "", "r2": "excludes the agent a1"} {
		definition := `{"id":"/shop/db","cmd":"xx","role":"shop","instances":1,` + volume +
			`,"constraints":[["rack","IS","` + rack + `"]]}`
		a, _ := onAgents(t, definition, withVolume, mesos.DeclaredAgents{})
		old := running(a.def)
		delete(old, "constraints")
		a, f := onAgents(t, definition, withVolume, mesos.DeclaredAgents{}, old)
		if got := (app.Resource{App: a}).State(plan.Input{Facts: f}).Impossible; !says(got, want) {
			t.Errorf("%s: %q", rack, got)
		}
	}
}

func TestHealthCheckNeedsCurl(t *testing.T) {
	declared := mesos.DeclaredAgents{Groups: []mesos.DeclaredGroup{{Hosts: []string{"a1"}}, {Hosts: []string{"b1"}}}}
	curl := steps.File{Path: "/usr/bin/curl"}.Key()
	q := &plan.Inquiry{Hosts: []string{"a1", "b1"}, Known: map[string]plan.Facts{
		"a1": {curl: steps.FileFact{Kind: steps.Regular}}, "b1": {curl: steps.FileFact{Kind: steps.Absent}}}}
	got := curlOfAgents{"/web", declared}.Effects(q, "m1")
	if len(got) != 1 || !strings.HasSuffix(got[0].Detail, "such as b1") {
		t.Errorf("%+v", got)
	}
}

func TestRoomOfASpread(t *testing.T) {
	def := object{"id": "/a", "cpus": 0.5, "mem": 64.0}
	now := shown{Instances: 4, Tasks: slices.Repeat([]task{{SlaveID: "crowded"}}, 4)}
	for used, want := range map[float64]int{0: 2, 1.25: 1, 1.75: 0} {
		s := spread{shape: shapeOf(def, "*"), share: 2}
		for _, id := range []string{"crowded", "other"} {
			g := agent{ID: id, Resources: object{"cpus": 2.0, "mem": 1024.0}}
			g.Unreserved, g.Used.CPUs = g.Resources, used
			s.targets = append(s.targets, g)
		}
		if got := s.room(now); got != want {
			t.Errorf("with %g CPUs in use, there is room for %d tasks, want %d", used, got, want)
		}
	}
}
