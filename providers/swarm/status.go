package swarm

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

var (
	_ plan.StatusReporter = member{}
	_ plan.StatusReporter = settings{}
)

func field(name, text string) plan.ReportField {
	return plan.ReportField{Name: name, Value: text, Text: text}
}

var (
	nodeCertificate = steps.Output{Script: inStateDir + "cat certificates/swarm-node.crt"}
	rootCertificate = steps.Output{Script: inStateDir + "cat certificates/swarm-root-ca.crt"}
)

func (m member) StatusQueries() []plan.Query {
	return append(m.Queries(), nodeCertificate, rootCertificate, steps.Clock{})
}

// certificates reports the certificate of a node, and on managers that of the swarm's authority.
// Docker renews a node's certificate between 50% and 80% of its life (swarmkit, ca/config.go), so
// only a later one is a problem.
func (m member) certificates(f plan.Facts) (out []plan.Report) {
	own, _ := nodeCertificate.In(f)
	if chain := linux.Certificates(own.Stdout); chain != nil {
		out = linux.CertificateStatus("swarm-node.crt", chain[:1], f, chain[0].NotAfter.Sub(chain[0].NotBefore)/100*15,
			"Docker hasn't renewed it. Run clusterform doctor to test the connections to the managers, "+
				"and see journalctl -u docker on the host.")
	}
	if root, _ := rootCertificate.In(f); m.Manager {
		out = append(out, linux.CertificateStatus("swarm-root-ca.crt", linux.Certificates(root.Stdout), f,
			linux.Renewal, "Replace it on a manager: docker swarm ca --rotate")...)
	}
	return out
}

// Status reports one node, as its engine and the managers see it.
func (m member) Status(in plan.Input) []plan.Report {
	own, err := m.Swarm.engine(m.Node.Name, in.Facts)
	v := m.Swarm.plannedView(in.Lanes)
	me, listed := v.nodes.of(m.Node, own)
	state, role := own.state(), me.Spec.Role
	if listed && isActive(own) {
		state = me.Status.State
	}
	if me.leads() {
		role = "leader"
	}
	r := plan.Report{Kind: "swarm node", Facts: []plan.ReportField{field("role", role), field("state", state),
		field("availability", me.Spec.Availability), field("version", own.ServerVersion),
		{Name: "ipvs", Value: !LacksIPVS(in.Facts)}}, Leads: me.leads()}
	found := func(problem, remedy string) { r.Findings = []plan.Finding{{Problem: problem, Remedy: remedy}} }
	const apply, doctor = "Run clusterform apply.", "Run clusterform doctor to test its connections to the managers."
	switch {
	case err != nil:
		found("its engine doesn't answer: "+err.Error(),
			"See journalctl -u docker on the host. clusterform apply starts it.")
	case own.state() == inactive:
		found("it isn't in the swarm", apply)
	case own.state() == locked:
		found("it is locked", "Run clusterform apply, or docker swarm unlock on the host.")
	case v.nodes == nil: // the report of the swarm says why
	case !listed:
		found("the managers don't list it", "Run clusterform plan to see why.")
	case !isActive(own):
		found(fmt.Sprintf("it is %s: %s", own.state(), own.Swarm.Error), doctor+" If its certificate has expired, "+
			"run docker swarm leave --force on the host, and apply.")
	case !me.ready():
		found("the managers list it as "+me.Status.State, doctor)
	case me.votes() && !me.reachable():
		found("the other managers can't reach it", doctor)
	case me.votes() != m.Manager:
		found("it is a "+me.Spec.Role+", unlike its declaration", apply)
	case me.Spec.Availability != m.availability():
		found("its availability is "+me.Spec.Availability+", unlike its declaration",
			"Run clusterform apply, or change the argument drained.")
		r.Findings[0].OutOfService = true
	}
	return append([]plan.Report{r}, m.certificates(in.Facts)...)
}

func (s settings) StatusQueries() []plan.Query { return []plan.Query{joined} }

// Status reports the quorum, and the nodes that no host of the block is.
func (s settings) Status(in plan.Input) []plan.Report {
	v := s.Swarm.view(in.Lanes)
	voters, reachable := v.nodes.votes()
	r := plan.Report{Kind: "swarm", Name: s.Swarm.Name}
	found := func(remedy, format string, args ...any) {
		r.Findings = append(r.Findings, plan.Finding{Problem: fmt.Sprintf(format, args...), Remedy: remedy})
	}
	switch {
	case len(v.members) == 0:
		found("Run clusterform apply.", "no reachable host is in a swarm")
	case v.nodes == nil && len(v.waiting) > 0:
		found("Run clusterform apply.", "it has no quorum; stopped or locked: %s", strings.Join(v.waiting, ", "))
	case v.nodes == nil:
		found(wayBack(v), "it has lost its quorum: tasks keep running, but nothing can change")
	case reachable < voters:
		found("Bring the others back, or replace them.", "%d of %d managers are reachable, and the quorum is %d",
			reachable, voters, rolling.Quorum(voters))
	}
	declared := map[string]bool{}
	for _, n := range s.Swarm.Nodes {
		own, _ := s.Swarm.engine(n.Name, in.Lanes[n.Name])
		me, _ := v.nodes.of(n, own)
		declared[me.ID] = true
	}
	var versions []string
	for _, n := range v.nodes {
		if n.ready() {
			versions = append(versions, n.Description.Engine.EngineVersion)
		}
		if !declared[n.ID] && (n.votes() || !n.ready()) {
			found(fmt.Sprintf("Declare its host. If it is gone, run on a manager: "+
				"docker node demote %s; docker node rm %[1]s", n.ID),
				"the %s %s isn't declared, and is %s", n.Spec.Role, n.name(), n.Status.State)
		}
	}
	if v.nodes != nil {
		r.Facts = []plan.ReportField{
			{Name: "managers", Value: voters, Text: providers.Count(voters, "manager")},
			{Name: "reachable_managers", Value: reachable},
			{Name: "workers", Value: len(v.nodes) - voters, Text: providers.Count(len(v.nodes)-voters, "worker")},
			field("versions", strings.Join(providers.SortedSet(versions), ", ")),
		}
	}
	return []plan.Report{r}
}

// ports are the TCP ports between the node and the managers. All nodes gossip with each other, but
// testing every pair would take as many connections.
func (m member) ports() reach.Ports {
	var p reach.Ports
	for _, n := range m.Swarm.Nodes {
		for port, what := range map[string]string{managerPort: "swarm manager", gossipPort: "swarm gossip"} {
			address := net.JoinHostPort(n.Address, port)
			switch {
			case port == managerPort && !n.Manager:
			case n.Name == m.Node.Name:
				p.Listens = append(p.Listens, address)
			case n.Manager || m.Manager:
				p.Needs = append(p.Needs, reach.Server{Address: address, Host: n.Name, What: what})
			}
		}
	}
	slices.Sort(p.Listens)
	slices.SortFunc(p.Needs, func(a, b reach.Server) int { return strings.Compare(a.Address, b.Address) })
	return p
}

func (m member) Checks() plan.StatusReporter { return m.ports() }
