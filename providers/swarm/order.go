package swarm

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
)

func (s *Swarm) groups(in *providers.Instance, policy rolling.Policy, tasks *plan.Resource) []*plan.Group {
	size := len(s.Nodes) - len(s.Managers)
	policy = policy.For(size)
	shared := []*plan.Resource{tasks}
	managers := &plan.Group{Name: s.managersGroup(), Source: in.Range, What: "quorum", Size: len(s.Managers),
		Shared: shared, First: true, Together: true, Pause: policy.Pause, Decide: s.orderManagers,
		Health: s.health(s.manages), Ask: func(string) []plan.Query { return s.ask(true) },
		Outage: "but the tasks of other nodes keep running"}
	workers := &plan.Group{Name: s.workersGroup(), Source: in.Range, What: "available workers", Size: size,
		Shared: shared, First: true, Reads: []string{managers.Name}, Pause: policy.Pause, Budget: policy.Failures,
		Ask: func(string) []plan.Query { return s.ask(false) }}
	workers.Health = s.health(func(f plan.Facts) bool {
		own, _ := Read[info](f, s.local("/info"))
		return isActive(own)
	})
	workers.Decide = rolling.Workers(policy, size)
	managers.Hooks, workers.Hooks = policy.Hooks(managers.Name), policy.Hooks(workers.Name)
	return []*plan.Group{managers, workers}
}

// health judges a node by its own word, and by that of the managers.
func (s *Swarm) health(serves func(plan.Facts) bool) func(plan.Input) plan.Health {
	return func(in plan.Input) plan.Health {
		h := plan.Health{State: plan.Serves, Why: s.fault(in.Lane, in.Lanes)}
		if !serves(in.Facts) {
			h.State = plan.Down
		} else if h.Why != "" {
			h.State = plan.Uncounted
		}
		return h
	}
}

// manages reports whether a host is a manager with a quorum: no other engine lists the nodes.
func (s *Swarm) manages(f plan.Facts) bool {
	answer, _ := s.local("/nodes").In(f)
	return answer.Succeeded()
}

// fault says why the managers don't count a node. An engine stays active when it has lost them. After an election the
// state of all nodes is unknown for a moment, which is no fault.
func (s *Swarm) fault(host string, lanes map[string]plan.Facts) string {
	own, err := s.engine(host, lanes[host])
	if err != nil {
		return "its engine doesn't answer"
	}
	if !isActive(own) {
		return "its engine is " + own.state()
	}
	for _, manager := range s.Managers {
		all, err := Shared[nodes](lanes[manager], askNodes(s.API()))
		if err != nil {
			continue
		}
		switch me, listed := all.of(Node{}, own); {
		case !listed:
			return "the managers don't list the node"
		case me.Status.State == "down":
			return "the managers list the node as down"
		case me.votes() && !me.reachable():
			return "the other managers can't reach it"
		}
	}
	return ""
}

// orderManagers refuses a plan in which the swarm would lose its quorum.
func (s *Swarm) orderManagers(ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
	v := s.view(lanes)
	d := plan.Decision{Need: rolling.Need(len(s.Managers)), Unsettled: s.electing(v, lanes)}
	var all []rolling.Server
	votes := map[string]rolling.Vote{}
	for _, m := range ms {
		own, _ := s.engine(m.Lane, m.Facts)
		declared, _ := s.node(m.Lane)
		me, _ := v.nodes.of(declared, own)
		x := rolling.Of(m)
		x.Leads, x.Data = me.leads(), own.state() != inactive && (me.votes() || v.nodes == nil)
		all, votes[m.Lane] = append(all, x), rolling.Vote{Votes: me.votes(), Reachable: me.reachable(),
			Leaving: m.Leaving, Restarts: m.Disruptive}
	}
	b := rolling.Voters(all)
	voters, reachable := v.nodes.votes()
	if host, before := b.Prove(voters, reachable, votes); host != "" && v.nodes != nil {
		d.NoOrder = fmt.Sprintf("When %s has its turn, %s managers are reachable, and the others would have no quorum "+
			"without it. Bring the unreachable managers back first. If one is gone permanently, remove it from "+
			"managers and apply only that, with -forget.", host, before)
	} else {
		d.Batches = b
	}
	return d
}

// electing says that enough managers run for a quorum, and none of them has one.
func (s *Swarm) electing(v view, lanes map[string]plan.Facts) string {
	voters, running := len(s.Managers), 0
	for _, host := range s.Managers {
		if own, _ := s.engine(host, lanes[host]); own.Swarm.ControlAvailable {
			voters, running = max(voters, len(own.Swarm.RemoteManagers)), running+1
		}
	}
	if v.nodes != nil || s.rules.force || running < rolling.Quorum(voters) {
		return ""
	}
	return fmt.Sprintf("%d of its managers run, and none of them leads.", running)
}
