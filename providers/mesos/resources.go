package mesos

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// hostResources are the resources of one host. What both roles need is made once, under the role
// that came first.
type hostResources struct {
	node cluster.Node
	from process.Origin
	// Daemons are forked from shared, which has the programs and the files of both roles. Docker is
	// forked from empty.
	shared, empty *daemon.Daemon
	programs      string                       // key of the resource that installs them
	dirs          map[string]string            // keys, by path
	roles         map[release.Component]string // their services
}

// member returns the prefix of a role's addresses, its group, and the barrier of its gates.
func (c *deployment) member(of release.Component, n cluster.Node) (prefix, group, ready string) {
	if of == release.Master {
		return fmt.Sprintf("master[%q].", n.Host.Name), c.mastersGroup(), c.mastersReady()
	}
	return fmt.Sprintf("agent[%q].", n.Host.Name), c.agentsGroup(), c.agentsReady()
}

func (c *deployment) newHost(first *cluster.Daemons, n cluster.Node) *hostResources {
	prefix, group, _ := c.member(first.Of, n)
	d := daemon.New(c.in, n.Host.Name, prefix, group, "")
	d.Source, d.Part, d.Version = first.At, first.Part, c.Version.Original()
	r := &hostResources{node: n, from: first.From, shared: d, empty: d.Fork(prefix, group, ""),
		dirs: map[string]string{}, roles: map[release.Component]string{}}
	var programs *plan.Resource
	if r.from.OwnUnits() {
		master := process.Master
		master.Version = c.Version.Original()
		programs = d.Programs(r.from.Source, master)
		d.Needs = []string{d.RestartOn(programs).Key()}
		d.Settings("start", r.from.StartFile())
	} else {
		programs = d.Install(r.from.Source, r.from.Mesos(c.Version.Original()))
	}
	if first.Of == release.Agent { // a version that fails on the masters must not reach an agent
		programs.Follows = append(programs.Follows, c.mastersReady())
	}
	r.programs = programs.Key()
	c.installations[n.Host.Name] = &Installation{Origin: r.from, Programs: programs}
	for _, f := range c.SharedFiles() {
		if res := d.Settings(f.Name, f.File); f.Name == "zk" && c.Election.Ready != "" {
			// Masters and agents get the new ZooKeeper servers once these serve.
			res.Needs = append(res.Needs, c.Election.Ready)
		}
	}
	if c.TLS.Signed() {
		certificate := c.HostCertificate(n)
		res := d.Add("certificate", certificate, d.Needs...)
		res.Words.Explain = certificate.ExplainAs("tls.")
		d.Reads(res.Key(), certificate.Path, certificate.Authorities)
	}
	return r
}

// directory makes a directory once per host, and returns the key of its resource. The directory is
// removed with its contents; Keeps is for data (see linux.Directory).
func (r *hostResources) directory(d *daemon.Daemon, name string, dir linux.Directory) string {
	if dir.RemoveAll = true; r.dirs[dir.Path] == "" {
		res := d.Add(name, dir, r.programs)
		if name == "log_dir" { // an attribute of the whole cluster
			res.Words.Explain = plan.Attributes(map[string]string{"path": name, "mode": name + ".mode"})
		}
		r.dirs[dir.Path] = res.Key()
	}
	return r.dirs[dir.Path]
}

// role describes one daemon on a host.
type role struct {
	*cluster.Daemons
	d      *daemon.Daemon
	node   cluster.Node
	ready  string // barrier that its gates are in
	is     process.Role
	gate   gate
	before []string // what must be done before the daemon starts

	noWayBack func(plan.Facts) string // see process.Daemon
	// connection is that of an agent, and engine the Docker that it calls, if any.
	connection agent.Connection
	engine     *docker.Engine
}

func (c *deployment) newRole(r *hostResources, of *cluster.Daemons, n cluster.Node) role {
	prefix, group, ready := c.member(of.Of, n)
	r.shared.Source, r.empty.Source, r.roles[of.Of] = of.At, of.At, of.Service
	r.shared.Part, r.empty.Part = of.Part, of.Part
	return role{Daemons: of, d: r.shared.Fork(prefix, group, of.Service), node: n, ready: ready}
}

