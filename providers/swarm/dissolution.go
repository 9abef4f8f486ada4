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

// dissolution finds what others lose when a node leaves without a drain. If all managers leave, that is
// all their objects in the swarm; the leader's change names them.
type dissolution struct {
	operator
	own info
}

func (d dissolution) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	s := d.Swarm
	manages := d.own.Swarm.ControlAvailable || d.own.state() == locked
	if manages { // the other managers of its claim may be gone
		s = &Swarm{Owner: s.Owner, Managers: []string{lane}, socket: s.socket}
	}
	list := Get(s.API(), "/nodes")
	f, _ := q.Facts(lane, append(askWorkload(s.API()), list)...)
	all, err := Read[nodes](f, list)
	w, other := readWorkload(f, s.API())
	if manages && (err != nil || other != nil) {
		return []plan.Effect{unknownContents}
	}
	w.services = slices.DeleteFunc(w.services, func(x service) bool { return x.Spec.Labels[OwnerLabel] == s.Owner })
	_, survives := all.find(func(n node) bool {
		return n.reachable() && !q.Ends(plan.Ident{Kind: nodeClaim, ID: n.ID})
	})
	if survives {
		return slices.Concat(s.partings(w, all, d.own.Swarm.NodeID, permanent), d.stopped(q, w, all),
			d.unnamedOf(w).Effects(q, lane), s.vacatedPorts(w, all, d.own.Swarm.NodeID, permanent))
	}
	if leader, found := all.find(node.leads); !found || leader.ID != d.own.Swarm.NodeID {
		return nil
	}
	f, _ = q.Facts(lane, s.askObjects()...)
	effects := s.foreignObjects(f)
	for _, x := range w.services {
		effects = append(effects, plan.Effect{Kind: plan.Deletes, Object: "the service " + x.Spec.Name,
			Detail: endsWithSwarm, Needs: plan.AllowInUse})
	}
	if c := d.own.Swarm.Cluster; c.Spec.Labels[OwnerLabel] != s.Owner {
		effects = append(effects, plan.Effect{Kind: plan.Deletes, Object: "the swarm " + c.ID,
			Detail: "this configuration didn't create it", Needs: plan.AllowTakeover,
			Remedy: "To keep the swarm, first promote a node that stays."})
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
		if w.placed(x, d.own.Swarm.NodeID) && after.fateOf(x).stops() {
			effects = append(effects, plan.Effect{Kind: plan.Stops, Object: "the service " + x.Spec.Name,
				Detail: "no node that stays in the swarm meets its constraints and has room", Needs: plan.AllowInUse,
				Remedy: constrainFirst(x), FollowsTask: true})
		}
	}
	return effects
}

const endsWithSwarm = "this configuration didn't make it, and it ends with the swarm"

var unknownContents = plan.Effect{Kind: plan.Deletes, Object: "the state of the swarm", Needs: plan.AllowDataLoss,
	Detail: "the manager can't list its services, secrets and configs", Remedy: "Restore the quorum first."}

// foreignObjects returns the deletion of the networks, secrets and configs that others made.
func (s *Swarm) foreignObjects(f plan.Facts) (effects []plan.Effect) {
	for _, kind := range kinds {
		list, err := s.stored(f, kind)
		if err != nil {
			return []plan.Effect{unknownContents}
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
			effects = append(effects, plan.Effect{Kind: plan.Deletes, Object: fmt.Sprintf("the %s %s", kind, name),
				Detail: endsWithSwarm, Needs: plan.AllowDataLoss})
		}
	}
	return effects
}
