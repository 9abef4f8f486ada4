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
		if a, ok := app.DeployedBy(r.Spec, nil); ok {
			p.apps[r.Addr] = a
		} else if r.Addr == "proxy.edge.routes" {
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
			out = append(out, plan.Planned{Resource: r, Change: plan.Change{Action: plan.Delete}, Replaced: stays})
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
			c.Change.Deltas = []plan.Delta{{Field: "labels", Before: fmt.Sprint(old.Labels)}}
		case existed:
			c.Predecessors = []plan.Orphan{{Claim: plan.Claim{ID: old.ID()}}}
			fallthrough
		default:
			c.Change.Action = plan.Create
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
	q := &plan.Inquiry{Planned: before.changesTo(after), Known: map[string]plan.Facts{"m1": {}},
		Missing: map[string][]plan.Query{}}
	for _, find := range after.Effects {
		find(q)
	}
	for _, query := range q.Missing["m1"] {
		if f, ok := query.(steps.File); ok {
			q.Known["m1"][f.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte(files[f.Path])}
		}
	}
	var names []string
	for _, find := range after.Effects {
		for _, effects := range find(q) {
			for _, e := range effects {
				names = append(names, e.Name()+strings.ReplaceAll(e.Needs, plan.AllowAccess, "!"))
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
	)
	labelled := func(more string) string {
		return appRouted("a", host, "labels = {\nHAPROXY_GROUP = \"external\"\nHAPROXY_0_VHOST = \"a\"\n"+more+"\n}")
	}
	bare := func(more string) string { return strings.Replace(labelled(more), route, "", 1) }
	api := appRouted("api", host+`; path = "/api"`, "")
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
		"wider networks":      {labelled(allowed), edits("/16", "/8"), "exposes http://a/!, exposes port 10001!"},
		"narrower networks":   {labelled(allowed), edits("/16", "/24"), "closes http://a/, closes port 10001"},
		"an app goes public":  {labelled(office), edits(office, ""), "opens http://a/!, opens port 10001!"},
		"an app goes private": {labelled("#x"), edits("#x", office), "closes http://a/, closes port 10001"},
		"more groups": {labelled(office), edits(`["external"]`, `["*"]`),
			"opens http://a/!, opens port 10001!"},
		"fewer groups":        {labelled(""), edits(`["external"]`, `[]`), "closes http://a/!, closes port 10001!"},
		"an unknown label":    {bare("#x"), edits("#x", `HAPROXY_0_X = ""`), "closes http://a/!, closes port 10001!"},
		"a move":              {labelled(auth), move, "closes port 10001!"},
		"a move with listen":  {labelled(""), append(edits(host, host+"\nlisten = 10001"), move...), ""},
		"a move drops labels": {labelled(office), append(edits(office, ""), move...), "opens http://a/!"},
		"listen gets a login": {labelled(auth), edits(host, host+"\nlisten = 10001"), "closes port 10001!"},
	} {
		before := proxyOf("marathon.main, marathon.next", `groups = ["external"]`) + c.apps
		after := strings.NewReplacer(c.edits...).Replace(before)
		if got := effectsBetween(proxiedBy(t, before), proxiedBy(t, after)); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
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