func (c *deployment) master(r *hostResources, n cluster.Node) {
	d := &c.Masters.Daemons
	state := master.State{WorkDir: d.WorkDir, Quorum: c.Masters.Quorum, Metrics: c.Metrics(n), Rebuild: c.registry(),
		AgentsMeetAt: c.agentsMeetAt}
	ro := c.newRole(r, d, n)
	ro.is, ro.gate, ro.d.Service.Data = state, c.masterGate(n), c.masterData(n, state)
	if c.Election.Ready != "" {
		ro.before = append(ro.before, c.Election.Ready)
	}
	if c.Election.Clients != nil {
		ro.d.Service.Caches = c.Election.Clients.Group
	}
	workDir := process.FlagFile(d.From.Layout().MasterDir + "/work_dir")
	if d.Flags["registry"].Value != "in_memory" {
		atStart := workDir
		if d.Foreign {
			atStart = steps.File{}
		}
		store := state.Store(c.mastersGroup(), process.Listener{Service: d.Service}.Process(), atStart)
		ro.d.Service = ro.d.Service.With(store, c.in.World.Name)
	}
	ro.libraries()
	ro.noWayBack, ro.d.Service.Access = c.rotated, c.access
	svc, gate := c.run(r, ro)
	c.ownPath(ro, svc)
	ro.d.Gate("cluster", c.masterTrial(n), ro.ready, gate.Key()).Trial = true
	svc.In, svc.Asks = append(svc.In, c.mastersRestarted()), append(svc.Asks, c.askSecrets()...)
	svc.Refuse(func(facts map[string]plan.Facts) *plan.Refusal {
		losesLog := state.LosesLog(facts[n.Host.Name], d.Service, workDir, c.othersServe(n, facts))
		return plan.Impossible(cmp.Or(losesLog, c.tooOld(facts)))
	})
	if state.Rebuild != nil {
		res := ro.d.Add("registry", *state.Rebuild, ro.ready)
		res.Group, res.Gate, res.Triggers = "", true, []string{svc.Key()}
	}
}

func (c *deployment) agent(r *hostResources, g *cluster.Group, n cluster.Node) {
	window := c.window(n)
	state := agent.State{
		WorkDir: g.WorkDir, Policy: g.Policy, Incompatible: g.OnIncompatible, MayKill: c.Rollout.AllowsKills, Metrics: c.Metrics(n), Window: window,
		Masters: c.view, Leave: c.leaveData(g, n),
	}
	if window == nil || window.Drain != "always" {
		state.Frameworks = agent.FrameworksOf(state.Metrics)
	}
	ro := c.newRole(r, &g.Daemons, n)
	ro.connection, ro.d.Service.Data = c.connection(g, n), c.agentData(n, state)
	ro.is, ro.gate, ro.before = state, c.agentGate(n, g, window), []string{c.mastersReady()}
	ro.d.Service.Worker = state.Worker(string(c.in.Addr), c.mastersGroup(), g.Service, g.Foreign)
	if g.NeedsEngine {
		ro.d.Add("docker_there", dockerThere{})
	}
	ro.engine = c.engineOf(g, n.Host.Name)
	ro.before = append(ro.before, c.engine(r, ro.engine)...)
	if g.Networks != nil {
		ro.networks(g.Networks)
	}
	if c.TLS.ExecutorsHaveOwnKey() {
		ro.d.Settings("executors_certificate", c.ExecutorsCertificate(n)).Words.Generated = true
	}
	ro.libraries()
	c.prepareTasks(&ro)
	svc, gate := c.run(r, ro)
	guardImageStore(g, svc)
	logins := ro.keyOfFile("docker_config")
	test := c.agentTest(g, n, occasion{logins: logins})
	switch {
	case window != nil:
		back := agent.Back{Window: *window, Latest: state.Latest(), Metrics: state.Metrics, Masters: c.view, Test: test}
		gate = ro.d.Gate("back", back, ro.ready, gate.Key())
	case test != nil:
		gate = ro.d.Gate("task", trial(test), ro.ready, gate.Key())
	}
	if gate.Return = window != nil || test != nil; test != nil && c.Untestable(g) == "" {
		gate.Words.Verb = "test"
	}
	if gate.Return && logins != "" {
		gate.Triggers = append(gate.Triggers, logins)
	}
	if e := ro.engine; e != nil {
		a := dockerAgent{e, svc, gate, c.mastersReady(), nil}
		if test != nil {
			a.registries = func(in plan.Input) map[string]steps.Output { return c.registriesOf(g, n, in) }
		}
		if c.about.dockerAgents[n.Host.Name] = a; e.Ready == "" {
			a.adopt() // settleEngines does that for a docker block
		}
	}
}

