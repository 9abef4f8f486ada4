package swarm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

var networkRejoined = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When:   "A restore puts a service on a network that it has left, or on an earlier network of the same name.",
	Unless: "None for clusterform's default networks."}

var networkLeft = plan.Rule{Kind: plan.Closes,
	When: "A restore takes a service off a network that it joined after the backup."}

// revertedNetworks finds the networks that services join or leave in a restore.
func (c comparison) revertedNetworks() (effects []plan.Effect) {
	all, _ := Shared[networkList](c.facts, c.Swarm.local("/networks"))
	for _, then := range c.backup {
		x, exists := providers.First(c.now.services, func(x service) bool { return x.Spec.Name == then.Name })
		if !exists || then.Networks == nil {
			continue
		}
		now := c.Swarm.networksOf(c.facts, x.Spec)
		for _, name := range then.Networks {
			if !slices.Contains(now, name) {
				effects = append(effects, rejoins(then.Name, name))
			} else if c.remade(all, name) {
				e := rejoins(then.Name, name)
				e.Detail = "the backup has an earlier network of that name, which may not be internal or encrypted"
				e.Remedy = "After the restore, create that network again with its present settings."
				effects = append(effects, e)
			}
		}
		for _, name := range now {
			if !slices.Contains(then.Networks, name) && name != DrainNetwork {
				effects = append(effects, networkLeft.On("the service "+then.Name+" to the network "+name,
					"it has joined that network after the backup", ""))
			}
		}
	}
	return effects
}

// remade reports whether the network with a name is newer than the backup. Docker can't change a network, so people
// remove it and create it again.
func (c comparison) remade(all networkList, name string) bool {
	return c.then.Objects != nil && !slices.ContainsFunc(all, func(n listedNetwork) bool {
		return n.Name == name && slices.Contains(c.then.Objects, n.ID)
	})
}

// rejoins needs consent, because somebody may have taken a service off a network to keep its clients out.
func rejoins(service, network string) plan.Effect {
	e := networkRejoined.On("the service "+service+" to the network "+network,
		"the containers and proxies there reach all of its ports again",
		"After the restore, run docker service update --network-rm "+network+" "+service+".")
	if network == DrainNetwork || network == TasksBridge {
		return e.Waived()
	}
	return e
}
