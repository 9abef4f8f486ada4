// Package kubeadm installs a Kubernetes cluster on hosts, and keeps it one: containerd, the kubelet, a simple
// network for pods, and the changes that kubeadm makes.
//
// Each node has a record of the settings that kubeadm last applied there, and reads its own Node object with the
// kubelet's credentials. Only control planes have the rights of an administrator, so other hosts delegate to one of
// them. Tokens exist only on hosts and in running operations.
//
// It must not import the packages that apply objects to a cluster. Start reading at Block.Expand, then resources.go.
package kubeadm

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Block has the arguments of the kubernetes block that install a cluster.
type Block struct {
	ControlPlanes   providers.Attr[providers.Hosts]      `cf:"control_planes" doc:"install a cluster with these hosts as control planes: one, three or five"`
	Workers         providers.Attr[providers.Hosts]      `cf:"workers" doc:"the hosts that run pods, which may include control planes; default: the control planes"`
	Version         providers.Attr[string]               `cf:"version" doc:"version to install, such as \"1.34.3\""`
	Source          providers.Attr[providers.Ref]        `cf:"source" doc:"package_source with the repository of kubeadm, kubelet and kubectl; default: the hosts' own repositories"`
	Programs        providers.Attr[string]               `cf:"programs" doc:"directory on the workstation with the kubeadm, kubelet and kubectl binaries, instead of packages; for Debian and Ubuntu"`
	ImageRepository providers.Attr[string]               `cf:"image_repository" reaches:"registry" doc:"registry with the images of Kubernetes; default: registry.k8s.io"`
	Endpoint        providers.Attr[string]               `cf:"endpoint" doc:"host:port of your load balancer for the API servers; fixed when the cluster is created; default: each node runs its own load balancer"`
	Network         providers.Attr[string]               `cf:"network" doc:"bridge (default) for nodes in one network, or none if a manifest installs another network plugin; fixed when the cluster is created"`
	MTU             providers.Attr[int]                  `cf:"mtu" doc:"MTU of new pods on the bridge, in bytes; default: 1500"`
	PodSubnet       providers.Attr[string]               `cf:"pod_subnet" doc:"CIDR range of pods; fixed when the cluster is created; default: 10.244.0.0/16"`
	ServiceSubnet   providers.Attr[string]               `cf:"service_subnet" doc:"CIDR range of Services; fixed when the cluster is created; default: 10.96.0.0/12"`
	Addresses       providers.Attr[map[string]string]    `cf:"addresses" doc:"IPv4 addresses of nodes, by host; default: the host's private_address"`
	Labels          providers.Attr[providers.HostLabels] `cf:"labels" doc:"labels of nodes by host, such as { w1 = { disk = \"ssd\" } }. Labels set by other tools are kept"`

	Kubeadm    *kubeadmBlock    `cf:"kubeadm,block" doc:"other settings, with the field names of kubeadm's configuration"`
	Containerd *containerdBlock `cf:"containerd,block" doc:"the container runtime of the nodes"`
	Rollout    *rolloutBlock    `cf:"rollout,block" doc:"how many workers change at a time, and how nodes are drained. Control planes always change one by one"`
}

type kubeadmBlock struct {
	Cluster providers.Attr[cty.Value]            `cf:"cluster" doc:"fields of ClusterConfiguration, such as { apiServer = { certSANs = [\"k8s.example.com\"] } }"`
	Kubelet providers.Attr[cty.Value]            `cf:"kubelet" doc:"fields of KubeletConfiguration, such as { maxPods = 200 }"`
	Proxy   providers.Attr[cty.Value]            `cf:"kube_proxy" doc:"fields of KubeProxyConfiguration; fixed when the cluster is created"`
	Ignore  providers.Attr[providers.StringList] `cf:"ignore_preflight" doc:"kubeadm preflight checks to treat as warnings, such as \"NumCPU\""`
}

