package swarm

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestNewNetworkNeedsAFreeSubnet(t *testing.T) {
	for prefix, refused := range map[string]bool{"10.9.0.0/24": true, "10.9.0.0/16": true, "10.9.1.0/24": false} {
		o, f := object{swarm: new(Swarm), kind: Network, name: "new"}, plan.Facts{}
		o.network.Driver = "overlay"
		o.network.IPAM.Config = []subnet{{Subnet: prefix}}
		respond(f, o.swarm.List(Network), `[{"Id": "1", "Name": "old", "Driver": "overlay", "Scope": "swarm",
			"IPAM": {"Config": [{"Subnet": "10.9.0.0/24"}]}}]`)
		c := o.change(plan.Input{Facts: f})
		if strings.Contains(c.Problem(), "the network old") != refused || c.IsChange() == refused {
			t.Errorf("%s: %+v", prefix, c)
		}
	}
}

func TestNetworksThatCannotWorkOnTheNodes(t *testing.T) {
	s, f := &Swarm{Nodes: []Node{{Name: "m1", Address: "10.0.0.1"}, {Name: "w1"}}}, plan.Facts{}
	f[askESP.Key()] = steps.OutputFact{Status: 1}
	respond(f, s.List(Network), `[{"Name": "lan", "Driver": "overlay", "IPAM": {"Config": [{"Subnet": "10.0.0.0/24"}]}},
		{"Name": "safe", "Options": {"encrypted": ""}}]`)
	for _, c := range []struct {
		network string
		isNew   bool
		want    string
	}{
		{"lan", false, "breaks its connections with m1: in-use"},
		{"lan", true, "breaks its connections with m1"},
		{"safe", false, "breaks its traffic between nodes in the network safe: in-use"},
	} {
		if got := summary(s.Joining(f, c.network, c.isNew).Effects(inquiryWith(f), "m1")); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
