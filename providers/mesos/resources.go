package mesos

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/daemon"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// hostResources are the resources of one host. What both roles need is made
// once, under the role that came first.
type hostResources struct {
	in    *providers.Instance
	node  cluster.Node
	from  daemon.Origin
	at    diag.Range // of the block that the current role comes from
	group string
	sub   string // master["m1"]
	out   []*plan.Resource

	pkg    string         // key of the package
	image  *plan.Resource // of daemons in containers, nil for others
	shared []string       // keys of the shared files
	watch  []string       // their paths
	dirs   map[string]string
	roles  map[release.Component]string // their services
}

// add makes a resource under the role sub, in its group.
func (r *hostResources) add(sub, name string, spec plan.Spec, group string, needs ...string) *plan.Resource {
	// destroy restores the files that were there before clusterform.
	switch s := spec.(type) {
	case linux.File:
		s.Keep = linux.OriginalPath(r.in.World.Name, s.Path)
		spec = s
	case daemon.FlagDir:
		s.Original = linux.OriginalPath(r.in.World.Name, s.Dir)
		spec = s
	}
	res := r.in.Resource(sub+"."+name, r.node.Host.Name, spec)
	res.Group, res.Needs, res.Source = group, needs, r.at
	r.out = append(r.out, res)
	return res
}

func (c *deployment) newHost(d *cluster.Daemons, n cluster.Node) *hostResources {
	ro := c.newRole(d, n)
	r := &hostResources{in: c.in, node: n, from: d.From, at: d.At, group: ro.group, sub: ro.sub, dirs: map[string]string{}, roles: map[release.Component]string{}}
	c.install(r)
	for _, f := range c.SharedFiles() {
		res := r.add(r.sub, f.Name, f.File, r.group, r.pkg)
		if f.Name == "zk" && c.Election.Ready != "" {
			// Masters and agents get the new ZooKeeper servers once these serve.
			res.Needs = append(res.Needs, c.Election.Ready)
		}
		r.shared = append(r.shared, res.Key())
		r.watch = append(r.watch, f.File.Path)
	}
	return r
}

// install brings the programs, from packages or from an archive.
func (c *deployment) install(r *hostResources) {
	if r.from.OwnUnits() {
		r.pkg = bring(r, c.Version.Original())
		return
	}
	pkg := r.from.Mesos(c.Version.Original())
	var needs []string
	if r.from.Source != nil {
		res, key := r.from.Repository(r.node.Host.Name)
		if res != nil {
			r.out = append(r.out, res)
		}
		if key != "" {
			needs = append(needs, key)
		}
	}
	res := r.add(r.sub, "package", pkg, r.group)
	res.Triggers, res.Preinstall = needs, true
	r.pkg = res.Key()
}

// directory makes a directory once per host, and returns the key of its resource. The directory is
// removed with its contents; Keeps is for data (see linux.Directory).
func (r *hostResources) directory(d linux.Directory, name, sub, group string) string {
	if key, made := r.dirs[d.Path]; made {
		return key
	}
	d.RemoveAll = true
	res := r.add(sub, name, d, group, r.pkg)
	r.dirs[d.Path] = res.Key()
	return res.Key()
}

// role describes one daemon on a host.
type role struct {
	*cluster.Daemons
	node     cluster.Node
	service  string
	sub      string // its address below that of the block
	group    string
	ready    string // barrier that its gates are in
	is       daemon.Role
	gate     gate
	before   []string // what must be done before the daemon starts
	triggers []string // changes that restart it
}

func (c *deployment) newRole(d *cluster.Daemons, n cluster.Node) role {
	if d.Of == release.Master {
		return role{Daemons: d, node: n, service: d.Service, group: c.mastersGroup(), ready: c.mastersReady(), sub: fmt.Sprintf("master[%q]", n.Host.Name)}
	}
	return role{Daemons: d, node: n, service: d.Service, group: c.agentsGroup(), ready: c.agentsReady(), sub: fmt.Sprintf("agent[%q]", n.Host.Name)}
}

