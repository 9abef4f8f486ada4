package kubernetes

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

func fromJSON(t *testing.T, text string) (o kube.Object) {
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestAddedKeys(t *testing.T) {
	got := addedKeys(fromJSON(t, `{"apiVersion": "v1", "kind": "Secret", "data": {"a": "", "b.key": ""},
		"metadata": {"name": "s", "managedFields": [{"manager": "clusterform", "fieldsV1": {"f:data": {"f:a": {}}}},
		{"manager": "kubectl", "fieldsV1": {"f:data": {"f:a": {}, "f:b.key": {}}}}]}}`))
	if len(got) != 1 || got[0].Needs != plan.AllowDataLoss {
		t.Error(got)
	}
}

func TestFieldsThatASchemaDrops(t *testing.T) {
	schema := fromJSON(t, `{"properties": {"a": {"items": {"properties": {"x": {"type": "string"}}}},
		"free": {"x-kubernetes-preserve-unknown-fields": true}}}`)
	value := fromJSON(t, `{"spec": {"a": [{"x": "", "y": ""}], "b": 1, "free": {"z": 1}}}`)
	if got := unknownFields(value["spec"], schema, "spec"); !slices.Equal(got, []string{"spec.a.y", "spec.b"}) {
		t.Error(got)
	}
}

func TestShorterPathCovers(t *testing.T) {
	at := func(path string) kube.Object {
		return fromJSON(t, `{"spec": {"rules": [{"host": "a.test", "http": {"paths": [{"path": "`+path+
			`", "backend": {"service": {"name": "web"}}}]}}]}}`)
	}
	if !catches(at("/"), at("/admin")) || catches(at("/adm"), at("/admin")) || catches(at("/admin"), at("/")) {
		t.Error("only a shorter path covers another")
	}
}

func TestNewStorageVersionDropsFields(t *testing.T) {
	definition := func(version, strategy string) kube.Object {
		return stored(t, definitionKind, "shelves.a.test", "", "group: a.test, names: {kind: Shelf}, "+
			"conversion: {strategy: "+strategy+"}, versions: [{name: "+version+", storage: true, "+
			"schema: {openAPIV3Schema: {properties: {spec: {properties: {"+version+": {type: string}}}}}}}]")
	}
	live := objects{stored(t, "a.test/Shelf", "orders", "", "v1: x")}
	for strategy, want := range map[string]int{"None": 1, "Webhook": 0} {
		got := consents(live, plan.Planned{}, changing(definition("v1", "None"), definition("v2", strategy)))
		if len(got) != want {
			t.Errorf("%s: %q", strategy, summary(got))
		}
	}
}
