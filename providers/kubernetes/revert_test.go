package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

func TestGoingBackKeepsClaims(t *testing.T) {
	for policy, want := range map[string]string{"Retain": `"replicas":1`, "Delete": `"replicas":2`} {
		set := func(replicas int) kube.Object {
			o := stored(t, statefulKind, "db", "",
				fmt.Sprintf("replicas: %d, persistentVolumeClaimRetentionPolicy: {whenScaled: %s}", replicas, policy))
			Stamp(o, "us")
			o.Add("metadata.managedFields", fromJSON(t, `{"manager": "clusterform", "operation": "Apply",
				"fieldsV1": {"f:metadata": {"f:annotations": {}}, "f:spec": {"f:replicas": {}}}}`))
			return o
		}
		u := update{object{ref: set(1).Ref()}, set(1)}
		f := plan.Facts{kube.One(u.ref).Key(): kube.Objects{ByName: map[string]kube.Object{"db": set(2)}}}
		sent := u.restore(f, steps.Turn{}).Send.Body
		if !strings.Contains(sent, want) || strings.Contains(sent, digestAnnotation) != (policy == "Retain") {
			t.Errorf("%s: %s", policy, sent)
		}
	}
}

func TestManifestGoesBackWhollyOrNotAtAll(t *testing.T) {
	other := func(kind, uid, spec string) kube.Object {
		o := stored(t, kind, "other", "", spec)
		o.Set("metadata.uid", uid)
		Stamp(o, "us")
		return o
	}
	only := func(o kube.Object) kube.Objects {
		return kube.Objects{ByName: map[string]kube.Object{o.Name(): o}}
	}
	frozen := other(configKind, "1", "")
	frozen["immutable"] = true
	web := deployment(t, "web", "", "hostname: new")
	Stamp(web, "us")
	for name, c := range map[string]struct {
		before, after kube.Object
		goesBack      bool
	}{
		"new settings":      {nil, other(configKind, "1", ""), true},
		"inner Service":     {nil, other(serviceKind, "1", "type: ClusterIP"), true},
		"replaced Job":      {other(jobKind, "1", ""), other(jobKind, "2", ""), true},
		"published Service": {nil, other(serviceKind, "1", "type: NodePort"), false},
		"new policy":        {nil, other(policyKind, "1", ""), false},
		"frozen settings":   {other(configKind, "1", ""), frozen, false},
		"unknown kind":      {nil, other("example.com/Gate", "1", ""), false},
		"replaced settings": {other(configKind, "1", ""), other(configKind, "2", ""), false},
	} {
		o := manifestWith(web)
		o.clusters = declaring()
		previews := map[kube.Ref]kube.DryRun{o.ref: {Live: deployment(t, "web", "", "")}}
		planned := plan.Facts{o.preview().Key(): previews}
		now := plan.Facts{kube.One(o.ref).Key(): only(web)}
		*o.block = append(*o.block, manifestWith(c.after))
		previews[c.after.Ref()] = kube.DryRun{Live: c.before}
		now[kube.One(c.after.Ref()).Key()] = only(c.after)
		back := o.Return(plan.Snapshot{Failure: &plan.Failure{Input: plan.Input{Facts: planned}}})
		change := back.Diff(plan.Input{Facts: now})
		stays := strings.Contains(fmt.Sprint(change.Notes), "doesn't go back")
		if change.IsChange() != c.goesBack || stays == c.goesBack {
			t.Errorf("%s: %v, %q", name, change.Action, change.Notes)
		}
	}
}

func TestServiceGetsItsAddressesBack(t *testing.T) {
	service := func(spec string) kube.Object { return stored(t, serviceKind, "web", "", spec) }
	before := service("clusterIP: 10.0.0.7, ports: [{port: 80, nodePort: 30080}]")
	want := service("ports: [{port: 80}]")
	reclaimAddresses(want, before, service("externalName: example.com, ports: [{port: 80}]"))
	if want.JSON() != before.JSON() {
		t.Error(want.JSON())
	}
}

