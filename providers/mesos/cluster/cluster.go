package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/isolators"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// Cluster is a cluster as a mesos block declares it. Nothing changes it once it is made.
type Cluster struct {
	Label    string // of the block
	Name     string // shown on the web pages
	Version  *version.Version
	Election Election
	TLS      TLS
	Key      *providers.Key // nil unless the secret closes it
	access   access
	Masters  Masters
	Groups   []*Group
	Rollout  Rollout
	LogDir   string // of the daemons
	ulimit   string // arguments of ulimit for both
	noLogger bool   // the start wrapper doesn't pipe the daemons' output to syslog
	// refuseUndeclared rejects plans for hosts with undeclared flags, instead of removing these.
	refuseUndeclared bool
	checksSenders    bool // see sameAddress
	services         map[Node]string
}

// Daemons are the masters, or a group of agents: processes with the same settings.
type Daemons struct {
	Of release.Component
	At diag.Range // of their block
	// Part is the heading of that block, and Given are its flags.
	Part  string
	Given map[string]string
	Nodes []Node
	From  process.Origin
	// Version is that of the cluster, with the release if they are ClusterD's.
	Version *version.Version
	// Service runs them. Foreign says that another tool made it.
	Service string
	Foreign bool
	WorkDir string
	Start   time.Duration // how long they may take to start
	// Flags apply to all of them, own to single hosts, where they override Flags.
	Flags settings.Flags
	own   map[string]settings.Flags
	// pairs are the flags attributes and resources of agents.
	pairs       map[string]pairs
	environment map[string]string   // further variables
	Files       []process.NamedFile // that they read when they start
	Libraries   []string            // of their modules, which must be on the hosts
	notes       []string            // shown when their flags change
}

// Masters are the daemons that elect a leader.
type Masters struct {
	Daemons
	Quorum int
	// Rebuild allows clusterform to give up the registry of a single master.
	Rebuild bool
}

// Group is a group of agents.
type Group struct {
	Daemons
	name       string
	Principal  string // whose credential they use, "" for none
	resources  map[string]string
	disks      []diskBlock
	companions []string // isolators that were added
	Policy     string   // by which an agent recovers with other resources
	// pullTimeout: they get a longer executor_registration_timeout by default.
	pullTimeout bool
	// OnIncompatible is what happens to an agent that would not recover.
	OnIncompatible string
	Engine         *docker.Engine // nil where something else installs it
	NeedsEngine    bool           // agents use Docker, and no block says what installs it
	Networks       *Networks      // nil for none
	Registries     []reach.Server
	// Logins are the registries for which the agents have credentials, as images name them.
	Logins []string
}

// declaredVersion accepts versions newer than the tables with a warning.
func declaredVersion(a providers.Attr[string]) (*version.Version, diag.List) {
	v, err := version.NewVersion(a.V)
	switch {
	case err != nil:
		return nil, diag.Errorf(a.At, "Not a version", "%q isn't a Mesos version. Write one such as \"1.11.0\".", a.V)
	case !minimum.Mesos.Met(v):
		return v, diag.Errorf(a.At, "Version is too old", "clusterform supports Mesos %s and later; this is %s.", minimum.Mesos.From, a.V)
	case release.Newer.In(v):
		return v, diag.Warnf(a.At, "Unknown version", "This clusterform doesn't know the flags and isolators of Mesos %s; it uses those of the newest version it knows.", a.V)
	}
	return v, nil
}

