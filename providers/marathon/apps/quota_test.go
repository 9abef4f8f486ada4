package apps

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

const withQuota = `
mesos "prod" {
  version = "1.11.0"
  zk      = "zk://10.0.0.9:2181/mesos"
  masters { hosts = host.m1 }
  role "web" {
    quota { limits = { cpus = 2 } }
  }
}
marathon "main" {
  hosts   = host.m1
  version = "1.10.26"
  mesos   = mesos.prod
  role    = %q
}
app "a" {
  platform  = marathon.main
  command   = "new"
  cpus      = 0.5
  instances = %d
}
app "other" {
  platform  = marathon.main
  command   = "other"
  cpus      = 0.5
  instances = 1
}
`

func TestQuota(t *testing.T) {
	const quotas = `{"configs":[{"role":"web","limits":{"cpus":{"value":1}}},` +
		`{"role":"batch","limits":{"mem":{"value":300}}},{"role":"shop","limits":{"cpus":{"value":1}}}]}`
	for _, c := range []struct {
		role           string
		instances, had int
		command, want  string
	}{
		{"web", 3, 0, "", ""}, // the declared limit counts
		{"web", 4, 0, "", "limited to 2 of cpus, and its other apps take 0.5: /a needs 2"},
		{"web", 4, 5, "new", ""}, // it shrinks
		{"web", 2, 2, "old", ""},
		{"web", 3, 3, "old", "no new task of /a could start beside the 3 old ones"},
		{"batch", 2, 0, "", "limited to 300 of mem"},
		{"shop", 4, 0, "", ""}, // it has reserved 6 CPUs
		{"free", 8, 0, "", ""},
	} {
		m := &Marathons{}
		ps := []providers.Provider{linux.Provider(), mesos.Provider(), m.Of(marathon.Provider()),
			app.Provider(move.Hosts{}, m.Kind())}
		hosts := map[string]string{"m1": "10.0.0.11"}
		res, ds := conformance.Evaluate(t, t.TempDir(), ps, hosts, fmt.Sprintf(withQuota, c.role, c.instances))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		r, _ := providers.First(res.Desired.Resources, func(r *plan.Resource) bool { return r.Addr == "app.a" })
		a, live := appOf(r), []object{}
		if c.had > 0 {
			old := copied(a.def)
			old["cmd"], old["instances"], old["role"] = c.command, c.had, c.role
			live = append(live, running(old))
		}
		answer := func(body []byte) steps.HTTPFact { return steps.HTTPFact{Status: 200, Body: body} }
		f := plan.Facts{a.all().Key(): answer(encoded(object{"apps": live})), a.agents.Key(): answer([]byte(agents)),
			a.Tenant.Queries()[0].Key(): answer([]byte(quotas))}
		if got := (app.Resource{App: a}).State(plan.Input{Facts: f}).Impossible; !says(got, c.want) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
