package swarm

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// certificate is the public certificate of a node. Its organization is the id of the swarm, which the
// engine itself tells only on a manager with a quorum.
var certificate = steps.Output{Script: inStateDir + "cat certificates/swarm-node.crt"}

// clusterOf returns the id of the swarm that a host is in; "" if it is in none, or if that is unknown.
func (s *Swarm) clusterOf(host string, f plan.Facts) string {
	own, _ := s.engine(host, f)
	if own.state() == inactive || own.Swarm.Cluster.ID != "" {
		return own.Swarm.Cluster.ID
	}
	answer, _ := certificate.In(f)
	block, _ := pem.Decode(answer.Stdout)
	if block == nil {
		return ""
	}
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return ""
	}
	return cmp.Or(c.Subject.Organization...)
}

// AskID returns the query that ID needs.
func (s *Swarm) AskID() steps.Ask {
	return Get(s.List(Network).API, "/info")
}

// ID returns the id of the swarm that the managers serve; "" if none of them does.
func (s *Swarm) ID(f plan.Facts) string {
	answer, _ := Shared[info](f, s.AskID())
	return answer.Swarm.Cluster.ID
}

var otherSwarm = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "A host is in another swarm than at the last apply, and this configuration didn't create that swarm."}

// locate adds the id of its swarm to the change of a node. If somebody has moved the node to a swarm that
// the configuration didn't create, managing that swarm needs consent.
func (m member) locate(c plan.Change, in plan.Input) plan.Change {
	have := m.Swarm.plannedView(in.Lanes).cluster
	c.Cluster = cmp.Or(m.Swarm.clusterOf(m.Node.Name, in.Facts), have.ID)
	switch {
	case c.Refusal != nil:
		return c
	case plan.OtherCluster(c.Cluster, have.ID):
		return plan.Unsafe(inOtherSwarm).Change()
	case in.Owned == nil, !plan.OtherCluster(in.Owned.Cluster(), c.Cluster),
		have.Spec.Labels[OwnerLabel] == m.Swarm.Owner:
		return c
	case !c.IsChange():
		c.Action = plan.Update
		c.Ops = []plan.Operation{m.operator(in.Lanes).configure(nil)}
	}
	c.Deltas = append(c.Deltas, plan.Delta{Field: "swarm", Before: in.Owned.Cluster(), After: c.Cluster})
	c.Effects = append(c.Effects, otherSwarm.On("the swarm "+c.Cluster, "the last apply found another one on this host",
		"If that swarm is somebody else's, remove the host from the block."))
	return c
}

const inOtherSwarm = "The engine is a node of another swarm. Remove it from that swarm first. If that swarm is " +
	"no longer needed, run on the host: docker swarm leave --force"
