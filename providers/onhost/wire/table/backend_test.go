package table

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

func TestRouteNeverLeadsToAnotherDeclaredPort(t *testing.T) {
	for _, c := range []struct {
		declared, running string // the route has the first declared port
		want              int
	}{
		{"web,admin", "admin,web", 1},
		{"My_Web,admin", "admin,my-web", 1},
		{"web,admin", "renamed,admin", 0},
		{"web,admin", ",", 0},
		{"port0,port1", "", 0},
		{"web", "renamed", 0},
		{"web,admin", "admin", -1},
		{"web,My_Admin", "my-admin", -1},
		{"web,admin", "", -1},
	} {
		var a feed.App
		for name := range strings.SplitSeq(c.running, ",") {
			a.Ports = append(a.Ports, feed.Port{Name: name})
		}
		names := strings.Split(c.declared, ",")
		if got := (Backend{Port: names[0]}).Among(names).PortIn(a); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestStoppedAppOfACopyAsksForNoLogin(t *testing.T) {
	for _, c := range []struct {
		formerly       string
		wanted, guards int
	}{{"/db", 0, 0}, {"/db", 1, 1}, {"/other", 0, 1}, {"", 0, 1}} {
		old := shop("/db", 0, map[string]string{"HAPROXY_0_AUTH": "staff:ann:$6$old"})
		old.Wanted = c.wanted
		compiler := Compiler{Groups: []string{"external"},
			App: func(Backend) feed.App { return feed.App{} }}
		compiler.Declare(Route{Hosts: []string{"shop"}, Login: []string{"staff", "ann", "$6$new"},
			Backends: []Backend{{Platform: "s", App: "db", Share: 100, Formerly: c.formerly}}})
		compiler.Labelled("m", old)
		if got := compiler.Routes()[0].Guards; len(got) != c.guards {
			t.Errorf("%+v: the route has the guards %v", c, got)
		}
	}
}
