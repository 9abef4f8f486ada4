package all_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app/translate"
	"github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/steps"
)

func TestHolderOfOldDataDoesntUseMarathon(t *testing.T) {
	const volume = "volume \"/data\" {\nsize = \"1GB\"\nnode = \"m1\"\n}"
	for _, c := range []struct {
		block, listed string
		users         int
	}{
		{volume, `"id": "/shop/db", "instances": 0`, 0},
		{volume, `"id": "/shop/db", "instances": 1`, 1},
		{volume, `"id": "/shop/db"`, 1}, // a pod
		{volume, `"id": "/other/db", "instances": 0`, 1},
		{"", `"id": "/shop/db", "instances": 0`, 1},
	} {
		q := &plan.Inquiry{Name: "shop", Hosts: []string{"m1"}, Missing: map[string][]plan.Query{},
			Declared: mustEvaluate(t, appOn("swarm", `{"id": "/shop/db", "cmd": "serve"}`, c.block)),
			Ended:    map[plan.Ident]bool{{Lane: "m1", Kind: "service", ID: "marathon"}: true}}
		finder := marathon.Provider().Orphans["marathon"](plan.Orphan{}).(plan.UserFinder)
		finder.Find(q, "m1") // it names its query
		answer := steps.HTTPFact{Status: 200, Body: []byte(`{"apps": [{` + c.listed + `}]}`)}
		q.Known = map[string]plan.Facts{"m1": {q.Missing["m1"][0].Key(): answer}}
		if users, unknown := finder.Find(q, "m1"); len(users) != c.users || unknown != "" {
			t.Errorf("%s beside %q: the users are %v %s", c.listed, c.block, users, unknown)
		}
	}
}

const cacheHCL = `
app "cache" {
  platform = marathon.main
  command  = "serve"
  port "tcp" {
    route { listen = 10102 }
  }
}
`

func TestPlanOnlyNotesServicePortsThatEnd(t *testing.T) {
	for addresses, want := range map[string]bool{"lb:10102": false, "lb:10103": true, "lb:10102 lb:10103": true} {
		rs := mustEvaluate(t, cacheHCL+appOn("swarm", `{"cmd": "call `+addresses+`"}`, ""))
		caller, _ := providers.First(rs, func(r *plan.Resource) bool { return r.Addr == "app.a" })
		empty := plan.Facts{}
		for _, q := range caller.Spec.Queries() {
			empty[q.Key()] = steps.HTTPFact{Error: "not installed yet"}
		}
		old := plan.Orphan{ID: "marathon.main:/a"}
		c := caller.Spec.Diff(plan.Input{Facts: empty, Predecessors: []plan.Orphan{old}})
		if strings.Contains(fmt.Sprint(c.Notes), "may be a service port") != want {
			t.Errorf("%s: %v with the notes %q", addresses, c.Action, c.Notes)
		}
	}
}

func TestClusterNamesTheImageThatFetches(t *testing.T) {
	const cluster = "kubernetes \"own\" {\ncontext = \"own\"\nbase_image = \"a\"\nfetch_image = \"tools:1\"\n}\n"
	for more, want := range map[string]string{"": "tools:1", `kubernetes { fetch_image = "tools:2" }`: "tools:2"} {
		block := appOn("kubernetes", `{"cmd": "serve", "fetch": [{"uri": "http://files/a"}]}`, more)
		rs := mustEvaluate(t, cluster+strings.Replace(block, ".main", ".own", 1))
		exported, _ := export(rs, "kubernetes")
		if sent := translate.Meanings(rs)["app.a"]; !strings.Contains(sent, want) || !strings.Contains(exported, want) {
			t.Errorf("want %s in\n%s\nand in\n%s", want, sent, exported)
		}
	}
}
