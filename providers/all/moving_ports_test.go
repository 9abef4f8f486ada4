package all_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/translate"
	"github.com/clusterform/clusterform/steps"
)

const twoMappings = `{"networks": [{"mode": "container/bridge"}], "container": {"docker": {"image": "a"},
	"portMappings": [{"containerPort": 80, "servicePort": 10001}, {"containerPort": 81, "name": "admin"}]}}`

func TestPortBlocksAddToThoseOfTheDefinition(t *testing.T) {
	const blocks = "port \"web\" { host = 8080 }\nport \"admin\" {\nroute { host = \"a.test\" }\n}"
	for _, platform := range []string{"marathon", "swarm", "kubernetes"} {
		rs := mustEvaluate(t, appOn(platform, twoMappings, blocks))
		got := ""
		for _, p := range app.Callees(rs)[0].Ports {
			got += fmt.Sprintln(p.Name, p.Container.V, p.Host.V, p.Service.V)
		}
		if want := "web 80 8080 10001\nadmin 81 0 0\n"; got != want {
			t.Errorf("on %s, the ports are\n%s", platform, got)
		}
		if routes := app.Routes(rs); len(routes) != 1 || routes[0].Backends[0].Index != 1 {
			t.Errorf("on %s, the routes are %v", platform, routes)
		}
	}
	written := strings.Replace(twoMappings, `"servicePort"`, `"name": "web", "hostPort": 8080, "servicePort"`, 1)
	meaning := func(def, more string) string {
		return translate.Meanings(mustEvaluate(t, appOn("marathon", def, more)))["app.a"]
	}
	if meaning(twoMappings, `port "web" { host = 8080 }`) != meaning(written, "") {
		t.Error("the block changes more of the definition than its name and its host port")
	}
}

func TestMistakesInPortBlocks(t *testing.T) {
	for _, c := range []struct{ def, blocks, want string }{
		{twoMappings, `port "admin" {}`, "in this order: port0, admin."},
		{twoMappings, "port \"web\" {}\nport \"other\" {}", "in this order: port0, admin."},
		{`{"cmd": "serve"}`, `port "web" { container = 80 }`, "no container of its own"},
	} {
		if _, ds := evaluate(t, appOn("marathon", c.def, c.blocks)); !strings.Contains(fmt.Sprint(ds), c.want) {
			t.Errorf("%s: %v", c.blocks, ds)
		}
	}
}

func TestBlockOfTheNextPlatformWaitsForTheMove(t *testing.T) {
	rs, ds := evaluate(t, appOn("marathon", twoMappings, `swarm { user = "33" }`))
	if ds.HasErrors() || !strings.Contains(fmt.Sprint(ds), "only applies after a move") {
		t.Fatal(ds)
	}
	if rewrites := translate.Rewrites(rs); len(rewrites) > 0 {
		t.Errorf("app rewrite would remove it: %v", rewrites)
	}
	r, _ := providers.First(rs, func(r *plan.Resource) bool { return r.Addr == "app.a" })
	in := plan.Input{Facts: plan.Facts{}}
	for _, query := range r.Spec.Queries() {
		in.Facts[query.Key()] = steps.HTTPFact{Status: 200, Body: []byte(`{"apps": []}`)}
	}
	if c := r.Spec.Diff(in); c.Action != plan.Create {
		t.Fatalf("a new app: %+v", c)
	}
	in.Predecessors = []plan.Orphan{{Kind: app.Apps, ID: "swarm.main:a"}}
	if c := r.Spec.Diff(in); !strings.Contains(fmt.Sprint(c.Refusal), "remove the swarm block") {
		t.Errorf("an app that returns from Swarm: %+v", c)
	}
}
