package backup

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
	"github.com/clusterform/clusterform/steps/backupfile/census"
	"github.com/clusterform/clusterform/steps/backupfile/inspect"
)

// cluster has a scheduler on m1 and a worker on a1. Their facts are what they tell.
func cluster(s daemon.Store) *plan.Desired {
	scheduler := &daemon.Scheduler{Name: "framework", Cluster: "mesos", HasVolumes: true,
		Read: func(f plan.Facts) ([]census.Workload, error) {
			if f["tasks"] == nil {
				return nil, errors.New("down")
			}
			return apps(f["tasks"].(string)), nil
		},
		Owner: func(task string) census.Workload { return apps(task)[0] }}
	worker := &daemon.Worker{Cluster: "mesos",
		Tasks: func(f plan.Facts) (agent string, tasks []daemon.Task) {
			if f == nil {
				return "", nil
			}
			for id := range strings.FieldsSeq(f["tasks"].(string)) {
				tasks = append(tasks, daemon.Task{ID: id})
			}
			return "S1", tasks
		},
		Volumes: func(f plan.Facts) ([]daemon.Volume, error) {
			if f == nil {
				return nil, errors.New("down")
			}
			volumes, _ := f["volumes"].([]daemon.Volume)
			return volumes, nil
		}}
	s.Name = "zk"
	service := daemon.Service{Name: "zk", Running: linux.On(), Scheduler: scheduler, Store: &s}
	return &plan.Desired{Resources: []*plan.Resource{
		{Lane: "m1", Spec: service}, {Lane: "a1", Spec: daemon.Service{Worker: worker}}}}
}

// apps reads tasks such as "web.1 db.1". Each is the only one of its app.
func apps(tasks string) (list []census.Workload) {
	for id := range strings.FieldsSeq(tasks) {
		name, _, _ := strings.Cut(id, ".")
		list = append(list, census.Workload{Name: name, Kind: census.App, Wanted: 1,
			Tasks: []census.Task{{ID: id, Agent: "S1", Serves: true}}})
	}
	return list
}

// told returns the facts of cluster. With nil, the scheduler or the worker's host is down.
func told(scheduler, worker any) map[string]plan.Facts {
	facts := map[string]plan.Facts{"m1": {"tasks": scheduler}}
	if worker != nil {
		facts["a1"] = plan.Facts{"tasks": worker}
	}
	return facts
}

const (
	olderID = "00000000-0000-0000-0000-000000000001"
	newerID = "00000000-0000-0000-0000-000000000002"
)

// restoreOf restores a backup with these tasks, or one that doesn't list them.
func restoreOf(tasks string, facts map[string]plan.Facts) Restore {
	e := backupfile.Entry{Report: inspect.Report{IDs: inspect.IDs{olderID: true}}}
	if tasks != "" {
		e.Workloads = map[string][]census.Workload{"framework": apps(tasks)}
	}
	return Restore{Copies: map[string]*Copy{"zk": {Entry: e}}, Facts: facts}
}

func named(effects []plan.Effect) string {
	return strings.Join(providers.Map(effects, func(e plan.Effect) string {
		return strings.TrimSpace(e.Name() + " " + e.Needs)
	}), ", ")
}

func TestRestoreNamesApps(t *testing.T) {
	const then, now = "gone.1 same.1 web.1", "new.1 same.1 web." + newerID
	for _, c := range []struct {
		restore Restore
		want    string
		notes   int
	}{
		{restoreOf(then, told(then, then)), "", 0},
		{restoreOf(then, told(now, now)), "starts gone, stops new, restarts web", 0},
		{restoreOf(then, told(now, nil)), "starts gone, stops new, restarts web", 0},
		{restoreOf(then, told(nil, now)), "starts gone, stops new, restarts web", 1},
		{restoreOf("web.1", told(nil, nil)), "deletes persistent volumes on a1 data-loss, restarts web", 1},
		{restoreOf("", told(now, now)), "restarts web", 1},
	} {
		cost := c.restore.costs(cluster(daemon.Store{}))["@m1"]
		if got := named(cost.Effects); got != c.want || len(cost.Notes) != c.notes {
			t.Errorf("with %v, got %q and %q, want %q", c.restore.Facts, got, cost.Notes, c.want)
		}
	}
}

