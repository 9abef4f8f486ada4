package all_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestNameServerKnowsMastersAndAgents(t *testing.T) {
	const blocks = `
host "m2" { address = "10.0.0.12" }
host "a" {
  count   = 2
  address = "10.0.0.2${count.index}"
}
mesos "prod" {
  version   = "1.11.0"
  zookeeper = zookeeper.main
  masters { hosts = host.m2 }
  agents "all" { hosts = host.a }
}
marathon "prod" {
  hosts   = host.m2
  version = "1.10.26"
  mesos   = mesos.prod
}
proxy "edge" {
  on        = host.m1
  platforms = [marathon.prod]
  dns {
    networks  = ["10.0.0.0/16"]
    resolvers = []
    %s
  }
}`
	for more, want := range map[string]string{
		"":                        "master.mesos 10.0.0.12; master0.mesos 10.0.0.12; slave.mesos 10.0.0.20, 10.0.0.21",
		`record "slave.mesos" {}`: "master.mesos 10.0.0.12; master0.mesos 10.0.0.12; slave.mesos 10.0.0.11",
		`fallback = ["10.0.0.2"]`: "",
	} {
		rs := mustEvaluate(t, fmt.Sprintf(blocks, more))
		r, _ := providers.First(rs, func(r *plan.Resource) bool { return r.Addr == "proxy.edge.names" })
		var names []table.Name
		if err := json.Unmarshal([]byte(r.Spec.(plan.Digester).Digest()), &names); err != nil {
			t.Fatal(err)
		}
		got := providers.Map(names, func(n table.Name) string { return n.Name + " " + n.Target() })
		if strings.Join(got, "; ") != want {
			t.Errorf("with %q, the names are %q", more, got)
		}
	}
}