type containerdBlock struct {
	Package  providers.Attr[string]               `cf:"package" doc:"name of the package; default: containerd. Docker's repository has containerd.io"`
	Version  providers.Attr[string]               `cf:"version" doc:"version of the package"`
	Source   providers.Attr[providers.Ref]        `cf:"source" doc:"package_source of the package; default: the hosts' own repositories"`
	Insecure providers.Attr[providers.StringList] `cf:"insecure_registries" reaches:"plain" doc:"registries without TLS, as host:port"`
	CRI      providers.Attr[cty.Value]            `cf:"cri" doc:"string, number and boolean settings of the plugin io.containerd.grpc.v1.cri, such as { max_concurrent_downloads = 6 }"`
	Tables   providers.Attr[string]               `cf:"tables" doc:"additional tables of containerd's config.toml (version 2), such as other runtimes"`
}

type rolloutBlock struct {
	rolling.Block
	DrainTimeout providers.Attr[providers.Duration] `cf:"drain_timeout" doc:"how long the pods of a node may take to run elsewhere; default: 10m"`
	AllowKills   providers.Attr[bool]               `cf:"allow_kills" doc:"stop pods that can't move, instead of rejecting the plan"`
}

// Cluster is a declared cluster.
type Cluster struct {
	Name string // address of the block
	// Nodes are the control planes, followed by the other workers.
	Nodes         []Node
	ControlPlanes []string
	// Bridged says that the pods have the network of this package.
	Bridged bool

	version         version
	endpoint        string // "" for the balancers
	pods, services  netip.Prefix
	mtu             int            // 0 for the default
	cluster         map[string]any // ClusterConfiguration, without a version
	kubelet, proxy  map[string]any
	ignored         []string
	programs        map[string]*steps.Upload // nil for packages
	source, runtime *source.Source           // of Kubernetes, and of containerd
	containerd      containerdBlock
	cri             map[string]any
	drainTimeout    time.Duration
	mayKill         bool
	// keepsAWorker says that a rollout takes a worker down only while another one serves.
	keepsAWorker bool
}

// Node is a declared control plane or worker.
type Node struct {
	Host, Address        string
	ControlPlane, Worker bool
	Labels               map[string]string
}

// name is that of its Node object.
func (n Node) name() string { return strings.ToLower(n.Host) }

// Node returns the declared node of a host.
func (c *Cluster) Node(host string) (Node, bool) {
	return providers.First(c.Nodes, func(n Node) bool { return n.Host == host })
}

// reader checks a block, and collects its mistakes.
type reader struct {
	*Block
	in *providers.Instance
	ds diag.List
}

func (r *reader) errorf(at diag.Range, summary, format string, args ...any) {
	r.take(diag.Errorf(at, summary, format, args...))
}

func (r *reader) take(ds diag.List) { r.ds = append(r.ds, ds...) }

// Expand returns the cluster with the resources of its hosts; nil after an error.
func (b *Block) Expand(in *providers.Instance) (*Cluster, providers.Expansion, diag.List) {
	b.Kubeadm, b.Rollout = cmp.Or(b.Kubeadm, &kubeadmBlock{}), cmp.Or(b.Rollout, &rolloutBlock{})
	r := &reader{Block: b, in: in}
	c := &Cluster{Name: string(in.Addr), ControlPlanes: b.ControlPlanes.V, ignored: b.Kubeadm.Ignore.V,
		containerd: *cmp.Or(b.Containerd, &containerdBlock{}), mayKill: b.Rollout.AllowKills.V,
		drainTimeout: cmp.Or(b.Rollout.DrainTimeout.V.Duration, 10*time.Minute)}
	workers := r.nodes(c)
	r.network(c)
	r.software(c)
	r.settings(c)
	policy, ds := b.Rollout.Policy(in.World, workers, "worker")
	if r.take(ds); r.ds.HasErrors() {
		return nil, providers.Expansion{}, r.ds
	}
	x := c.describe(in, policy)
	x.Aliases = map[string][]string{}
	for _, n := range c.Nodes {
		x.Aliases[n.Host] = []string{n.Address}
	}
	return c, x, r.ds
}

