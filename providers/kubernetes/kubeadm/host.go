package kubeadm

import (
	"cmp"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

// kubeadm expects a host of its own. This file finds what other programs have there, and says what a reset does.

//go:embed host.sh
var hostLibrary string

// asideDir is where a reset keeps the files of the node; node.sh has it too.
const asideDir = "/var/backups/kubernetes"

// These are the ports of kubeadm's preflight checks.
var (
	nodePorts  = []int{10250}
	planePorts = []int{6443, 10257, 10259}
	etcdPorts  = []int{2379, 2380}
)

func (m member) runsEtcd() bool { return m.ControlPlane && m.Cluster != nil && m.hasEtcd() }

// survey asks what a reset would find, and what is in the way of a new node.
func (m member) survey() steps.Output {
	dir := ""
	if m.runsEtcd() {
		dir = path.Clean(cmp.Or(object(m.cluster).Text("etcd.local.dataDir"), "/var/lib/etcd"))
	}
	return steps.Output{Script: hostLibrary + "survey " + steps.Quote(dir)}
}

// Words of the survey's findings.
const (
	ownEtcd     = "etcd"    // the data of our etcd
	foreignPath = "foreign" // somebody else's data, where a node needs an empty place
	started     = "started" // kubeadm has run for us
	listening   = "port"    // in hexadecimal; only listed unless started
)

// findings returns the values of the survey's lines with a word.
func (m member) findings(f plan.Facts, word string) (values []string) {
	text, _ := answer(f, m.survey()) // without an answer, the checks of kubeadm remain
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), word+" "); ok {
			values = append(values, value)
		}
	}
	return values
}

// occupied says which data of other programs is in the way of a new node, "" for none.
func (m member) occupied(f plan.Facts) string {
	paths := m.findings(f, foreignPath)
	if paths == nil {
		return ""
	}
	return fmt.Sprintf("The host has data of an etcd or a kubelet that clusterform didn't install: %s. Use another "+
		"host. If the data is no longer needed, stop its program and move the data away.", diag.Listed(paths, 5))
}

// busyPorts says which ports of a new node other programs use, "" for none.
func (m member) busyPorts(f plan.Facts) string {
	ports := nodePorts
	if m.ControlPlane {
		ports = slices.Concat(planePorts, ports)
	}
	if m.runsEtcd() {
		ports = slices.Concat(etcdPorts, ports)
	}
	var busy []string
	for _, port := range ports {
		ignored := slices.ContainsFunc(m.ignored, func(check string) bool {
			return strings.EqualFold(check, fmt.Sprint("Port-", port))
		})
		if !ignored && slices.Contains(m.findings(f, listening), fmt.Sprintf("%04X", port)) {
			busy = append(busy, fmt.Sprint("port ", port))
		}
	}
	if busy == nil {
		return ""
	}
	return fmt.Sprintf("Another program listens on %s, which a %s needs. Use another host, or stop that program. "+
		"To find it, run on the host: ss -ltnp", strings.Join(busy, ", "), m.role())
}

var (
	nodeFilesAreSetAside = plan.Rule{Kind: plan.SetsAside,
		When: "A node is [reset](../platforms/kubernetes-clusters.md#resets), and has keys and settings."}
	resetDeletesScratch = plan.Rule{Kind: plan.Deletes,
		When: "A node is reset, and its remaining pods lose their `emptyDir` volumes."}
	etcdIsSetAside = plan.Rule{Kind: plan.SetsAside, Needs: plan.AllowDataLoss,
		When:   "A control plane is reset, and has the data of etcd.",
		Unless: "None unless the host then begins a new cluster in place of one that has run."}
)

// resetEffects returns what the function reset of node.sh does to data. endsCluster says that a cluster which should
// stay goes on without the data of etcd.
func (m member) resetEffects(f plan.Facts, endsCluster bool) []plan.Effect {
	if m.findings(f, started) == nil {
		return nil
	}
	const place = ", in a new directory below " + asideDir
	effects := []plan.Effect{
		nodeFilesAreSetAside.On(etc, "the keys and settings of the node"+place, ""),
		resetDeletesScratch.On("/var/lib/kubelet/pods", "the emptyDir volumes of its remaining pods", ""),
	}
	for _, dir := range m.findings(f, ownEtcd) {
		e := etcdIsSetAside.On(dir, "etcd's copy of all objects of the cluster"+place,
			"To keep the cluster, put "+kubeletFile.Path+" back, or run clusterform restore.")
		if !endsCluster {
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return effects
}

// namesake finds another machine whose Node object has the name of a joining node. The join deletes that object.
type namesake struct {
	node  Node
	admin string
}

var addressesTable = table("nodes", `.status.addresses[?(@.type=="InternalIP")].address`, isReady)

var nodeNameIsTaken = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "A joining host has the name of a ready node with another address."}

// Effects implements plan.Guard. A cluster that doesn't answer deletes nothing either.
func (n namesake) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	f, _ := q.Ask(n.admin, addressesTable)
	nodes, _ := rows(f, addressesTable)
	for _, row := range nodes {
		if row[0] == "/"+n.node.name() && row[2] == "True" && !slices.Contains(strings.Fields(row[1]), n.node.Address) {
			return []plan.Effect{nodeNameIsTaken.On("the Node "+n.node.name(),
				"the machine at "+row[1]+" has this name, and loses its pods", "Give the host another name.")}
		}
	}
	return nil
}
