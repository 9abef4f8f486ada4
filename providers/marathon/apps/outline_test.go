package apps

import (
	"encoding/json"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

func TestTransitionOfAnUpdate(t *testing.T) {
	with := func(port, more string) string {
		return `{"id": "/web", "networks": [{"mode": "container/bridge"}], ` + more +
			`"container": {"type": "DOCKER", "docker": {"image": "web"}, ` +
			`"portMappings": [{"name": "http", "containerPort": ` + port + `}]}}`
	}
	var live object
	if err := json.Unmarshal([]byte(with("80", "")), &live); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		definition        string
		ports, newVersion bool
		group             string
	}{
		{with("80", `"env": {"SUPPORT_MAIL": "help@example.com"}, `), false, true, ""},
		{with("8080", ""), true, true, ""},
		{with("80", `"labels": {"HAPROXY_GROUP": "g"}, `), false, false, "g"},
	} {
		r, ds := declare(t, "1.10.26", fromJSON(c.definition))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		got, _ := r.Spec.Diff(plan.Input{Facts: listed(running(live))}).Transition.(app.Transition)
		if !got.Replaces || got.ChangesPorts() != c.ports || got.NewVersion != c.newVersion ||
			got.After.Labels["HAPROXY_GROUP"] != c.group {
			t.Errorf("%s: %+v", c.definition, got)
		}
	}
}
