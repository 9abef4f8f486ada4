package proxy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

var (
	toShop    = []table.Backend{{Platform: "p", App: "/shop", Share: 100}}
	shopLogin = []string{"shop", "ada", "$6$x"}
)

// labelled returns an app in the group g with one port. Its further labels are words such as VHOST=shop.
func labelled(name string, servicePort int, labels string) app.Deployed {
	a := feed.App{Name: name, Wanted: 1, Ports: []feed.Port{{Service: servicePort}},
		Labels: map[string]string{"HAPROXY_GROUP": "g"}}
	for word := range strings.FieldsSeq(labels) {
		label, value, _ := strings.Cut(word, "=")
		a.Labels["HAPROXY_0_"+label] = value
	}
	return app.Deployed{Platform: "p", App: a}
}

// edge returns a proxy for the group g.
func edge(routes table.Table, apps ...app.Deployed) inputs {
	in := inputs{settings: table.Settings{Port: 80, Groups: []string{"g"}}, table: routes,
		apps: map[string]app.Deployed{}}
	for _, a := range apps {
		in.apps[a.ID()] = a
	}
	return in
}

func (in inputs) with(edit func(*table.Settings)) inputs {
	edit(&in.settings)
	return in
}

func trusting(s *table.Settings) { s.Trusted = []string{"10.0.0.1"} }

func answering(networks ...string) func(*table.Settings) {
	return func(s *table.Settings) { s.DNS = &table.DNS{Framework: "m", Domain: "mesos", Networks: networks} }
}

// changing returns the forecast of a plan that writes the table of the proxy on p1.
func changing(before, after inputs) *forecast {
	write := plan.Planned{Resource: &plan.Resource{Addr: "proxy.edge.routes"}}
	between := after
	between.table = before.table
	return &forecast{lane: "p1", files: map[string]plan.Planned{tablePath: write}, apps: map[string]appChange{},
		q:        &plan.Inquiry{Known: map[string]plan.Facts{"p1": {}}, Missing: map[string][]plan.Query{}},
		declared: routes{proxy: &proxy{platforms: []string{"p"}}}, known: []string{"p"},
		before: before.compile(), between: between.compile(), after: after.compile()}
}

// change adds one of the app /shop to the plan.
func (f *forecast) change(action plan.Action, edit func(*appChange)) {
	c := appChange{Resource: &plan.Resource{Addr: "app.shop"}}
	c.Change.Action, c.App, c.Removed = action, labelled("/shop", 0, ""), action == plan.Delete
	edit(&c)
	f.apps[c.App.ID()] = c
}

// declareNames makes the plan write a table of names.
func (f *forecast) declareNames(list ...table.Name) {
	f.files[namesPath] = plan.Planned{Resource: &plan.Resource{Addr: "proxy.edge.names"},
		Change: plan.Change{Ops: []plan.Operation{steps.WriteFile{}}}}
	f.declared.directory = &directory{names: byName(list), others: map[address]app.Listing{}}
}

func (f *forecast) haveNames(list ...table.Name) {
	file := steps.File{Path: namesPath, Content: mostBytes}
	f.q.Known["p1"][file.Key()] = steps.FileFact{Kind: steps.Regular, Content: jsonOf(list)}
}

// summary returns the names of all effects, each with its consent.
func (f *forecast) summary() string {
	effects := map[string][]plan.Effect{}
	f.report(effects)
	var names []string
	for _, key := range slices.Sorted(maps.Keys(effects)) {
		for _, e := range effects[key] {
			names = append(names, strings.TrimSpace(e.Name()+" "+e.Needs))
		}
	}
	return strings.Join(names, "; ")
}

