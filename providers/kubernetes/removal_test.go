package kubernetes

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps/kube"
)

// stored returns an object in the namespace shop whose UID is its name. metadata and spec are fields in YAML.
func stored(t *testing.T, kind, name, metadata, spec string) kube.Object {
	group, kind, _ := strings.Cut(kind, "/")
	o := one(t, "apiVersion: "+strings.TrimPrefix(group+"/v1", "/")+"\nkind: "+kind+
		"\nmetadata: {name: "+name+", "+metadata+"}\nspec: {"+spec+"}")
	o.Set("metadata.uid", name)
	return o
}

// declaring returns the blocks one and two, of which the second declares objects.
func declaring(objects ...kube.Object) *Clusters {
	cs := new(Clusters)
	cs.byLane.Store("one", &Cluster{Lane: "one"})
	cs.byLane.Store("two", &Cluster{Lane: "two"})
	for _, o := range objects {
		cs.of("two").Declare(&providers.Instance{Addr: "manifest.new"}, o, "id")
	}
	return cs
}

func remove(cs *Clusters, live kube.Object, f plan.Facts) plan.Change {
	o := object{clusters: cs, ref: live.Ref(), id: "id", owner: "us"}
	f[o.list().Key()] = kube.Objects{Lane: "one", Namespaced: true, ByName: map[string]kube.Object{live.Name(): live}}
	return removal{object: o}.Diff(plan.Input{Facts: f})
}

