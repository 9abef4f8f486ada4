// Package kubernetes has the blocks kubernetes, which names or installs a cluster, and manifest, which applies objects
// to it. It also has the rules that all objects follow: who owns them, when they may differ, and how a difference
// shows.
//
// Each cluster is a lane of its own (package steps/kube). Package kubeadm installs it, and package workloads runs
// apps and jobs on it. Start reading at Cluster, then compare.go and manifest.go. origin.go says which objects are
// ours, deletion.go what goes with them, and transition.go what their changes do to others.
package kubernetes

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kubernetes/kubeadm"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// Clusters are the clusters of an evaluation. The zero value is ready to use.
type Clusters struct{ byLane sync.Map }

func (cs *Clusters) of(lane string) *Cluster {
	v, _ := cs.byLane.Load(lane)
	c, _ := v.(*Cluster)
	return c
}

// Provider returns the provider, which adds the declared clusters to cs.
func (cs *Clusters) Provider() providers.Provider {
	return providers.Provider{
		Name: "kubernetes",
		Blocks: []providers.Block{
			providers.Define("kubernetes", "A Kubernetes cluster, existing or installed on hosts", false, cs.expand).
				Exporting(map[string]string{kubeadm.KubeconfigOutput: "kubeconfig of an administrator, for a " +
					"cluster with control_planes; sensitive, and in outputs only"}),
			providers.Define("manifest", "Objects of a Kubernetes cluster, from YAML or JSON", false,
				cs.expandManifest),
		},
		Settle:  cs.settle,
		Effects: cs.secondSides,
		Orphans: map[string]func(plan.Orphan) plan.Spec{objectKind: cs.orphan, kubeadm.NodeClaim: kubeadm.Dissolve,
			forwardKind: removeForward},
	}
}

func (cs *Clusters) settle(all []*plan.Resource) diag.List {
	for _, c := range cs.byLane.Range {
		if installed := c.(*Cluster).installed; installed != nil {
			installed.Settle(all)
		}
	}
	return nil
}

type block struct {
	Kubeconfig providers.Attr[string]          `cf:"kubeconfig" doc:"path of the kubeconfig file; default: the files in KUBECONFIG, or ~/.kube/config"`
	Context    providers.Attr[string]          `cf:"context" reaches:"existing" doc:"context of an existing cluster in the kubeconfig; there is no default, because the current context may be another cluster"`
	Namespace  providers.Attr[string]          `cf:"namespace" doc:"existing namespace for the ledger, the lock, and objects without a namespace; default: default"`
	Via        providers.Attr[providers.Hosts] `cf:"via" doc:"hosts whose SSH server forwards the connections to the API server, tried in order; default: connect directly"`
	NodePorts  providers.Attr[bool]            `cf:"node_ports" doc:"give apps with routes node ports; set this if proxies can't reach pod IPs"`
	BaseImage  providers.Attr[string]          `cf:"base_image,reads" reaches:"registry" doc:"image for the apps and jobs that have none, such as \"debian:12\""`
	FetchImage providers.Attr[string]          `cf:"fetch_image,reads" reaches:"registry" doc:"default for fetch_image of apps and jobs"`
	Forward    providers.Attr[bool]            `cf:"forward_names" doc:"false keeps a proxy with a dns block from adding its zones to CoreDNS; default: true"`
	kubeadm.Block
}

// Cluster is the handle of a kubernetes block.
type Cluster struct {
	// Lane is the address of the block. It is also the barrier that is done when the cluster accepts changes.
	Lane       string
	Owner      string // name of the configuration
	Namespace  string
	NodePorts  bool
	BaseImage  string
	FetchImage string

	all       *Clusters
	installed *kubeadm.Cluster // nil for an existing one
	access    kube.Access
	ownDNS    bool // others configure its resolver
	declared  map[identity][]declaration
}

var (
	// DNSLabel matches the names of namespaces, containers and ports.
	DNSLabel   = lazy.Compile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
	labelValue = lazy.Compile(`^[a-zA-Z0-9]([\w.-]{0,61}[a-zA-Z0-9])?$`)
)

// Nodes returns those that the block installs.
func (c *Cluster) Nodes() []kubeadm.Node {
	if c.installed == nil {
		return nil
	}
	return c.installed.Nodes
}

// Installs reports whether the block makes a host one of its nodes.
func (c *Cluster) Installs(host string) bool {
	if c.installed == nil {
		return false
	}
	_, is := c.installed.Node(host)
	return is
}

// CheckNamespace reports an invalid name of a namespace.
func CheckNamespace(a providers.Attr[string]) diag.List {
	if !a.Set || DNSLabel.MatchString(a.V) {
		return nil
	}
	return diag.Errorf(a.At, "Invalid namespace", "%q isn't a valid name. Use up to 63 lower case letters and "+
		"digits, with dashes between them.", a.V)
}

