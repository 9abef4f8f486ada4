package swarm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
)

// orphan returns the removal of what the block once owned, or of what is destroyed with it.
func (s *Swarm) orphan(c plan.Orphan) plan.Spec {
	if c.Data["swarm"] != s.Name {
		return nil
	}
	switch c.Kind {
	case nodeClaim, managerClaim:
		return departure{swarm: s, claim: c.Claim}
	case objectClaim:
		return s.removeObject(c)
	}
	return nil
}

// departure removes a node, or its role as a manager.
type departure struct {
	swarm *Swarm
	claim plan.Claim
	// blockless: the whole block was removed, so there is nowhere to move tasks.
	blockless bool
}

func (d departure) Claim() plan.Claim { return plan.Claim{} }

func (d departure) Queries() []plan.Query {
	if d.claim.Kind == managerClaim && !d.blockless { // see Swarm.workload
		return append(d.swarm.ask(true), askWorkload(d.swarm.localAPI())...)
	}
	return d.swarm.ask(true)
}

func (d departure) Diff(in plan.Input) plan.Change {
	id := d.swarm.clusterOf(d.claim.Data["host"], in.Facts)
	c := d.compare(in)
	if declared := d.swarm.plannedView(in.Lanes).cluster.ID; !d.blockless && plan.OtherCluster(id, declared) {
		c = plan.Unsafef("The node is in the swarm %s, but the managers of %s are in the swarm %s, so its tasks "+
			"can't move. Declare each swarm in a block of its own.", id, d.swarm.Name, declared).Change()
	}
	if c.Action == plan.Delete && d.claim.Kind == nodeClaim {
		c.Ends = append(c.Ends, docker.LeavesSwarm)
		c.Guards = append(c.Guards, attachments{d.swarm, permanent})
	}
	c.Cluster = id
	return c
}

// Note implements plan.Noter. A rollback would give the proxies and relays the addresses of former managers.
func (d departure) Note(plan.Input) map[string]string {
	if d.claim.Kind != managerClaim || d.blockless {
		return nil
	}
	return map[string]string{plan.NoWayBack: fmt.Sprintf("The last rollout removed %s from the managers of %s. "+
		"A rollback doesn't change roles: undo the change in the configuration, and apply.",
		d.claim.Data["host"], d.swarm.Name)}
}

func (d departure) compare(in plan.Input) plan.Change {
	m := member{d.swarm, Node{Name: d.claim.Data["host"], Address: d.claim.Data["address"]}}
	own, _ := m.Swarm.engine(m.Node.Name, in.Facts)
	v := m.Swarm.view(in.Lanes)
	o, c := operator{m, v.api}, plan.Change{Action: plan.Delete, Why: []string{"it is no longer declared"}}
	// Destroy has no other lanes, and neither has a verification.
	switch dissolves := d.blockless || in.Lanes == nil; {
	case dissolves && (d.claim.Adopted || d.claim.Existed):
		return providers.Stays("it was in the swarm before clusterform")
	case dissolves:
		o.dissolve(&c, d.claim.Kind, own, in.Facts)
	case v.nodes == nil && len(v.waiting) == 0 && !m.Swarm.recovers(v) && own.state() != inactive:
		return plan.Unsafe("The node can't leave in a safe way, because no manager has a quorum.").Change()
	case d.claim.Kind == managerClaim:
		if me, _ := v.nodes.of(m.Node, own); me.votes() || me.Spec.Role == roleManager || own.Swarm.ControlAvailable {
			c.Risk.Level = plan.Restart
			o.becomeWorker(&c, me)
			o.edit(&c, me, me.withRole(roleWorker))
		}
	default:
		o.depart(&c, in, own, v, d.claim.Data["manager"] == "true")
	}
	if len(c.Ops) == 0 {
		return plan.NoChange()
	}
	return c
}

// depart takes a node out of a swarm that stays. demoted says that the removal of its role comes first.
func (o operator) depart(c *plan.Change, in plan.Input, own info, v view, demoted bool) {
	switch own.state() {
	case inactive:
	case stopped:
		c.Notes = append(c.Notes, "the engine isn't running, so it keeps the state of the swarm. If it runs again, "+
			"run on the host: docker swarm leave --force")
	case active:
		if own.Swarm.ControlAvailable && !demoted {
			c.Ops = append(c.Ops, o.demote(false))
		}
		c.Ops = append(c.Ops, o.drain(c, in, own, permanent), o.leave(false))
	default:
		c.Ops = append(c.Ops, o.leave(true))
	}
	if _, listed := v.nodes.of(o.Node, own); listed || len(c.Ops) > 0 {
		c.Ops = append(c.Ops, o.remove(own.Swarm.NodeID))
	}
}

