package proxy

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestSettingsAndLabelsChangeInOneRun(t *testing.T) {
	in := func(group string, groups ...string) served {
		web := app.Deployed{Platform: "p", Name: "web", Wanted: 1, Ports: []feed.Port{{}},
			Labels: map[string]string{"HAPROXY_GROUP": group, "HAPROXY_0_VHOST": "www"}}
		return inputs{settings: table.Settings{Port: 80, Groups: groups},
			apps: map[string]app.Deployed{web.ID(): web}}.compile()
	}
	for want, states := range map[string][2]served{
		"closes http://www/":  {in("a", "a"), in("b", "a", "b")},
		"exposes http://www/": {in("b", "a"), in("c", "a", "b")},
		"":                    {in("a", "a", "b"), in("b", "a", "b", "c")},
	} {
		f := forecast{before: states[0], between: states[1], after: states[1],
			files: map[string]plan.Planned{settingsPath: {}}, apps: map[string]appChange{"p:web": {}}}
		if got := strings.Join(providers.Map(f.halfway(), plan.Effect.Name), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
