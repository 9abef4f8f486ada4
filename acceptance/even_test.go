//go:build acceptance

package acceptance

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/lab"
)

// TestAcceptanceEvenMasters creates a cluster of four masters. Four empty logs would wait for a
// fifth, so three masters create the registry and the fourth joins them. Then the fourth is
// removed while it is unreachable: the others keep their quorum until it is back.
func TestAcceptanceEvenMasters(t *testing.T) {
	inTurn(t)
	masters := []string{"m1", "m2", "m3", "m4"}
	s := newLab(t, "acceven", javaBase, "m1", "m2", "m3", "m4", "a1")
	f := newFleet(t, s, "1.11.0", masters, []string{"a1"})
	f.zookeeper = masters[:3]
	f.write()
	want(t, must(t, f.dir, 2, "plan", "-detailed-exitcode").Stdout, "takes 2 passes", "3 masters create the registry")
	must(t, f.dir, 0, "apply", "-auto-approve")
	leader(t, s, masters...)
	f.quorum("3")
	f.ids()
	must(t, f.dir, 0, "plan", "-detailed-exitcode")

	plug := func(in bool) {
		if err := lab.Plug(t.Context(), s, "m4", in); err != nil {
			t.Fatal(err)
		}
	}
	plug(false)
	f.masters = masters[:3]
	f.write()
	r := must(t, f.dir, 7, "apply", "-auto-approve", "-allow-unreachable")
	want(t, r.Stderr, "No safe order", "m4 was a master, is no longer declared, and is unreachable")
	f.quorum("3")
	plug(true)
	answers(t, address(t, s, "m4")+":22")
	must(t, f.dir, 0, "apply", "-auto-approve")
	leader(t, s, f.masters...)
	f.quorum("2")
	must(t, f.dir, 0, "plan", "-detailed-exitcode")
	must(t, f.dir, 0, "destroy", "-auto-approve")
}
