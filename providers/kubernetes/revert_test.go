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

func TestUpdatesStayWithWhatDoesNotGoBack(t *testing.T) {
	service := func(spec string) kube.Object { return stored(t, serviceKind, "web", "", spec) }
	policy := func(v string) kube.Object {
		return stored(t, policyKind, "web", "", "podSelector: {matchLabels: {v: "+v+"}}")
	}
	user := func(of string) kube.Object {
		return deployment(t, "web", "", "volumes: [{configMap: {name: "+of+"}}]")
	}
	settings := stored(t, configKind, "a", "", "")
	old, replaced := deployment(t, "web", "v: a", ""), deployment(t, "web", "v: b", "")
	old.Set("metadata.uid", "first")
	replaced.Set("metadata.uid", "second")
	for name, c := range map[string]struct {
		before, after, target, targetNow kube.Object
		goesBack                         bool
	}{
		"settings that exist": {user("a"), user("b"), settings, settings, true},
		"deleted settings":    {user("a"), user("b"), settings, nil, false},
		"old labels":          {service("selector: {v: a}"), service("selector: {v: b}"), old, replaced, false},
		"common labels":       {service("selector: {app: web}"), service("selector: {v: b}"), old, replaced, true},
		"protected pods":      {policy("a"), policy("b"), old, replaced, false},
	} {
		Stamp(c.after, "us")
		Stamp(c.target, "us")
		o := manifestWith(c.after)
		o.owner = "us"
		only := func(one kube.Object) kube.Objects {
			return kube.Objects{ByName: map[string]kube.Object{one.Name(): one},
				ByLabel: map[string][]kube.Object{"": {one}}}
		}
		read := plan.Facts{o.preview().Key(): map[kube.Ref]kube.DryRun{o.ref: {Live: c.before}}, "": only(c.target)}
		(*o.block)[0] = o
		back := o.Return(plan.Snapshot{Failure: &plan.Failure{Input: plan.Input{Facts: read}}})
		change := back.Diff(plan.Input{Facts: plan.Facts{kube.One(o.ref).Key(): only(c.after),
			kube.One(c.target.Ref()).Key(): only(c.targetNow)}})
		stays := strings.Contains(fmt.Sprint(change.Notes), "keeps its update")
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
