package proxy

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestProxyChangesAllItsHosts(t *testing.T) {
	edge := &proxy{addr: "proxy.edge"}
	host := func(p *proxy, action plan.Action) *forecast {
		c := plan.Planned{Resource: &plan.Resource{Addr: "proxy.edge.routes"}, Change: plan.Change{Action: action}}
		f := &forecast{declared: routes{proxy: p}, files: map[string]plan.Planned{tablePath: c}}
		f.before.settings.DNS = &table.DNS{}
		return f
	}
	leaving, arriving, staying := host(nil, plan.Delete), host(edge, plan.Create), host(edge, plan.Update)
	for name, c := range map[string]struct {
		hosts map[string]*forecast
		want  int
	}{
		"all change":    {map[string]*forecast{"a": leaving, "b": arriving}, 1},
		"one stays":     {map[string]*forecast{"a": leaving, "b": arriving, "c": staying}, 0},
		"it is removed": {map[string]*forecast{"a": leaving}, 0},
	} {
		out := map[string][]plan.Effect{}
		if reportRelocations(c.hosts, out); len(out) != c.want {
			t.Errorf("%s: %+v", name, out)
		}
	}
}
