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

func TestServiceGainsOrLosesItsSelector(t *testing.T) {
	with := stored(t, serviceKind, "db", "", "selector: {app: db}")
	without := stored(t, serviceKind, "db", "", "")
	pods := objects{deployment(t, "db", "", "")}
	written := one(t, "apiVersion: v1\nkind: Endpoints\nmetadata: {name: db}\n"+
		"subsets: [{addresses: [{ip: 192.0.2.7}]}]")
	wantConsent(t, "breaks the Service shop/db (in-use)", consents(pods, plan.Planned{}, changing(with, without)))
	wantConsent(t, "192.0.2.7 of the Endpoints shop/db (in-use)",
		consents(objects{written}, plan.Planned{}, changing(without, with)))
	for name, got := range map[string][]plan.Effect{
		"no pods":       consents(nil, plan.Planned{}, changing(with, without)),
		"no addresses":  consents(nil, plan.Planned{}, changing(without, with)),
		"other targets": consents(pods, plan.Planned{}, changing(with, without), changing(nil, written)),
	} {
		if len(got) > 0 {
			t.Errorf("%s: %s", name, summary(got))
		}
	}
}

func TestLastServedVersionHidesObjects(t *testing.T) {
	definition := func(versions string) kube.Object {
		return stored(t, definitionKind, "shelves.a.test", "",
			"group: a.test, names: {kind: Shelf}, versions: ["+versions+"]")
	}
	old := definition("{name: v1, served: true}")
	live := objects{stored(t, "a.test/Shelf", "orders", "", "")}
	for versions, want := range map[string]string{
		"{name: v1, served: false}":                           "breaks the Shelf shop/orders (in-use)",
		"{name: v1, served: false}, {name: v2, served: true}": "",
	} {
		if got := summary(consents(live, plan.Planned{}, changing(old, definition(versions)))); got != want {
			t.Errorf("%s: got %q, want %q", versions, got, want)
		}
	}
	wantConsent(t, "kind Shelf (in-use)", prospect{silent(), "k"}.unserved(changing(old, definition(""))))
}

func TestSchemaDropsFieldsAtTheRoot(t *testing.T) {
	o := fromJSON(t, `{"kind": "A", "metadata": {"name": "a"}, "spec": {"kind": "B", "x": 1}, "data": 1, "status": 1}`)
	for schema, want := range map[string][]string{
		`{"type": "object"}`: {"data", "spec"},
		`{"type": "object", "x-kubernetes-preserve-unknown-fields": true}`:   nil,
		`{"properties": {"spec": {"x-kubernetes-embedded-resource": true}}}`: {"data", "spec.x"},
	} {
		if got := prunedFields(o, fromJSON(t, schema)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", schema, got, want)
		}
	}
}

func TestReplicationControllerUsesItsTemplate(t *testing.T) {
	secret := stored(t, secretKind, "login", "", "")
	user := stored(t, "/ReplicationController", "web", "",
		"replicas: 1, template: {spec: {volumes: [{secret: {secretName: login}}]}}")
	wantConsent(t, "breaks the ReplicationController shop/web (in-use)",
		consents(objects{secret, user}, plan.Planned{}, changing(secret, nil)))
}

func TestOpenIngressInheritsAProtectedPath(t *testing.T) {
	rule := func(path string) string {
		return "rules: [{host: a.test, http: {paths: [{path: " + path + ", backend: {service: {name: web}}}]}}]"
	}
	admin := stored(t, ingressKind, "admin", "annotations: {example.com/auth-url: sso}", rule("/admin"))
	live := objects{admin, stored(t, ingressKind, "site", "", rule("/"))}
	wantConsent(t, "exposes http://a.test/admin (access)", consents(live, plan.Planned{}, changing(admin, nil)))
}

func TestHostDataStaysInItsCluster(t *testing.T) {
	db := deployment(t, "db", "", "")
	next := planned{transition: changing(nil, db), lane: "other"}
	why := prospect{silent(), "k"}.strays(db, next, mount{dir: "/data"})
	if why != "the new pods start in another cluster" {
		t.Errorf("the reason is %q", why)
	}
}
