package swarm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

func TestRoutesThatOutliveTheirPorts(t *testing.T) {
	const (
		public = `{"Name": "public", "TargetPort": 81}`
		admin  = `{"Name": "admin", "TargetPort": 80}`
		both   = public + "," + admin
	)
	s := &Swarm{Name: "swarm.main", Proxies: []string{"p1", "p2"}}
	spec := func(ports string) (x ServiceSpec) {
		x.Name = "web"
		x.TaskTemplate.ContainerSpec.Labels = map[string]string{relay.PortsLabel: "[" + ports + "]"}
		return x
	}
	f := plan.Facts{
		proxyTable.Key(): steps.FileFact{Content: []byte(`[
			{"hosts": ["a"], "backends": [{"platform": "swarm.main", "app": "web", "port": "public"}]},
			{"hosts": ["b"], "backends": [{"platform": "swarm.main", "app": "web", "port": "admin", "index": 1}]},
			{"hosts": ["c"], "backends": [{"platform": "swarm.other", "app": "web", "port": "public"}]}]`)},
		s.local("/services").Key(): steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil,
			`[{"Spec": {"Name": "web", "TaskTemplate": {"ContainerSpec": {"Labels": {%q: %q}}}}}]`,
			relay.PortsLabel, "["+both+"]")},
	}
	found := func(finder plan.Guard) string {
		var names []string
		q := &plan.Inquiry{Known: map[string]plan.Facts{"p1": f, "p2": f}, Missing: map[string][]plan.Query{}}
		for _, e := range finder.Effects(q, "p1") {
			names = append(names, strings.TrimSuffix(e.Name()+": "+e.Needs, ": "))
		}
		return strings.Join(names, "; ")
	}
	restoring := func(backup []census.Workload) plan.Guard {
		m := member{Swarm: s}
		return restoration{m, backupOf(m, nil, backup)}
	}
	const exposed = "exposes container port 80 of web through the route a: access"
	for _, c := range []struct{ ports, want, onlyRestore string }{
		{both, "", ""},
		{admin + "," + public, "", ""},
		{`{"Name": "renamed", "TargetPort": 81},` + admin, "", ""},
		{`{"Name": "public", "TargetPort": 82},` + admin, "",
			"exposes container port 82 of web through the route a: access"},
		{`{"Name": "new", "TargetPort": 82},` + admin, "exposes container port 82 of web through the route a", ""},
		{`{"Name": "admin", "TargetPort": 81}`, "exposes container port 81 of web through the route a: access; " +
			"exposes container port 81 of web through the route b: access", ""},
		{admin, exposed, ""},
		{public, "", "closes the route b to web"},
		{`{"TargetPort": 80}`, exposed, "; closes the route b to web"},
	} {
		to := spec(c.ports)
		if got := found(s.DivertedRoutes(Update{From: spec(both), To: &to})); got != c.want {
			t.Errorf("update to %s: %q", c.ports, got)
		}
		backup := []census.Workload{{Name: "web", Targets: to.targets()}}
		if got := found(restoring(backup)); got != c.want+c.onlyRestore {
			t.Errorf("restore of %s: %q", c.ports, got)
		}
	}
	if got := found(restoring(nil)); got != "closes the route a to web; closes the route b to web" {
		t.Errorf("backup without the service: %q", got)
	}
	if got := found(restoring([]census.Workload{{Name: "web"}})); got != "" {
		t.Errorf("backup without targets: %q", got)
	}
}

func TestRouteMayMoveToTheNextPort(t *testing.T) {
	route := func(host, port string, login ...string) table.Route {
		return table.Route{Hosts: []string{host}, Login: login, Backends: []table.Backend{{App: "web", Port: port}}}
	}
	d, present := diversion{to: []census.Target{{Name: "next", Port: 80}}}, route("a", "first")
	for _, c := range []struct {
		declared table.Route
		want     bool
	}{
		{route("a", "next"), true}, {present, false}, {route("b", "next"), false}, {route("a", "next", "user"), false},
	} {
		if d.intended([]app.Routed{{Route: c.declared}}, present, present.Backends[0]) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestRoutesThatFollowANameToAnotherNumber(t *testing.T) {
	route := func(host, port string, login ...string) table.Route {
		return table.Route{Hosts: []string{host}, Login: login, Backends: []table.Backend{{App: "web", Port: port}}}
	}
	ports := func(public, admin int) []census.Target {
		return []census.Target{{Name: "public", Port: public}, {Name: "admin", Port: admin}}
	}
	open, locked, inner := route("a", "public"), route("a", "public", "user"), route("a", "public")
	inner.Allow = []string{"10.0.0.0/8"}
	now, replaced := ports(81, 80), []census.Target{{Name: "new", Port: 82}}
	for name, c := range map[string]struct {
		from, to         []census.Target
		declared         table.Route
		reverts, consent bool
	}{
		"new number":              {now, ports(82, 80), open, false, false},
		"new login":               {now, ports(81, 90), locked, false, false},
		"new number and host":     {now, ports(82, 80), route("b", "public"), false, false},
		"new number and login":    {now, ports(82, 80), locked, false, true},
		"new number and networks": {now, ports(82, 80), inner, false, true},
		"protected successor":     {now, replaced, route("b", "new", "user"), false, true},
		"open successor":          {now, replaced, route("b", "new"), false, false},
		"swapped names":           {now, ports(80, 81), route("a", "admin"), false, true},
		"swapped numbers":         {now, ports(80, 81), open, false, false},
		"reverted swap":           {now, ports(80, 81), open, true, true},
		"reverted order":          {ports(10000, 10001), ports(10001, 10000), open, true, false},
	} {
		d := diversion{swarm: &Swarm{}, service: "web", from: c.from, to: c.to, reverts: c.reverts}
		e, found := d.effect([]app.Routed{{Route: c.declared}}, open, open.Backends[0])
		if (found && e.Needs == plan.AllowAccess) != c.consent {
			t.Errorf("%s: %v, %+v", name, found, e)
		}
	}
}

func TestNewNameAndNumberOfAPortCloseItsRoute(t *testing.T) {
	route := func(port string) table.Route {
		return table.Route{Hosts: []string{"a"}, Backends: []table.Backend{{App: "web", Port: port}}}
	}
	for next, want := range map[census.Target]bool{
		{Name: "http", Port: 81}: true, {Name: "http", Port: 80}: false, {Name: "www", Port: 81}: false,
	} {
		d := diversion{swarm: new(Swarm), service: "web", from: []census.Target{{Name: "www", Port: 80}},
			to: []census.Target{next}}
		e, found := d.effect([]app.Routed{{Route: route(next.Name)}}, route("www"), route("www").Backends[0])
		if found != want || found && e.Kind != plan.Closes {
			t.Errorf("%+v: %v, %+v", next, found, e)
		}
	}
}
