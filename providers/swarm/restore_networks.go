package swarm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

var networkRejoined = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When:   "A restore puts a service on a network that it has left, or on an earlier network of the same name.",
	Unless: "None for clusterform's default networks."}

var networkLeft = plan.Rule{Kind: plan.Closes,
	When: "A restore takes a service off a network that it joined after the backup."}

// revertedNetworks finds the networks that services join or leave in a restore.
type revertedNetworks struct {
	swarm  *Swarm
	backup []census.Workload
	// objects are the ids in the backup, and nil if they are unknown.
	objects []string
}

// Effects implements plan.EffectFinder.
func (r revertedNetworks) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	ask := r.swarm.local("/services")
	f, _ := q.Facts(lane, ask, r.swarm.local("/networks"))
	services, _ := Read[[]service](f, ask) // none without a quorum
	all, _ := cached[networkList](r.swarm, "", f, r.swarm.local("/networks"))
	for _, then := range r.backup {
		x, exists := providers.First(services, func(x service) bool { return x.Spec.Name == then.Name })
		if !exists || then.Networks == nil {
			continue
		}
		now := r.swarm.networksOf(f, x.Spec)
		for _, name := range then.Networks {
			if !slices.Contains(now, name) {
				effects = append(effects, rejoins(then.Name, name))
			} else if r.remade(all, name) {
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
func (r revertedNetworks) remade(all networkList, name string) bool {
	return r.objects != nil && !slices.ContainsFunc(all, func(n listedNetwork) bool {
		return n.Name == name && slices.Contains(r.objects, n.ID)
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
