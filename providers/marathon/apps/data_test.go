package apps

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/providertest/datatest"
	"github.com/clusterform/clusterform/steps"
)

// removeDB decides the removal of /db, which runs with further fields.
func removeDB(t *testing.T, seen *Marathons, fields string, in plan.Input) plan.Change {
	t.Helper()
	def := object{"id": "/db", "instances": 1.0}
	if err := json.Unmarshal([]byte("{"+fields+"}"), &def); err != nil {
		t.Fatal(err)
	}
	in.Facts = listed(running(def))
	in.Owned = &plan.Claim{Kind: "app", ID: "marathon.main:/db", Adopted: in.Owned != nil && in.Owned.Adopted,
		Data: map[string]string{"name": "/db", "servers": "http://m1:8080"}}
	return app.Provider(move.Hosts{}, seen.Kind()).Orphans["app"](plan.Orphan{Claim: *in.Owned}).Diff(in)
}

// successor declares the app that replaces /db.
func successor(t *testing.T, b providers.Body) plan.Input {
	t.Helper()
	b.SetText("command", "serve", "")
	r, ds := declare(t, "1.10.26", b)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return plan.Input{Successor: r.Spec}
}

func TestDataThatARenameLeavesBehind(t *testing.T) {
	var volume, b providers.Body
	volume.SetText("host", "/mnt/nfs/", "")
	volume.SetText("data", "shared", "")
	b.Block("volume", volume, "/files")
	const mounts = `"container": {
		"volumes": [{"hostPath": "/srv/db", "mode": "RW"}, {"hostPath": "/srv/maps", "mode": "RO"},
			{"hostPath": "/mnt/nfs", "mode": "RW"}, {"hostPath": "/var/run/docker.sock", "mode": "RW"}],
		"docker": {"parameters": [{"key": "volume", "value": "wal:/wal"}, {"key": "v", "value": "/a:/a:ro,z"},
			{"key": "mount", "value": "type=bind,src=/srv/index,dst=/index"}]}}`
	refused := plan.Options{}.RefusedEffects(removeDB(t, &Marathons{}, mounts, successor(t, b)))
	got := fmt.Sprint(providers.Map(refused, func(e plan.Effect) string { return e.Object }))
	if got != "[the data in /srv/db the data in /srv/index the data in wal]" {
		t.Errorf("a rename is refused for %s", got)
	}
	removal := removeDB(t, &Marathons{}, mounts, plan.Input{})
	if len(removal.Effects) != 4 || len(plan.Options{}.RefusedEffects(removal)) > 0 {
		t.Errorf("a removal has the effects %+v", removal.Effects)
	}
}

func TestRemovalNamesPersistentVolumes(t *testing.T) {
	const volume = `"container": {"volumes": [{"containerPath": "pgdata", "persistent": {"size": 64}}]}`
	finders := removeDB(t, &Marathons{}, volume, plan.Input{}).Guards
	for destroy, needs := range map[bool]string{false: plan.AllowDataLoss, true: ""} {
		var got []plan.Effect
		for _, finder := range finders {
			got = append(got, finder.Effects(&plan.Inquiry{Destroy: destroy}, "m1")...)
		}
		if len(got) != 1 || got[0].Name() != "deletes the persistent volume pgdata of /db" || got[0].Needs != needs {
			t.Errorf("destroy %t: %#v", destroy, got)
		}
	}
}

func TestSingleInstanceNeverRunsTwice(t *testing.T) {
	const strategy = `"upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}`
	if c := removeDB(t, &Marathons{}, strategy, successor(t, providers.Body{})); !c.Unsafe() {
		t.Errorf("without overlap: %+v", c)
	}
	for _, overlap := range []cty.Value{cty.True, cty.False} {
		var b providers.Body
		b.Set("overlap", overlap, "")
		if c := removeDB(t, &Marathons{}, strategy, successor(t, b)); c.Action != plan.Delete {
			t.Errorf("with overlap = %#v: %+v", overlap, c)
		}
	}
	for instances, want := range map[int]string{1: "overlap", 3: string(app.StopFirst + app.StartFirst)} {
		b := fromJSON(fmt.Sprintf(`{"instances": %d, "ports": [], %s}`, instances, strategy))
		settings, _ := describe(&providers.Instance{Body: b, World: &providers.World{}})
		var got strings.Builder
		for _, s := range settings {
			if s.Feature != app.Address {
				got.WriteString(string(s.Feature))
			}
			if _, set := s.Common.Attrs["overlap"]; set {
				got.WriteString("overlap")
			}
		}
		if got.String() != want+string(app.HostNetwork) {
			t.Errorf("%d instances are described as %q", instances, &got)
		}
	}
}

