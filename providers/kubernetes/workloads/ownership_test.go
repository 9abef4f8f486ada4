package workloads

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

func TestForeignService(t *testing.T) {
	w := workload{clusters: new(kubernetes.Clusters), kind: app.Apps, namespace: "shop", name: "web", owner: "us"}
	main := w.ref(deployment).New()
	main.Make("spec.template")
	theirs := w.ref(service).New()
	text, _ := json.Marshal(definition{Objects: []object{main, w.ref(service).New()}})
	w.text = secret.New(string(text))
	byName := map[kube.Ref]kube.DryRun{theirs.Ref(): {Live: theirs}}
	f := plan.Facts{w.preview().Key(): byName, w.lookup().Key(): byName}

	s, v := w.compare(plan.Input{Facts: f})
	if e := s.Consequences.Effects; len(e) != 1 || e[0].Object != "the Service shop/web" || e[0].Needs == "" {
		t.Errorf("the plan has the effects %v", e)
	}
	fails := func(planned app.State) bool {
		return App{workload: w}.Apply(app.Deploy, planned)[0].(steps.Call).Next(f, steps.Turn{}).Fail != ""
	}
	if fails(s) || !fails(app.State{}) {
		t.Error("a deployment must go on only if its plan has shown the takeover")
	}

	for want, before := range map[plan.EffectKind]object{plan.Deletes: nil, plan.LeavesBehind: theirs} {
		live := kubernetes.WithOrigin(v.want[1].Clone(), before)
		copied := live.Clone()
		copied.Set("metadata.name", "copy")
		f[w.owned(service).Key()] = kube.Objects{ByLabel: map[string][]object{"web": {live, copied}}}
		if c, _ := w.Removal(f); len(c.Effects) != 1 || c.Effects[0].Kind != want {
			t.Errorf("the removal has the effects %v, want one that %s", c.Effects, want)
		}
	}
}

func TestPlanNamesWhoseObjectIsInTheWay(t *testing.T) {
	w := workload{clusters: new(kubernetes.Clusters), kind: app.Apps, namespace: "shop", name: "web", owner: "us"}
	main := w.ref(deployment).New()
	main.Make("spec.template")
	text, _ := json.Marshal(definition{Objects: []object{main, w.ref(service).New()}})
	w.text = secret.New(string(text))
	fixed := kube.DryRun{Live: w.ref(service).New(), Refusal: "is immutable", Immutable: []string{"spec"}}
	history, ours := w.historyRef().New(), w.historyRef().New()
	ours.Make("metadata.labels")[kubernetes.HistoryLabel] = "web"
	for want, f := range map[string]plan.Facts{
		"Somebody else has made the Service shop/web,": {
			w.preview().Key(): map[kube.Ref]kube.DryRun{w.ref(service): fixed}},
		"Somebody else has made the Secret shop/web.versions,": {
			w.firstHistory().Key(): map[kube.Ref]kube.DryRun{w.historyRef(): {Live: history}}},
		"": {w.firstHistory().Key(): map[kube.Ref]kube.DryRun{w.historyRef(): {Live: ours}}},
	} {
		if s, _ := w.compare(plan.Input{Facts: f}); !strings.HasPrefix(s.Impossible, want) ||
			want == "" && s.Impossible != "" {
			t.Errorf("the plan says %q, want %q", s.Impossible, want)
		}
	}
	deployed := plan.Facts{w.owned(deployment).Key(): kube.Objects{ByLabel: map[string][]object{"web": {main}}}}
	if len(w.firstHistory().Choose(plan.Facts{})) != 1 || w.firstHistory().Choose(deployed) != nil {
		t.Error("only the plan of a new app may ask for its history")
	}
}

func TestEndOfAForeignWorkloadNeedsConsent(t *testing.T) {
	w := workload{clusters: new(kubernetes.Clusters), kind: app.Apps, namespace: "shop", name: "web", owner: "us"}
	theirs := w.ref(deployment).New()
	theirs.Make("spec.template")
	live := kubernetes.WithOrigin(theirs.Clone(), theirs)
	live.Make("metadata.annotations")[partAnnotation] = app.Apps
	kubernetes.Stamp(live, "us")
	f := plan.Facts{w.owned(deployment).Key(): kube.Objects{ByLabel: map[string][]object{"web": {live}}}}
	if c, _ := w.Removal(f); len(c.Effects) != 1 || c.Effects[0].Needs != plan.AllowTakeover {
		t.Errorf("the removal has the effects %+v", c.Effects)
	}
}

func TestRemovedAppHasLocalData(t *testing.T) {
	w := workload{clusters: new(kubernetes.Clusters), kind: app.Apps, namespace: "shop", name: "db", owner: "us"}
	live := w.ref(deployment).New()
	live.Make("metadata.annotations")[partAnnotation] = app.Apps
	kubernetes.Stamp(live, "us")
	live["spec"] = json.RawMessage(`{"replicas": 1, "strategy": {"type": "Recreate"}, "template": {"spec": {
		"volumes": [{"name": "a", "hostPath": {"path": "/srv/db"}}],
		"containers": [{"volumeMounts": [{"name": "a"}]}]}}}`)
	f := plan.Facts{w.owned(deployment).Key(): kube.Objects{ByLabel: map[string][]object{"db": {live.Clone()}}}}
	if s := (App{workload: w}).Compare(plan.Input{Facts: f}); !s.Alone || len(s.LocalData) != 1 {
		t.Errorf("%+v", s)
	}
}

func TestSecondWriterOfHostDirectory(t *testing.T) {
	pod := func(name, dir string) object {
		return object{"metadata": object{"name": name, "namespace": "shop", "labels": object{kube.NameLabel: name}},
			"status": object{"phase": "Running"},
			"spec": object{"volumes": []object{{"name": "a", "hostPath": object{"path": dir}}},
				"containers": []object{{"volumeMounts": []object{{"name": "a"}}}}}}.Clone()
	}
	w := workload{kind: app.Apps, namespace: "shop", name: "db", instances: 1}
	for _, c := range []struct {
		running, present object
		want             int
	}{
		{pod("old", "/srv/db"), nil, 1}, {pod("old", "/srv"), nil, 1}, {pod("old", "/srv/db2"), nil, 0},
		{pod("db", "/srv/db"), nil, 0}, {pod("old", "/srv/db"), pod("db", "/srv/db"), 0},
	} {
		pods := kube.Objects{ByLabel: map[string][]object{"": {c.running}}}
		q := &plan.Inquiry{Missing: map[string][]plan.Query{},
			Known: map[string]plan.Facts{"": {kube.List{Kind: podKind, Namespace: "shop"}.Key(): pods}}}
		var got []plan.Effect
		for _, finder := range w.secondWriters(plan.Input{}, c.present, pod("db", "/srv/db")) {
			got = append(got, finder.Effects(q, "")...)
		}
		if len(got) != c.want {
			t.Errorf("%v: %v", c.running, got)
		}
	}
}

func TestGoingBackKeepsClaims(t *testing.T) {
	live := workload{namespace: "shop", name: "db"}.ref(statefulSet).New()
	live.Set("spec.replicas", 2.0)
	for policy, want := range map[string]int{"Retain": 1, "Delete": 2} {
		live.Set("spec.persistentVolumeClaimRetentionPolicy.whenScaled", policy)
		if got := (change{goal: app.GoBack, Wanted: 1}).replicas(live); got != want {
			t.Errorf("%s: %d replicas, want %d", policy, got, want)
		}
	}
}
