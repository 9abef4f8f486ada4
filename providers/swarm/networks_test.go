package swarm

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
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