func TestRecoveryDistrustsTheRestoredScheduler(t *testing.T) {
	for _, recorded := range []string{"web.1", ""} {
		r := restoreOf(recorded, told(nil, "web.2 new.1")).Recovery(cluster(daemon.Store{}))
		for want, facts := range map[string]map[string]plan.Facts{
			"framework doesn't answer: down":             told(nil, "web.2"),
			"web serves with 0 of 1 task":                told("web.1", ""),
			"new still has 1 task from after the backup": told("web.3", "web.3 new.1"),
			"": told("web.3", "web.3"),
		} {
			if got := strings.Join(pendingAfterProbation(r, facts), "; "); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
	r := restoreOf("web.1", told("web.2", nil)).Recovery(cluster(daemon.Store{}))
	if pendingAfterProbation(r, told("web.1", nil)) == nil || pendingAfterProbation(r, told("web.3", nil)) != nil {
		t.Error("without workers, a task that had ended before the restore must not count")
	}
}

func pendingAfterProbation(r *Recovery, facts map[string]plan.Facts) []string {
	start := time.Unix(1, 0)
	r.Pending(facts, start)
	return r.Pending(facts, start.Add(probation))
}

func TestRecoveryOutwaitsTasksThatCrash(t *testing.T) {
	r := restoreOf("same.1 web.1", told("same.1 web.2", nil)).Recovery(cluster(daemon.Store{}))
	const young = "the new tasks of web must keep serving for 10s"
	for i, c := range []struct{ task, want string }{{"web.3", young}, {"web.4", young}, {"web.4", ""}} {
		at := time.Unix(1, 0).Add(time.Duration(i) * probation)
		if got := strings.Join(r.Pending(told("same.1 "+c.task, nil), at), "; "); got != c.want {
			t.Errorf("reading %d: %q", i, got)
		}
	}
	r = restoreOf("web.1", told(nil, "web.1")).Recovery(cluster(daemon.Store{}))
	if pending := r.Pending(told("web.1", "web.1"), time.Now()); pending != nil {
		t.Errorf("a task that its worker had before the restore isn't new: %q", pending)
	}
}

func TestUnknownVolumesAreSetAside(t *testing.T) {
	if _, err := os.Stat("/proc/self"); err != nil {
		t.Skip("the scripts are for Linux hosts")
	}
	dir := t.TempDir()
	sh(t, dir, "mkdir new; echo 1 >new/data", nil)
	r := restoreOf("", nil)
	c := r.keepVolumes(r.workers(cluster(daemon.Store{}))[0]).change(plan.Facts{"volumes": []daemon.Volume{
		{ID: olderID, FrameworkID: olderID, Path: "/known"},
		{ID: newerID, FrameworkID: newerID, Path: "/of-another-framework"},
		{ID: newerID, FrameworkID: olderID, Path: "/whole-disk"},
		{ID: newerID, FrameworkID: olderID, Path: dir + "/new", Shelter: dir},
	}})
	if got := named(c.Effects); got != "deletes /whole-disk data-loss, sets aside "+dir+"/new" {
		t.Errorf("got %s", got)
	}
	commands(t, slices.Concat(c.Ops, c.Ops)...)
	if got := sh(t, dir, "echo 2 >>new/data; rm -r new; cat before-restore-*/*/data", nil); got != "1\n2\n" {
		t.Errorf("after the last write and the destruction, the data is %q", got)
	}
}

func TestEmptyStartUnderTasksNeedsConsent(t *testing.T) {
	for _, c := range []struct {
		empty       bool
		tasks, want string
	}{{true, "web.1", "leaves behind the running tasks data-loss"}, {true, "", ""}, {false, "web.1", ""}} {
		d := cluster(daemon.Store{Read: func(plan.Facts) daemon.Replica { return daemon.Replica{} },
			Empty: func(*plan.Inquiry, string) bool { return c.empty }})
		down := plan.Facts{steps.Service{Name: "zk"}.Key(): steps.ServiceFact{Loaded: true}}
		var effects []plan.Effect
		for _, finder := range d.Resources[0].Spec.Diff(plan.Input{Facts: down}).Guards {
			q := &plan.Inquiry{Declared: d.Resources, Known: told(nil, c.tasks), Missing: map[string][]plan.Query{}}
			effects = finder.Effects(q, "m1")
		}
		if got := named(effects); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAppWithoutItsVolumeIsNamedAndNotAwaited(t *testing.T) {
	d := cluster(daemon.Store{})
	r := restoreOf("db.1", told("", ""))
	r.Copies["zk"].Workloads["framework"][0].Volumes = []string{olderID}
	pending := r.Recovery(d).Pending(told("db.1", ""), time.Now())
	if notes := r.costs(d)["@m1"].Notes; len(notes) != 1 || pending != nil {
		t.Errorf("the notes are %q", notes)
	}
}

func TestRestoreAsksWhatItsStopInterrupts(t *testing.T) {
	type containers struct{ plan.Guard }
	d, _ := restoreOf("", told("", "")).Desired(cluster(daemon.Store{Interrupts: []plan.Guard{containers{}},
		Read: func(plan.Facts) daemon.Replica { return daemon.Replica{} }}))
	at := slices.IndexFunc(d.Resources, func(r *plan.Resource) bool { return slices.Contains(r.In, stopped) })
	loaded := plan.Facts{steps.Service{Name: "zk"}.Key(): steps.ServiceFact{Loaded: true}}
	if c := d.Resources[at].Spec.(step).change(loaded); len(c.Guards) != 1 {
		t.Errorf("the stop has the finders %v", c.Guards)
	}
}

func TestRestoreOfOtherLabelsAndIncarnations(t *testing.T) {
	routed := func(networks ...string) census.Workload {
		port := census.Port{Routed: true}
		if networks != nil {
			port.Limits = map[string][]string{"networks": networks}
		}
		return census.Workload{Name: "web", Ports: []census.Port{port}}
	}
	pod := func(incarnation string) census.Workload {
		return census.Workload{Name: "web", Tasks: []census.Task{{ID: "web.a", Incarnation: incarnation}}}
	}
	closed := census.Workload{Name: "web", Ports: []census.Port{{}}}
	const port = " the port with the index 0 of web access"
	for _, c := range []struct {
		then, now census.Workload
		want      string
	}{
		{routed(), routed("a"), "exposes" + port},
		{routed("a", "b"), routed("a"), "exposes" + port},
		{routed("a"), routed("a", "b"), ""},
		{routed("a"), routed(), ""},
		{routed(), closed, "opens" + port},
		{closed, routed("a"), ""},
		{pod("1"), pod("2"), "restarts web"},
		{pod("2"), pod("2"), ""},
		{pod(""), pod("2"), ""},
	} {
		r := restoreOf("web.a", nil)
		r.Copies["zk"].Workloads["framework"][0] = c.then
		effects, _ := r.effects(schedulersOf(cluster(daemon.Store{}))[0], view{workloads: workloads{"web": c.now}})
		if got := named(effects); got != c.want {
			t.Errorf("from %+v back to %+v: %q", c.now, c.then, got)
		}
	}
}

func TestRestoreThatCantCompareLabelsNeedsConsent(t *testing.T) {
	const port = "opens the port with the index 0 of web"
	routers := func(rules ...string) census.Port {
		return census.Port{Routed: true, Limits: map[string][]string{census.Routers: rules}}
	}
	withLogin := routers("a")
	withLogin.Limits["middlewares"] = []string{"login"}
	traefik := func(p census.Port) *census.Workload { return &census.Workload{Name: "web", Traefik: p} }
	routed := &census.Workload{Name: "web", Ports: []census.Port{{Routed: true}}}
	down := view{workloads: workloads{}, err: errors.New("down")}
	empty := view{workloads: workloads{}}
	with := func(w *census.Workload) view { return view{workloads: workloads{"web": *w}} }
	for name, c := range map[string]struct {
		then *census.Workload
		now  view
		want string
	}{
		"down":                  {routed, down, port},
		"unchanged":             {routed, with(routed), ""},
		"empty":                 {routed, empty, port},
		"a port is gone":        {routed, with(&census.Workload{Name: "web"}), port},
		"no routes":             {traefik(routers()), down, ""},
		"Traefik, down":         {traefik(routers("a")), down, "opens the Traefik routes of web"},
		"Traefik, unchanged":    {traefik(withLogin), with(traefik(withLogin)), ""},
		"Traefik, a new router": {traefik(routers()), with(traefik(routers("a"))), ""},
		"Traefik, a new login":  {traefik(routers("a")), with(traefik(withLogin)), "exposes the Traefik routes of web"},
		"Traefik, switched off": {traefik(routers()), with(traefik(census.Port{})), "opens the Traefik routes of web"},
	} {
		listed, unlisted := restoreOf("", nil), restoreOf("", nil)
		listed.Copies["zk"].Workloads = map[string][]census.Workload{"framework": {*c.then}}
		unlisted.Copies["zk"].labelled = map[string]storedRoutes{"framework": {workloads: []census.Workload{*c.then}}}
		for _, r := range []Restore{listed, unlisted} {
			if got := refused(r, c.now); got != c.want {
				t.Errorf("%s: %q", name, got)
			}
		}
	}
	r := restoreOf("", nil)
	r.Copies["zk"].labelled = map[string]storedRoutes{"framework": {err: errors.New("unknown format")}}
	if got := refused(r, with(routed)); got != "exposes the routes of the apps of framework" {
		t.Errorf("a copy that can't be read: %q", got)
	}
}

// refused names the effects that need consent.
func refused(r Restore, now view) string {
	effects, _ := r.effects(schedulersOf(cluster(daemon.Store{}))[0], now)
	return strings.Join(providers.Map(plan.Unannounced(nil, effects), plan.Effect.Name), ", ")
}

func TestReturningApps(t *testing.T) {
	now := byName(append(apps("web.2"), census.Workload{Name: "suspended"}))
	s := schedulersOf(cluster(daemon.Store{}))[0]
	names := restoreOf("gone.1 suspended.1 web.1", nil).returning(s, view{workloads: now})
	if got := strings.Join(names, " "); got != "gone suspended" {
		t.Errorf("these return: %s", got)
	}
}

func TestAppThatGoesBackKeepsItsPresentRoutes(t *testing.T) {
	s := schedulersOf(cluster(daemon.Store{}))[0]
	for version, want := range map[string]bool{apps("web.1")[0].Version: false, "newer": true} {
		now := apps("web.1")
		now[0].Version = version
		_, notes := restoreOf("web.1", nil).effects(s, view{workloads: byName(now)})
		if strings.Contains(strings.Join(notes, "\n"), "present routes") != want {
			t.Errorf("the version %q has the notes %q", version, notes)
		}
	}
}

func TestRestoreStopsAndStartsSuspendedApps(t *testing.T) {
	running, idle := apps("web.1")[0], census.Workload{Name: "web", Kind: census.App}
	if rule, detail := difference(idle, running, true); rule.Kind != plan.Stops {
		t.Errorf("back to 0 instances: %s, %s", rule.Kind, detail)
	}
	if rule, detail := difference(running, idle, true); rule.Kind != plan.Starts {
		t.Errorf("back from 0 instances: %s, %s", rule.Kind, detail)
	}
}

func TestRestoreNamesWhatItForgets(t *testing.T) {
	now := view{workloads: workloads{"rows": {Name: "rows", Kind: census.Claim, Version: "1"}},
		foreign: map[string]bool{"stray": true}}
	effects, _ := restoreOf("web.1", nil).effects(schedulersOf(cluster(daemon.Store{}))[0], now)
	if got := named(effects); got != "leaves behind rows, starts web, leaves behind stray" {
		t.Errorf("got %s", got)
	}
}

func TestPresentDataIsSetAside(t *testing.T) {
	replace := Restore{}.data(&daemon.Store{Dirs: map[string]string{"data": "/data", "log": "/log"}}, "zk")
	c := replace.change(plan.Facts{steps.File{Path: "/data"}.Key(): steps.FileFact{Kind: steps.Dir},
		steps.File{Path: "/log"}.Key(): steps.FileFact{Kind: steps.Absent}})
	if got := named(c.Effects); got != "sets aside /data" {
		t.Errorf("got %s", got)
	}
}

func TestWaitForReplacedAgentsIsNamed(t *testing.T) {
	for _, c := range []struct {
		agent, registry string
		waits           bool
	}{{"S0", "zk", true}, {"S1", "zk", false}, {"", "zk", false}, {"S0", "not restored", false}} {
		d, r := cluster(daemon.Store{}), restoreOf("web.1", told("web.2", "web.2"))
		r.workers(d)[0].Registry = c.registry
		r.Copies["zk"].Workloads["framework"][0].Tasks[0].Agent = c.agent
		s := r.schedulers(d)[0]
		effects, _ := r.effects(s, r.view(s, r.workers(d), r.Facts))
		if strings.Contains(effects[0].Detail, "ten minutes") != c.waits {
			t.Errorf("%+v: %v", c, effects)
		}
	}
}
