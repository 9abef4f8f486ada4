package kubeadm

import (
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// NodeClaim is the kind of a node's claim. A host is in one cluster at most, so its id doesn't name the block, and
// the block can be renamed.
const NodeClaim = "kubernetes-node"

// member is the spec that makes a host a node.
type member struct {
	*Cluster
	Node
}

var _ plan.Reverter = member{}

func (m member) Queries() []plan.Query {
	return append(queries(m.ControlPlane), steps.System{}, m.survey())
}

func (m member) Digest() string { return m.role() }

func (m member) Claim() plan.Claim {
	return plan.Claim{Kind: NodeClaim, ID: "kubelet", Data: map[string]string{"cluster": m.Cluster.Name,
		"host": m.Host, addressKey: m.Address, roleKey: m.role()}}
}

// Note implements plan.Reverter.
func (member) Note(plan.Input) map[string]string { return nil }

// Return implements plan.Reverter.
func (member) Return(plan.Snapshot) plan.Spec {
	return linux.Refused("A rollback can't undo what kubeadm has done. Declare the earlier nodes or settings, and " +
		"apply. An earlier version of Kubernetes needs the snapshot in /var/backups/etcd.")
}

//go:embed node.sh
var nodeLibrary string

var library = hostLibrary + nodeLibrary

// commandTimeout is longer than kubeadm waits for three programs to restart, one after the other.
const commandTimeout = 25 * time.Minute

// command calls a function of node.sh for this node. more are names and values of further variables.
func (m member) command(label, function string, more ...string) steps.Command {
	env := map[string]string{"NODE": m.name(), "ADDRESS": m.Address, "ROLE": m.role()}
	for pair := range slices.Chunk(more, 2) {
		env[pair[0]] = pair[1]
	}
	return steps.Command{Label: label, Script: library + function, Env: env, Timeout: commandTimeout}
}

// kubeadm is a command that changes the node's own host. It goes on to its end if the run is killed.
func (m member) kubeadm(label, function, input string, more ...string) steps.Command {
	c := m.command(label, function, append(more, "VERSION", m.version.String(), "RECORD", indented(m.record()))...)
	c.Long, c.Stdin = true, secret.New(input)
	return c
}

// delegate runs commands on the control plane that acts for the node.
func (m member) delegate(in plan.Input, ops ...plan.Operation) steps.Delegate {
	host, _ := m.admin(in.Lanes)
	return steps.Delegate{What: ops[len(ops)-1].Describe(), Lane: host, Ops: ops}
}

func (m member) snapshot() steps.Command { return m.command("save a snapshot of etcd", "snapshot") }

func (m member) removeMember() steps.Command {
	return m.command("remove "+m.Host+" from etcd", "remove_member")
}

func (m member) deleteNode() steps.Command {
	return m.command("delete the Node object of "+m.Host, "delete_node")
}

func (m member) Diff(in plan.Input) plan.Change {
	own := stateOf(in.Facts)
	admin, cluster := m.admin(in.Lanes)
	switch {
	case own.foreign:
		return plan.Unsafe("The host is a node of a cluster that clusterform didn't install. To run apps there, set " +
			"context instead of control_planes. If that cluster is no longer needed, run on the host: " +
			"kubeadm reset").Change()
	case own.estranged(cluster):
		return plan.Unsafef("The host is a node of another cluster than %s. Remove it from that cluster first.",
			admin).Change()
	case own.joined:
		return plan.NoChange()
	}
	if why := m.occupied(in.Facts); why != "" {
		return plan.Unsafe(why).Change()
	}
	if why := m.unfit(in.Facts); why != "" {
		return plan.Impossible(why).Change()
	}
	c := plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: roleKey, After: m.role()},
		{Field: addressKey, After: m.Address}, {Field: "version", After: m.version.String()}}}
	if own.begun {
		c.Why = []string{"kubeadm didn't finish there, or somebody has reset the host; it starts again"}
		lastCopy := own.Name != "" && !cluster.joined // the cluster has worked, and no other member has its data
		c.Effects = m.resetEffects(in.Facts, lastCopy)
	}
	if !cluster.joined && m.Host == admin {
		if why := m.exists(in.Lanes); why != "" {
			return plan.Unsafef("This would create a new, empty cluster, but %s.", why).Change()
		}
		c.Ops = []plan.Operation{m.kubeadm("create the cluster", "create", m.initConfiguration(m.version))}
		return c
	}
	if why := m.ahead(in, cluster); why != "" {
		return plan.Unsafe(why).Change()
	}
	if cluster.joined {
		c.Guards = []plan.Guard{namesake{m.Node, admin}}
	}
	c.Ops = []plan.Operation{m.join(in), m.delegate(in, m.command("revoke the token of "+m.Host, "revoke"))}
	return c
}

