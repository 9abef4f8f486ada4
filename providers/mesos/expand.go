package mesos

import (
	"maps"
	"slices"
	"sync"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/state"
	"github.com/clusterform/clusterform/providers/mesos/survey"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// Provider returns the provider of the mesos block.
func Provider() providers.Provider {
	return providers.Provider{
		Name: "mesos",
		Blocks: []providers.Block{providers.Define("mesos", "A Mesos cluster: masters and agents", false, expand).Exporting(map[string]string{
			"name":       "the label",
			"cluster":    "cluster name in the web UI",
			"version":    "version of Mesos",
			"zk":         "address at which frameworks find the leading master: zk://…; null for a standalone master",
			"masters":    "URLs of the masters",
			"quorum":     "quorum of the masters",
			"ca":         "certificate of the CA that comes from the configuration's secret; null without one",
			"secrets":    "the secret of each credential, by principal",
			"leader_url": "URL of the leading master; in outputs only",
		}).Recognised(survey.Clusters)},
		Orphans: orphans(),
		Effects: denials,
		Settle: func(all []*plan.Resource) diag.List {
			settleEngines(all)
			return minimum.Settle(all)
		},
	}
}

// Handle is the cluster as seen by blocks that refer to it.
type Handle struct {
	Name string
	// ZK is the address under which frameworks find the leading master.
	ZK providers.Text
	// Masters are the URLs of the masters.
	Masters []string
	// Ready is the barrier that is done when the masters have a leader.
	Ready string

	// Restarted is the barrier of the masters' services: it changes when one of them restarts.
	Restarted string

	// See frameworks.go for these.
	apps      *workload.Cluster
	declared  *[]Framework
	cluster   *cluster.Cluster
	libraries map[libraryKey][]*plan.Resource
	limits    state.Limits
	agents    DeclaredAgents

	installations map[string]*Installation
}

// deployment is a declared cluster while it is turned into resources on its hosts. It also holds
// what these hosts report.
type deployment struct {
	*cluster.Cluster
	in    *providers.Instance
	block *cluster.Block
	// handles are what the block may refer to, as they were when it was expanded.
	handles map[string]any
	about   *Cluster
	canary  *Canary
	access  *daemon.Access
	// agentHosts returns the hosts of all agents.
	agentHosts func() []string
	// view is nil where the masters don't accept clusterform's requests.
	view *agent.MastersView
	apps *workload.Cluster
	// declared are the frameworks whose blocks refer to this one.
	declared []Framework
	// installations are those of onHosts, by host.
	installations map[string]*Installation
}

func deploy(in *providers.Instance, b *cluster.Block) (*deployment, diag.List) {
	c, ds := cluster.New(in, b)
	d := &deployment{Cluster: c, in: in, block: b, handles: maps.Clone(in.World.Handles)}
	if ds.HasErrors() {
		return d, ds
	}
	d.canary, d.access = newCanary(c), d.newAccess()
	d.agentHosts = sync.OnceValue(func() []string {
		return providers.Map(c.Agents(), func(n cluster.Node) string { return n.Host.Name })
	})
	d.about = &Cluster{Name: c.Label, Version: c.Version, At: b.Version.At, Settings: c.Settings(b), Canary: d.canary}
	d.view, d.apps = d.mastersView(), d.workload()
	if d.view != nil {
		d.about.apps = d.apps
	}
	return d, ds
}

func expand(in *providers.Instance, b *cluster.Block) (providers.Expansion, diag.List) {
	b = b.Closed(in.Key(b.Open))
	c, ds := deploy(in, b)
	if ds = append(ds, c.apart()...); ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	// The handle is returned despite these errors, so that one run names the rules of frameworks too.
	ds = slices.Concat(ds, c.CheckRights(b), cluster.CheckStops(in, b, c.Version))
	x := c.onHosts()
	x.Exports, x.Deferred = c.exports(), c.deferred()
	maps.Copy(x.Exports, c.AccessExports())
	kept, more := c.keeps().Expand(in, b.Parts, &x)
	ds = append(ds, more...)
	x.Orphan = func(cl plan.Orphan) plan.Spec {
		if spec := c.leaving(cl); spec != nil {
			return spec
		}
		return kept(cl)
	}
	x.Sequence = c.sequence(&x)
	x.Gone, x.Logins = c.gone(), c.Logins()
	x.Reporters = append(x.Reporters, c.access.Reporter(in))
	x.Aliases, x.Interleaved = c.Aliases(), c.engineBlocks()
	h := &Handle{Name: string(in.Addr), ZK: c.Election.ZK, Ready: c.mastersReady(), Restarted: c.mastersRestarted(),
		Masters: providers.Map(c.Masters.Nodes, c.URL), cluster: c.Cluster, apps: c.apps, declared: &c.declared}
	h.installations, h.agents = c.installations, declaredAgents(c.Cluster, b.Parts.Reserved())
	h.limits = state.NewLimits(c.RunningLeader(), release.QuotaLimits.In(c.Version), b.Parts)
	if c.Election.Clients != nil && c.AcceptsOperator() {
		if len(c.Election.Servers) == 1 {
			c.Election.Clients.Add(soleServerMasters{h.Name, agent.AskFrameworks(c.RunningLeader())})
		}
		c.Election.Clients.Add(connectedFrameworks{c})
	}
	x.Handle = h
	return x, ds
}

// onHosts are the daemons and what they need, on all hosts of the cluster.
func (c *deployment) onHosts() providers.Expansion {
	var x providers.Expansion
	if c.view != nil {
		r := c.kept("out_of_service", c.view)
		r.Source, r.Asks = c.Masters.At, c.askSecrets()
		if master.NeedsRegistry(c.Version) {
			r.Asks = append(r.Asks, master.Registry(c.RunningLeader()))
		}
		x.Resources = append(x.Resources, r)
	}
	c.installations, c.about.dockerAgents = map[string]*Installation{}, map[string]dockerAgent{}
	onHost := map[string]*hostResources{}
	var all []*hostResources
	of := func(d *cluster.Daemons, n cluster.Node) *hostResources {
		r := onHost[n.Host.Name]
		if r == nil {
			r = c.newHost(d, n)
			onHost[n.Host.Name] = r
			all = append(all, r)
		}
		return r
	}
	for _, n := range c.Masters.Nodes {
		c.master(of(&c.Masters.Daemons, n), n)
	}
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			c.agent(of(&g.Daemons, n), g, n)
		}
	}
	elects := c.zooKeeperHosts(all)
	for _, r := range all {
		r.otherRoleOff(elects)
		x.Resources = append(x.Resources, r.shared.Resources()...)
	}
	x.Groups = c.planGroups()
	return x
}

