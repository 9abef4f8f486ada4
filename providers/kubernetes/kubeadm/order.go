package kubeadm

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
)

func (c *Cluster) groups(in *providers.Instance, policy rolling.Policy) []*plan.Group {
	size := len(c.Nodes) - len(c.ControlPlanes)
	policy = policy.For(size)
	c.keepsAWorker = policy.AtMost(size) < size
	// Which control plane can tell is known only when they have answered.
	shared := providers.Map(c.ControlPlanes, func(host string) *plan.Resource {
		return in.Resource("workloads", host, workloads{})
	})
	planes := &plan.Group{Name: c.planesGroup(), Source: in.Range, What: "quorum", Size: len(c.ControlPlanes),
		Shared: shared, First: true, Together: true, Pause: policy.Pause, Decide: c.orderPlanes,
		Reads:  []string{c.workersGroup()},
		Ask:    func(string) []plan.Query { return queries(true) },
		Health: planeHealth}
	workers := &plan.Group{Name: c.workersGroup(), Source: in.Range, What: "available workers", Size: size,
		Shared: shared, First: true, Reads: []string{planes.Name}, Pause: policy.Pause, Budget: policy.Failures,
		Ask: func(string) []plan.Query { return queries(false) }, Health: workerHealth}
	order := rolling.Workers(policy, size)
	workers.Decide = func(ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
		d := order(ms, lanes)
		d.Impacts = plan.ImpactsOf(ms, func(m plan.Member) plan.Impact {
			cordoned, byUs := stateOf(m.Facts).cordoned()
			return plan.Impact{StaysOut: cordoned && !byUs}
		})
		return d
	}
	planes.Hooks, workers.Hooks = policy.Hooks(planes.Name), policy.Hooks(workers.Name)
	return []*plan.Group{planes, workers}
}

func planeHealth(in plan.Input) plan.Health {
	if why := stateOf(in.Facts).unhealthy(); why != "" {
		return plan.Health{State: plan.Down, Why: why}
	}
	return plan.Health{State: plan.Serves}
}

func workerHealth(in plan.Input) plan.Health {
	s := stateOf(in.Facts)
	switch cordoned, byUs := s.cordoned(); {
	case s.unready() != "":
		return plan.Health{State: plan.Down, Why: s.unready()}
	case cordoned && byUs:
		return plan.Health{State: plan.Out, Why: "it is cordoned"}
	case cordoned:
		return plan.Health{State: plan.Out}
	}
	return plan.Health{State: plan.Serves}
}

// orderPlanes refuses a plan in which etcd would lose its quorum. Healthy control planes change in the order of their
// declaration, because the first one upgrades the cluster.
func (c *Cluster) orderPlanes(ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
	d := plan.Decision{Need: rolling.Need(len(c.ControlPlanes)), NoOrder: c.skew(ms, lanes)}
	slices.SortStableFunc(ms, func(a, b plan.Member) int {
		return slices.Index(c.ControlPlanes, a.Lane) - slices.Index(c.ControlPlanes, b.Lane)
	})
	_, admin := c.admin(lanes)
	voters, healthy, votes := admin.voters(), 0, map[string]rolling.Vote{}
	var all []rolling.Server
	for _, m := range ms {
		x, own := rolling.Of(m), stateOf(m.Facts)
		declared, _ := c.Node(m.Lane)
		v := rolling.Vote{Leaving: m.Leaving, Restarts: m.Disruptive}
		v.Votes = slices.ContainsFunc(voters, func(v voter) bool {
			return v.Name == Node{Host: m.Lane}.name() || v.isAt(declared.Address)
		})
		if v.Reachable = v.Votes && own.hasQuorum(); v.Reachable {
			healthy++
		}
		x.Data = own.joined
		all, votes[m.Lane] = append(all, x), v
	}
	b := rolling.Voters(all)
	if host, before := b.Prove(len(voters), healthy, votes); host != "" && admin.hasQuorum() {
		d.NoOrder = fmt.Sprintf("When %s has its turn, %s members of etcd are healthy, and the others would have no "+
			"quorum without it. Bring the unhealthy control planes back first. If one is gone permanently, remove it "+
			"from control_planes and apply only that, with -forget.", host, before)
	}
	if d.NoOrder == "" {
		d.Batches = b
	}
	return d
}

// skew says why the control planes must not be upgraded now, "" if they may or if the plan doesn't.
func (c *Cluster) skew(ms []plan.Member, lanes map[string]plan.Facts) string {
	outdated := func(m plan.Member) bool { s := stateOf(m.Facts); return s.joined && s.version().older(c.version) }
	if !slices.ContainsFunc(ms, func(m plan.Member) bool { return m.Changing && !m.Leaving && outdated(m) }) {
		return ""
	}
	for _, m := range ms {
		switch {
		case m.Leaving:
		case !m.Serving:
			return fmt.Sprintf("An upgrade needs all control planes healthy, and %s isn't. Run clusterform status.",
				m.Lane)
		case m.Lane == c.ControlPlanes[0] && outdated(m) && !m.Changing:
			return fmt.Sprintf("The first control plane, %s, must be upgraded before the others.", m.Lane)
		case stateOf(m.Facts).version().minor < c.version.minor-1:
			return fmt.Sprintf("API servers may differ by one minor version. Upgrade %s to 1.%d first.", m.Lane,
				c.version.minor-1)
		}
	}
	for _, n := range c.Nodes {
		if s := stateOf(lanes[n.Host]); s.joined && s.version().minor < c.version.minor-mostSkew {
			return fmt.Sprintf("%s has Kubernetes %s, and a kubelet may be at most %d minor versions behind the API "+
				"servers. Upgrade it first.", n.Host, s.Version, mostSkew)
		}
	}
	return ""
}