// keyOfFile returns the key of the resource of one of the daemon's Files, "" if it has none with that name.
func (ro *role) keyOfFile(name string) string {
	path := ro.File(name).Path
	for _, r := range ro.d.Resources() {
		if path != "" && r.Spec.Claim().ID == path {
			return r.Key()
		}
	}
	return ""
}

// libraries refuses hosts without the libraries of modules.
func (ro *role) libraries() {
	const why = "The daemon needs this library for a module of this block and would fail to start. " +
		"Module libraries work only with the Mesos version they were built with."
	for _, l := range ro.Libraries {
		ro.before = append(ro.before, ro.d.Add("library."+path.Base(l), present{Path: l, Why: why},
			ro.d.Needs...).Key())
	}
}

// networks makes the directory of networks, and brings the plugins that they use.
func (ro *role) networks(n *cluster.Networks) {
	// A stray file there would add a network or make the agent exit.
	ro.d.Settings("cni_networks",
		linux.Directory{Path: n.Dir, Exclusive: true, Entries: n.Entries, RemoveUnknown: true, RemoveAll: true})
	var spec plan.Spec
	switch {
	case n.Package != nil:
		spec = *n.Package
	case n.Archive != nil:
		spec = *n.Archive
	}
	var needs []string
	if spec != nil {
		res := ro.d.Add("cni_plugins", spec)
		res.Preinstall, needs = true, []string{res.Key()}
	}
	for _, name := range n.Programs {
		why := fmt.Sprintf("A network in this block uses the plugin %q, and containers that join it would fail. "+
			"Correct type, or declare in cni_plugins where that program comes from.", name)
		res := ro.d.Add("cni_plugin."+name, present{Path: path.Join(n.Plugins, name), Why: why}, needs...)
		ro.before = append(ro.before, res.Key())
	}
}

// settle is how long a daemon must run before its gate asks for its health. Errors at startup,
// above all a wrong flag, end it at once. The two seconds of other services would be most of the
// time in which an agent is away.
const settle = time.Second

// run completes the description of one daemon, and returns its service and the gate behind it.
func (c *deployment) run(r *hostResources, ro role) (svc, gate *plan.Resource) {
	d := ro.d
	work := r.directory(d, "work_dir", linux.Directory{Path: ro.WorkDir, Keeps: true})
	logs := r.directory(d, "log_dir", c.logDir(ro.node))
	flags := c.FlagDir(ro.Daemons, ro.node)
	flags.Original = linux.OriginalPath(c.in.World.Name, flags.Dir)
	flagDir := d.Add("flags", flags, r.programs)
	flagDir.Triggers = []string{r.programs}
	for _, f := range append([]process.NamedFile{c.RoleDefaults(ro.Daemons, ro.node)}, ro.Files...) {
		if res := d.Settings(f.Name, f.File); f.Name == cluster.ZooKeeperLogin {
			res.Needs = append(res.Needs, c.Election.Ready)
		}
	}
	if r.from.OwnUnits() || ro.Foreign {
		c.unit(ro)
	}
	if ro.Of == release.Agent && !r.from.OwnUnits() {
		if file, needed := c.Preflight(ro.Daemons, ro.node).Controllers(ro.Service); needed {
			d.QuietDropIn("controllers", file)
		}
	}
	d.RestartOn(flagDir)
	c.cramMD5(ro)
	d.Service.Settle, d.Service.Named, d.Service.Errors = settle, namedFiles(ro.Daemons), loggedErrors
	d.Service.Peers = c.peers(ro, flags.Dir)

	process := process.Daemon{Service: d.Service.Service, Role: ro.is, Foreign: ro.Foreign, Flags: flagDir.Key(),
		Dirs: []string{flags.Dir}, Plain: c.Plain(ro.Daemons), Host: c.Preflight(ro.Daemons, ro.node),
		Cluster: c.about, Jump: c.jumpOf(ro.node, r.from)}
	process.NoWayBack = ro.noWayBack
	process.Want, process.Secret = c.CommandLine(ro.Daemons, ro.node)
	for _, sub := range slices.Sorted(maps.Keys(flags.Sub)) {
		process.Dirs = append(process.Dirs, flags.Dir+"/"+sub)
	}
	if process.Host.Plain != nil {
		process.Host.Plain.Programs = r.programs
	}
	process.Jump.Of, process.Jump.Want = ro.Of, process.Want
	d.Service.Role, ro.gate.watch = process, c.watched(ro, process)
	svc = d.Run("service", append([]string{work, logs}, ro.before...)...)
	c.account(ro, process, flags, svc)
	c.guardCertificate(ro, svc)
	c.seal(ro)
	return svc, d.Gate("gate", ro.gate, ro.ready)
}