// unfit says why the host can't run the declared version, "" if it can.
func (m member) unfit(f plan.Facts) string {
	switch sys, known := (steps.System{}).In(f); {
	case known && m.version.release().cgroup2 && sys.Cgroup2 != "/sys/fs/cgroup" && m.kubelet["failCgroupV1"] != false:
		return fmt.Sprintf("Kubernetes %s needs control groups of version 2, and the host has version 1. Boot it with "+
			"systemd.unified_cgroup_hierarchy=1.", m.version)
	case known && m.programs != nil && sys.Packages != "apt":
		return "programs works only on Debian and Ubuntu. Set source to a repository of packages."
	}
	return ""
}

// exists says why the cluster may exist although no declared control plane is in it, "" if it doesn't.
func (m member) exists(lanes map[string]plan.Facts) string {
	unread := providers.Filter(m.ControlPlanes, func(host string) bool { return !stateOf(lanes[host]).read })
	nodes := providers.Filter(slices.Sorted(maps.Keys(lanes)), func(host string) bool {
		_, declared := m.Cluster.Node(host)
		s := stateOf(lanes[host])
		return s.joined && (declared || s.Block == m.Cluster.Name)
	})
	switch {
	case len(nodes) > 0:
		return "these hosts are still in the previous one: " + diag.Listed(nodes, 5) + ". Keep one of its control " +
			"planes in control_planes until the new ones have joined. If all are lost, run clusterform restore. " +
			"Without a backup, run on these hosts: kubeadm reset"
	case len(unread) > 0 && lanes != nil:
		return "one may exist on " + diag.Listed(unread, 5) + ", which couldn't be read"
	}
	return ""
}

// ahead says why the node would be ahead of the control planes, "" if it wouldn't. They publish the settings of
// kubelets, and no kubelet may be newer than an API server.
func (m member) ahead(in plan.Input, cluster state) string {
	if !cluster.joined || slices.Contains(in.Earlier, m.planesReady()) {
		return ""
	}
	for _, host := range m.ControlPlanes {
		s := stateOf(in.Lanes[host])
		differs := indented(s.Kubelet) != indented(m.kubelet) ||
			m.ControlPlane && indented(s.Cluster) != indented(m.cluster)
		if s.joined && (s.version().older(m.version) || differs) {
			return fmt.Sprintf("The control plane %s doesn't have the declared version and settings yet. Apply them "+
				"to all existing control planes first, in a run that adds none.", host)
		}
	}
	return ""
}

var invitation = lazy.Compile(`--token (\S+) +--discovery-token-ca-cert-hash (\S+) *\n(\S*)$`)

// join removes what the cluster has of an earlier host with this name, and joins with a token of its own.
func (m member) join(in plan.Input) plan.Operation {
	ops := []plan.Operation{m.deleteNode(), m.command("invite "+m.Host, "invite")}
	if m.ControlPlane {
		ops = append([]plan.Operation{m.snapshot(), m.removeMember()}, ops...)
	}
	file := steps.File{Path: "/run/clusterform-invitation-" + m.name(), Content: 1 << 20}
	d := m.delegate(in, ops...)
	d.What, d.Ask = "join the cluster", []plan.Query{file}
	d.Then = func(f plan.Facts) (plan.Operation, error) {
		have, _ := file.In(f)
		parts := invitation.FindStringSubmatch(string(have.Content))
		if parts == nil {
			return nil, errors.New("kubeadm printed no command to join with")
		}
		return m.kubeadm(d.What, "join", parts[3]+"\n"+m.joinConfiguration(parts[1], parts[2])), nil
	}
	return d
}

