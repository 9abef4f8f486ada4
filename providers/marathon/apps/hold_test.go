package apps

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

func TestConsentForAppsWithData(t *testing.T) {
	needs := func(effects []plan.Effect) string {
		return strings.Join(strings.Fields(strings.Join(
			providers.Map(effects, func(e plan.Effect) string { return e.Needs }), " ")), " ")
	}
	const (
		fixedPort = `, "requirePorts": true, "portDefinitions": [{"port": 31000}]`
		noOverlap = `, "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}`
	)
	for name, c := range map[string]struct {
		fields, hosts  string
		wanted         int
		update, scaled string // the consents for a new version, and for app scale
	}{
		"one task":        {hosts: "a1", wanted: 1},
		"a second task":   {hosts: "a1", wanted: 2, update: "kills", scaled: "data-loss"},
		"two hosts":       {hosts: "a1 a2", wanted: 2, update: "kills"},
		"a fixed port":    {fields: fixedPort, hosts: "a1 a2", wanted: 2},
		"no overlap":      {fields: noOverlap, hosts: "a1 a2", wanted: 2},
		"one of two goes": {hosts: "a1 a2", wanted: 1, update: "data-loss", scaled: "data-loss"},
	} {
		r, ds := declare(t, "1.10.26", fromJSON(`{"id": "/db", "cmd": "serve", `+hostVolume("/srv/db")+c.fields+`}`))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		a, hosts := r.Spec.(app.Resource).App.(App), strings.Fields(c.hosts)
		now := shown{def: pinned(normal(a.def, a.Version), hosts)}
		now.Instances = len(hosts)
		now.Tasks = providers.Map(hosts, func(host string) task { return task{Host: host, State: "TASK_RUNNING"} })
		_, effects := a.hold(plan.Facts{}, now, app.State{Wanted: c.wanted, Running: len(hosts)})
		update, scaled := needs(effects), needs(a.scaledOnPins(now, c.wanted))
		if update != c.update || scaled != c.scaled {
			t.Errorf("%s: an update needs %q, and app scale %q", name, update, scaled)
		}
	}
}