// nodes reads the hosts, and returns those that are only workers.
func (r *reader) nodes(c *Cluster) (workers []*providers.Host) {
	planes, ds := daemon.Hosts(r.in, r.ControlPlanes, "A cluster", "node")
	if r.take(ds); len(r.Workers.V) > 0 {
		workers, ds = daemon.Hosts(r.in, r.Workers, "A cluster", "node")
		workers = slices.DeleteFunc(workers, func(h *providers.Host) bool { return slices.Contains(planes, h) })
		r.take(ds)
	}
	for i, h := range slices.Concat(planes, workers) {
		n := Node{Host: h.Name, ControlPlane: i < len(planes), Labels: r.Labels.V[h.Name],
			Worker: !r.Workers.Set || slices.Contains(r.Workers.V, h.Name)}
		address, _, err := r.in.World.IPv4(cmp.Or(r.Addresses.V[h.Name], h.Internal()))
		if n.Address = address; err != nil {
			r.errorf(h.Range, "Address of a node is unknown", "A node needs an IPv4 address, but %s. "+
				"Set addresses = { %s = \"…\" } in %s.", err, h.Name, r.in.Addr)
		}
		if validation.IsDNS1123Subdomain(n.name()) != nil {
			r.errorf(h.Range, "Invalid name of a node", "Kubernetes doesn't accept %q as the name of a node. "+
				"Give the host a name with only letters, digits, dashes and dots.", h.Name)
		}
		for _, key := range slices.Sorted(maps.Keys(n.Labels)) {
			if content.IsLabelKey(key) != nil || content.IsLabelValue(n.Labels[key]) != nil {
				r.errorf(r.Labels.Item(h.Name), "Invalid label", "Kubernetes doesn't accept %s=%s. Use up to 63 "+
					"letters, digits, dashes, underscores and dots in a name and in a value.", key, n.Labels[key])
			}
		}
		c.Nodes = append(c.Nodes, n)
	}
	known := func(host string, at diag.Range) {
		if _, ok := c.Node(host); !ok {
			r.errorf(at, "Not a node", "%q is neither in control_planes nor in workers.%s",
				host, diag.DidYouMean(host, slices.Concat(r.ControlPlanes.V, r.Workers.V)))
		}
	}
	for _, host := range slices.Sorted(maps.Keys(r.Addresses.V)) {
		known(host, r.Addresses.Item(host))
	}
	for _, host := range slices.Sorted(maps.Keys(r.Labels.V)) {
		known(host, r.Labels.Item(host))
	}
	if n := len(planes); n > 0 && n%2 == 0 {
		r.take(diag.Warnf(r.ControlPlanes.At, "Even number of control planes", "With %d control planes, etcd needs "+
			"a quorum of %d, so they tolerate no more losses than %d do. Use an odd number.",
			n, rolling.Quorum(n), n-1))
	}
	return workers
}

// nodeBits is the length of the prefix of a node's pods.
const nodeBits = 24

// subnetOf numbers a node's part of the pods' subnet by the last bits of its address. So the part is known before
// the node joins, and doesn't depend on the other nodes.
func (c *Cluster) subnetOf(n Node) netip.Prefix {
	number := func(a netip.Addr) uint32 { return binary.BigEndian.Uint32(a.Unmap().AsSlice()) }
	own := number(netip.MustParseAddr(n.Address)) << (32 - nodeBits) & (1<<(32-c.pods.Bits()) - 1)
	first, _ := netip.AddrFromSlice(binary.BigEndian.AppendUint32(nil, number(c.pods.Addr())|own))
	return netip.PrefixFrom(first, nodeBits)
}

