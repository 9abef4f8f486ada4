package app

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

func TestChangeOfAMountedFile(t *testing.T) {
	web := Resource{Volumes: []Volume{{Host: providers.Attr[string]{V: "/etc/web.conf", Set: true}}}}
	find := mountedPaths([]*plan.Resource{{Addr: "app.web", Spec: web}})
	for _, c := range []struct {
		action plan.Action
		op     plan.Operation
		want   string
	}{
		{plan.Update, steps.WriteFile{Path: "/etc/web.conf"},
			"keeps the old /etc/web.conf in the running tasks of app.web"},
		{plan.Delete, steps.Remove{Path: "/etc/web.conf"}, "breaks the mount of /etc/web.conf in app.web"},
		{plan.Create, steps.WriteFile{Path: "/etc/web.conf"}, ""},
		{plan.Update, steps.WriteFile{Path: "/etc/motd"}, ""},
	} {
		file := plan.Planned{Resource: &plan.Resource{Addr: "file.x", Lane: "w1"},
			Change: plan.Change{Action: c.action, Ops: []plan.Operation{c.op}}}
		effects := find(&plan.Inquiry{Planned: []plan.Planned{file}})[file.Key()]
		if got := strings.Join(providers.Map(effects, plan.Effect.Name), "; "); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