// namedFiles returns the files from which flags take their values. Masters read only their whitelist again.
func namedFiles(d *cluster.Daemons) (paths []string) {
	for name, flag := range d.Flags {
		if path, isFile := strings.CutPrefix(flag.Value, "file://"); isFile && name != "whitelist" {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

// unit adds the unit of a daemon that no package starts.
func (c *deployment) unit(ro role) {
	u := process.Unit{Service: ro.Service, Title: "Mesos master", Verb: "master", Config: c.in.World.Name}
	if ro.Of == release.Agent {
		u.Title, u.Verb = "Mesos agent", ro.From.Layout().AgentVerb
	}
	if ro.From.OwnUnits() {
		u.Docker = ro.From.Kind == source.Container
	} else {
		u.Packaged, u.Own = true, ro.Service == ro.Packaged()
	}
	if ro.d.Unit(u); ro.Foreign {
		ro.d.RestartOn(ro.d.Add("drop_in", u.DropIn(ro.Of), ro.d.Needs...))
	}
}

// logDir is closed to other users where an agent has credentials for registries: it logs its flags
// at each start, docker_config with the content of its file.
func (c *deployment) logDir(n cluster.Node) linux.Directory {
	for _, g := range c.Groups {
		_, logsSecret := g.Flags["docker_config"]
		if logsSecret && slices.ContainsFunc(g.Nodes, func(a cluster.Node) bool { return a.Host.Name == n.Host.Name }) {
			return linux.Directory{Path: c.LogDir, Mode: 0o750}
		}
	}
	return linux.Directory{Path: c.LogDir}
}

// otherRoleOff disables the other services that the package enables: the daemon of the other role,
// and ZooKeeper, except on the hosts in elects.
func (r *hostResources) otherRoleOff(elects map[string]bool) {
	if r.from.OwnUnits() {
		return // it brings no services
	}
	off := map[release.Component]string{release.Master: process.MasterService, release.Agent: r.from.Layout().AgentService}
	for _, comp := range []release.Component{release.Master, release.Agent} {
		if r.roles[comp] == off[comp] {
			continue
		}
		res := r.shared.Disable("no_"+string(comp), off[comp], r.programs)
		if comp == release.Agent && r.roles[comp] == "" {
			res.Spec = agent.Disabled{Service: res.Spec.(linux.Service)}
		}
	}
	if !elects[r.node.Host.Name] {
		r.shared.Add("no_zookeeper", idleZooKeeper{}, r.programs).Triggers = []string{r.programs}
	}
}

// idleZooKeeper stops a ZooKeeper that was installed along with a package and serves nothing: its
// configuration is the package's own, without servers. A configured ZooKeeper is left alone,
// whoever configured it.
type idleZooKeeper struct{}

func zooCfg() steps.File { return steps.File{Path: "/etc/zookeeper/conf/zoo.cfg", Content: 16 << 10} }

func (idleZooKeeper) Queries() []plan.Query {
	return []plan.Query{zooCfg(), steps.Service{Name: "zookeeper"}}
}

// Claim implements plan.Spec: nothing is owned.
func (idleZooKeeper) Claim() plan.Claim { return plan.Claim{} }

func (idleZooKeeper) Diff(in plan.Input) plan.Change {
	cfg, ok := zooCfg().In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	if cfg.Kind != steps.Regular || configured.Match(cfg.Content) {
		return plan.NoChange()
	}
	return linux.Service{Name: "zookeeper", Enabled: linux.Off(), Running: linux.Off()}.Diff(plan.Input{Facts: in.Facts})
}

// configured is a zoo.cfg with servers, or one that clusterform made.
var configured = lazy.Compile(`(?m)^(server\.\d+\s*=|# Made by clusterform)`)

// jumpOf is the version change of the daemon on n. Where from installs no packages, the daemon
// itself is asked for its current version.
func (c *deployment) jumpOf(n cluster.Node, from process.Origin) *process.VersionChange {
	j := &process.VersionChange{To: from.Release(c.Version)}
	if from.OwnUnits() {
		j.Daemon = c.VersionOf(n)
	}
	return j
}
