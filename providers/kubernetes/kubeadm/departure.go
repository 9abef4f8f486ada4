package kubeadm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Dissolve returns the removal of a node whose whole block is gone.
func Dissolve(c plan.Orphan) plan.Spec { return departure{claim: c.Claim} }

// departure removes a node. Without a cluster, the node has nowhere to move its pods.
type departure struct {
	cluster *Cluster
	claim   plan.Claim
}

func (d departure) node() member {
	data := d.claim.Data
	return member{d.cluster, Node{Host: data["host"], Address: data[addressKey],
		ControlPlane: data[roleKey] == planeRole}}
}

func (departure) Claim() plan.Claim { return plan.Claim{} }

func (d departure) Queries() []plan.Query {
	return append(queries(d.node().ControlPlane), d.node().survey())
}

func (d departure) Diff(in plan.Input) plan.Change {
	m, own := d.node(), stateOf(in.Facts)
	c := plan.Change{Action: plan.Delete, Why: []string{"it is no longer declared"},
		Risk: plan.Risk{Level: plan.Restart}, Ends: []plan.End{{Kind: "service", ID: "kubelet"}}}
	if own.foreign {
		return plan.Change{Action: plan.Forget, Why: []string{"somebody else has run kubeadm there, so the node stays"}}
	}
	c.Effects = m.resetEffects(in.Facts, false)
	reset := m.command("reset the host", "reset")
	reset.Long = true
	// Destroy has no other lanes, and neither has a verification.
	if d.cluster == nil || in.Lanes == nil {
		if !own.begun {
			return plan.NoChange()
		} else if c.Ops = []plan.Operation{reset}; own.isPlane() {
			c.Risk.Level, c.Notes = plan.Irreversible, []string{"the cluster ends, with all its objects"}
			c.Ends = append(c.Ends, plan.End{Kind: "cluster", ID: d.claim.Data["cluster"],
				Users: users{d.cluster == nil}})
			c.Guards = []plan.Guard{abandoned{}}
		}
		return c
	}
	host, admin := m.admin(in.Lanes)
	if own.estranged(admin) {
		return plan.Unsafef("The host is now a node of another cluster than %s. To leave it as it is, delete %s there.",
			host, recordPath).Change()
	}
	if !admin.joined || admin.unhealthy() != "" {
		return plan.Unsafe("The node can't leave in a safe way, because no control plane that stays " +
			"is healthy.").Change()
	}
	c.Ops = []plan.Operation{m.drain(&c, in)}
	if c.Risk.Level < plan.Kills {
		c.Ops = append(c.Ops, m.recovered(in)...)
	}
	if m.ControlPlane {
		c.Ops = append(c.Ops, m.delegate(in, m.snapshot(), m.removeMember()))
	}
	if own.begun {
		c.Ops = append(c.Ops, reset)
	}
	c.Ops = append(c.Ops, m.delegate(in, m.deleteNode()))
	return c
}

// gone removes the node of a forgotten host. A dead member of etcd would keep its vote forever.
type gone struct{ m member }

func (g gone) object() steps.Output {
	return steps.Output{Script: asAdmin + "get node --ignore-not-found " + steps.Quote(g.m.name()) +
		" -o 'jsonpath={.metadata.name} {" + isReady + "}'"}
}

// Queries asks for the node on the resource's own host, which may not be in the cluster yet.
func (g gone) Queries() []plan.Query { return []plan.Query{g.object()} }

func (gone) Claim() plan.Claim { return plan.Claim{} }

func (g gone) Diff(in plan.Input) plan.Change {
	m := g.m
	_, admin := m.admin(in.Lanes)
	node, unknown := answer(in.Facts, g.object())
	votes := slices.ContainsFunc(admin.voters(), func(v voter) bool { return v.Name == m.name() })
	switch {
	case !admin.joined || node == "" && unknown == "" && !votes:
		return plan.NoChange()
	case admin.unhealthy() != "":
		return plan.Impossiblef("The node of %s can only be removed while a control plane is healthy, but %s.", m.Host,
			admin.unhealthy()).Change()
	case node == m.name()+" True":
		return plan.Unsafef("The cluster lists %s as ready, so it may still run pods. Shut it down and wait a "+
			"minute, or apply without -forget, so that it leaves in a safe order.", m.Host).Change()
	}
	ops := []plan.Operation{m.deleteNode()}
	if votes {
		ops = append([]plan.Operation{m.snapshot(), m.removeMember()}, ops...)
	}
	return plan.Change{Action: plan.Delete, Risk: plan.Risk{Level: plan.Irreversible},
		Why:    []string{m.Host + " is forgotten, but the cluster still has its node"},
		Deltas: []plan.Delta{{Field: "node", Before: m.name()}}, Ops: []plan.Operation{m.delegate(in, ops...)}}
}
