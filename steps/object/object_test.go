package object

import (
	"encoding/json"
	"testing"
)

type named map[string]any

func TestPaths(t *testing.T) {
	o := named{"spec": named{"ports": []any{named{"n": 1}, "text", map[string]any{"n": 2}}}, "kind": "Pod"}
	if ports := Items[named](Get(o, "spec.ports")); len(ports) != 2 || ports[1]["n"] != 2 {
		t.Errorf("the objects of the list are %v", ports)
	}
	if v := Get(o, "kind.name"); v != nil {
		t.Errorf("a text has the field %v", v)
	}
	Set(o, "metadata.labels.tier", "web")
	Set(o, "kind", "Job")
	Delete(o, "spec.ports")
	Delete(o, "status.phase")
	const want = `{"kind":"Job","metadata":{"labels":{"tier":"web"}},"spec":{}}`
	if got, _ := json.Marshal(o); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
