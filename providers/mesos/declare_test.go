package mesos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

type args = attrtest.Args

var str, hidden, texts, hostObject, object, object1, nestedBlock = attrtest.Text, attrtest.Hidden, attrtest.Texts, attrtest.Host, attrtest.Object, attrtest.Strings, attrtest.Block

// deployed is the cluster of a block with these masters, before it becomes resources.
func deployed(t *testing.T, hosts []string, masters args, more ...string) *deployment {
	t.Helper()
	var out *deployment
	block := providers.Define("mesos", "", false, func(in *providers.Instance, b *cluster.Block) (_ providers.Expansion, ds diag.List) {
		out, ds = deploy(in, b)
		return providers.Expansion{}, ds
	})
	addresses := map[string]string{}
	for i, h := range hosts {
		addresses[h] = fmt.Sprintf("10.0.0.%d", 10+i)
	}
	masters["hosts"] = "[host." + strings.Join(hosts, ", host.") + "]"
	_, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{{Blocks: []providers.Block{block}}}, addresses,
		nestedBlock("mesos", "prod", args{"version": str("1.11.0"), "zk": str("zk://10.0.0.99:2181/mesos")},
			append(more, nestedBlock("masters", "", masters))...))
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return out
}
