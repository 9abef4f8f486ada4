package apps

import (
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

func TestRealAnswersHaveOnlyKnownFields(t *testing.T) {
	for _, a := range accepted(t) {
		if unknown := unknownFields(a.Answered); len(unknown) > 0 {
			t.Errorf("%s has %q", a.Sent["id"], unknown)
		}
	}
}

func TestDeploymentNamesFoundFields(t *testing.T) {
	p := Platform{Handle: handle("1.10.26")}
	have := normal(object{"id": "/web", "cmd": "serve", "instances": 1.0}, p.Version)
	r, ds := declare(t, "1.10.26", blockOf(p, have, "marathon.main", map[string]bool{}).Body)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	have["cmd"] = "serve -old"
	have["user"] = "shop"
	have["storeUrls"] = []any{}
	place(have, "upgradeStrategy.pause", 5.0)
	in := plan.Input{Facts: listed(running(have))}
	audit := r.Audit(in, r.Spec.Diff(in))
	var lacking []string
	for _, s := range audit.Settings {
		if s.Coverage == plan.Undeclared {
			lacking = append(lacking, s.Text)
		}
	}
	if !audit.Replaced || !slices.Equal(lacking, []string{"upgradeStrategy.pause", "user"}) {
		t.Errorf("%+v", audit)
	}
}

func TestOmittedAppsAreNamed(t *testing.T) {
	const list = `{"apps": [{"id": "/a"}, {"id": "/b", "instances": "many"}]}`
	for _, c := range []struct {
		version, body, want string
		status, declared    int
	}{
		{"0.15.7", list, "the apps /a, /b: app blocks need Marathon 1.1", 200, 0},
		{"1.10.26", list, "the apps /b: their definitions are unreadable", 200, 1},
		{"1.10.26", "", "all apps of marathon.main: Marathon requires other credentials", 401, 0},
		{"1.10.26", "<html>", "all apps of marathon.main: its answer is unreadable", 200, 0},
	} {
		s := providers.NewSurvey(&providers.World{}, nil)
		of := &providers.Found{Type: "marathon", Labels: []string{"main"}}
		h := handle(c.version)
		defs := declarable(s, of, h, plan.Facts{allOf(h).Key(): steps.HTTPFact{Status: c.status, Body: []byte(c.body)}})
		if len(defs) != c.declared || !strings.HasPrefix(strings.Join(s.Omitted, "\n"), c.want) {
			t.Errorf("%d are declared, and named are %q; want %s", len(defs), s.Omitted, c.want)
		}
	}
}
