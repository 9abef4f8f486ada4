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
		{table.Route{Listen: 7000, TCP: true, Backends: web}, "port 7000"},
		{table.Route{Listen: 7000, TCP: true, Backends: metrics}, ""},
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

func TestNewAddressReplacesAProtectedOne(t *testing.T) {
	web := []table.Backend{{Platform: "p", App: "web", Share: 100}}
	shop, www, login := []string{"shop"}, []string{"www"}, []string{"shop", "ada", "$6$x"}
	front := table.Route{Hosts: shop, Backends: web}
	admin := table.Route{Hosts: shop, Paths: []string{"/admin"}, Login: login, Backends: web}
	moved := table.Route{Hosts: www, Backends: web}
	movedAdmin := table.Route{Hosts: www, Paths: admin.Paths, Login: login, Backends: web}
	stripped := table.Route{Hosts: shop, Paths: []string{"/v1"}, Strip: "/v1", Backends: web}
	with := func(routes ...table.Route) served {
		return inputs{settings: table.Settings{Port: 80}, table: routes}.compile()
	}
	for name, c := range map[string]struct {
		before, after served
		want          string
	}{
		"another host":         {with(front, admin), with(moved), "http://www/admin"},
		"a prefix":             {with(front, admin), with(stripped), "http://shop/v1/admin"},
		"a port":               {with(admin), with(table.Route{Listen: 7000, TCP: true, Backends: web}), "port 7000"},
		"the login moves too":  {with(front, admin), with(moved, movedAdmin), ""},
		"they were open":       {with(admin, moved), with(stripped), ""},
		"no route stays":       {with(front, admin), with(), ""},
		"the address is named": {with(front, admin), with(front), ""},
	} {
		f := forecast{before: c.before, after: c.after}
		want := ""
		if c.want != "" {
			want = "exposes the pages of http://shop/admin at " + c.want + ": without the login"
		}
		effects := f.newDetours()
		if got := strings.Join(providers.Map(effects, plan.Effect.String), "; "); got != want {
			t.Errorf("%s: %q", name, got)
		} else if want != "" && effects[0].Needs != plan.AllowAccess {
			t.Errorf("%s needs no consent", name)
		}
	}
}
