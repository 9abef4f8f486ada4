package observer

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestUnnamed(t *testing.T) {
	type record func(Snapshot)
	thing := func(name string) Thing { return Thing{Name: name, Host: "a1", Resource: "app.shop"} }
	nothing := func(Snapshot) {}
	answers := func(name string, a Access) record { return func(s Snapshot) { s.Address(thing(name), a) } }
	java := func(words ...string) record { return func(s Snapshot) { s.Settings(thing("java"), words) } }
	shop := func(team string) record {
		return func(s Snapshot) { s.Object(thing("/shop"), map[string]string{"team": team}) }
	}
	effect := func(kind, object string) string {
		return fmt.Sprintf(`"effects":[{"kind":%q,"object":%q}]`, kind, object)
	}
	delta := func(field, before, after string) string {
		return fmt.Sprintf(`"deltas":[{"field":%q,"before":%q,"after":%q}]`, field, before, after)
	}
	const url, deletes = "http://shop.test", `"action":"delete"`
	for name, c := range map[string]struct {
		before, after record
		enough        string
		tooLittle     []string
	}{
		"a login goes": {answers(url, Protected), answers(url, Open), effect("exposes", url+"/"),
			[]string{effect("opens", url), effect("exposes", url+"/api"), effect("exposes", url+":81")}},
		"an address opens": {nothing, answers(url, Open), effect("opens", url), []string{`"action":"create"`}},
		"a port closes": {answers("port 1000", Open), nothing, effect("closes", "port 1000"),
			[]string{effect("closes", "port 10001"), deletes, `"notes":["closes port 1000"]`}},
		"an option goes": {java("-Xss1m"), java(), delta("content", `OPTS="-Xss1m -ea"`, `OPTS="-ea"`),
			[]string{delta("content", "-Xss1m", "-Xss1m -ea"), delta("content", "", "-Xss1m"),
				`"deltas":[{"field":"content","sensitive":true}]`}},
		"an option is dropped": {java("-ea"), java(), effect("drops", "-ea"), []string{effect("restarts", "java")}},
		"a flag changes": {java("--port=1"), java("--port=2"), delta("running.port", "1", "2"),
			[]string{delta("running.port", "1", "3"), delta("http_port", "1", "2")}},
		"data goes": {func(s Snapshot) { s.Data(thing("/srv/db/rows"), nil) }, nothing, effect("sets aside", "/srv/db"),
			[]string{deletes, deletes + `,"path":"/srv/db"`, effect("deletes", "/srv/db2")}},
		"a declared app goes": {shop("a"), nothing, deletes, []string{deletes + `,"resource":{"addr":"app.shop2"}`}},
		"a bystander goes": {func(s Snapshot) { s.Object(Thing{Name: "/db"}, nil) }, nothing,
			effect("stops", "the app /db"), []string{deletes, effect("stops", "the app /shop/db")}},
		"a field changes": {shop("a"), shop("b"), delta("labels.team", "a", "b"),
			[]string{delta("cpus", "1", "2"), delta("labels.team", "a", "b") + `,"resource":{"host":"a2"}`}},
	} {
		before, after := Snapshot{}, Snapshot{}
		c.before(before)
		c.after(after)
		unnamed := func(members string) []Difference {
			const line = `{"type":"planned_change","change":{"resource":{"addr":"app.shop","host":"a1"},%s}}`
			p := ReadPlan(fmt.Sprintf(line, members))
			if len(p) != 1 {
				t.Fatalf("%s: invalid JSON: %s", name, members)
			}
			return p.Unnamed(before, after)
		}
		if left := unnamed(c.enough); len(left) > 0 {
			t.Errorf("%s: %s doesn't name %v", name, c.enough, left)
		}
		for _, members := range append(c.tooLittle, `"action":"update"`) {
			if len(unnamed(members)) == 0 {
				t.Errorf("%s: %s is accepted", name, members)
			}
		}
	}
}

func TestProbe(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		if r.URL.Path != "/open" && r.URL.Path != "/"+password {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	for path, want := range map[string]Access{"/open": Open, "/right": Protected, "/other": Closed} {
		request, _ := http.NewRequest("GET", server.URL+path, nil)
		if got := Probe(server.Client(), request, "ann", "right"); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
}
