package swarm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// attachments finds the containers of docker run or Compose that have joined a network of the swarm. They lose it when
// their node leaves. They also can't start on a drained node, and Docker doesn't try again when the node returns.
type attachments struct {
	swarm *Swarm
	away  absence // brief for a restart of the engine
}

// Effects implements plan.EffectFinder. An engine that doesn't answer runs no containers.
func (a attachments) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	type container struct {
		Names           []string
		Labels          map[string]string
		NetworkSettings struct{ Networks map[string]struct{} }
	}
	askContainers, askNetworks := a.swarm.local("/containers/json"), a.swarm.local("/networks")
	f, _ := q.Facts(lane, askContainers, askNetworks)
	containers, _ := Read[[]container](f, askContainers)
	networks, _ := Read[[]struct{ Name, Scope string }](f, askNetworks)
	for _, c := range containers {
		var joined []string
		for _, n := range networks {
			if _, has := c.NetworkSettings.Networks[n.Name]; has && n.Scope == "swarm" {
				joined = append(joined, n.Name)
			}
		}
		name := strings.TrimPrefix(cmp.Or(c.Names...), "/")
		// The service of a container block starts it again, and ends with a destroy.
		unit, _ := steps.Service{Name: name}.In(f)
		spared := unit.Loaded && (a.away == brief || q.Destroy)
		if joined != nil && c.Labels[serviceLabel] == "" && !spared {
			effects = append(effects, a.effect(name, slices.Min(joined)))
		}
	}
	slices.SortFunc(effects, func(a, b plan.Effect) int { return cmp.Compare(a.Object, b.Object) })
	return effects
}

func (a attachments) effect(container, network string) plan.Effect {
	e := plan.Effect{Kind: plan.Breaks, Object: "the container " + container, Needs: plan.AllowInUse,
		Detail: "it loses the network " + network + ", and the ports that it publishes there",
		Remedy: "Move the container to another node or network first."}
	if a.away == brief {
		e.Detail = "it can't join the network " + network + " while the node is drained, so it stays down"
		e.Remedy = "Stop the container first, and start it after the run."
	}
	return e
}
