package apps

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// annsHash is from: openssl passwd -5 -salt salt secret
const annsHash = "$5$salt$kpa26zwgX83BPSR8d7w93OIXbFt/d3UOTZaAu5vsTM6"

// proxied is a configuration as it would be on its hosts.
type proxied struct {
	*plan.Desired
	files map[string]string // by path
	apps  map[plan.Addr]app.Deployed
}

func proxiedBy(t *testing.T, text string) proxied {
	t.Helper()
	res, ds := loadApps(t, twoMarathons+text)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	p := proxied{res.Desired, map[string]string{}, map[plan.Addr]app.Deployed{}}
	for _, r := range p.Resources {
		if a, ok := app.DeployedBy(r.Spec); ok {
			p.apps[r.Addr] = a
		} else if r.Addr == "proxy.edge.routes" || r.Addr == "proxy.edge.names" {
			p.files[r.Spec.Claim().ID] = r.Spec.(plan.Digester).Digest()
		} else if r.Addr == "proxy.edge.settings" {
			p.files[r.Spec.Claim().ID] = string(r.Spec.(linux.File).Content)
		}
	}
	return p
}

// changesTo returns the changes of files and apps.
func (p proxied) changesTo(next proxied) (out []plan.Planned) {
	for _, r := range p.Resources {
		if a, stays := next.apps[r.Addr]; a.ID() != p.apps[r.Addr].ID() {
			removal := plan.Change{Action: plan.Delete, Transition: app.Transition{App: p.apps[r.Addr], Removed: true}}
			out = append(out, plan.Planned{Resource: r, Change: removal, Replaced: stays})
		}
	}
	for _, r := range next.Resources {
		c := plan.Planned{Resource: r, Change: plan.Change{Action: plan.Update}}
		old, existed := p.apps[r.Addr]
		switch id := r.Spec.Claim().ID; {
		case p.files[id] != next.files[id]:
			c.Change.Ops = []plan.Operation{steps.WriteFile{Path: id}}
		case reflect.DeepEqual(old, next.apps[r.Addr]):
			continue
		case old.ID() == id:
			c.Change.Transition = app.Transition{App: next.apps[r.Addr], Redefines: true,
				Before: app.Outline{Labels: old.Labels}, After: app.Outline{Labels: next.apps[r.Addr].Labels}}
		case existed:
			c.Predecessors = []plan.Orphan{{ID: old.ID()}}
			fallthrough
		default:
			c.Change.Action, c.Change.Transition = plan.Create, app.Transition{App: next.apps[r.Addr], Arrives: true}
		}
		out = append(out, c)
	}
	return out
}

// effectsBetween lists effects, with "!" after those that need consent. app.a has the service port 10001.
func effectsBetween(before, after proxied) string {
	var running []feed.App
	for addr, a := range before.apps {
		if addr == "app.a" {
			a.Ports = []feed.Port{{Name: "http", Service: 10001}}
		}
		running = append(running, a.App)
	}
	list, _ := json.Marshal(running)
	files := maps.Clone(before.files)
	files[table.StateDir+"/"+table.StateFile] = fmt.Sprintf(
		`{"platforms": {"marathon.next": {}, "marathon.main": {"apps": %s}}}`, list)
	return after.effectsOf(before.changesTo(after), files)
}

