package cluster

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
)

func TestQuorum(t *testing.T) {
	for n, want := range map[int]int{1: 1, 2: 2, 3: 2, 4: 3, 5: 3, 6: 4, 7: 4} {
		if got := rolling.Quorum(n); got != want {
			t.Errorf("the quorum of %d is %d, want %d", n, got, want)
		}
		for q := 0; q <= 8; q++ {
			ds := checkQuorum(attrtest.Of(41, q), n)
			if (len(ds) == 0) != (q == want) {
				t.Errorf("quorum %d of %d masters: %v", q, n, ds)
			}
		}
		if ds := checkQuorum(providers.Attr[int]{}, n); len(ds) > 0 {
			t.Errorf("a quorum that is left out is refused: %v", ds)
		}
	}
	ds := checkQuorum(attrtest.Of(41, 1), 3)
	attrtest.Expect(t, ds, "41 error Quorum doesn't match the number of masters: Three masters need a quorum of 2: with 1, two masters that can't reach each other would both write the log, and the registry would be lost.\n\nSet quorum = 2, or remove it: the default is right.")
}

func TestCheckAttributes(t *testing.T) {
	v := version.Must(version.NewVersion("1.11.0"))
	attrtest.Expect(t, checkAttributes(attrtest.Map(5, map[string]string{"disk": "ssd", "example.com/row": "7", "rack id": "1", "zone": "a;b"}), v),
		"8 error Invalid attribute name: rack id", "9 error Invalid attribute value: zone")
	for _, good := range []string{"7", "1.5", "[1-5]", "[1-5, 7-9]", "a:b", "ssd(new)", "r1"} {
		attrtest.Expect(t, checkAttributes(attrtest.Map(5, map[string]string{"x": good}), v))
	}
	for _, bad := range []string{" ", "[1", "[a-b]", "[5-1]", "rack[1]", "{a,b}", "a}", "ssd(new", ")("} {
		attrtest.Expect(t, checkAttributes(attrtest.Map(5, map[string]string{"x": bad}), v), "6 error Invalid attribute value: x")
	}
	attrtest.Expect(t, checkAttributes(attrtest.Map(5, map[string]string{"city": "New York"}), v), `6 warning Blanks are lost: city = "NewYork"`)
	for _, odd := range []string{"-5", "inf", "NaN"} {
		attrtest.Expect(t, checkAttributes(attrtest.Map(5, map[string]string{"tz": odd}), v), "6 error Invalid attribute value: agents of Mesos 1.8 to 1.11 crash")
		attrtest.Expect(t, checkAttributes(attrtest.Map(5, map[string]string{"tz": odd}), version.Must(version.NewVersion("1.7.3"))))
	}
}

func TestCheckPorts(t *testing.T) {
	h := &providers.Host{Name: "h"}
	b := &Block{Agents: []agentsBlock{{Group: "a", Range: attrtest.At(7)}}}
	for port, want := range map[int][]string{5051: nil, 5050: {"7 error Port conflict: port 5050"}} {
		c := &Cluster{Masters: Masters{Daemons: Daemons{Nodes: []Node{{Host: h, Port: 5050}}}}, Groups: []*Group{{Nodes: []Node{{Host: h, Port: port}}}}}
		attrtest.Expect(t, c.checkPorts(b), want...)
	}
}

// Daemons of a host that is declared by name listen on the address to which the name resolves, and
// announce the name.
func TestHostsByName(t *testing.T) {
	w := &providers.World{Hosts: map[string]*providers.Host{}, Lookup: func(name string) (netip.Addr, error) {
		if name == "m1.example.com" {
			return netip.MustParseAddr("10.0.0.11"), nil
		}
		return netip.Addr{}, errors.New("no such name")
	}}
	for _, c := range []struct{ address, ip, hostname, refused string }{
		{"m1.example.com", "10.0.0.11", "m1.example.com", ""},
		{"10.0.0.12", "10.0.0.12", "10.0.0.12", ""},
		{"m3.example.com", "", "", "no such name"},
		{"fd00::4", "", "", "IPv6"},
	} {
		w.Hosts["m"] = &providers.Host{Name: "m", Address: c.address}
		got, ds := pick(providers.Attr[providers.Hosts]{V: providers.Hosts{"m"}}, &providers.Instance{World: w}, &Block{}, 5050, "masters")
		if ds.HasErrors() != (c.refused != "") || c.refused != "" && !strings.Contains(ds[0].Detail, c.refused) || c.refused == "" && (got[0].IP != c.ip || got[0].Hostname != c.hostname) {
			t.Errorf("%s: %+v %v", c.address, got, ds)
		}
	}
}

func TestUndeclaredPolicy(t *testing.T) {
	for v, want := range map[string]bool{"": true, "remove": true, "refuse": true, "keep": false} {
		a := providers.Attr[string]{V: v, Set: v != "", At: diag.Range{File: "a.cf.hcl", Start: diag.Pos{Line: 3}}}
		if ds := checkUndeclared(a); ds.HasErrors() == want {
			t.Errorf("%q: %v", v, ds)
		}
	}
}
