package swarm

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

var update = flag.Bool("update", false, "write testdata/edits.txtar anew")

func TestOrdinaryEdits(tt *testing.T) {
	t := newTrial(tt)
	start := swarmOf("m1 m2 m3", "w1 w2", `labels = { w1 = { disk = "hdd" } }`,
		"docker {\nversion = \"20.10\"\ndaemon = { log-level = \"info\" }\n}", `network "back" {}`,
		`secret "token" { value = "`+password+`" }`, `config "motd" { content = "hello" }`)
	var plans []byte
	show := func(name string, replacements ...string) {
		d := t.desired(strings.NewReplacer(replacements...).Replace(start))
		p, ds := planner.Make(t.Context(), d, t.model, plan.Options{})
		if ds.HasErrors() {
			t.Errorf("%s: %v", name, ds)
		}
		plans = fmt.Appendf(plans, "-- %s --\n%s", name, conformance.RenderOverview(p))
	}
	show("first plan")
	show("first plan with autolock", "labels =", autolock+"\nlabels =")
	t.apply("docker \"main\" {\non = " + refs("m1 m2 m3 w1 w2") + "\n}")
	show("first plan beside running engines")
	t.apply(start)
	t.serve("web", "w1 w2")
	for _, h := range t.hosts {
		h.Offers["docker.io"] = []string{"26.1", "20.10"}
	}
	show("add a worker", "host.w2]", "host.w2, host.w3]")
	show("remove a worker", ", host.w2]", "]")
	show("add managers", "host.m3]", "host.m3, host.m4, host.m5]")
	show("promote workers", "host.m3]", "host.m3, host.w1, host.w2]", "[host.w1, host.w2]", "[]")
	show("demote managers", ", host.m2, host.m3]", "]", "host.w2]", "host.w2, host.m2, host.m3]")
	show("labels", `"hdd" }`, `"ssd" }, w2 = { zone = "b" }`)
	show("drain a worker", "labels =", "drained = [host.w2]\nlabels =")
	show("version of Docker", "20.10", "26.1")
	show("setting of Docker", `"info"`, `"warn"`)
	show("autolock", "labels =", autolock+"\nlabels =")
	show("another network", `"back" {}`, `"front" { encrypted = true }`)
	show("secret and config", password, "open-sesame", "hello", "welcome")
	t.serve("db", "w2").order = "stop-first"
	show("restart of a node whose service has downtime", `"info"`, `"warn"`)
	conformance.Golden(tt, "testdata/edits.txtar", plans, *update)
}