// kept makes a resource for something that the masters store. Any of their hosts can reach it.
func (c *deployment) kept(sub string, spec plan.Spec) *plan.Resource {
	hosts := c.masterHosts()
	r := c.in.Resource(sub, hosts[0], spec)
	r.Via = hosts[1:]
	return r
}

func (c *deployment) masterHosts() []string {
	return providers.Map(c.Masters.Nodes, func(n cluster.Node) string { return n.Host.Name })
}

func (c *deployment) mastersGroup() string { return string(c.in.Addr) + ".masters" }
func (c *deployment) agentsGroup() string  { return string(c.in.Addr) + ".agents" }
func (c *deployment) mastersReady() string {
	return string(c.in.Addr) + ".masters.ready"
}

func (c *deployment) mastersRestarted() string { return string(c.in.Addr) + ".masters.restarted" }

func (c *deployment) agentsReady() string {
	return string(c.in.Addr) + ".agents.ready"
}

func (c *deployment) planGroups() []*plan.Group {
	out := []*plan.Group{c.mastersRules()}
	if len(c.Agents()) > 0 {
		out = append(out, c.agentsRules())
	}
	return out
}

func (c *deployment) exports() map[string]cty.Value {
	urls := providers.Map(providers.Map(c.Masters.Nodes, c.URL), cty.StringVal)
	zk := cty.StringVal(c.Election.ZK.Reveal())
	switch {
	case c.Election.Standalone:
		zk = cty.NullVal(cty.String) // refused where it is used
	case c.Election.ZK.Sensitive:
		zk = zk.Mark(providers.SensitiveMark)
	}
	return map[string]cty.Value{
		"name":    cty.StringVal(c.Label),
		"cluster": cty.StringVal(c.Name),
		"version": cty.StringVal(c.Version.Original()),
		"zk":      zk,
		"masters": cty.ListVal(urls),
		"quorum":  cty.NumberIntVal(int64(c.Masters.Quorum)),
	}
}

// deferred are the attributes that only the masters know.
func (c *deployment) deferred() map[string]providers.Deferred {
	byLane := map[string]cluster.Node{}
	for _, n := range c.Masters.Nodes {
		byLane[n.Host.Name] = n
	}
	return map[string]providers.Deferred{
		"leader_url": {
			Type: cty.String, Lanes: c.masterHosts(),
			Queries: func(lane string) []plan.Query { return []plan.Query{c.Metrics(byLane[lane])} },
			Value: func(lane string, f plan.Facts) (cty.Value, bool) {
				if !operator.HealthOf(f, c.Metrics(byLane[lane])).Leads() {
					return cty.NilVal, false
				}
				return cty.StringVal(c.URL(byLane[lane])), true
			},
		},
	}
}