// New reads a block. It takes the hosts of the daemons from the world of the instance.
func New(in *providers.Instance, b *Block) (*Cluster, diag.List) {
	c := &Cluster{Label: in.Label, Name: b.Cluster.Or(in.Label), LogDir: b.LogDir.Or("/var/log/mesos"), ulimit: b.Ulimit.Or("-n 8192"), noLogger: b.Syslog.Set && !b.Syslog.V, refuseUndeclared: b.Undeclared.V == process.RefuseUndeclared}
	v, ds := declaredVersion(b.Version)
	if ds.HasErrors() {
		return c, ds
	}
	c.Version, c.services = v, map[Node]string{}
	c.Key, c.checksSenders = b.key, b.checksSenders(v)
	add := func(more diag.List) { ds = append(ds, more...) }
	b = b.complete(v)
	def, more := c.origin(in, b, b.Source, process.Origin{Declared: v.Original()})
	add(more)
	c.Election, more = newElection(in, b)
	add(more)
	add(absolute(b.LogDir))
	add(checkUndeclared(b.Undeclared))
	add(checkUlimit(b.Ulimit))
	c.TLS, more = newTLS(in, b, v)
	add(more)
	c.access, more = newAccess(in, b, v)
	add(more)
	add(c.addMasters(in, b, def))
	for i := range b.Agents {
		add(c.addAgents(in, b, &b.Agents[i], def))
	}
	c.Rollout, more = c.newRollout(in, b.Rollout)
	add(more)
	add(c.checkOrigins(b))
	seen := map[string]bool{}
	for _, a := range b.Agents {
		if seen[a.Group] {
			add(diag.Errorf(a.Range, "Two groups of agents with one name", "The agents %q are declared twice; give the second group another name.", a.Group))
		}
		seen[a.Group] = true
	}
	add(c.check(b))
	return c, ds
}

// complete is the block with the isolators that Mesos adds or that others need.
func (b *Block) complete(v *version.Version) *Block {
	out := *b
	out.Agents = slices.Clone(b.Agents)
	for i := range out.Agents {
		a := &out.Agents[i]
		var hiding []string
		if _, byHand := a.Flags.V["isolation"]; b.key != nil && !byHand {
			hiding = hidingProcesses(a)
		}
		if len(hiding) > 0 {
			a.Isolators = providers.Defaulted(a.Isolators, isolators.Usual)
			a.Isolators.V = slices.Concat(a.Isolators.V, hiding)
		}
		companions := isolators.Companions(a.isolation(), v)
		a.Isolators.V, a.companions = slices.Concat(a.Isolators.V, companions), companions
	}
	return &out
}

func (c *Cluster) addMasters(in *providers.Instance, b *Block, def process.Origin) diag.List {
	m := b.Masters
	if m == nil {
		return diag.Errorf(in.Range, "No masters", "A cluster needs a masters block that says which hosts are its masters.")
	}
	p, ds := port(m.Port, 5050)
	add := func(more diag.List) { ds = append(ds, more...) }
	d := &c.Masters.Daemons
	*d = Daemons{Of: release.Master, At: m.Range, WorkDir: m.WorkDir.Or(process.DefaultWorkDir), environment: c.variables(m.Environment.V), Start: startTimeout(m.StartTimeout)}
	d.Part, d.Given = "masters", m.Flags.V
	var more diag.List
	d.Nodes, more = pick(m.Hosts, in, b, p, "masters")
	add(more)
	d.From, more = c.origin(in, b, m.Source, def)
	add(more)
	add(c.runBy(d, m.Service))
	names := map[string]bool{}
	for _, n := range d.Nodes {
		names[n.Host.Name] = true
	}
	add(checkRoles(b, names))
	add(checkQuorum(m.Quorum, len(d.Nodes)))
	add(absolute(m.WorkDir))
	c.Masters.Quorum, c.Masters.Rebuild = rolling.Quorum(len(d.Nodes)), m.Rebuild.V
	s, more := c.settle(d, m.Flags)
	add(more)
	s.usual("cluster", c.Name)
	if !c.Election.Standalone {
		s.usual("quorum", c.Masters.Quorum)
	}
	s.usual("work_dir", d.WorkDir)
	s.belowPrefix("webui_dir", "/share/mesos/webui")
	s.plain(m, "work_dir", "port") // the start wrapper takes the port from a variable
	s.masterAccess()
	if t := c.Election.Tenant; t != nil {
		s.file(ZooKeeperLogin, secretFile(ZooKeeperLoginPath, t.URL().Reveal()))
	}
	s.modules(m.Modules, "master-modules.json")
	s.domain(m.Domain)
	add(s.fold())
	add(c.closedMetrics(m.Flags))
	return ds
}