func (r *reader) network(c *Cluster) {
	subnet := func(name string, a providers.Attr[string], usual string, longest int) netip.Prefix {
		p, err := netip.ParsePrefix(a.Or(usual))
		if err != nil || !p.Addr().Is4() || p != p.Masked() || p.Bits() < 8 || p.Bits() > longest {
			r.errorf(a.At, "Invalid subnet", "%s must be an IPv4 network from /8 to /%d, such as %q; this is %q.",
				name, longest, usual, a.V)
		}
		inside := func(n Node) bool { ip, _ := netip.ParseAddr(n.Address); return p.Contains(ip) }
		if n, found := providers.First(c.Nodes, inside); found {
			r.errorf(a.Place(r.in.Range), "Node inside a subnet", "The address of %s is in %s, which is the %s. "+
				"Set %[3]s to a range that your network doesn't use.", n.Host, p, name)
		}
		return p
	}
	c.pods = subnet("pod_subnet", r.PodSubnet, "10.244.0.0/16", nodeBits)
	if c.services = subnet("service_subnet", r.ServiceSubnet, "10.96.0.0/12", 28); c.pods.Overlaps(c.services) {
		r.errorf(r.PodSubnet.Place(r.ServiceSubnet.At), "Subnets overlap",
			"pod_subnet and service_subnet must not have addresses in common. Change one of them.")
	}
	if c.Bridged = r.Network.Or("bridge") == "bridge"; !c.Bridged && r.Network.V != "none" {
		r.errorf(r.Network.At, "Unknown network", "network must be \"bridge\" or \"none\"; this is %q.", r.Network.V)
	}
	if c.endpoint = r.Endpoint.V; r.Endpoint.Set && !isHostPort(c.endpoint) {
		r.errorf(r.Endpoint.At, "Invalid endpoint", "endpoint must be a host and a port, such as "+
			"\"k8s.example.com:6443\"; this is %q.", c.endpoint)
	}
	c.mtu = r.MTU.V
	switch {
	case r.MTU.Set && !c.Bridged:
		r.errorf(r.MTU.At, "MTU without a bridge", "mtu applies only to the network \"bridge\". Remove it.")
	case r.MTU.Set && (c.mtu < 576 || c.mtu > 9216):
		r.errorf(r.MTU.At, "Invalid MTU", "mtu must be from 576 to 9216; this is %d.", c.mtu)
	}
	if !c.Bridged || r.ds.HasErrors() {
		return
	}
	owners := map[netip.Prefix]string{}
	for _, n := range c.Nodes {
		if other, taken := owners[c.subnetOf(n)]; taken {
			r.errorf(r.PodSubnet.Place(r.in.Range), "Two nodes with one subnet", "The pods of both %s and %s would "+
				"get %s, because the last %d bits of their addresses are equal. Set a larger pod_subnet.",
				other, n.Host, c.subnetOf(n), nodeBits-c.pods.Bits())
		}
		owners[c.subnetOf(n)] = n.Host
	}
}

func isHostPort(text string) bool {
	host, port, _ := net.SplitHostPort(text)
	number, _ := strconv.ParseUint(port, 10, 16)
	return number > 0 && validation.IsDNS1123Subdomain(host) == nil
}

var repository = lazy.Compile(`^[a-z0-9.-]+(:\d+)?(/[a-z0-9._-]+)*$`)