func (c *deployment) master(r *hostResources, n cluster.Node) {
	d := &c.Masters.Daemons
	state := master.State{WorkDir: d.WorkDir, Quorum: c.Masters.Quorum, Metrics: c.Metrics(n), Rebuild: c.registryOn(n)}
	ro := c.newRole(d, n)
	ro.is, ro.gate = state, c.masterGate(n)
	if c.Election.Ready != "" {
		ro.before = append(ro.before, c.Election.Ready)
	}
	r.libraries(&ro)
	svc, _ := c.run(r, ro)
	svc.In = append(svc.In, c.mastersRestarted())
	workDir := daemon.FlagFile(d.From.Layout().MasterDir + "/work_dir")
	svc.Refuse = func(facts map[string]plan.Facts) string {
		return cmp.Or(state.LosesLog(facts[n.Host.Name], d.Service, workDir, c.othersServe(n, facts)), c.tooOld(facts))
	}
	if state.Rebuild != nil {
		res := r.add(ro.sub, "registry", *state.Rebuild, "", ro.ready)
		res.Gate, res.Triggers = true, []string{svc.Key()}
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
	ro := c.newRole(&g.Daemons, n)
	ro.is, ro.gate, ro.before = state, c.agentGate(n, g, window), []string{c.mastersReady()}
	switch {
	case g.NeedsEngine:
		r.add(ro.sub, "docker_there", dockerThere{}, ro.group)
	case g.Engine != nil:
		ro.before = append(ro.before, r.engine(ro, g.Engine, state))
	}
	if g.Networks != nil {
		r.networks(&ro, g.Networks)
	}
	r.libraries(&ro)
	svc, last := c.run(r, ro)
	returns := func(name string, spec plan.Spec) {
		last = r.add(ro.sub, name, spec, ro.group, last.Key())
		last.Gate, last.Return, last.Triggers, last.In = true, true, []string{svc.Key()}, []string{ro.ready}
	}
	if window != nil {
		returns("back", agent.Back{Window: *window, Latest: state.Latest(), Metrics: state.Metrics, Masters: state.Masters})
	}
	if c.Rollout.Task != "" {
		returns("task", trial{Host: n.Host.Name, Command: c.Rollout.Task, canary: c.canary})
	}
}

// libraries refuses hosts without the libraries of modules.
func (r *hostResources) libraries(ro *role) {
	for _, l := range ro.Daemons.Libraries {
		res := r.add(ro.sub, "library."+path.Base(l), present{Path: l, Why: "The daemon needs this library for a module of this block and would fail to start. Module libraries work only with the Mesos version they were built with."}, ro.group, r.pkg)
		ro.before = append(ro.before, res.Key())
	}
}

// networks makes the directory of networks, and brings the plugins that they use.
func (r *hostResources) networks(ro *role, n *cluster.Networks) {
	// A stray file there would add a network or make the agent exit.
	d := r.add(ro.sub, "cni_networks", linux.Directory{Path: n.Dir, Exclusive: true, Entries: n.Entries, RemoveUnknown: true, RemoveAll: true}, ro.group, r.pkg)
	ro.triggers = append(ro.triggers, d.Key())
	var spec plan.Spec
	switch {
	case n.Package != nil:
		spec = *n.Package
	case n.Archive != nil:
		spec = *n.Archive
	}
	var needs []string
	if spec != nil {
		res := r.add(ro.sub, "cni_plugins", spec, ro.group)
		res.Preinstall = true
		needs = []string{res.Key()}
	}
	for _, name := range n.Programs {
		res := r.add(ro.sub, "cni_plugin."+name, present{Path: path.Join(n.Plugins, name), Why: fmt.Sprintf("A network in this block uses the plugin %q, and containers that join it would fail. Correct type, or declare in cni_plugins where that program comes from.", name)}, ro.group, needs...)
		ro.before = append(ro.before, res.Key())
	}
}

// settle is how long a daemon must run before its gate asks for its health. Errors at startup,
// above all a wrong flag, end it at once. The two seconds of other services would be most of the
// time in which an agent is away.
const settle = time.Second

// run makes the resources of one daemon: its service, and the gate behind it.
func (c *deployment) run(r *hostResources, ro role) (svc, gate *plan.Resource) {
	r.roles[ro.Of] = ro.service
	d := daemon.Daemon{Role: ro.is, Foreign: ro.Foreign}
	d.Want, d.Secret = c.CommandLine(ro.Daemons, ro.node)
	work := r.directory(linux.Directory{Path: ro.WorkDir, Keeps: true}, "work_dir", ro.sub, ro.group)
	logs := r.directory(c.logDir(ro.node), "log_dir", ro.sub, ro.group)
	flags := c.FlagDir(ro.Daemons, ro.node)
	flagDir := r.add(ro.sub, "flags", flags, ro.group, r.pkg)
	flagDir.Triggers = []string{r.pkg}
	triggers := slices.Concat([]string{r.pkg}, r.shared, ro.triggers)
	watch := slices.Clone(r.watch)
	for _, f := range append([]daemon.NamedFile{c.RoleDefaults(ro.Daemons, ro.node)}, ro.Files...) {
		res := r.add(ro.sub, f.Name, f.File, ro.group, r.pkg)
		triggers = append(triggers, res.Key())
		watch = append(watch, f.File.Path)
	}
	d.Service = linux.Service{
		Name: ro.service, Enabled: linux.On(), Running: linux.On(), Watch: watch, Settle: settle,
	}
	if r.from.OwnUnits() || ro.Foreign {
		triggers = append(triggers, start(r, ro)...)
		d.Service.UnitFiles = true
	}
	if !r.from.OwnUnits() {
		d.Service.WatchPackages = []string{r.from.Mesos(r.from.Declared).Name}
	}
	d.Flags = flagDir.Key()
	d.Dirs = []string{flags.Dir}
	for _, sub := range slices.Sorted(maps.Keys(flags.Sub)) {
		d.Dirs = append(d.Dirs, flags.Dir+"/"+sub)
	}
	d.Plain = c.Plain(ro.Daemons)
	d.Host, d.Cluster, d.Jump = c.Preflight(ro.Daemons, ro.node), c.about, c.jumpOf(ro.node, r.from)
	if d.Host.Plain != nil {
		d.Host.Plain.Programs = r.pkg
	}
	d.Jump.Of, d.Jump.Want = ro.Of, d.Want
	svc = r.add(ro.sub, "service", d, ro.group, append([]string{work, logs}, ro.before...)...)
	svc.Triggers = append(triggers, flagDir.Key())
	ro.gate.watch = c.watched(ro, d.Host)
	gate = r.add(ro.sub, "gate", ro.gate, ro.group)
	gate.Gate, gate.Triggers, gate.In = true, []string{svc.Key()}, []string{ro.ready}
	return svc, gate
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
		r.afterEngine()
		return // it brings no services
	}
	off := map[release.Component]string{release.Master: daemon.MasterService, release.Agent: r.from.Layout().AgentService}
	for _, comp := range []release.Component{release.Master, release.Agent} {
		if r.roles[comp] == off[comp] {
			continue
		}
		res := r.add(r.sub, "no_"+string(comp), linux.Service{Name: off[comp], Enabled: linux.Off(), Running: linux.Off()}, r.group, r.pkg)
		res.Triggers = []string{r.pkg}
	}
	if elects[r.node.Host.Name] {
		return
	}
	res := r.add(r.sub, "no_zookeeper", idleZooKeeper{}, r.group, r.pkg)
	res.Triggers = []string{r.pkg}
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
var configured = regexp.MustCompile(`(?m)^(server\.\d+\s*=|# Made by clusterform)`)

// jumpOf is the version change of the daemon on n. Where from installs no packages, the daemon
// itself is asked for its current version.
func (c *deployment) jumpOf(n cluster.Node, from daemon.Origin) *daemon.VersionChange {
	j := &daemon.VersionChange{To: from.Release(c.Version)}
	if from.OwnUnits() {
		j.Daemon = c.VersionOf(n)
	}
	return j
}
