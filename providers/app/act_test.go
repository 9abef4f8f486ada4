package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/steps"
)

// storedVersion is an earlier version of an app, of which only the ports are known.
type storedVersion struct {
	App
	ports []string
}

func (v storedVersion) Shown() feed.App {
	return feed.App{Ports: providers.Map(v.ports, func(name string) feed.Port { return feed.Port{Name: name} })}
}

func TestRollbackClosesARoute(t *testing.T) {
	route := &Route{Host: providers.Attr[string]{V: "shop", Set: true}}
	r := Resource{ports: []declaredPort{{name: "http", declared: route}, {name: "admin", index: 1}}}
	r = r.Reached(steps.Command{})
	for _, c := range []struct {
		ports  []string
		closes bool
	}{
		{[]string{"http"}, false},
		{[]string{"admin", "http"}, false},
		{[]string{"web", "admin"}, false}, // the port was renamed
		{[]string{"admin"}, true},
		{nil, true},
	} {
		r.App = storedVersion{ports: c.ports}
		got := earlier{variant{r}}.closedRoutes()
		if len(got) > 0 != c.closes || c.closes && got[0].Needs != plan.AllowAccess {
			t.Errorf("with the ports %q: %+v", c.ports, got)
		}
	}
}
