package swarm

import (
	"fmt"
	"net/netip"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Docker accepts networks that can't work on its nodes, and their tasks look healthy.

// askESP fails on a kernel that can't encrypt networks. Its symbols tell whether ESP is built in.
var askESP = steps.Output{Script: "PATH=$PATH:/sbin:/usr/sbin modprobe -qn esp4 || [ ! -r /proc/kallsyms ] || " +
	"grep -qw esp_input /proc/kallsyms"}

func (x objectSpec) encrypted() bool {
	_, is := x.Options["encrypted"]
	return is
}

// overlaps reports whether two overlay networks have addresses in common.
func (x objectSpec) overlaps(other stored) bool {
	if x.Driver != "overlay" || other.Driver != "overlay" {
		return false
	}
	for _, own := range x.IPAM.Config {
		for _, theirs := range other.IPAM.Config {
			a, _ := netip.ParsePrefix(own.Subnet) // an invalid one overlaps nothing
			b, _ := netip.ParsePrefix(theirs.Subnet)
			if a.Overlaps(b) {
				return true
			}
		}
	}
	return false
}

// deltas shows the settings of a new network.
func (x objectSpec) deltas() (deltas []plan.Delta) {
	for _, s := range x.IPAM.Config {
		deltas = append(deltas, plan.Delta{Field: "subnet", After: s.Subnet})
	}
	show := func(field string, on bool) {
		if on {
			deltas = append(deltas, plan.Delta{Field: field, After: "true"})
		}
	}
	show("encrypted", x.encrypted())
	show("attachable", x.Attachable)
	show("internal", x.Internal)
	return deltas
}

// network returns the settings of one, which the plan may have yet to create.
func (s *Swarm) network(f plan.Facts, name string) objectSpec {
	list, _ := s.stored(f, Network) // a swarm that doesn't exist yet has no networks
	if x, exists := providers.First(list, func(x stored) bool { return x.Name == name || x.ID == name }); exists {
		return x.objectSpec
	}
	o, _ := providers.First(s.objects, func(o object) bool { return o.kind == Network && o.name == name })
	o.network.Internal = o.network.Internal || name == DrainNetwork
	return o.network
}

// IsInternal reports whether a network has no route to the outside.
func (s *Swarm) IsInternal(f plan.Facts, name string) bool { return s.network(f, name).Internal }

// IsEncrypted reports whether a network encrypts the traffic between nodes.
func (s *Swarm) IsEncrypted(f plan.Facts, name string) bool { return s.network(f, name).encrypted() }

var subnetHidesNodes = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "An app joins an overlay whose subnet includes the address of a declared node.",
	Unless:    "None for a new app.",
	Unchecked: "addresses of clients, and subnets that Docker has yet to choose"}

var kernelLacksESP = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "An app joins an encrypted network, and the kernel of a declared node lacks the module `esp4`.",
	Unless:    "None for a new app.",
	Unchecked: "whether firewalls admit IP protocol 50"}

// Joining returns the finder of the traffic that a service loses in a network. A new service has none to lose.
func (s *Swarm) Joining(f plan.Facts, name string, isNew bool) plan.Guard {
	return joining{swarm: s, name: name, network: s.network(f, name), isNew: isNew}
}

type joining struct {
	swarm   *Swarm
	name    string
	network objectSpec
	isNew   bool
}

// Effects implements plan.Guard.
func (j joining) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	for _, s := range j.network.IPAM.Config {
		if hosts := j.hostsIn(s); hosts != nil {
			effects = append(effects, subnetHidesNodes.On("its connections with "+diag.Listed(hosts, 3),
				fmt.Sprintf("the network %s has %s, which includes addresses of nodes", j.name, s.Subnet),
				"Use a network with a subnet that no host or client is in."))
		}
	}
	if hosts := j.hostsWithoutESP(q); hosts != nil {
		effects = append(effects, kernelLacksESP.On("its traffic between nodes in the network "+j.name,
			"that network is encrypted, and the kernel of "+diag.Listed(hosts, 3)+" has no IPsec",
			"Install the module esp4, or use a network without encryption."))
	}
	if j.isNew {
		return providers.Map(effects, plan.Effect.Waived)
	}
	return effects
}

// hostsIn returns the nodes whose addresses an overlay hides. Other drivers, such as macvlan, are meant to share them.
func (j joining) hostsIn(s subnet) (hosts []string) {
	prefix, _ := netip.ParsePrefix(s.Subnet)
	for _, n := range j.swarm.Nodes {
		if address, _ := netip.ParseAddr(n.Address); j.network.Driver == "overlay" && prefix.Contains(address) {
			hosts = append(hosts, n.Name)
		}
	}
	return hosts
}

func (j joining) hostsWithoutESP(q *plan.Inquiry) (hosts []string) {
	if !j.network.encrypted() || len(j.swarm.Nodes) < 2 {
		return nil
	}
	for _, n := range j.swarm.Nodes {
		f, _ := q.AskBeyond(n.Name, askESP)
		if answer, asked := askESP.In(f); asked && !answer.Late && answer.Status != 0 {
			hosts = append(hosts, n.Name)
		}
	}
	return hosts
}