// software reads where the programs come from.
func (r *reader) software(c *Cluster) {
	var ds diag.List
	if c.version = parseVersion(r.Version.V); c.version == (version{}) {
		r.errorf(r.Version.Place(r.in.Range), "Invalid version", "Set version to one such as \"1.34.3\".")
	} else if c.version.minor < minimum.Kubernetes.Version().Segments()[1] {
		r.errorf(r.Version.At, "Unsupported version", "The oldest supported version is %s.", minimum.Kubernetes.From)
	}
	c.source, ds = daemon.Source(r.in, r.Source)
	r.take(ds)
	c.runtime, ds = daemon.Source(r.in, c.containerd.Source)
	switch r.take(ds); {
	case r.Source.Set && r.Programs.Set:
		r.errorf(r.Programs.At, "Two sources", "source and programs are mutually exclusive. Remove one of them.")
	case c.source != nil && c.source.Kind != source.APT && c.source.Kind != source.YUM:
		r.errorf(r.Source.At, "Source isn't a repository", "Kubernetes has several packages, so source needs an apt "+
			"or a yum block. To install from files, set programs instead.")
	case r.Programs.Set:
		c.programs = map[string]*steps.Upload{}
		for _, name := range []string{"kubeadm", "kubelet", "kubectl"} {
			var err error
			if c.programs[name], err = linux.LocalFile(r.in.World.Dir, filepath.Join(r.Programs.V, name)); err != nil {
				r.errorf(r.Programs.At, "Program is missing", "%s. The directory must have kubeadm, kubelet and "+
					"kubectl for the hosts.", err)
				break
			}
		}
	}
	if r.ImageRepository.Set && !repository.MatchString(r.ImageRepository.V) {
		r.errorf(r.ImageRepository.At, "Invalid repository", "Write a registry with an optional path, and without "+
			"https://, such as \"mirror.example.com/k8s\".")
	}
	for _, registry := range c.containerd.Insecure.V {
		if !isHostPort(registry) {
			r.errorf(c.containerd.Insecure.At, "Invalid registry", "Write a host and a port, such as "+
				"\"10.0.0.5:5000\"; this is %q.", registry)
		}
	}
}

// ownFields are set from other arguments, by the name of that argument.
var ownFields = map[string]string{"kubernetesVersion": "version", "controlPlaneEndpoint": "endpoint",
	"imageRepository": "image_repository", "networking": "pod_subnet and service_subnet"}

// settings merges the declared fields into the documents of kubeadm and containerd.
func (r *reader) settings(c *Cluster) {
	merged := func(own map[string]any, a providers.Attr[cty.Value]) map[string]any {
		if !a.Set {
			return own
		}
		more, _, ds := providers.JSONObject(a)
		for _, field := range slices.Sorted(maps.Keys(more)) {
			if argument := ownFields[field]; argument != "" {
				r.errorf(a.At, "Setting has its own argument", "Remove %s here, and set %s.", field, argument)
			}
		}
		r.take(ds)
		providers.MergeJSON(own, more)
		return own
	}
	images := r.ImageRepository.Or("registry.k8s.io")
	c.cluster = merged(map[string]any{"imageRepository": images,
		"controlPlaneEndpoint": cmp.Or(c.endpoint, balancerAddress),
		"networking":           map[string]any{"podSubnet": c.pods.String(), "serviceSubnet": c.services.String()},
		"apiServer":            map[string]any{"certSANs": []any{"127.0.0.1"}}}, r.Kubeadm.Cluster)
	if !c.hasEtcd() {
		r.take(diag.Warnf(r.Kubeadm.Cluster.At, "External etcd is unsupported", "clusterform checks the etcd on each "+
			"control plane, so apply fails without one there. Remove etcd.external, or install the cluster yourself "+
			"and name it with context."))
	}
	// Pods don't use the swap of a host unless memorySwap allows it.
	c.kubelet = merged(map[string]any{"failSwapOn": false}, r.Kubeadm.Kubelet)
	c.proxy = merged(map[string]any{}, r.Kubeadm.Proxy)
	c.cri = merged(map[string]any{"sandbox_image": fmt.Sprint(images, "/pause:", c.version.release().pause)},
		c.containerd.CRI)
	for _, key := range slices.Sorted(maps.Keys(c.cri)) {
		switch c.cri[key].(type) {
		case string, float64, bool:
		default:
			r.errorf(c.containerd.CRI.At, "Invalid value", "%s must be a text, a number or a boolean.", key)
		}
	}
}