func TestOneMarathonAtTwoAddresses(t *testing.T) {
	for version, want := range map[string]plan.Action{
		"2026-12-21T11:09:31.877Z": plan.Forget,
		"2026-12-22T08:00:00.000Z": plan.Delete,
	} {
		seen := &Marathons{}
		second := Platform{Handle: handle("1.10.26"), seen: seen}
		second.Name = "marathon.by_name"
		second.API.Servers[0].URL = "http://marathon.example.com"
		seen.declare(App{Platform: second, id: "/db"})
		answer := encoded(object{"apps": []object{{"id": "/db", "version": version}}})
		lanes := map[string]plan.Facts{"m2": {second.all().Key(): steps.HTTPFact{Status: 200, Body: answer}}}
		if c := removeDB(t, seen, "", plan.Input{Lanes: lanes}); c.Action != want {
			t.Errorf("version %s: %+v", version, c)
		}
	}
}

func TestDrainsKnowDisposableDirectories(t *testing.T) {
	var volume, b providers.Body
	volume.SetText("host", "/srv/cache", "")
	volume.SetText("data", "disposable", "")
	b.Block("volume", volume, "/cache")
	a := successor(t, b).Successor.(app.Resource).App.(App)
	if got := (serving{a.Platform}).describe(a.def, nil, nil).Portable; fmt.Sprint(got) != "[/srv/cache]" {
		t.Errorf("a drain may leave %q behind", got)
	}
}

func TestRenameOfAnAdoptedAppWithData(t *testing.T) {
	for volume, want := range map[string]bool{
		`{"containerPath": "rows", "persistent": {"size": 64}}`: true,
		`{"hostPath": "/srv/db", "mode": "RW"}`:                 true,
		`{"hostPath": "/srv/db", "mode": "RO"}`:                 false,
	} {
		in := successor(t, providers.Body{})
		in.Owned = &plan.Claim{Adopted: true}
		c := removeDB(t, &Marathons{}, `"container": {"volumes": [`+volume+`]}`, in)
		refused := c.Unsafe() || len(plan.Options{}.RefusedEffects(c)) > 0
		if refused != want || c.Action == plan.Delete {
			t.Errorf("%s: %+v", volume, c)
		}
	}
}

func TestSuccessorLacksWhatOthersHaveSet(t *testing.T) {
	for env, want := range map[string]bool{`{"A": "1"}`: true, `{"A": "1", "PASS": "sesame"}`: false} {
		in := successor(t, fromJSON(`{"id": "/next", "cmd": "serve", "env": `+env+`}`))
		effects := fmt.Sprint(removeDB(t, new(Marathons), `"env": {"A": "1", "PASS": "sesame"}`, in).Effects)
		if strings.Contains(effects, "the present env.PASS") != want || strings.Contains(effects, "sesame") {
			t.Errorf("with %s, the effects are %s", env, effects)
		}
	}
}

// updateEffects returns the effects of a new variable for an app that runs on a1, one of two agents.
func updateEffects(t *testing.T, fields string) []plan.Effect {
	t.Helper()
	const def = `{"id": "/shop/db", "role": "shop", "cmd": "serve", "env": {"A": "%d"}, %s}`
	version := func(n int) App {
		r, ds := declare(t, "1.10.26", fromJSON(fmt.Sprintf(def, n, fields)))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		return r.Spec.(app.Resource).App.(App)
	}
	old, next := version(1), version(2)
	next.agents = steps.Ask{API: steps.API{Servers: []steps.Server{{URL: "http://m1:5050"}}}, Path: "/slaves"}
	const resources = `"resources": {"cpus": 4, "mem": 999, "disk": 999, "ports": "[31000-32000]"}`
	f := listed(running(normal(old.def, old.Version)))
	f[next.agents.Key()] = steps.HTTPFact{Status: 200, Body: []byte(`{"slaves": [
		{"id": "S1", "hostname": "a1", ` + resources + `}, {"id": "S2", "hostname": "a2", ` + resources + `}]}`)}
	live := running(normal(old.def, old.Version))
	live["tasks"] = []any{object{"id": "t1", "host": "a1", "state": "TASK_RUNNING"}}
	f[next.one().Key()] = steps.HTTPFact{Status: 200, Body: encoded(object{"app": live})}
	s := app.Resource{App: next}.State(plan.Input{Facts: f, Owned: &plan.Claim{}})
	if !s.Replaces {
		t.Fatalf("no task is replaced: %+v", s)
	}
	return s.Effects
}

func hostVolume(dir string) string {
	return fmt.Sprintf(`"container": {"type": "MESOS",
		"volumes": [{"containerPath": "/data", "hostPath": %q, "mode": "RW"}]}`, dir)
}

func TestCasesOfAllPlatforms(t *testing.T) {
	datatest.Run(t, datatest.Mesos, func(t *testing.T, c datatest.Case) []plan.Effect {
		fields := hostVolume(c.Source)
		if c.Source == datatest.Volume {
			fields = `"container": {"type": "MESOS",
				"volumes": [{"containerPath": "orders", "mode": "RW", "persistent": {"size": 64}}]}`
		}
		if c.Pinned {
			fields += `, "constraints": [["hostname", "IS", "a1"]]`
		}
		return updateEffects(t, `"instances": 1, `+fields)
	}, datatest.Update)
}
