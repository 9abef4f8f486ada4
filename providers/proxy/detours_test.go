package proxy

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestDetoursAroundALogin(t *testing.T) {
	web := []table.Backend{{Platform: "p", App: "web", Share: 100}}
	metrics := []table.Backend{{Platform: "p", App: "web", Index: 1, Share: 100}}
	twin := []table.Backend{{Platform: "p", App: "web", Index: 2, Share: 100}}
	numbers := map[string]map[int]int{app.ClaimID(web[0]): {0: 8000, 1: 9100, 2: 8000}}
	shop, login := []string{"shop"}, []string{"shop", "ada", "$6$x"}
	admin := table.Route{Hosts: shop, Paths: []string{"/admin"}, Login: login, Backends: web}
	with := func(routes ...table.Route) served {
		return inputs{settings: table.Settings{Port: 80}, table: routes, numbers: numbers}.compile()
	}
	for _, c := range []struct {
		route table.Route
		want  string
	}{
		{table.Route{Hosts: shop, Backends: web}, ""},
		{table.Route{Hosts: shop, Paths: []string{"/v1"}, Backends: web}, ""},
		{table.Route{Hosts: shop, Paths: []string{"/v1"}, Strip: "/v1", Backends: web}, "http://shop/v1/admin"},
		{table.Route{Hosts: shop, Paths: []string{"/v1"}, Strip: "/v1", Backends: metrics}, ""},
		{table.Route{Hosts: shop, Paths: []string{"/v1"}, Strip: "/v1", Backends: web, Login: login}, ""},
		{table.Route{Hosts: shop, Paths: []string{"/v1/shop"}, Strip: "/v1", Backends: web}, ""},
		{table.Route{Hosts: []string{"www"}, Backends: web}, "http://www/admin"},
		{table.Route{Hosts: []string{"www"}, Backends: twin}, "http://www/admin"},
		{table.Route{Hosts: []string{"shop", "www"}, Backends: web}, "http://www/admin"},
		{table.Route{Hosts: []string{"www"}, Paths: []string{"/admin/logs"}, Backends: web}, "http://www/admin/logs"},
	} {
		f := forecast{before: with(admin), after: with(admin, c.route)}
		want := ""
		if c.want != "" {
			want = "opens the pages of http://shop/admin at " + c.want + ": without the login"
		}
		if got := strings.Join(providers.Map(f.newDetours(), plan.Effect.String), "; "); got != want {
			t.Errorf("%+v: %q", c.route, got)
		}
		if f.before = f.after; f.newDetours() != nil {
			t.Errorf("%+v is named again", c.route)
		}
	}
}