func TestSituationsAndTheirConsent(t *testing.T) {
	shop, network := []string{"shop"}, []string{"10.0.0.0/8"}
	open := table.Table{{Hosts: shop, Backends: toShop}}
	guarded := table.Table{{Hosts: shop, Backends: toShop, Login: shopLogin}}
	limited := table.Table{{Hosts: shop, Backends: toShop, Allow: network}}
	port := func(r table.Route) table.Table {
		r.Listen, r.Backends = 7000, toShop
		return table.Table{r}
	}
	wildcard := table.Route{Hosts: []string{"*.lan"}, Paths: []string{"/api"}, Backends: toShop}
	byLabels, rival := labelled("/shop", 0, "VHOST=shop"), labelled("/rival", 0, "VHOST=shop")
	seniors := func(names ...string) inputs {
		in := edge(nil, byLabels, rival)
		for _, name := range names {
			in.seniors = append(in.seniors, table.Backend{Platform: "p", App: name}.String())
		}
		return in
	}
	named := edge(nil).with(answering(network...))
	namedShop := edge(nil, app.Deployed{Platform: "p", Name: "/shop", Wanted: 1}).with(answering())
	db := table.Name{Name: "db.m.mesos", Addresses: []string{"10.0.0.1"}}
	replaced := func(f *forecast) { f.change(plan.Delete, func(c *appChange) { c.Replaced = true }) }
	for name, c := range map[string]struct {
		before, after inputs
		prepare       func(*forecast)
		want          string
	}{
		"a new proxy": {after: edge(open), want: "opens port 80; opens http://shop/"},
		"a new login": {before: edge(open), after: edge(guarded), want: "protects http://shop/"},
		"a late login and a new version": {edge(open), edge(guarded), func(f *forecast) {
			f.change(plan.Update, func(c *appChange) { c.NewVersion = true })
		}, "protects http://shop/; opens the new version of /shop at http://shop/ access"},
		"a login on a service port": {before: edge(port(table.Route{Hosts: shop, Login: shopLogin, OpenPort: true})),
			after: edge(port(table.Route{Hosts: shop, Login: shopLogin})), want: "closes port 7000 access"},
		"another balancer": {before: edge(limited), after: edge(limited).with(trusting),
			want: "exposes the routes with allowed networks access"},
		"the mode tcp": {before: edge(port(table.Route{})), after: edge(port(table.Route{TCP: true})),
			want: "drops the mode HTTP of port 7000"},
		"the mode tcp with a prefix": {before: edge(port(table.Route{Strip: "/v1"})),
			after: edge(port(table.Route{TCP: true})), want: "drops the mode HTTP of port 7000 drops"},
		"the mode tcp behind a balancer": {before: edge(port(table.Route{Allow: network})).with(trusting),
			after: edge(port(table.Route{Allow: network, TCP: true})).with(trusting),
			want:  "drops the mode HTTP of port 7000 access"},
		"a move without its host name": {edge(nil, byLabels), edge(nil), replaced, "closes http://shop/ access"},
		"labels keep an address": {before: edge(open, byLabels), after: edge(nil, byLabels),
			want: "leaves behind http://shop/"},
		"another owner": {before: seniors("/shop", "/rival"), after: seniors("/rival", "/shop"),
			want: "closes http://shop/ access"},
		"a name leaves its wildcard": {before: edge(table.Table{wildcard}),
			after: edge(table.Table{wildcard, {Hosts: []string{"a.lan"}, Paths: []string{"/v2"}, Backends: toShop}}),
			want:  "closes http://a.lan/api access; opens http://a.lan/v2"},
		"an occupied port": {edge(nil), edge(port(table.Route{TCP: true})), func(f *forecast) {
			f.q.Known["p1"][listening.Key()] = steps.OutputFact{Stdout: []byte("0:1B58")} // 7000
		}, "breaks port 7000 of the proxy in-use; opens port 7000"},
		"a port that an app frees": {edge(nil), edge(port(table.Route{TCP: true})), func(f *forecast) {
			f.q.Known["p1"][listening.Key()] = steps.OutputFact{Stdout: []byte("0:1B58")}
			frees := app.Transition{Before: app.Outline{Published: []int{7000}}}
			f.q.Planned = []plan.Planned{{Change: plan.Change{Transition: frees}}}
		}, "opens port 7000"},
		"a service port without a number": {edge(guarded), edge(guarded, labelled("/shop", 0, "")), func(f *forecast) {
			f.declared.numbering = []string{"p"}
			f.change(plan.Update, func(*appChange) {})
		}, "opens a service port of /shop access"},
		"a new name server": {before: edge(nil), after: named, want: "opens port 53"},
		"no name server":    {before: named, after: edge(nil), want: "closes port 53 access"},
		"more clients":      {before: named, after: named.with(answering("0.0.0.0/1")), want: "opens port 53"},
		"all clients":       {before: named, after: named.with(answering("0.0.0.0/0")), want: "exposes port 53 access"},
		"a new name":        {named, named, func(f *forecast) { f.declareNames(db) }, "opens db.m.mesos"},
		"a removed name": {named, named, func(f *forecast) {
			f.haveNames(db)
			f.declareNames()
		}, "closes db.m.mesos"},
		"the name of another app": {namedShop, namedShop, func(f *forecast) {
			f.declareNames(table.Name{Name: "shop.m.mesos", Backends: []table.Backend{{Platform: "q", App: "shop"}}})
		}, "opens shop.m.mesos access"},
		"a VIP gets a host port": {named, named, func(f *forecast) {
			f.haveNames(db)
			f.declareNames(table.Name{Name: db.Name, Backends: toShop})
			f.declared.directory.others[address{name: db.Name}] = app.Listing{}
		}, "closes db.m.mesos"},
		"a VIP bypasses a login": {edge(nil), edge(port(table.Route{TCP: true, VIP: true})), func(f *forecast) {
			f.declared.directory = &directory{bypassed: map[string][]string{":7000": {"a login"}}}
		}, "exposes port 7000 access; opens port 7000"},
	} {
		f := changing(c.before, c.after)
		if c.prepare != nil {
			c.prepare(f)
		}
		if got := f.summary(); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

// Planning again helps if the host was asked, and not if the plan leaves it out.
func TestLabelsChangeWithoutTheirProxy(t *testing.T) {
	for _, hosts := range [][]string{nil, {"p1"}} {
		f := changing(edge(nil), edge(nil))
		f.known, f.q.Hosts = nil, hosts
		f.change(plan.Update, func(c *appChange) {
			c.Redefines, c.Before.Labels = true, map[string]string{"HAPROXY_GROUP": "g"}
		})
		got := f.unreadLabels(f.apps["p:/shop"])
		if len(got) != 1 || got[0].Needs != plan.AllowAccess || (got[0].Unread != "") != (hosts != nil) {
			t.Errorf("with the hosts %q: %+v", hosts, got)
		}
	}
}
