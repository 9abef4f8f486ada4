package mesos

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// watch is what status and doctor ask of a daemon besides its metrics.
type watch struct {
	of        release.Component
	name      string // of its host
	health    func(in plan.Input) plan.Health
	barred    func(plan.Input) string // of agents; see agent.State.Barred
	version   steps.HTTP              // of masters; those know the versions of agents
	marker    steps.File              // of agents that a run took out of service
	agent     agent.Connection
	engine    *docker.Engine // may be nil
	ports     reach.Ports
	host      *process.Preflight
	whitelist whitelist          // of masters
	view      *agent.MastersView // may be nil
	// cluster and ensemble are the addresses of the blocks.
	cluster, ensemble string
	data              *daemon.Data
	// differs compares the flags of its process with the declared ones.
	differs func(plan.Facts) []plan.Delta
	// lostLogs reports whether no master has a log any more.
	lostLogs func(lanes map[string]plan.Facts) bool
	log      steps.File // of masters
}

var _ plan.StatusReporter = gate{}

func (c *deployment) watched(ro role, p process.Daemon) watch {
	barred := func(in plan.Input) string { return ro.is.(agent.State).Barred(p, in) }
	health := func(in plan.Input) plan.Health {
		if ro.Of == release.Master {
			return c.masterHealth(in)
		}
		g, _ := providers.First(c.Groups, func(g *cluster.Group) bool { return &g.Daemons == ro.Daemons })
		return c.agentHealth(agentMember{g, ro.node, ro.connection}, in)
	}
	return watch{data: ro.d.Service.Data, differs: func(f plan.Facts) []plan.Delta { return p.Compare(f).Differs },
		lostLogs: c.lostLogs, log: master.State{WorkDir: c.Masters.WorkDir}.Log(),
		health: health, barred: barred, host: p.Host, of: ro.Of, name: ro.node.Host.Name,
		agent: ro.connection, engine: ro.engine, whitelist: c.whitelist(),
		view: c.view, cluster: string(c.in.Addr), ensemble: c.block.ZooKeeper.V.ID,
		version: c.VersionOf(ro.node), marker: agent.MarkerOf(c.in.World.Name), ports: c.ports(ro.Daemons, ro.node)}
}

// ports are where a daemon listens and whom it needs: masters each other, their agents and
// ZooKeeper, agents the masters and ZooKeeper.
func (c *deployment) ports(d *cluster.Daemons, n cluster.Node) reach.Ports {
	p := reach.Ports{Listens: []string{net.JoinHostPort(n.Reached(d.Flags))}, Needs: c.Servers()}
	for _, g := range c.Groups {
		if &g.Daemons == d {
			p.Needs = append(p.Needs, g.Registries...)
		}
		for _, a := range g.Nodes {
			if d.Of != release.Master {
				break
			}
			p.Needs = append(p.Needs, reach.Server{Address: net.JoinHostPort(a.Reached(g.Flags)), Host: a.Host.Name, What: "agent"})
		}
	}
	return p
}

func (g gate) Checks() plan.StatusReporter {
	return plan.Reporter(g.check, append(g.watch.ports.StatusQueries(), g.watch.host.CheckQueries()...)...)
}

func (g gate) check(in plan.Input) []plan.Report {
	return append(g.watch.ports.Status(in), g.watch.host.Check(in.Facts)...)
}

func (g gate) StatusQueries() []plan.Query {
	qs := append(process.Asked(g.own, g.wait.Logs), steps.Service{Name: g.wait.Logs})
	if g.watch.of == release.Master {
		return append(append(qs, g.watch.version, g.watch.log), g.watch.whitelist.queries()...)
	}
	if e := g.watch.engine; e != nil {
		qs = append(qs, e.Strays(), e.Network())
	}
	return append(qs, g.watch.marker, g.watch.agent.Latest, agent.Checkpoint(g.watch.agent.Latest))
}

// absent says why the leading master doesn't count an agent; "" if it does, or doesn't tell.
func (w watch) absent(in plan.Input) string {
	if listing, known := w.agent.Listing(in.Facts, in.Lanes); known {
		return listing.Absent()
	}
	return ""
}

// loggedErrors are from src/slave/slave.cpp, src/master/master.cpp and stout's parser of flags.
var loggedErrors = []linux.LoggedError{
	{Pattern: `Incompatible (agent|slave) info|Configuration change not permitted`,
		Remedy: "Its resources or attributes differ from those that it registered with. " +
			"Give it the declared ones: clusterform apply"},
	{Pattern: `Failed to load (unknown )?flag`, Remedy: "Give it the declared flags: clusterform apply"},
	{Pattern: `refused authentication`, Remedy: "Give it and the masters the declared secret: clusterform apply"},
	{Pattern: `(Master|Agent) bound to loopback interface`, Remedy: "Its name resolves to a loopback address, which " +
		"it announces to its peers. Give it the declared flag ip: clusterform apply"},
	{Pattern: `Failed to recover the log: .*(Corruption|IO error)|Failed to (perform recovery|recover resources)`,
		Damaged: true},
	{Pattern: `iptables failed`, Remedy: docker.LostRules},
	{Pattern: `committing suicide|Failed to recover registrar`, Follows: true},
}

