package apps

import (
	"maps"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// An app that is declared as it was recognised isn't deployed again.
func TestRecognised(t *testing.T) {
	for _, a := range accepted(t) {
		f := blockOf(Platform{Handle: handle("1.10.26")}, a.Answered, "marathon.main", map[string]bool{})
		f.Body.SetText("name", a.Answered["id"].(string), "") // the label of declare is another one
		r, ds := declare(t, "1.10.26", f.Body)
		if len(ds) > 0 {
			t.Errorf("%s: %v", a.Sent["id"], ds)
			continue
		}
		if c := r.Spec.Diff(plan.Input{Facts: listed(running(a.Answered))}); c.Action != plan.None || c.Problem != "" {
			t.Errorf("%s would be deployed again: %+v %s", a.Sent["id"], c.Deltas, c.Problem)
		}
	}
}

// Fields without which a definition means the same are left out.
func TestEssential(t *testing.T) {
	have := object{"id": "/web", "cmd": "sleep 1000", "cpus": 1.0, "mem": 64.0, "disk": 0.0, "instances": 2.0, "backoffFactor": 1.15, "role": "*",
		"upgradeStrategy": object{"minimumHealthCapacity": 1.0, "maximumOverCapacity": 1.0}, "version": "2026-12-21T11:09:31.877Z",
		"healthChecks": []any{object{"protocol": "MESOS_TCP", "portIndex": 0.0, "intervalSeconds": 5.0, "timeoutSeconds": 20.0, "ipProtocol": "IPv4"}}}
	got := essential(Platform{Handle: handle("1.10.26")}, have)
	if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, []string{"cmd", "healthChecks", "id", "instances", "mem"}) {
		t.Errorf("left are %v", names)
	}
	if names := slices.Sorted(maps.Keys(objects(got["healthChecks"])[0])); !slices.Equal(names, []string{"intervalSeconds", "protocol"}) {
		t.Errorf("left of the health check are %v", names)
	}
}

// An app of another configuration isn't adopted, but named.
func TestForeignAppsAreNamed(t *testing.T) {
	s := providers.NewSurvey(&providers.World{Name: "prod"}, nil)
	if !s.Adoptable("/a", nil) || !s.Adoptable("/b", "prod") || s.Adoptable("/c", "other") || s.Adoptable("/c", "other") {
		t.Error("the wrong apps are adopted")
	}
	if len(s.Foreign) != 1 || !slices.Equal(s.Foreign["other"], []string{"/c"}) {
		t.Errorf("named are %v", s.Foreign)
	}
}
