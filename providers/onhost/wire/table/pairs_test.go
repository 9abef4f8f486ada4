package table

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

func shop(name string, ready int, labels map[string]string) feed.App {
	a := feed.App{Name: name, Wanted: 4, Ports: []feed.Port{{}},
		Endpoints: slices.Repeat([]feed.Endpoint{{Ready: true}}, ready),
		Labels:    map[string]string{groupLabel: "external", "HAPROXY_0_VHOST": "shop"}}
	maps.Copy(a.Labels, labels)
	return a
}

func compileTwo(s Settings, a, b feed.App) ([]Route, []Problem) {
	s.Groups = []string{"external"}
	apps := map[string]feed.App{a.Name: a, b.Name: b}
	c := Compiler{Settings: s, App: func(of Backend) feed.App { return apps[of.App] }}
	c.Labelled("m", a)
	c.Labelled("m", b)
	routes := c.Routes()
	return routes, c.Problems
}

func TestBlueAndGreen(t *testing.T) {
	for _, c := range []struct {
		ready  int
		labels map[string]string
		shares []float64
		named  bool
	}{
		{ready: 0, shares: []float64{100, 0}},
		{ready: 1, shares: []float64{75, 25}},
		{ready: 4, shares: []float64{0, 100}},
		{ready: 4, labels: map[string]string{startedLabel: "2019"}, shares: []float64{100, 0}},
		{ready: 1, labels: map[string]string{partialLabel: "1", targetLabel: "5"}, shares: []float64{80, 20}},
		{ready: 1, labels: map[string]string{PairLabel: "other"}, shares: []float64{100}},
		{ready: 1, labels: map[string]string{"HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL": "::1"}, shares: []float64{100},
			named: true},
	} {
		blue := shop("blue", 4, map[string]string{PairLabel: "shop", startedLabel: "2020"})
		green := shop("green", c.ready, map[string]string{PairLabel: "/shop", startedLabel: "2021"})
		maps.Copy(green.Labels, c.labels)
		routes, problems := compileTwo(Settings{}, blue, green)
		var got []float64
		for _, b := range routes[0].Backends {
			got = append(got, b.Share)
		}
		named := slices.ContainsFunc(problems, func(p Problem) bool { return strings.Contains(p.Text, PairLabel) })
		if !slices.Equal(got, c.shares) || named != c.named {
			t.Errorf("%+v: the shares are %v; named: %v", c, got, named)
		}
	}
}

func TestOptionsOfAListenerCoverItsHost(t *testing.T) {
	admin := shop("admin", 1, map[string]string{"HAPROXY_0_PATH": "/admin", "HAPROXY_0_BIND_OPTIONS": "verify required"})
	api := shop("api", 1, map[string]string{"HAPROXY_0_PATH": "/api"})
	for _, byHost := range []bool{false, true} {
		routes, _ := compileTwo(Settings{HTTPSByHost: byHost}, api, admin)
		closed := slices.ContainsFunc(routes[0].Guards,
			func(g Guard) bool { return g.Closed && g.Covers("shop", "/api") })
		if closed != byHost {
			t.Errorf("by host: %v: %+v", byHost, routes[0])
		}
	}
}