func TestOtherBlocksMayKeepAManifestFromGoingBack(t *testing.T) {
	o := manifestWith(deployment(t, "web", "", "hostNetwork: true"))
	o.clusters = declaring(stored(t, serviceKind, "front", "", "selector: {app: web}"))
	old := deployment(t, "web", "", "volumes: [{configMap: {name: a, items: [{key: k}]}}]")
	f := plan.Facts{o.list().Key(): kube.Objects{Lane: "two"},
		o.preview().Key(): map[kube.Ref]kube.DryRun{o.ref: {Live: old}}}
	settings := stored(t, configKind, "a", "", "")
	settings.Set("data.k", "v")
	ingress := func(to string) kube.Object {
		return stored(t, ingressKind, "site", "", "defaultBackend: {service: {name: "+to+"}}")
	}
	for want, beside := range map[string]Transition{
		"applies the Ingress site":    changing(nil, ingress("front")),
		"applies the NetworkPolicy a": changing(nil, stored(t, policyKind, "a", "", "")),
		"applies the ConfigMap a":     changing(settings, stored(t, configKind, "a", "", "")),
		"deletes the Deployment old":  deletion{live: deployment(t, "old", "", "")},
		"":                            changing(nil, ingress("another")),
	} {
		failure := plan.Failure{Input: plan.Input{Facts: f},
			Beside: []plan.Change{{Transition: Transitions{beside}}}}
		if got := strings.Join(o.obstacles(&failure), ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestGoingBackLeavesIgnoredFields(t *testing.T) {
	with := func(value string) kube.Object {
		o := stored(t, configKind, "a", "", "")
		o.Set("data.crt", value)
		o.Add("metadata.managedFields", fromJSON(t, `{"manager": "clusterform", "operation": "Apply",
			"fieldsV1": {"f:data": {"f:crt": {}}}}`))
		return o
	}
	u := update{object{ref: with("").Ref(), ignored: []string{"data.crt"}}, with("old")}
	f := plan.Facts{kube.One(u.ref).Key(): kube.Objects{ByName: map[string]kube.Object{"a": with("rotated")}}}
	if sent := u.restore(f, steps.Turn{}).Send.Body; strings.Contains(sent, "old") {
		t.Error(sent)
	}
}

func TestRestoredDriftIsStillDrift(t *testing.T) {
	with := func(declared, value, ours string) kube.Object {
		o := stored(t, configKind, "a", "", "v: "+declared)
		Stamp(o, "us")
		o.Set("spec.v", value)
		o.Add("metadata.managedFields", fromJSON(t, `{"manager": "clusterform", "operation": "Apply",
			"fieldsV1": {"f:metadata": {"f:annotations": {}}`+ours+`}}`))
		return o
	}
	for _, next := range []string{"first", "second"} {
		live := with(next, next, `, "f:spec": {"f:v": {}}`)
		u := update{object{ref: live.Ref()}, with("first", "edited", "")}
		f := plan.Facts{kube.One(u.ref).Key(): kube.Objects{ByName: map[string]kube.Object{"a": live}}}
		sent := u.restore(f, steps.Turn{}).Send.Body
		if !strings.Contains(sent, "edited") || strings.Contains(sent, digestAnnotation) {
			t.Error(sent)
		}
	}
}

func TestFieldsGoBackToTheirManagers(t *testing.T) {
	managed := func(entries string) kube.Object { return fromJSON(t, `{"metadata":{"managedFields":[`+entries+`]}}`) }
	const helm, later = `{"manager":"helm"},`, `{"manager":"rotator","time":"2"},{"manager":"newcomer"}`
	before := managed(helm + `{"manager":"rotator","time":"1"}`)
	got := earlierManagers(before, managed(`{"manager":"clusterform"},`+later))
	if got.JSON() != managed(helm+later).JSON() {
		t.Error(got.JSON())
	}
}