// dissolve takes a node out without moving its tasks. The swarm may be older than the node and
// outlive it, so a manager still gives up its vote first.
func (o operator) dissolve(c *plan.Change, kind string, own info, f plan.Facts) {
	all, _ := Read[nodes](f, o.Swarm.local("/nodes"))
	ours := own.Swarm.Cluster.Spec.Labels[OwnerLabel] == o.Swarm.Owner
	switch voters, _ := all.votes(); {
	case own.state() == inactive || own.state() == stopped:
	case kind == managerClaim && voters > 1 && ours:
		c.Ops = append(c.Ops, optional(o.demote(true)))
	case kind == managerClaim && voters > 1:
		c.Ops = append(c.Ops, o.demote(true))
	case kind == nodeClaim:
		c.Ops = append(c.Ops, o.leave(true))
		c.Ends = []plan.End{{Kind: nodeClaim, ID: own.Swarm.NodeID, Shared: true}}
		c.Guards = append(c.Guards, dissolution{o, own})
		if !ours {
			c.Ops = append(c.Ops, optional(o.remove(own.Swarm.NodeID)))
		}
		if c.Risk.Level = plan.Restart; own.ContainersRunning > 0 {
			c.Risk = plan.Risk{Level: plan.Kills, Tasks: own.ContainersRunning}
		}
		if leader, _ := all.find(node.leads); ours && leader.ID == own.Swarm.NodeID {
			c.Ends = append(c.Ends, plan.End{Kind: "swarm", ID: o.Swarm.Name, Users: o})
			c.Notes = append(c.Notes, "the swarm ends, with all its services, secrets and configs")
		}
	}
}

// Find implements plan.UserFinder: the users of a swarm are the services of others.
func (o operator) Find(q *plan.Inquiry, lane string) (users []plan.User, unknown string) {
	list := o.Swarm.local("/services")
	f, _ := q.Ask(lane, list)
	services, err := Read[[]service](f, list)
	if err != nil {
		return nil, err.Error()
	}
	for _, x := range services {
		if owner := x.Spec.Labels[OwnerLabel]; owner != q.Name {
			users = append(users, plan.User{Name: q.Owned("the service "+x.Spec.Name, owner)})
		}
	}
	return users, ""
}

// gone removes the node of a forgotten host. A dead manager would keep its vote forever.
type gone struct {
	swarm *Swarm
	node  Node
}

func (g gone) Queries() []plan.Query { return nil }
func (g gone) Claim() plan.Claim     { return plan.Claim{} }

func (g gone) Diff(in plan.Input) plan.Change {
	v := g.swarm.view(in.Lanes)
	old, listed := v.nodes.find(func(n node) bool { return g.node.was(n) || n.Spec.Labels[hostLabel] == g.node.Name })
	successor := slices.ContainsFunc(g.swarm.Nodes, func(n Node) bool { return n.Address == g.node.Address })
	switch {
	case g.swarm.recovers(v):
	case v.nodes == nil && len(v.waiting) > 0:
		return plan.Impossiblef("The node of %s can only be removed while the managers have a quorum. "+
			"Apply with -allow-unreachable first.", g.node.Name).Change()
	case !listed || successor:
		return plan.NoChange()
	case old.ready():
		return plan.Unsafef("The managers list %s as ready, so it may still run tasks. Shut it down and wait a "+
			"minute, or apply without -forget, so that it leaves in a safe order.", g.node.Name).Change()
	}
	return plan.Change{Action: plan.Delete, Risk: plan.Risk{Level: plan.Irreversible}, Cluster: v.cluster.ID,
		Why:    []string{fmt.Sprintf("%s is forgotten, but the managers still list its node", g.node.Name)},
		Deltas: []plan.Delta{{Field: "node", Before: cmp.Or(old.ID, g.node.Address)}},
		Ops:    []plan.Operation{operator{member{g.swarm, g.node}, v.api}.remove("")}}
}
