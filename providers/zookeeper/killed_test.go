package zookeeper

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// evaluate is what a block with these arguments declares for the first hosts.
func evaluate(t *testing.T, hosts int, arguments string) (*plan.Desired, diag.List) {
	t.Helper()
	addresses, on := map[string]string{}, ""
	for i := range hosts {
		name := fmt.Sprint("m", i+1)
		addresses[name], on = fmt.Sprint("10.0.0.1", i+1), on+"host."+name+", "
	}
	res, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{linux.Provider(), Provider()}, addresses,
		fmt.Sprintf("zookeeper \"main\" {\nhosts = [%s]\n%s\n}", on, arguments))
	return res.Desired, ds
}

// A server whose run is killed at any moment is started with the declared heap and files
// by the next run, for every way of starting it.
func TestKilledServer(t *testing.T) {
	for _, pkg := range []string{"zookeeper", "zookeeperd"} {
		t.Run(pkg, func(t *testing.T) {
			h := conformance.NewHost()
			h.Offers[pkg] = []string{"3.8.0-11"}
			h.Files["/etc/default"] = conformance.Node{Kind: steps.Dir, Mode: 0o755, Owner: "root", Group: "root"}
			h.Brings[pkg] = conformance.Brought{Users: []string{"zookeeper"}, Files: map[string]conformance.Node{
				confDir + "/zoo.cfg":     {Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"},
				defaultDataDir + "/myid": {Kind: steps.Symlink, Mode: 0o777, Owner: "root", Group: "root", Target: confDir + "/myid"},
			}, Services: map[string]conformance.Service{"zookeeper": {Active: "inactive", Enabled: "enabled"}}}
			h.Remote = func(h *conformance.Host, q plan.Query) any {
				if _, ok := q.(steps.TCP); ok && h.Services["zookeeper"].Active == "active" {
					return steps.TCPFact{Open: true, Answer: []byte("Mode: standalone\n")}
				}
				return nil
			}
			declared := func(heap string, tick int) *plan.Desired {
				d, ds := evaluate(t, 1, fmt.Sprintf("package = %q\nheap = %q\ninit_limit = %d", pkg, heap, tick))
				if ds.HasErrors() {
					t.Fatal(ds)
				}
				return d
			}
			hosts := conformance.Killed(t, declared("512MB", 10), conformance.Hosts{"m1": h})
			hosts = conformance.Killed(t, declared("600MB", 10), hosts)
			conformance.Killed(t, declared("700MB", 12), hosts)
		})
	}
}
