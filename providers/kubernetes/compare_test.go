package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

func one(t *testing.T, text string) kube.Object {
	t.Helper()
	all, err := parse(text, "shop", false)
	if err != nil || len(all) != 1 {
		t.Fatalf("%v, %v", all, err)
	}
	return all[0]
}

const head = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n"

// The live objects and their fields are those of an API server, with the changes by others that the names say.
func TestSettled(t *testing.T) {
	const cpu, port = `"f:cpu":{}`, `"k:{\"port\":80,\"protocol\":\"TCP\"}":{".":{},"f:port":{},"f:to":{}}`
	for _, c := range []struct {
		name, live, fields string
		settled            bool
	}{
		{"spelling and defaults", `{cpu: 500m, ports: [{port: 80, protocol: TCP, to: "8"}]}`,
			cpu + `,"f:ports":{` + port + `}`, true},
		{"added item", `{cpu: 500m, ports: [{port: 1}, {port: 80, protocol: TCP, to: 8}]}`,
			cpu + `,"f:ports":{` + port + `}`, true},
		{"changed back", `{cpu: 0.5, ports: [{port: 80, to: 8}]}`, ``, true},
		{"changed value", `{cpu: "1", ports: [{port: 80, protocol: TCP, to: 8}]}`, `"f:ports":{` + port + `}`, false},
		{"changed item", `{cpu: 500m, ports: [{port: 80, protocol: TCP, to: 9}]}`,
			cpu + `,"f:ports":{` + strings.Replace(port, `,"f:to":{}`, "", 1) + `}`, false},
		{"removed list", `{cpu: 500m}`, cpu, false},
	} {
		want := one(t, head+"spec: {cpu: 0.5, ports: [{port: 80, to: 8}], args: [], tty: false}")
		Stamp(want, "shop")
		live := one(t, head+"spec: "+c.live)
		fields := one(t, head+`spec: {"f:spec": {`+c.fields+`}}`)["spec"]
		live["metadata"] = want.Clone()["metadata"]
		delete(live.Part("metadata"), "namespace")
		live.Add("metadata.managedFields",
			kube.Object{"manager": kube.Manager, "operation": "Apply", "fieldsV1": fields})
		if got := Settled(want, live); got != c.settled {
			t.Errorf("%s: settled is %v", c.name, got)
		}
		if Stamp(want, "other"); Settled(want, live) {
			t.Errorf("%s: another declaration is settled too", c.name)
		}
	}
}

func TestDeltas(t *testing.T) {
	want := one(t, head+"spec: {containers: [{name: a, image: new}]}")
	live := one(t, head+"spec: {containers: [{name: a, image: old, tty: true}], restartPolicy: Always}")
	merged := one(t, head+"spec: {containers: [{name: a, image: new, random: 7}], restartPolicy: Always}")
	var got []string
	for _, d := range Deltas(want, live, merged) {
		got = append(got, fmt.Sprintf("%s %s>%s", d.Field, d.Before, d.After))
	}
	if fmt.Sprint(got) != "[spec.containers[a].image old>new spec.containers[a].tty true>]" {
		t.Error(got)
	}
	secret := one(t, "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {key: sesame}}")
	if d := Deltas(secret, nil, nil); len(d) != 1 || !d[0].Secret() || d[0].After != "" || d[0].Field != "data.key" {
		t.Errorf("%+v", d)
	}
}

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"# nothing\n---\n":                                                 "",
		head + "---\n" + head:                                              "declares the Pod a again",
		head + "spec: {a: [9007199254740993]}":                             "above 2^53",
		"- sesame":                                                         "document 1 isn't a valid object",
		head + "---\na: [sesame":                                           "document 2 isn't a valid object",
		"{apiVersion: v1, kind: List, items: [1]}":                         "needs a valid apiVersion",
		"{apiVersion: v1/../x, kind: Pod, metadata: {name: a}}":            "needs a valid apiVersion",
		"{apiVersion: v1, kind: Pod, metadata: {name: ../a}}":              "needs a valid apiVersion",
		"{apiVersion: v1, kind: Pod, metadata: {generateName: a}}":         "metadata.name",
		"{apiVersion: v1, kind: Pod, metadata: {name: a, namespace: a/b}}": "invalid metadata.namespace",
	} {
		_, err := parse(text, "shop", true)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestPlansSummariseLargeObjects(t *testing.T) {
	const many = "{a: 1, b: 1, c: 1, d: 1, e: 1, f: 1, g: 1}"
	fields := func(want, live kube.Object) string {
		deltas := summarised(Deltas(want, live, nil), live == nil)
		return fmt.Sprint(providers.Map(deltas, func(d plan.Delta) string { return d.Field }))
	}
	pod := one(t, head+"spec: {containers: [{name: a, image: b}], more: "+many+"}")
	schema := one(t, head+"spec: {versions: [{name: v1, served: true, schema: "+many+"}]}")
	got := fields(pod, nil) + fields(schema, one(t, head))
	if got != "[spec.containers[a].image other fields][spec.versions[v1].served spec.versions[v1].schema]" {
		t.Error(got)
	}
}

func TestFieldsOfOthers(t *testing.T) {
	hooks := one(t, "{apiVersion: admissionregistration.k8s.io/v1, kind: A, metadata: {name: a}, "+
		"webhooks: [{clientConfig: {caBundle: Cg==}}, {clientConfig: {caBundle: own}}]}")
	if text := hooks.JSON(); strings.Contains(text, "Cg==") || !strings.Contains(text, "own") {
		t.Errorf("only a placeholder must go: %s", text)
	}
	want := one(t, head+"data: {ca.crt: '', gone: a, ours: a}\nspec: {containers: [{name: a, image: a}]}")
	live := one(t, head+"data: {ca.crt: b, ours: b}\nspec: {containers: [{name: b}, {name: a, image: b}]}")
	keepIgnored(want, live, []string{"data.ca.crt", "data.gone", "spec.containers[a].image"})
	got := want.Part("data").JSON() + want.Part("spec").JSON()
	if got != `{"ca.crt":"b","ours":"a"}{"containers":[{"image":"b","name":"a"}]}` {
		t.Error(got)
	}
}

func TestNewOrderInTemplateIsShown(t *testing.T) {
	with := func(env string) kube.Object {
		return deployment(t, "web", "", "containers: [{name: c, env: ["+env+"]}]")
	}
	live, want := with("{name: A}, {name: B}"), with("{name: B}, {name: A}")
	got := object{}.deltas(want, kube.DryRun{Live: live, Merged: want}, plan.Input{})
	if len(got) != 1 || got[0].Field != "spec.template.spec.containers[c].env (order)" || got[0].After != "B, A" {
		t.Errorf("%+v", got)
	}
}

func TestKeyOfARouteIsHidden(t *testing.T) {
	if got := Deltas(stored(t, routeKind, "a", "", "tls: {key: private}"), nil, nil); len(got) != 1 ||
		!got[0].Secret() {
		t.Error(got)
	}
}

func TestRevisionOfAnExportIsNotApplied(t *testing.T) {
	o := stored(t, "apps/Deployment", "a", "selfLink: /a, annotations: {deployment.kubernetes.io/revision: '1'}", "")
	if got := Deltas(o, nil, nil); got != nil {
		t.Error(got)
	}
}