func (cs *Clusters) expand(in *providers.Instance, b *block) (providers.Expansion, diag.List) {
	c := &Cluster{Lane: string(in.Addr), Owner: in.World.Name, Namespace: b.Namespace.Or("default"),
		NodePorts: b.NodePorts.V, BaseImage: b.BaseImage.V, FetchImage: b.FetchImage.V,
		ownDNS: !b.Forward.Or(true), all: cs}
	expand := c.connect
	if b.ControlPlanes.Set {
		expand = c.install
	}
	x, ds := expand(in, b)
	if !labelValue.MatchString(c.Owner) {
		ds = diag.Errorf(in.Range, "Unsuitable name", "The name of the configuration, %q, becomes a label. Set name "+
			"in the clusterform block to at most 63 characters that begin and end with a letter or a digit.", c.Owner)
	}
	cs.byLane.Store(c.Lane, c)
	x.Resources, x.Handle, x.API = append(x.Resources, c.resource(in, "", server{})), c, c.access
	return x, ds
}

// existing are the arguments that name an existing cluster.
var existing = []string{"kubeconfig", "context", "namespace", "via"}

// install expands a block with control planes.
func (c *Cluster) install(in *providers.Instance, b *block) (x providers.Expansion, ds diag.List) {
	c.installed, x, ds = b.Block.Expand(in)
	c.access = kube.Access{Namespace: c.Namespace, Via: b.ControlPlanes.V, OnHosts: &kubeadm.OnHosts}
	for _, name := range existing {
		if a, set := in.Body.Attrs[name]; set && !a.Value.IsNull() {
			ds = append(ds, diag.Errorf(a.Name, "Argument of an existing cluster", "%s isn't used for a cluster "+
				"that clusterform installs. Remove it, or remove control_planes.", name)...)
		}
	}
	return x, ds
}

// connect expands a block that names an existing cluster.
func (c *Cluster) connect(in *providers.Instance, b *block) (providers.Expansion, diag.List) {
	c.access = kube.Access{Kubeconfig: b.Kubeconfig.V, Context: b.Context.V, Namespace: c.Namespace, Via: b.Via.V}
	home, _ := os.UserHomeDir() // without one, the file isn't found
	if rest, ok := strings.CutPrefix(b.Kubeconfig.V, "~/"); ok {
		c.access.Kubeconfig = filepath.Join(home, rest)
	} else if b.Kubeconfig.V != "" && !filepath.IsAbs(b.Kubeconfig.V) {
		c.access.Kubeconfig = filepath.Join(in.World.Dir, b.Kubeconfig.V)
	}
	ds := CheckNamespace(b.Namespace)
	switch {
	case !reflect.ValueOf(b.Block).IsZero():
		ds = diag.Errorf(in.Range, "Missing control planes", "This block has settings for installing a cluster. Set "+
			"control_planes, or keep only %s and node_ports.", strings.Join(existing, ", "))
	case strings.Contains(b.Kubeconfig.V, "\n"):
		ds = diag.Errorf(b.Kubeconfig.At, "Invalid path", "kubeconfig is the path of a file, not its content.")
	case b.Context.V == "":
		ds = diag.Errorf(b.Context.Place(in.Range), "Missing context", "clusterform doesn't use the current context "+
			"of kubectl, which may be another cluster. Set context to a name from: kubectl config get-contexts")
	}
	for _, handle := range in.World.Handles {
		other, ok := handle.(*Cluster)
		if ok && other.access.Context == c.access.Context && reflect.DeepEqual(other.access, c.access) {
			ds = diag.Errorf(in.Range, "Cluster is declared twice", "%s has the same context and namespace, so "+
				"both would use one ledger. Remove one block, or set another namespace.", other.Lane)
		}
	}
	return providers.Expansion{}, ds
}

func (c *Cluster) resource(in *providers.Instance, sub string, spec plan.Spec) *plan.Resource {
	r := in.Resource(sub, c.Lane, spec)
	r.NotAHost = true
	return r
}

// server changes nothing. It reports the state of the API server.
type server struct{}

var readiness = steps.Ask{Path: "/readyz"}

func (server) Queries() []plan.Query       { return nil }
func (server) Diff(plan.Input) plan.Change { return plan.NoChange() }
func (server) Claim() plan.Claim           { return plan.Claim{} }
func (server) StatusQueries() []plan.Query { return []plan.Query{readiness} }

func (server) Status(in plan.Input) []plan.Report {
	out := plan.Report{Kind: "API server"}
	if f, asked := readiness.In(in.Facts); asked && !f.Succeeded() {
		out.Findings = []plan.Finding{{Problem: "it isn't ready: " + kube.Refusal(f),
			Remedy: "kubectl get --raw '/readyz?verbose'"}}
	}
	return []plan.Report{out}
}
