package workloads

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/clusterform/clusterform/providers/app"
)

func TestOutlineOfADeployment(t *testing.T) {
	const text = `{"metadata": {"annotations": {"HAPROXY_GROUP": "g"}}, "spec": {"template": {"spec": {"containers": [
		{"ports": [{"name": "http", "containerPort": 80, "hostPort": 8080}]}, {"ports": [{"containerPort": 9100}]}]}}}}`
	var main object
	if err := json.Unmarshal([]byte(text), &main); err != nil {
		t.Fatal(err)
	}
	want := app.Outline{Labels: map[string]string{"HAPROXY_GROUP": "g"},
		Ports: []app.TaskPort{{Name: "http", Number: 80}, {Number: 9100}}}
	if got := outlineOf(main); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}
