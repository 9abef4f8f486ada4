package zookeeper

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

func TestRenamedBlockChangesNothing(t *testing.T) {
	for _, arguments := range []string{"", `config = { "ssl.keyStore.password" = sensitive("sesame-open") }`} {
		hosts := newTLSEnsemble().hosts
		applied := func(label, more string) *planner.Plan {
			t.Helper()
			res, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{linux.Provider(), Provider()},
				map[string]string{"m1": "10.0.0.11", "m2": "10.0.0.12", "m3": "10.0.0.13"},
				"zookeeper \""+label+"\" {\nhosts = [host.m1, host.m2, host.m3]\n"+arguments+"\n"+more+"\n}")
			if ds.HasErrors() {
				t.Fatal(ds)
			}
			p, ds := planner.Make(t.Context(), res.Desired, hosts, plan.Options{})
			if !ds.HasErrors() {
				_, ds = apply.Walk(t.Context(), p, hosts, apply.Options{})
			}
			if ds.HasErrors() {
				t.Fatal(ds)
			}
			return p
		}
		applied("main", "")
		for range 2 {
			if p := applied("ensemble", ""); !p.Empty() {
				t.Errorf("the new label changes something:\n%s", conformance.Render(p))
			}
		}
		text := conformance.Render(applied("ensemble", "init_limit = 20"))
		if !strings.Contains(hosts["m1"].Files[confDir+"/zoo.cfg"].Content, "initLimit=20") ||
			strings.Contains(text, "have changed since") {
			t.Errorf("the next edit has the plan\n%s", text)
		}
	}
}
