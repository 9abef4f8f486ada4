package agent

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/providers/providertest/datatest"
	"github.com/clusterform/clusterform/steps"
)

func inquiryOf(f plan.Facts) *plan.Inquiry {
	return &plan.Inquiry{Known: map[string]plan.Facts{"a1": f}, Missing: map[string][]plan.Query{}}
}

func TestStrandedVolumesAreNotInvented(t *testing.T) {
	finder, search := strandedVolumes{workDir: "/work"}, volumesIn("/work")
	if got := finder.Effects(inquiryOf(plan.Facts{search.Key(): steps.SearchFact{}}), "a1"); got != nil {
		t.Errorf("without volumes: %+v", got)
	}
	found := steps.SearchFact{Files: []string{search.Dir + "/db/pg/table"}}
	got := finder.Effects(inquiryOf(plan.Facts{search.Key(): found}), "a1")
	if len(got) != 1 || got[0].Object != search.Dir+"/db/pg" || got[0].Needs != plan.AllowDataLoss ||
		got[0].Unread != "" {
		t.Errorf("with a volume: %+v", got)
	}
	got = finder.Effects(inquiryOf(nil), "a1")
	if len(got) != 1 || got[0].Unread == "" || strings.Contains(got[0].Detail, "with data") {
		t.Errorf("without an answer: %+v", got)
	}
}

func TestMovingTasksLeaveHostDataBehind(t *testing.T) {
	const tasks = `{"get_tasks": {"launched_tasks": [{"task_id": {"value": "db.1"},
		"container": {"volumes": [{"mode": "RW", "host_path": "/srv/db"}]}}]}}`
	finder := hostData{metrics: steps.HTTP{URL: "http://a1:5051/metrics/snapshot"}}
	for losses, files := range [][]string{nil, {"/srv/db/table"}} {
		got := finder.Effects(inquiryOf(plan.Facts{
			tasksOf(finder.metrics).Key():                   steps.HTTPFact{Status: 200, Body: []byte(tasks)},
			steps.Search{Dir: "/srv/db", Local: true}.Key(): steps.SearchFact{Files: files}}), "a1")
		if len(got) != losses || losses > 0 && got[0].Needs != plan.AllowDataLoss {
			t.Errorf("with %q: %+v", files, got)
		}
	}
}

func TestFormsOfVolumes(t *testing.T) {
	const named = "/var/lib/docker/volumes/db"
	volume := func(members string) string { return `"volumes": [{"container_path": "/db", ` + members + `}]` }
	ofDocker := func(members string) string {
		return volume(`"mode": "RW", "source": {"type": "DOCKER_VOLUME", "docker_volume": {` + members + `}}`)
	}
	parameter := func(key, value string) string {
		return fmt.Sprintf(`"docker": {"parameters": [{"key": %q, "value": %q}]}`, key, value)
	}
	for container, want := range map[string]string{
		ofDocker(`"driver": "local", "name": "/srv/db"`):                       "/srv/db",
		ofDocker(`"name": "db"`):                                               named,
		ofDocker(`"name": "empty"`):                                            "",
		ofDocker(`"driver": "rexray", "name": "db"`):                           "",
		volume(`"mode": "RO", "host_path": "/srv/db"`):                         "",
		volume(`"mode": "RW", "host_path": "db"`):                              "",
		volume(`"mode": "RW", "source": {"type": "CSI_VOLUME"}`):               "",
		volume(`"mode": "RW", "source": {"type": "NEW"}`):                      "the volume at /db",
		volume(`"host_path": "db"`) + `, "docker": {"volume_driver": "local"}`: named,
		parameter("volume", "db:/db"):                                          named,
		parameter("mount", "type=bind,src=/srv/db,dst=/db"):                    "/srv/db",
	} {
		finder := hostData{metrics: steps.HTTP{URL: "http://a1:5051/metrics/snapshot"}}
		tasks := `{"get_tasks": {"launched_tasks": [{"task_id": {"value": "db.1"}, "container": {` + container + `}}]}}`
		f := plan.Facts{tasksOf(finder.metrics).Key(): steps.HTTPFact{Status: 200, Body: []byte(tasks)}}
		for name, files := range map[string][]string{"db": {"/srv/db/table"}, "empty": nil} {
			f[mountpoint(name).Key()] = steps.OutputFact{Stdout: []byte("/srv/" + name + "\n")}
			f[steps.Search{Dir: "/srv/" + name, Local: true}.Key()] = steps.SearchFact{Files: files}
		}
		got := ""
		for _, e := range finder.Effects(inquiryOf(f), "a1") {
			if e.Needs == plan.AllowDataLoss {
				got += e.Object
			}
		}
		if got != want {
			t.Errorf("%s leaves %q behind, want %q", container, got, want)
		}
	}
}

// oneApp is a framework with one app, and without budgets.
type oneApp struct{ app workload.App }