func (c *Cluster) addAgents(in *providers.Instance, b *Block, a *agentsBlock, def process.Origin) diag.List {
	p, ds := port(a.Port, 5051)
	add := func(more diag.List) { ds = append(ds, more...) }
	g := &Group{name: a.Group, Principal: a.Credential.V, companions: a.companions, disks: a.Disks,
		Of: release.Agent, At: a.Range, WorkDir: a.WorkDir.Or(process.DefaultWorkDir), environment: c.variables(a.Environment.V), Start: startTimeout(a.StartTimeout)}
	g.Part, g.Given = `agents "`+a.Group+`"`, a.Flags.V
	c.Groups = append(c.Groups, g)
	var more diag.List
	g.Nodes, more = pick(a.Hosts, in, b, p, "the agents \""+a.Group+"\"")
	add(more)
	g.From, more = c.origin(in, b, a.Source, def)
	add(more)
	add(c.runBy(&g.Daemons, a.Service))
	add(absolute(a.WorkDir))
	add(checkAttributes(a.Attributes, c.Version))
	g.resources, more = amount.Declared(a.Resources)
	add(more)
	add(c.checkOffer(a))
	g.pairs = map[string]pairs{"attributes": inPairs(a.Attributes.V), "resources": g.offered()}
	s, more := c.settle(&g.Daemons, a.Flags)
	add(more)
	s.usual("work_dir", g.WorkDir)
	s.belowPrefix("launcher_dir", "/libexec/mesos")
	s.plain(a, "work_dir", "isolation")
	if a.Isolators.Set {
		s.usual("isolation", strings.Join(a.Isolators.V, ",")) // isolators.Check knows more of it
	}
	s.forCgroups2(a)
	s.agentAccess(a)
	s.docker(in, a, g)
	s.registries(in, a)
	s.cni(in, a, g)
	s.modules(a.Modules, "agent-modules.json")
	s.oversubscription(a)
	s.domain(a.Domain)
	s.inContainer(a, g)
	s.executors()
	add(s.fold())
	for _, r := range a.Registries {
		g.Logins = append(g.Logins, strings.Replace(r.Host, "index.docker.io", "docker.io", 1))
	}
	g.Registries = g.servers(a, func(address string) string {
		for _, h := range in.World.Hosts {
			if h.Address == address || h.Private == address {
				return h.Name
			}
		}
		return ""
	})
	add(isolators.Check(a.isolation(), g.Flags, g.resources, c.Version))
	add(c.closedMetrics(a.Flags))
	g.Policy, g.OnIncompatible = cmp.Or(g.Flags["reconfiguration_policy"].Value, "equal"), a.OnIncompatible.Or("drain")
	switch g.OnIncompatible {
	case "drain", "replace", "refuse":
	default:
		add(diag.Errorf(a.OnIncompatible.At, "Unknown way to change an agent", "on_incompatible is \"drain\", \"replace\" or \"refuse\", not %q.", a.OnIncompatible.V))
	}
	return ds
}

func startTimeout(a providers.Attr[providers.Duration]) time.Duration {
	return a.Or(providers.Duration{Duration: 2 * time.Minute}).Duration
}

// Agents are the nodes of all groups.
func (c *Cluster) Agents() []Node {
	var out []Node
	for _, g := range c.Groups {
		out = append(out, g.Nodes...)
	}
	return out
}

// Duration is the value of a flag, or what it is without.
func (d *Daemons) Duration(name string, otherwise time.Duration) time.Duration {
	if v, err := release.ParseDuration(d.Flags[name].Value); err == nil {
		return v
	}
	return otherwise
}

// Backoff is how long the flags of agents tell them to wait before they register with a new leader.
func (g *Group) Backoff() time.Duration {
	return g.Duration("registration_backoff_factor", 0) + g.Duration("authentication_backoff_factor", 0)
}

// On says that a switch is on, which may have several names.
func (d *Daemons) On(names ...string) bool { return slices.ContainsFunc(names, d.Flags.On) }

// File returns one of the files that they read at startup; its path is "" if there is none.
func (d *Daemons) File(name string) linux.File {
	f, _ := providers.First(d.Files, func(f process.NamedFile) bool { return f.Name == name })
	return f.File
}
