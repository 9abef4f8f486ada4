package swarm

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// Apps make these in a swarm, without OwnerLabel.
const (
	DrainNetwork = "clusterform-drain"
	// TasksBridge takes the place of DrainNetwork in services of release a40d71ae. After a crash, Docker rejects
	// all tasks on a bridge of the swarm (moby/moby#37087).
	TasksBridge  = "clusterform-tasks"
	VersionLabel = "clusterform.version-of" // of configs
)

var foreignServiceEnds = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowInUse,
	When: "The last manager leaves a swarm that has services which this configuration didn't make."}

var foreignObjectEnds = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "The last manager leaves a swarm that has networks, secrets or configs which this configuration didn't " +
		"make."}

var foreignSwarmEnds = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowTakeover,
	When: "The last manager leaves a swarm that this configuration didn't create."}

var unlistedSwarmEnds = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A manager is destroyed while it is locked or has no quorum, so it can't list what the swarm has."}

var serviceLosesItsNodes = plan.Rule{Kind: plan.Stops, Needs: plan.AllowInUse,
	When: "Nodes are destroyed while their swarm stays, and no remaining node meets the constraints of a service and " +
		"has room."}

// dissolution finds what others lose when a node leaves without a drain. If all managers leave, that is
// all their objects in the swarm; the leader's change names them.
type dissolution struct {
	operator operator
	own      info
}

func (d dissolution) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	s := d.operator.Swarm
	manages := d.own.Swarm.ControlAvailable || d.own.state() == locked
	if manages { // the other managers of its claim may be gone
		s = &Swarm{Owner: s.Owner, Managers: []string{lane}, socket: s.socket}
	}
	w, all, listed := surveyAt(q, lane, s.API())
	if manages && !listed {
		return unknownContents(q.Known[lane], askSurvey(s.API())...)
	}
	w.services = slices.DeleteFunc(w.services, func(x service) bool { return x.Spec.Labels[OwnerLabel] == s.Owner })
	_, survives := all.find(func(n node) bool {
		return n.reachable() && !q.Ends(plan.Ident{Kind: nodeClaim, ID: n.ID})
	})
	if survives {
		return slices.Concat(s.partings(w, all, d.own.Swarm.NodeID, permanent), d.stopped(q, w, all),
			d.operator.unnamedOf(w).Effects(q, lane), s.vacatedPorts(w, all, d.own.Swarm.NodeID, permanent))
	}
	if leader, found := all.find(node.leads); !found || leader.ID != d.own.Swarm.NodeID {
		return nil
	}
	f, _ := q.Ask(lane, s.askObjects()...)
	effects := s.foreignObjects(f)
	for _, x := range w.services {
		effects = append(effects, foreignServiceEnds.On("the service "+x.Spec.Name, endsWithSwarm, ""))
	}
	if c := d.own.Swarm.Cluster; c.Spec.Labels[OwnerLabel] != s.Owner {
		effects = append(effects, foreignSwarmEnds.On("the swarm "+c.ID, "this configuration didn't create it",
			"To keep the swarm, first promote a node that stays."))
	}
	return effects
}

// stopped names the services of the node that no node of the surviving swarm can run.
func (d dissolution) stopped(q *plan.Inquiry, w workload, all nodes) (effects []plan.Effect) {
	staying := all.where(func(n node) bool {
		return n.ready() && n.Spec.Availability == active && !q.Ends(plan.Ident{Kind: nodeClaim, ID: n.ID})
	})
	after := w.placeOn(staying)
	for _, x := range w.services {
		if w.placed(x, d.own.Swarm.NodeID) && after.Fate(x.ID).Stops() {
			e := serviceLosesItsNodes.On("the service "+x.Spec.Name,
				"no node that stays in the swarm meets its constraints and has room", constrainFirst(x))
			e.FollowsTask = true
			effects = append(effects, e)
		}
	}
	return effects
}

const endsWithSwarm = "this configuration didn't make it, and it ends with the swarm"

// unknownContents is the effect of destroying a manager that has failed some requests.
func unknownContents(f plan.Facts, requests ...plan.Query) []plan.Effect {
	e := unlistedSwarmEnds.On("the state of the swarm", "the manager can't list its services, secrets and configs",
		"Restore the quorum first.")
	return []plan.Effect{IfSilent(e, f, requests...)}
}

// foreignObjects returns the deletion of the networks, secrets and configs that others made.
func (s *Swarm) foreignObjects(f plan.Facts) (effects []plan.Effect) {
	for _, kind := range kinds {
		list, err := s.stored(f, kind)
		if err != nil {
			return unknownContents(f, s.List(kind))
		}
		var names []string
		for _, x := range list {
			forApps := x.Labels[VersionLabel] != "" || x.Name == DrainNetwork || x.Name == TasksBridge
			if x.Labels[OwnerLabel] != s.Owner && !forApps && !x.Ingress {
				names = append(names, x.Name)
			}
		}
		slices.Sort(names)
		for _, name := range names {
			effects = append(effects, foreignObjectEnds.On(fmt.Sprintf("the %s %s", kind, name), endsWithSwarm, ""))
		}
	}
	return effects
}
