package mesos

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// mastersRules are the rules for the masters: a majority must always have the log.
func (c *deployment) mastersRules() *plan.Group {
	return &plan.Group{
		Name: c.mastersGroup(), Source: c.Masters.At,
		Health: c.masterHealth, Ask: c.askMaster, Decide: c.decideMasters,
		Size: len(c.Masters.Nodes), What: "quorum", Together: true, Outage: "but tasks keep running",
		Hooks: c.Rollout.Hooks(c.mastersGroup()),
	}
}

func (c *deployment) decideMasters(ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
	servers := c.masterServers(ms)
	d := plan.Decision{Need: master.Need(servers), NoOrder: c.noMastersOrder(ms), Leader: rolling.Leader(servers)}
	d.Impacts = plan.ImpactsOf(ms, func(m plan.Member) plan.Impact {
		return plan.Impact{Takes: c.masterTakes(m), Restarts: c.exitWithLeader(m, lanes)}
	})
	switch {
	case c.starting(ms):
		(*rolling.Batches)(&d.Batches).Together(servers)
	case d.NoOrder != "":
	case c.leaderless(ms, servers):
		// No gate passes without a leader, so one master after the other could never repair that.
		(*rolling.Batches)(&d.Batches).Together(servers)
		if len(rolling.Sort(servers).Serving) >= d.Need {
			d.Unsettled = "Its masters run, but none leads."
		}
		d.Need = 0
	default:
		d.Batches = master.Order(servers)
	}
	return d
}

// leaderless reports whether masters that keep their number and quorum all tell that none of them leads.
func (c *deployment) leaderless(ms []plan.Member, servers []rolling.Server) bool {
	r := rolling.Sort(servers)
	return len(ms) > 1 && len(ms) == len(c.Masters.Nodes) && len(r.New)+len(r.Leaving)+len(r.Lost) == 0 &&
		!slices.ContainsFunc(ms, func(m plan.Member) bool { return c.mayLead(m.Facts) || c.otherQuorum(m) })
}

// mayLead reads whether a master leads, or doesn't tell.
func (c *deployment) mayLead(f plan.Facts) bool {
	h, asked := c.ownHealth(c.Masters.Nodes, f)
	return !asked || h.Closed || h.Hidden || h.Leads() && h.HasRegistry()
}

// otherQuorum reports whether a master that stays runs with another quorum than declared.
func (c *deployment) otherQuorum(m plan.Member) bool {
	proc, _ := (steps.Process{Service: c.Masters.Service}).In(m.Facts)
	running, ok := settings.Running(proc)
	return ok && !m.Leaving && running["quorum"] != strconv.Itoa(c.Masters.Quorum)
}

// masterHealth judges a master. One that is being removed isn't asked; the state of its service decides.
func (c *deployment) masterHealth(in plan.Input) plan.Health {
	f, lanes := in.Facts, in.Lanes
	n, asked := providers.First(c.Masters.Nodes, func(n cluster.Node) bool { return f[c.Metrics(n).Key()] != nil })
	if service, _ := (steps.Service{Name: c.Masters.Service}).In(f); !asked && service.Running() {
		return plan.Health{State: plan.Serves}
	} else if !asked {
		return plan.Health{}
	}
	own := operator.HealthOf(f, c.Metrics(n))
	h := plan.Health{State: plan.Serves, Leads: own.Leads()}
	led := slices.ContainsFunc(c.Masters.Nodes, func(m cluster.Node) bool {
		peer := lanes[m.Host.Name]
		return peer[c.Metrics(m).Key()] != nil && c.mayLead(peer)
	})
	switch {
	case !own.Up:
		return unlessHung(h.As(plan.Down, own.Last), &c.Masters.Daemons, c.Metrics(n), in)
	case !own.Recovered():
		return h.As(plan.Down, "its log hasn't recovered")
	case c.cutOff(&c.Masters.Daemons, f):
		h.State = plan.Down // the report of its certificate tells why
	case own.Closed:
		h.State = plan.Unclear
	case !led && h.Leads:
		return h.As(plan.Waits, "it is elected, but can't read its registry: fewer masters answer than its quorum needs")
	case !led:
		return h.As(plan.Waits, "it runs, but no master leads")
	}
	return h
}

// unlessHung probes a daemon whose metrics didn't come in time.
func unlessHung(h plan.Health, d *cluster.Daemons, metrics steps.HTTP, in plan.Input) plan.Health {
	f := in.Facts
	if answer, _ := metrics.In(f); !answer.Late {
		return h
	}
	return linux.Daemon{Unit: d.Service, Start: d.Start}.Silent(h, in, linux.Probe(metrics, f))
}

// othersServe is how many masters besides n take part.
func (c *deployment) othersServe(n cluster.Node, facts map[string]plan.Facts) int {
	return len(providers.Filter(c.Masters.Nodes, func(m cluster.Node) bool {
		return m != n && facts[m.Host.Name] != nil && c.masterHealth(plan.Input{Lanes: facts}.On(m.Host.Name)).Counts()
	}))
}

// tooOld refuses masters of a version that doesn't know the registry.
func (c *deployment) tooOld(facts map[string]plan.Facts) string {
	if c.view == nil {
		return ""
	}
	q := master.Registry(c.RunningLeader())
	return master.TooOld(c.Version, c.view.Facts(facts, q), q)
}

// askMaster returns the queries that masterHealth needs.
func (c *deployment) askMaster(lane string) []plan.Query {
	if qs := c.askOne(c.Masters.Nodes)(lane); qs != nil {
		return append(qs, c.askTLS()...)
	}
	return []plan.Query{steps.Service{Name: c.Masters.Service}}
}

// noMastersOrder says why the change is too large for one apply, if it is.
func (c *deployment) noMastersOrder(ms []plan.Member) string {
	resizes, all := slices.ContainsFunc(ms, c.otherQuorum), c.masterServers(ms)
	joins := slices.ContainsFunc(rolling.Sort(all).New, func(s rolling.Server) bool { return s.Changing })
	for _, m := range ms {
		if m.LeftOut && (joins && c.otherQuorum(m) || m.Leaving && (joins || resizes)) {
			return fmt.Sprintf("The masters or their quorum change, but %s is left out of this plan: with its old quorum, two halves could each write the registry. Make a plan without -limit and -target.", m.Lane)
		}
	}
	return master.TooMany(all, resizes)
}

func (c *deployment) masterServers(ms []plan.Member) []rolling.Server {
	out := make([]rolling.Server, len(ms))
	for i, m := range ms {
		s := rolling.Of(m)
		if h, ok := c.ownHealth(c.Masters.Nodes, m.Facts); ok {
			s.Leads = h.Leads()
		}
		// A master that wasn't reached counts as one with a log, not as a new, empty one that the
		// others need not wait for.
		log, read := (master.State{WorkDir: c.Masters.WorkDir}).Log().In(m.Facts)
		s.Lost = !read
		if m.Leaving {
			s.Lost = m.Facts == nil // it is not asked for its log
		}
		s.Data = !read || log.Kind != steps.Absent
		out[i] = s
	}
	return out
}

// masterTakes is the minimum time that a change of the leading master takes: no other master leads
// before its session in ZooKeeper has timed out.
func (c *deployment) masterTakes(m plan.Member) time.Duration {
	if h, ok := c.ownHealth(c.Masters.Nodes, m.Facts); !ok || !h.Leads() || len(c.Masters.Nodes) < 2 {
		return 0
	}
	return c.Masters.Duration("zk_session_timeout", 10*time.Second)
}