// kubeletRole is the role of the kubelet's service. Pods keep running while it restarts.
type kubeletRole struct{ m member }

func (r kubeletRole) Queries() []plan.Query { return append(queries(false), r.m.survey()) }

// Claim implements daemon.Claimer. Nothing removes a claim of this kind: the node's departure stops the kubelet, which
// must run until the node is drained.
func (kubeletRole) Claim(c plan.Claim) plan.Claim {
	c.Kind = "kubernetes-service"
	return c
}

// Weigh also checks the ports, because a restore starts the kubelet without the resource of the membership.
func (r kubeletRole) Weigh(c *plan.Change, in plan.Input) {
	if why := r.m.busyPorts(in.Facts); why != "" && !stateOf(in.Facts).foreign {
		*c = plan.Unsafe(why).Change()
		return
	}
	if !c.IsChange() && in.Lanes != nil && stateOf(in.Facts).deleted() {
		c.Action, c.Why = plan.Update, []string{"somebody deleted its Node object, which it registers when it starts"}
		c.Ops = []plan.Operation{steps.ServiceDo{Name: "kubelet", Verb: steps.RestartIt}}
	}
}

// attributes is the spec of a node's labels and of its taint. It also ends a cordon that an earlier run has left.
type attributes struct{ m member }

const (
	planeLabel  = "node-role.kubernetes.io/control-plane"
	labelPrefix = "label " // of a claim's data: a label that was declared
)

func (a attributes) Queries() []plan.Query { return queries(a.m.ControlPlane) }

func (a attributes) Digest() string { return fmt.Sprint(a.m.Labels, a.m.Worker) }

func (a attributes) Claim() plan.Claim {
	c := plan.Claim{Kind: "kubernetes-labels", ID: "kubelet", Data: map[string]string{},
		Declared: plan.Declared{Done: true}}
	for name := range a.m.Labels {
		c.Data[labelPrefix+name] = "true"
	}
	return c
}

func (a attributes) Diff(in plan.Input) plan.Change {
	m, own := a.m, stateOf(in.Facts)
	node, _ := own.node()
	if own.joined && node == nil && !own.deleted() { // status reports a cluster that doesn't answer
		return plan.NoChange()
	}
	want := map[string]any{}
	if in.Owned != nil {
		for key := range in.Owned.Data {
			want[strings.TrimPrefix(key, labelPrefix)] = nil
		}
	}
	for name, value := range m.Labels {
		want[name] = value
	}
	if m.ControlPlane && own.joined { // kubeadm marks a new one
		want[planeLabel] = ""
	}
	c, taint := plan.Change{Action: plan.Update}, ""
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if have := node.Part("metadata.labels")[name]; have != want[name] {
			after, _ := want[name].(string)
			c.Deltas = append(c.Deltas, plan.Delta{Field: "labels." + name, Before: node.Label(name), After: after})
		}
	}
	tainted := slices.ContainsFunc(node.Items("spec.taints"), func(t object) bool { return t["key"] == planeLabel })
	if own.joined && m.ControlPlane && tainted == m.Worker {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "runs_pods", Before: fmt.Sprint(!tainted),
			After: fmt.Sprint(tainted)})
		if taint = planeLabel + ":NoSchedule"; m.Worker {
			taint += "-"
		}
	}
	if len(c.Deltas) > 0 {
		patch := object{"metadata": object{"labels": want}}.JSON()
		c.Ops = append(c.Ops, m.delegate(in, m.command("label "+m.Host, "label", "LABELS", patch, "TAINT", taint)))
	}
	if _, byUs := own.cordoned(); byUs {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "cordoned", Before: "true", After: "false"})
		c.Why, c.Ops = []string{"an earlier run has left it cordoned"}, append(c.Ops, m.healthy(), m.uncordon(in))
	} else if own.joined && len(c.Ops) > 0 && len(in.Earlier) > 0 { // this run may have cordoned it by then
		c.Ops = append(c.Ops, m.healthy(), m.uncordon(in))
	}
	if len(c.Ops) == 0 {
		return plan.NoChange()
	} else if !own.joined {
		c.Action = plan.Create
	}
	return c
}
