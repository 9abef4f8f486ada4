package marathon

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/tls"
)

type args = attrtest.Args

var str, hidden, object, nestedBlock = attrtest.Text, attrtest.Hidden, attrtest.Strings, attrtest.Block

// block is a marathon block on the first hosts.
func block(hosts int, version string, a args, inner ...string) string {
	all := args{"version": str(version), "master": str("zk://10.0.0.9:2181/mesos"), "hosts": "["}
	for i := range hosts {
		all["hosts"] += fmt.Sprintf("host.m%d, ", i+1)
	}
	all["hosts"] += "]"
	if maps.Copy(all, a); a["mesos"] != "" {
		delete(all, "master")
	}
	return nestedBlock("marathon", "main", all, inner...)
}

// declare evaluates blocks for hosts m1, m2, … m is the Marathon before it becomes resources.
func declare(t *testing.T, hosts int, blocks ...string) (m *marathon, res *eval.Result, ds diag.List) {
	t.Helper()
	own := Provider()
	own.Blocks[0] = providers.Define("marathon", "", false, func(in *providers.Instance, b *Block) (providers.Expansion, diag.List) {
		m, _ = newMarathon(in, b)
		return expand(in, b)
	}).Exporting(framework.Exports)
	addresses := map[string]string{}
	for i := range hosts {
		addresses[fmt.Sprint("m", i+1)] = fmt.Sprint("10.0.0.1", i+1)
	}
	ps := []providers.Provider{linux.Provider(), source.Provider(), tls.Provider(), mesos.Provider(),
		docker.Provider(), own}
	res, ds = conformance.Evaluate(t, t.TempDir(), ps, addresses, blocks...)
	return m, res, ds
}

// good is declare for blocks without errors.
func good(t *testing.T, hosts int, blocks ...string) (*marathon, []*plan.Resource) {
	t.Helper()
	m, res, ds := declare(t, hosts, blocks...)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return m, res.Desired.Resources
}

// refused expects an error with a text.
func refused(t *testing.T, want string, hosts int, blocks ...string) {
	t.Helper()
	if _, _, ds := declare(t, hosts, blocks...); !ds.HasErrors() || !strings.Contains(told(ds), want) {
		t.Errorf("want %q, got %v", want, ds)
	}
}

func told(ds diag.List) string {
	text := ""
	for _, d := range ds {
		text += d.Detail + "\n"
	}
	return text
}

func TestMastersMustAcceptTheRole(t *testing.T) {
	accepting := func(roles string) string {
		masters := nestedBlock("masters", "", args{"hosts": "host.m1", "flags": `{ roles = "` + roles + `" }`})
		return nestedBlock("mesos", "prod", args{"version": str("1.11.0"), "zk": str("zk://10.0.0.9:2181/mesos")}, masters)
	}
	own := block(1, "1.10.26", args{"mesos": "mesos.prod", "role": str("apps")})
	refused(t, `doesn't include "apps"`, 1, accepting("batch")+"\n", own)
	if _, _, ds := declare(t, 1, accepting("batch,apps")+"\n", own); ds.HasErrors() {
		t.Error(ds)
	}
}
