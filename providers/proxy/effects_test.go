package proxy

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestSettingsCloseAddresses(t *testing.T) {
	shop := app.Deployed{Platform: "marathon.main", Name: "/shop", Wanted: 1,
		Ports: []feed.Port{{Service: 10001}},
		Labels: map[string]string{"HAPROXY_GROUP": "g", "HAPROXY_0_VHOST": "shop",
			"HAPROXY_0_SSL_CERT": "/shop.pem", "HAPROXY_0_REDIRECT_TO_HTTPS": "true"}}
	block := table.Table{{Hosts: []string{"shop"}, Listen: 10001,
		Backends: []table.Backend{{Platform: shop.Platform, App: shop.Name, Share: 100}}}}
	type settings = table.Settings
	secure := settings{HTTPSPort: 443}
	for _, c := range []struct {
		before, after settings
		table         table.Table
		want          string
	}{
		{secure, settings{}, nil, "closes port 443, closes http://shop/ access, closes port 10001 access"},
		{secure, settings{Trusted: []string{"10.0.0.1"}}, nil, "closes port 443, closes port 10001 access"},
		{secure, settings{}, block,
			"closes port 443, closes http://shop/ access, breaks port 10001 of the proxy in-use, closes port 10001"},
		{settings{}, settings{Timeout: 5}, block, ""},
		{settings{Address: "0.0.0.0"}, settings{Address: "127.0.0.1"}, nil, "closes port 80"},
		{settings{Address: "::"}, settings{Address: "0.0.0.0"}, nil, "closes port 80"},
		{settings{Address: "127.0.0.1"}, settings{Address: "10.0.0.1"}, nil, "exposes port 80 access, closes port 80"},
	} {
		with := func(s settings) served {
			s.Port, s.Groups = 80, []string{"g"}
			return inputs{settings: s, table: c.table, apps: map[string]app.Deployed{shop.ID(): shop}}.compile()
		}
		change := plan.Planned{Resource: &plan.Resource{Addr: "proxy.edge.settings"}}
		f := forecast{q: &plan.Inquiry{}, files: map[string]plan.Planned{settingsPath: change},
			before: with(c.before), between: with(c.after), after: with(c.after)}
		effects := map[string][]plan.Effect{}
		f.report(effects)
		var names []string
		for _, e := range effects[change.Key()] {
			names = append(names, strings.TrimSpace(e.Name()+" "+e.Needs))
		}
		if got := strings.Join(names, ", "); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

func TestAddressOfAnotherPortOpensWithConsent(t *testing.T) {
	shop := app.Deployed{Platform: "marathon.main", Name: "/shop", Ports: make([]feed.Port, 2),
		Labels: map[string]string{"HAPROXY_GROUP": "g", "HAPROXY_0_GROUP": "internal", "HAPROXY_0_VHOST": "admin"}}
	for host, want := range map[string]string{"admin": plan.AllowAccess, "other": ""} {
		in := inputs{settings: table.Settings{Port: 80, Groups: []string{"g"}},
			apps: map[string]app.Deployed{shop.ID(): shop}}
		f := forecast{q: &plan.Inquiry{}, before: in.compile()}
		in.table = table.Table{{Hosts: []string{host},
			Backends: []table.Backend{{Platform: shop.Platform, App: shop.Name, Index: 1, Share: 100}}}}
		f.after = in.compile()
		if e := f.opening(host+"/", f.after.at(host+"/")); e.Needs != want {
			t.Errorf("%s needs %q, want %q", host, e.Needs, want)
		}
	}
}

func TestNamesOfUndeclaredAppsCloseWithConsent(t *testing.T) {
	apps := map[string]app.Deployed{}
	for name, tasks := range map[string]int{"/ldap": 1, "/stopped": 0} {
		a := app.Deployed{Platform: "marathon.main", Name: name, Wanted: tasks}
		apps[a.ID()] = a
	}
	with := func(domain string, apps map[string]app.Deployed) served {
		dns := &table.DNS{Framework: "marathon", Domain: domain}
		return inputs{settings: table.Settings{Port: 80, DNS: dns}, apps: apps}.compile()
	}
	const closes = "closes ldap.marathon.mesos access"
	for name, c := range map[string]struct {
		after served
		want  string
	}{
		"unchanged":          {with("mesos", apps), ""},
		"no longer followed": {with("mesos", nil), closes},
		"another domain":     {with("lan", apps), closes},
	} {
		f := forecast{q: &plan.Inquiry{}, before: with("mesos", apps), after: c.after}
		var got string
		for _, e := range f.closingNames(nil, nil) {
			got += e.Name() + " " + e.Needs
		}
		if got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
