package mesos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Some changes of a running cluster need two passes: in the first one all daemons learn to
// understand both sides, in the second they drop the old side. The running daemons decide whether
// the first pass is still needed. The rules are from Mesos docs/ssl.md and from the authentication
// code of master and agent.

// observed is what the daemons of a cluster do now, as far as their hosts could
// be read.
type observed struct {
	masters, agents []seen
	frameworks      []foundFramework // the declared ones
}

// seen is one running daemon whose command line and variables could be read.
type seen struct {
	n        cluster.Node
	g        *cluster.Group // nil for a master
	f        plan.Facts
	flags    map[string]string
	tls      bool // it was started with TLS
	alone    bool // and will refuse plain connections from its next start on
	readable bool // its variables could be read
}

func (s seen) has(flag string) bool { _, set := s.flags[flag]; return set }

func (c *deployment) observe(facts map[string]plan.Facts) observed {
	out := observed{frameworks: c.found(facts)}
	look := func(n cluster.Node, g *cluster.Group, service string) (seen, bool) {
		f := facts[n.Host.Name]
		proc, ok := (steps.Process{Service: service}).In(f)
		if !ok || proc.PID == 0 {
			return seen{}, false
		}
		s := seen{n: n, g: g, f: f, readable: len(proc.Env) > 0}
		s.flags, ok = settings.Running(proc)
		s.tls = process.SpeaksTLS(proc.Env)
		s.alone = s.tls && strings.Contains(c.defaultsOn(f), "SUPPORT_DOWNGRADE=false")
		return s, ok
	}
	for _, n := range c.Masters.Nodes {
		if s, ok := look(n, nil, c.Masters.Service); ok {
			out.masters = append(out.masters, s)
		}
	}
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			if s, ok := look(n, g, g.Service); ok {
				out.agents = append(out.agents, s)
			}
		}
	}
	return out
}

// defaultsOn is /etc/default/mesos as it is on a host. Its text is read where it
// differs from what is declared.
func (c *deployment) defaultsOn(f plan.Facts) string {
	want := c.DefaultsFile().File
	have, same := fileOn(f, want)
	if same {
		return string(want.Content)
	}
	return string(have.Content)
}

// fileOn is a file as it is on a host, and whether it has what is declared for it.
func fileOn(f plan.Facts, file linux.File) (have steps.FileFact, same bool) {
	for _, q := range file.Queries() {
		if q, ok := q.(steps.File); ok && q.Path == file.Path {
			have, ok = q.In(f)
			return have, ok && have.Kind == steps.Regular && have.Digest == plan.Hash(file.Content)
		}
	}
	return have, false
}

// switched is one change in two passes: whether the first pass is still needed, and how its block
// differs from the declared one.
type switched struct {
	title, why string
	needed     func(c *deployment, o observed) bool
	// first changes the block of the first pass.
	first func(c *deployment, b *cluster.Block, o observed) *cluster.Block
	// follow says what frameworks have to do before the next pass, which cuts them off
	// otherwise; "" when it does not concern them.
	follow func(c *deployment, o observed) string
}

var switches = []switched{
	unverified,
	keysFirst,
	{
		title: "TLS beside plain connections",
		why: "TLS-only and plaintext daemons can't talk to each other. This pass makes every daemon accept both. " +
			"When the leading master restarts, the cluster can have no leader for about 90 s; tasks keep running.",
		needed: func(c *deployment, o observed) bool {
			all := append(slices.Clone(o.masters), o.agents...)
			plain := slices.ContainsFunc(all, func(s seen) bool { return s.readable && !s.tls })
			alone := slices.ContainsFunc(all, func(s seen) bool { return s.alone })
			switch {
			case c.TLS.Alone():
				return plain && !alone
			case c.TLS.SwitchedOff():
				return alone && !plain
			}
			return false
		},
		first: func(_ *deployment, b *cluster.Block, _ observed) *cluster.Block { return b.BesidePlain() },
		follow: func(c *deployment, _ observed) string {
			if c.TLS.On {
				return "speak TLS"
			}
			return "speak without TLS"
		},
	},
	{
		title: "credentials distributed, not required yet",
		why:   "Masters that require authentication reject every agent and framework without a credential. This pass gives masters and agents their credentials first.",
		needed: func(c *deployment, o observed) bool {
			d := c.newDemands(o)
			unknown := slices.ContainsFunc(o.masters, func(s seen) bool { return !s.has("credentials") })
			demands := func(from string) bool {
				return slices.ContainsFunc(d, func(d cluster.Demand) bool { return d.From == from })
			}
			agent := slices.ContainsFunc(o.agents, func(s seen) bool { return s.g.Principal != "" && !s.has("credential") })
			framework := slices.ContainsFunc(o.frameworks, func(f foundFramework) bool {
				return f.Planned && f.Runs && f.Secret == plan.Create
			})
			return len(d) > 0 && unknown ||
				demands(cluster.FromAgents) && agent || demands(cluster.FromFrameworks) && framework
		},
		// Access rules are tightened once everybody authenticates.
		first: func(c *deployment, b *cluster.Block, o observed) *cluster.Block {
			return b.Without(c.newDemands(o), !c.ruled(o))
		},
		follow: func(c *deployment, o observed) string {
			if slices.ContainsFunc(c.newDemands(o), func(d cluster.Demand) bool { return d.From == cluster.FromFrameworks }) {
				return "have a credential"
			}
			return ""
		},
	},
}