// Status reports one daemon. The masters tell what an agent offers; see agent.MastersView.
func (g gate) Status(in plan.Input) []plan.Report {
	well, last := g.wait.Until(in.Facts)
	verdict := g.watch.health(in)
	r := plan.Report{Kind: string(g.watch.of), Service: g.watch.cluster}
	d := linux.Daemon{Unit: g.wait.Logs, Needs: []string{g.watch.ensemble, g.watch.cluster}, Errors: loggedErrors,
		Damaged: g.watch.data.Remedy(in.Lanes)}
	if !well {
		d.Report(&r, in, verdict.As(verdict.State, last))
	}
	h := operator.HealthOf(in.Facts, g.own)
	if g.watch.of != release.Master {
		r.Service = agent.ServiceOf(g.watch.cluster)
		if why := g.watch.absent(in); well && why != "" {
			d.Diagnose(&r, in, "it runs, but "+why)
		}
		if len(r.Findings) > 0 && g.watch.barred(in) != "" {
			r.Findings = []plan.Finding{{
				Problem: "somebody took its machine down for maintenance, so the masters reject it",
				Remedy:  "When their work is done, end it: clusterform undrain -allow=takeover " + g.watch.name}}
		}
		if h.Metrics != nil {
			r.Facts = []plan.ReportField{{Name: "tasks", Value: h.Tasks(), Text: strconv.Itoa(h.Tasks())}}
		}
		info, asked := agent.Checkpoint(g.watch.agent.Latest).In(in.Facts)
		if asked && well && info.Kind == steps.Absent {
			r.Findings = append(r.Findings, plan.Finding{Problem: agent.NoCheckpoint,
				Remedy: "Move its tasks, and let it register anew: clusterform reboot -limit=" + g.watch.name})
		}
		r.Findings = slices.Concat(r.Findings, strays(g.watch.engine, in.Facts), g.watch.engine.NetworkLoss(in.Facts))
		return []plan.Report{r}
	}
	r.Leads, r.Serves = h.Leads(), h.Leads() && h.HasRegistry()
	if verdict.State == plan.Waits && g.watch.view.Leaderless(in.Lanes) {
		d.Report(&r, in, verdict)
		r.Findings[0].Symptom = plan.Advisory // the report of the cluster stops a run
	}
	if len(r.Findings) > 0 && g.watch.lostLogs(in.Lanes) {
		r.Findings[0].Remedy = "No master has a registry. On a new cluster: clusterform apply. " +
			"Otherwise: clusterform restore"
	} else if len(r.Findings) > 0 && len(g.watch.differs(in.Facts)) > 0 {
		r.Findings[0].Remedy = "It runs with other flags than the declared ones. Give it these: clusterform apply"
	}
	r.Findings = append(r.Findings, g.watch.whitelist.findings(in)...)
	role := "down"
	switch {
	case h.Leads():
		role = "leads"
	case h.Closed:
		role = "runs"
	case h.Up:
		role = "standby"
	}
	build, _ := g.watch.version.Decode[struct{ Version string }](in.Facts) // a master that doesn't answer has none
	r.Facts = []plan.ReportField{{Name: "role", Value: role, Text: role},
		{Name: "version", Value: build.Version, Text: build.Version}}
	if well {
		r.Facts = append(r.Facts, plan.ReportField{Name: "log_recovered", Value: true})
	}
	return []plan.Report{r}
}

func (c *deployment) lostLogs(lanes map[string]plan.Facts) bool {
	return !slices.ContainsFunc(c.masterHosts(), func(host string) bool {
		log, asked := master.State{WorkDir: c.Masters.WorkDir}.Log().In(lanes[host])
		return !asked || log.Kind != steps.Absent
	})
}

// masterData is the log, which a new replica copies from a quorum.
func (c *deployment) masterData(n cluster.Node, state master.State) *daemon.Data {
	return &daemon.Data{Paths: []string{state.Log().Path}, Member: fmt.Sprintf("%s.master[%q]", c.in.Addr, n.Host.Name),
		Then: "it copies that of the other masters", Lacks: func(lanes map[string]plan.Facts) string {
			leads := func(m cluster.Node) bool {
				h := operator.HealthOf(lanes[m.Host.Name], c.Metrics(m))
				return h.Leads() && h.HasRegistry()
			}
			if c.othersServe(n, lanes) < c.Masters.Quorum || !slices.ContainsFunc(c.Masters.Nodes, leads) {
				return "the other masters have no quorum"
			}
			return ""
		}}
}

// agentData is the link to the checkpoints of an agent's tasks. Its persistent volumes are recorded elsewhere.
func (c *deployment) agentData(n cluster.Node, state agent.State) *daemon.Data {
	return &daemon.Data{Paths: []string{state.Latest().Path},
		Member: fmt.Sprintf("%s.agent[%q]", c.in.Addr, n.Host.Name),
		Then:   "it registers as a new agent, whose former tasks end", First: state.Anew}
}