// effectsOf lists the effects of changes on a host on which another program has the port 8080. found has the contents
// of its files and the answers of Marathon, by path. The content of a file is also its digest.
func (p proxied) effectsOf(changes []plan.Planned, found map[string]string) string {
	q := &plan.Inquiry{Planned: changes, Known: map[string]plan.Facts{"m1": {}}, Missing: map[string][]plan.Query{}}
	for range 2 { // files say which apps the plan asks about
		for _, find := range p.Effects {
			find(q)
		}
		for _, query := range q.Missing["m1"] {
			switch x := query.(type) {
			case steps.File:
				text := found[x.Path]
				q.Known["m1"][x.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte(text), Digest: text}
			case steps.Output:
				q.Known["m1"][x.Key()] = steps.OutputFact{Stdout: []byte("0100007F:1F90\n")}
			case steps.Ask:
				if body, known := found[x.Path]; known {
					q.Known["m1"][x.Key()] = steps.HTTPFact{Status: 200, Body: []byte(body)}
				}
			}
		}
	}
	var names []string
	for _, find := range p.Effects {
		for _, effects := range find(q) {
			for _, e := range effects {
				names = append(names, e.Name()+strings.Repeat("!", min(1, len(e.Needs))))
			}
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

func TestRouteEffects(t *testing.T) {
	const (
		auth    = `HAPROXY_0_AUTH = "staff:ann:` + annsHash + `"`
		login   = "login {\nuser = \"ann\"\npassword_hash = \"" + annsHash + "\"\n}"
		host    = `host = "a"`
		route   = "route {\n" + host + "\n}"
		allowed = `HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL = "10.1.0.0/16"`
		office  = `HAPROXY_0_GROUP = "office"`
		chosen  = "opens a service port of /a"
	)
	labelled := func(more string) string {
		return appRouted("a", host, "labels = {\nHAPROXY_GROUP = \"external\"\nHAPROXY_0_VHOST = \"a\"\n"+more+"\n}")
	}
	bare := func(more string) string { return strings.Replace(labelled(more), route, "", 1) }
	api := appRouted("api", host+`; path = "/api"`, "")
	anyHost := appRouted("w", `host = "*.x"; }; route {; host = "*.x"; path = "/staff"; networks = ["::1"]; #own`, "")
	blog := strings.Replace(bare(`HAPROXY_0_PATH = "/blog"`), `VHOST = "a"`, `VHOST = "a.x"`, 1)
	edits := func(pairs ...string) []string { return pairs }
	move := edits("platform = marathon.main", "platform = marathon.next")
	for name, c := range map[string]struct {
		apps  string
		edits []string
		want  string
	}{
		"a new app":              {"#new", edits("#new", api), "opens http://a/api"},
		"a removed app":          {labelled(auth), edits(labelled(auth), ""), "closes http://a/, closes port 10001"},
		"another path":           {api, edits("/api", "/v2"), "closes http://a/api, opens http://a/v2"},
		"a label with a login":   {labelled(auth) + api, edits(auth, ""), "exposes http://a/!, exposes http://a/api!"},
		"the same without block": {bare(auth), edits(auth, ""), "exposes http://a/!"},
		"the app that guards another": {bare(auth) + api, edits(bare(auth), ""),
			"closes http://a/, closes port 10001, exposes http://a/api!"},
		"a login moves to the block": {labelled(auth), edits(auth, "", host, host+"\n"+login), ""},
		"it goes before its block comes": {bare(auth),
			edits(auth, "", `port "http" {`, "port \"http\" {\nroute {\n"+host+"\n"+login+"\n}"), "exposes http://a/!"},
		"a new host without the login": {appRouted("a", host+";"+login, ""), edits(login, "", host, `host = "b"`),
			"closes http://a/, exposes http://b/!, opens http://b/"},
		"wider networks": {labelled(allowed), edits("/16", "/8"), "opens http://a/, opens port 10001"},
		"all networks": {labelled(allowed), edits("10.1.0.0/16", "0.0.0.0/0"),
			"exposes http://a/!, exposes port 10001!"},
		"narrower networks":  {labelled(allowed), edits("/16", "/24"), "protects http://a/, protects port 10001"},
		"an app goes public": {labelled(office), edits(office, ""), "opens http://a/!, opens port 10001!"},
		"an app goes private": {labelled(`HAPROXY_0_GROUP = "external"`), edits(`HAPROXY_0_GROUP = "external"`, office),
			"closes http://a/, closes port 10001"},
		"a new label hides a route": {labelled("#x"), edits("#x", office), "closes http://a/!, closes port 10001"},
		"more groups": {labelled(office), edits(`["external"]`, `["*"]`),
			"opens http://a/!, opens port 10001!"},
		"fewer groups":        {labelled(""), edits(`["external"]`, `[]`), "closes http://a/!, closes port 10001!"},
		"an unknown label":    {bare("#x"), edits("#x", `HAPROXY_0_X = ""`), "closes http://a/!, closes port 10001!"},
		"a move":              {labelled(auth), move, "closes port 10001!, " + chosen},
		"a move with listen":  {labelled(""), append(edits(host, host+"\nlisten = 10001"), move...), chosen},
		"a move drops labels": {labelled(office), append(edits(office, ""), move...), chosen + ", opens http://a/!"},
		"a move of a port with a login": {strings.Replace(labelled(auth), host, host+"\nlisten = 10001", 1), move,
			chosen + "!"},
		"a name leaves a wildcard": {anyHost, edits("#own", "}\nroute {\nhost = \"a.x\""),
			"exposes http://a.x/staff!, opens http://a.x/"},
		"it goes to another app": {anyHost + "#new", edits("#new", appRouted("b", `host = "a.x"`, "")),
			"opens http://a.x/"},
		"it gets only one path": {anyHost + "#new", edits("#new", appRouted("b", `host = "a.x"; path = "/b"`, "")),
			"closes http://a.x/!, closes http://a.x/staff!, opens http://a.x/b"},
		"labels give a path back to a wildcard": {anyHost + blog, edits(blog, ""),
			"closes http://a.x/blog, closes port 10001"},
		"another listen": {appRouted("a", "listen = 5432", ""), edits("5432", "5433"),
			"closes port 5432, opens port 5433"},
		"labels keep the old listen": {strings.Replace(labelled(""), host, host+"\nlisten = 10001", 1),
			edits("10001", "10055"), "leaves behind port 10001, opens port 10055"},
		"a port of another program": {appRouted("a", "listen = 5432", ""), edits("5432", "8080"),
			"breaks port 8080 of the proxy!, closes port 5432, opens port 8080"},
		"a path closes": {bare(`HAPROXY_0_PATH = "/x"`+"\n#x") + appRouted("b", host, `labels = `+
			`{ HAPROXY_GROUP = "external", HAPROXY_0_VHOST = "a" }`), edits("#x", `HAPROXY_0_X = ""`),
			"closes http://a/x!, closes port 10001!, opens a service port of /b"},
		"a host falls to a wildcard": {appRouted("a", `host = "a.b";`+login+`; }; route {; host = "*.b"`, ""),
			edits(`"a.b"`, `"c"`), "closes http://a.b/, exposes http://a.b/!, opens http://c/, " +
				"opens the pages of http://c/ at http://*.b/"},
		"a balancer is trusted": {labelled(allowed), edits("groups =", "trusted_balancers = [\"10.0.0.1\"]\ngroups ="),
			"exposes the routes with allowed networks!"},
		"a port becomes TCP": {bare(`HAPROXY_0_HTTP_BACKEND_PROXYPASS_PATH = "/x"`), edits(`HAPROXY_0_VHOST = "a"`, ""),
			"closes http://a/, drops the mode HTTP of port 10001!"},
		"listen gets a login": {labelled(auth), edits(host, host+"\nlisten = 10001"), "closes port 10001!"},
	} {
		before := proxyOf("marathon.main, marathon.next", `groups = ["external"]`) + c.apps
		after := strings.NewReplacer(c.edits...).Replace(before)
		if got := effectsBetween(proxiedBy(t, before), proxiedBy(t, after)); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

// A copy leaves an app with a persistent volume on Marathon, without instances.
func TestStoppedAppOfACopyLosesItsServicePort(t *testing.T) {
	text := proxyOf("marathon.main", `groups = ["*"]`) + appWithPort("a", "", "")
	p := proxiedBy(t, text)
	found := maps.Clone(p.files)
	found[table.StateDir+"/"+table.StateFile] = `{"platforms": {"marathon.main": {"apps": ` +
		`[{"name": "/a", "wanted": 1, "ports": [{"service": 10001}]}]}}}`
	old := p.Resources[slices.IndexFunc(p.Resources, func(r *plan.Resource) bool { return r.Addr == "app.a" })]
	for want, removed := range map[string]bool{"closes port 10001!": true, "": false} {
		left := plan.Planned{Resource: old, Change: plan.Change{Action: plan.Forget}, Replaced: true}
		left.Change.Transition = app.Transition{App: p.apps["app.a"], Removed: removed}
		if got := p.effectsOf([]plan.Planned{left}, found); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestProtectionComesBeforeTheUpdate(t *testing.T) {
	edge := proxyOf("marathon.main", "")
	before := proxiedBy(t, edge+appRouted("a", `host = "a"`, ""))
	after := proxiedBy(t, edge+appRouted("a", `host = "a"; networks = ["10.0.0.0/8"]`, ""))
	for _, isNew := range []bool{true, false} {
		changes := before.changesTo(after)
		for i, c := range changes {
			if update, isApp := c.Change.Transition.(app.Transition); isApp {
				update.NewVersion = isNew
				changes[i].Change.Transition = update
			}
		}
		got := after.effectsOf(changes, before.files)
		if got != "protects http://a/" {
			t.Errorf("with a new version (%t), the effects are %s", isNew, got)
		}
	}
}

func TestLabelsChangeBehindAnUnreadProxy(t *testing.T) {
	text := proxyOf("marathon.main", `groups = ["*"]`) + appRouted("a", `host = "a"`, `labels = { HAPROXY_GROUP = "x" }`)
	before, after := proxiedBy(t, text), proxiedBy(t, strings.Replace(text, `"x"`, `"y"`, 1))
	if got := after.effectsOf(before.changesTo(after), before.files); !strings.Contains(got, "the addresses of /a!") {
		t.Errorf("the effects are %s", got)
	}
}

// The follower of an earlier release gave an address to the app that it saw first.
func TestUpgradeNamesAddressesThatChangeTheirOwner(t *testing.T) {
	const program = "/usr/local/lib/clusterform/follower"
	p := proxiedBy(t, proxyOf("marathon.main", `groups = ["external"]`))
	upgrade := []plan.Planned{{Resource: &plan.Resource{Addr: "proxy.edge.program", Lane: "m1"},
		Change: plan.Change{Action: plan.Update, Ops: []plan.Operation{steps.WriteFile{Path: program}}}}}
	labelled := func(name, host string, wanted int) feed.App {
		return feed.App{Name: name, Wanted: wanted, Ports: []feed.Port{{}},
			Labels: map[string]string{"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": host}}
	}
	apps, _ := json.Marshal([]feed.App{labelled("/blue", "pair", 0), labelled("/green", "pair", 1),
		labelled("/dev", "shop", 1), labelled("/shop", "shop", 1)})
	found := maps.Clone(p.files)
	found[program] = "c891f1fb459957eb68cf8d0432f76f18be259b71275ee49a13f642b6a12b1d4a"
	found[table.StateDir+"/"+table.StateFile] = fmt.Sprintf(`{"platforms": {"marathon.main": {"apps": %s}}}`, apps)
	for _, c := range []struct{ shop, want string }{
		{"", "closes http://pair/!, closes http://shop/!"},
		{"2010", "closes http://pair/!, closes http://shop/!"},
		{"2030", "closes http://pair/!"},
	} {
		for name, year := range map[string]string{"blue": "2000", "green": "2020", "dev": "2020", "shop": c.shop} {
			found["/v2/apps/"+name+"/versions"] = `{"versions": ["` + year + `-01-01T00:00:00.000Z"]}`
		}
		if got := p.effectsOf(upgrade, found); got != c.want {
			t.Errorf("the shop is from %q:\ngot  %s\nwant %s", c.shop, got, c.want)
		}
	}
}

// The table has the labels from a platform's own block, too. Traefik gets no router that would lack them.
func TestRouteHasItsLabels(t *testing.T) {
	p := proxiedBy(t, proxyOf("marathon.main", "")+appRouted("a", `host = "a"`,
		`marathon { json = jsonencode({ labels = { HAPROXY_0_AUTH = "staff:ann:`+annsHash+`" } }) }`))
	if text := p.files[table.ConfigDir+"/"+table.TableFile]; !strings.Contains(text, annsHash) {
		t.Errorf("the table is %s", text)
	}
	if labels := p.apps["app.a"].Labels; labels["traefik.enable"] != "" {
		t.Errorf("the labels are %v", labels)
	}
}