func TestDeletionListsWhatGoesWithIt(t *testing.T) {
	const templates = "volumeClaimTemplates: [{metadata: {name: data}}]"
	namespace := stored(t, namespaceKind, "shop", "", "")
	set := stored(t, statefulKind, "db", "", templates)
	claim := stored(t, claimKind, "data-db-0", "", "")
	store := stored(t, "example.com/Store", "orders", "", "")
	owned := stored(t, claimKind, "rows", "ownerReferences: [{uid: orders}]", "")
	external := stored(t, serviceKind, "db", "", "")
	selecting := stored(t, serviceKind, "db", "", "selector: {app: db}")
	addresses := stored(t, endpointsKind, "db", "", "")
	addresses.Set("metadata.uid", "addresses")
	nightly := stored(t, "batch/CronJob", "nightly", "", "")
	running := stored(t, jobKind, "running", "ownerReferences: [{uid: nightly}]", "")
	complete := stored(t, jobKind, "complete", "ownerReferences: [{uid: nightly}]", "")
	complete.Add("status.conditions", kube.Object{"type": "Complete", "status": "True"})
	jobs := kube.List{Kind: running.Ref().Kind, Namespace: "shop", Optional: true}
	for name, c := range map[string]struct {
		live             kube.Object
		around, declared objects
		unread           map[string]string
		want             string
	}{
		"an empty namespace": {live: namespace, around: objects{stored(t, "/ServiceAccount", "default", "", ""),
			stored(t, "apps/Deployment", "ended", "", ""),
			stored(t, podKind, "a", "ownerReferences: [{uid: ended}]", "")}},
		"a shared namespace": {live: namespace, around: objects{store, claim},
			want: "deletes the claim data-db-0 (in-use), deletes the Store orders (in-use)"},
		"an unreadable namespace": {live: namespace, unread: map[string]string{"/Secret": "forbidden"},
			want: "deletes unknown objects of the Namespace shop (data-loss)"},
		"a namespace while metrics are down": {live: namespace,
			unread: map[string]string{"metrics.k8s.io/": "503", "custom.metrics.k8s.io/": "503"}},
		"a definition": {around: objects{store, claim, owned},
			live: stored(t, definitionKind, "a", "",
				"group: example.com, names: {kind: Store}, versions: [{served: true}]"),
			want: "deletes the claim rows (in-use), deletes the Store orders (in-use)"},
		"an operator's object": {live: store, around: objects{store, claim, owned},
			want: "deletes the claim rows (data-loss)"},
		"an operator's settings": {live: store, want: "deletes the ConfigMap conf ()",
			around: objects{store, stored(t, configKind, "conf", "ownerReferences: [{uid: orders}]", "")}},
		"a set": {live: set, around: objects{claim, stored(t, claimKind, "data-db-2-0", "", "")},
			want: "leaves behind the claim data-db-0 ()"},
		"a renamed set": {live: set, around: objects{claim},
			declared: objects{stored(t, statefulKind, "pg", "", templates)},
			want:     "leaves behind the claim data-db-0 (data-loss)"},
		"a set that deletes its claims": {around: objects{claim}, want: "deletes the claim data-db-0 (data-loss)",
			live: stored(t, statefulKind, "db", "",
				templates+", persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}")},
		"an account with a token": {live: stored(t, accountKind, "ci", "", ""),
			around: objects{stored(t, secretKind, "other", "", ""),
				stored(t, secretKind, "token", "annotations: {kubernetes.io/service-account.name: ci}", "")},
			want: "deletes the Secret token (in-use)"},
		"a Service without a selector": {live: external, around: objects{external, addresses},
			want: "deletes the Endpoints db (in-use)"},
		"a Service with a selector": {live: selecting, around: objects{selecting, addresses}},
		"a CronJob": {live: nightly, around: objects{nightly, running, complete},
			want: "stops the Job running ()"},
		"a claim": {live: claim, want: "deletes the claim data-db-0 ()"},
		"a claim that is made anew": {live: claim, declared: objects{claim},
			want: "deletes the claim data-db-0 (data-loss)"},
	} {
		f := plan.Facts{kube.Contents{Namespace: "shop"}.Key(): kube.Inventory{Objects: c.around, Unread: c.unread}}
		withoutReferrers(f, false)
		f[jobs.Key()] = kube.Objects{ByName: map[string]kube.Object{"running": running, "complete": complete}}
		q := &plan.Inquiry{Name: "us", Known: map[string]plan.Facts{"one": f}, Missing: map[string][]plan.Query{},
			Ended: map[plan.Ident]bool{{Kind: objectKind, ID: "ended"}: true,
				{Kind: objectKind, ID: c.live.UID()}: true}}
		var said []string
		for _, finder := range remove(declaring(c.declared...), c.live, f).Guards {
			for _, e := range finder.Effects(q, "one") {
				said = append(said, e.Name()+" ("+e.Needs+")")
			}
		}
		shorten := strings.NewReplacer("PersistentVolumeClaim", "claim", "shop/", "").Replace
		if got := shorten(strings.Join(said, ", ")); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestObjectMovesToAnotherBlock(t *testing.T) {
	live := stored(t, claimKind, "files", "", "")
	for there, want := range map[kube.CounterpartFact]plan.Action{
		{UID: "files"}: plan.Forget, {UID: "of another cluster"}: plan.Delete, {Unread: "timeout"}: plan.Unknown,
	} {
		f := plan.Facts{kube.Counterpart{Lane: "two", Ref: live.Ref()}.Key(): there}
		if got := remove(declaring(live), live, f).Action; got != want {
			t.Errorf("%+v: %s, want %s", there, got, want)
		}
	}
}

func TestOnlyOurObjectsAreDeleted(t *testing.T) {
	service := func(metadata string) kube.Object { return stored(t, "/Service", "web", metadata, "") }
	writtenAt := func(time string) kube.Object {
		o := service("")
		o.Set("metadata.creationTimestamp", "first")
		o.Add("metadata.managedFields", kube.Object{"manager": "kubectl", "time": time,
			"fieldsV1": kube.Object{"f:spec": kube.Object{}}})
		return o
	}
	for name, c := range map[string]struct {
		live kube.Object
		want plan.Action
	}{
		"made":  {WithOrigin(service(""), nil), plan.Delete},
		"found": {WithOrigin(service(""), service("")), plan.Forget},
		"given to Helm": {WithOrigin(service("annotations: {meta.helm.sh/release-name: a}"), nil),
			plan.Forget},
		"made by an early release":  {writtenAt("later"), plan.Delete},
		"found by an early release": {writtenAt("first"), plan.Forget},
	} {
		if got := remove(declaring(), c.live, plan.Facts{}).Action; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestEmptyManifest(t *testing.T) {
	_, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{new(Clusters).Provider()}, nil, `
kubernetes "main" { context = "test" }
manifest "all" {
  cluster = kubernetes.main
  content = "# nothing\n---\n"
}`)
	if len(ds) != 1 || ds[0].Summary != "Empty manifest" {
		t.Error(ds)
	}
}

func TestPolicyChangesWhileTheClaimGoes(t *testing.T) {
	claim := stored(t, claimKind, "rows", "", "volumeName: disk")
	volume := stored(t, volumeKind, "disk", "", "persistentVolumeReclaimPolicy: Retain")
	f := plan.Facts{}
	for namespace, o := range map[string]kube.Object{"shop": claim, "": volume} {
		list := kube.List{Kind: o.Ref().Kind, Namespace: namespace, Optional: true}
		f[list.Key()] = kube.Objects{ByName: map[string]kube.Object{o.Name(): o}}
	}
	for policy, want := range map[string]string{"Retain": "leaves behind:", "Delete": "deletes:data-loss"} {
		text := secret.New(`{"spec": {"persistentVolumeReclaimPolicy": "` + policy + `"}}`)
		q := &plan.Inquiry{Known: map[string]plan.Facts{"one": f},
			Planned: []plan.Planned{{Resource: &plan.Resource{Spec: object{ref: volume.Ref(), text: text}}}}}
		if e := (surroundings{q: q, lane: "one"}).released(claim, true)[0]; string(e.Kind)+":"+e.Needs != want {
			t.Errorf("%s: %+v", policy, e)
		}
	}
}

func TestAnnotationKeepsObject(t *testing.T) {
	for options, want := range map[string]plan.Action{
		"A=b,Prune=false": plan.Forget, "Prune=confirm": plan.Forget, "A=b": plan.Delete,
	} {
		live := stored(t, claimKind, "files", "annotations: {argocd.argoproj.io/sync-options: '"+options+"'}", "")
		if got := remove(declaring(), live, plan.Facts{}).Action; got != want {
			t.Errorf("%s: %s", options, got)
		}
	}
}