// newDemands are the declared demands that no running master makes yet. If a master already makes a
// demand, the cluster is in the last pass for it.
func (c *deployment) newDemands(o observed) []cluster.Demand {
	return slices.DeleteFunc(c.block.Demands(), func(d cluster.Demand) bool {
		return slices.ContainsFunc(o.masters, func(s seen) bool {
			return slices.ContainsFunc(d.Flags, func(name string) bool { return settings.IsOn(s.flags[name]) })
		})
	})
}

// ruled reports whether all masters that run go by the declared rules already.
func (c *deployment) ruled(o observed) bool {
	rules := c.Masters.File("acls")
	return rules.Path != "" && !slices.ContainsFunc(o.masters, func(s seen) bool {
		_, same := fileOn(s.f, rules)
		return !same || !s.has("acls")
	})
}

// frameworks names the undeclared frameworks that are connected to the leading master, or counts them
// where the master doesn't tell their names; "" for none.
func (c *deployment) frameworks(o observed, facts map[string]plan.Facts) string {
	return cmp.Or(strings.Join(agent.ConnectedNames(c.undeclared(facts)), ", "), c.unnamed(o))
}

// unnamed says how many undeclared frameworks are connected, "" for none.
func (c *deployment) unnamed(o observed) string {
	n := 0
	for _, s := range o.masters {
		n = max(n, operator.Metric(s.f, c.Metrics(s.n), connectedMetric))
	}
	n -= len(providers.Filter(o.frameworks, func(f foundFramework) bool { return f.Planned && f.Runs }))
	if n <= 0 {
		return ""
	}
	return providers.Count(n, "framework")
}

// sequence returns the passes that come before the declared state. It is computed after the hosts
// were read, and costs nothing where no change needs several passes.
func (c *deployment) sequence(x *providers.Expansion) *plan.Sequence {
	return &plan.Sequence{Block: c.in.Addr, Source: c.in.Range, Passes: func(facts map[string]plan.Facts) ([]plan.Pass, diag.List) {
		o, b := c.observe(facts), c.block
		out := c.rotation(o, facts, x.Resources)
		if len(out) == 0 && c.switchesSecrets(o) && !c.Election.Tenant.HasSuperUser(facts) {
			out = append(out, plan.Pass{Title: "ZooKeeper and frameworks get the new secret",
				Why: "Masters need the new login of ZooKeeper, and drains need the new login of Marathon."})
		}
		distributed := len(out)
		var ds diag.List
		add := func(b *cluster.Block, title, why string, stop bool) {
			p, more := c.variant(b)
			p.Title, p.Why, p.Stop = title, why, stop
			out, ds = append(out, p), append(ds, more...)
		}
		rebuilds := c.Masters.Rebuild && slices.ContainsFunc(o.masters, func(s seen) bool {
			return (master.State{WorkDir: c.Masters.WorkDir, Quorum: c.Masters.Quorum}).Alone(s.flags, s.f)
		})
		odd, begins := b, rebuilds && len(c.Masters.Nodes)%2 == 0 || c.startsOdd(o, facts)
		if begins {
			if len(c.Masters.Nodes) == 2 {
				return nil, c.twoMasters()
			}
			odd = b.WithoutLastMaster()
		}
		switch {
		case rebuilds:
			add(odd, "a registry of all masters", "The log of a single master can't be joined with empty logs, so all masters start with an empty registry.", false)
		case begins:
			add(odd, fmt.Sprintf("%d masters create the registry", len(c.Masters.Nodes)-1), "An even number of masters with empty logs would wait forever for one more: all but the last create the registry, then it joins.", false)
		}
		first := b
		var titles, whys, follow []string
		for _, s := range switches {
			if s.needed(c, o) {
				if what := s.follow(c, o); what != "" {
					follow = append(follow, what)
				}
				first = s.first(c, first, o)
				titles, whys = append(titles, s.title), append(whys, s.why)
			}
		}
		connected := c.frameworks(o, facts)
		stop := connected != "" && len(follow) > 0
		if stop {
			whys = append(whys, fmt.Sprintf("The next pass disconnects frameworks that don't %s yet. Connected now: %s. Change them before you continue.", strings.Join(follow, " and "), connected))
		}
		if p, more := c.stops(first, facts); len(p) > 0 {
			return append(out, p...), append(ds, more...)
		}
		if len(titles) > 0 {
			add(first, strings.Join(titles, "; "), strings.Join(whys, " "), stop)
		}
		if c.switchesSecrets(o) {
			if len(out) == distributed {
				masters := providers.Filter(x.Resources, func(r *plan.Resource) bool {
					return strings.HasPrefix(string(r.Addr), string(c.in.Addr)+".master[")
				})
				out = append(out, plan.Pass{Title: "masters get the new secrets", Resources: masters,
					Why: "ZooKeeper waits for this pass: its restart makes frameworks restart, and the masters " +
						"would reject their new secrets."})
			}
			out[distributed].Others = c.Election.Ensemble.Held()
		}
		return out, ds
	}}
}

// variant is the cluster as another block would declare it. Resources in the registry of the
// running masters wait for the declared state.
func (c *deployment) variant(b *cluster.Block) (plan.Pass, diag.List) {
	again, w := *c.in, *c.in.World
	w.Handles = maps.Clone(c.handles)
	for k, h := range w.Handles {
		if s, ok := h.(*source.Source); ok {
			w.Handles[k] = s.Again()
		}
	}
	again.World = &w
	v, ds := deploy(&again, b)
	if ds.HasErrors() {
		return plan.Pass{}, ds
	}
	// Its warnings were already shown when the block was expanded.
	v.apps.Frameworks, v.declared = c.apps.Frameworks, c.declared
	x := v.onHosts()
	return plan.Pass{Resources: x.Resources, Groups: x.Groups}, nil
}