func (oneApp) Try(workload.Trial) []plan.Operation { return nil }
func (oneApp) Queries() []plan.Query               { return nil }
func (o oneApp) Apps(plan.Facts) ([]workload.App, string, string) {
	return []workload.App{o.app}, "F1", ""
}
func (oneApp) TaskBudget(string, int) (n int, exempt bool) { return 0, false }

// agentWithTask returns the agent S1 of the host a1, whose task has written to a mount, and the facts of that host.
// Only S1 has the attribute db, which pins the task.
func agentWithTask(c datatest.Case) (State, plan.Facts) {
	db := oneApp{workload.App{Name: "/db", Wanted: 1, Prefix: "db.",
		Tasks: []workload.Task{{ID: "db.1", Agent: "S1"}},
		Room: func(agents []workload.Agent) int {
			fits := func(g workload.Agent) bool { return !c.Pinned || g.Attributes["db"] == "yes" }
			return min(1, len(providers.Filter(agents, fits)))
		}}}
	cluster := &workload.Cluster{Lanes: []string{"a1"}, Budgets: db, Frameworks: []workload.Framework{{Platform: db}}}
	a := State{WorkDir: "/work", Metrics: steps.HTTP{URL: "http://a1:5051/metrics/snapshot"},
		Window: &Window{Apps: cluster}}

	const agents = `{"slaves": [{"id": "S1", "attributes": {"db": "yes"}}, {"id": "S2"}]}`
	ok := func(body string) steps.HTTPFact { return steps.HTTPFact{Status: 200, Body: []byte(body)} }
	f := plan.Facts{
		cluster.Masters.Get("GET_TASKS").Key(): ok(`{}`),
		cluster.Masters.Ask("/slaves").Key():   ok(agents),
		a.Metrics.Key():                        ok(`{"slave/tasks_running": 1}`),
		volumesIn(a.WorkDir).Key():             steps.SearchFact{},
	}
	search := steps.Search{Dir: c.Source, Local: true}
	if c.Source == datatest.Volume { // its mount has a relative path
		search = volumesIn(a.WorkDir)
	}
	f[search.Key()] = steps.SearchFact{Files: []string{search.Dir + "/db/orders/table"}}
	f[tasksOf(a.Metrics).Key()] = ok(fmt.Sprintf(`{"get_tasks": {"launched_tasks": [{"task_id": {"value": "db.1"},
		"agent_id": {"value": "S1"}, "container": {"volumes": [{"mode": "RW", "host_path": %q}]}}]}}`, c.Source))
	return a, f
}

func effectsOf(c plan.Change, q *plan.Inquiry) (effects []plan.Effect) {
	for _, finder := range c.Guards {
		effects = append(effects, finder.Effects(q, "a1")...)
	}
	return effects
}

func TestCasesOfAllPlatforms(t *testing.T) {
	datatest.Run(t, datatest.Mesos, func(t *testing.T, c datatest.Case) []plan.Effect {
		a, f := agentWithTask(c)
		q, in := inquiryOf(f), plan.Input{Facts: f}
		var change plan.Change
		switch c.Cause {
		case datatest.Drain:
			change = a.Evacuate(process.Daemon{}, process.Running{}, in).Change
		case datatest.Exclusion:
			change = plan.Change{Risk: plan.Risk{Tasks: 1}, Deltas: []plan.Delta{{Field: "agent_id", Before: "S1"}}}
			a.findData(&change, map[string]string{"attributes": "db:no"}, process.Running{}, in)
		case datatest.Departure:
			stop := providers.Removal{Decide: func(plan.Facts) plan.Change { return plan.Change{Action: plan.Delete} }}
			change = Departure{Off: stop, Window: a.Window, Metrics: a.Metrics, WorkDir: a.WorkDir}.Diff(in)
			q.Ended = map[plan.Ident]bool{plan.Tasks("a1"): true}
		}
		return effectsOf(change, q)
	}, datatest.Drain, datatest.Exclusion, datatest.Departure)
}

func TestPinnedTaskReturnsToItsChangedAgent(t *testing.T) {
	a, f := agentWithTask(datatest.Case{Pinned: true, Source: datatest.Directory})
	c := plan.Change{Risk: plan.Risk{Tasks: 1}}
	a.findData(&c, map[string]string{"attributes": "db:yes;rack:r2"}, process.Running{}, plan.Input{Facts: f})
	if got := effectsOf(c, inquiryOf(f)); got != nil {
		t.Errorf("the effects are %+v", got)
	}
}

// A missing answer would turn the other effects of the finder into guesses.
func TestLogsAreNamedWithoutAQuery(t *testing.T) {
	a, f := agentWithTask(datatest.Case{Source: datatest.Logs})
	delete(f, steps.Search{Dir: datatest.Logs, Local: true}.Key())
	q := inquiryOf(f)
	got := hostData{metrics: a.Metrics}.Effects(q, "a1")
	if len(got) != 1 || len(q.Missing) > 0 || len(plan.Unannounced(nil, got)) > 0 {
		t.Errorf("the effects are %+v, after the queries %v", got, q.Missing)
	}
}
