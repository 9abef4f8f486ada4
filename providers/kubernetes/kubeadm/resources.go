package kubeadm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost"
	"github.com/clusterform/clusterform/steps"
)

// The order is: the routes on all hosts, the removal of forgotten nodes, the control planes one by one, the workers.

func (c *Cluster) planesGroup() string  { return c.Name + ".control_planes" }
func (c *Cluster) workersGroup() string { return c.Name + ".workers" }

// These are barriers.
func (c *Cluster) routed() string      { return c.Name + ".routed" }
func (c *Cluster) forgotten() string   { return c.Name + ".forgotten" }
func (c *Cluster) planesReady() string { return c.Name + ".control_planes.ready" }

// KubeconfigOutput is the name of the attribute with the kubeconfig of an administrator.
const KubeconfigOutput = "admin_kubeconfig"

func (c *Cluster) describe(in *providers.Instance, policy rolling.Policy) (x providers.Expansion) {
	for _, n := range c.Nodes {
		x.Resources = append(x.Resources, member{c, n}.resources(in)...)
	}
	x.Groups = c.groups(in, policy)
	x.Orphan = func(claim plan.Orphan) plan.Spec {
		if claim.Kind != NodeClaim || claim.Data["cluster"] != c.Name {
			return nil
		}
		return departure{c, claim.Claim}
	}
	x.Gone = func(host string, ref plan.MemberRef) []*plan.Resource {
		if groups := ref.GroupNames(); !slices.Contains(groups, c.planesGroup()) &&
			!slices.Contains(groups, c.workersGroup()) {
			return nil
		}
		r := in.Resource(fmt.Sprintf("gone[%q]", host), c.ControlPlanes[0], gone{member{c, Node{Host: host}}})
		r.Via, r.In = c.ControlPlanes[1:], []string{c.forgotten()}
		return []*plan.Resource{r}
	}
	x.Deferred = map[string]providers.Deferred{KubeconfigOutput: {Type: cty.String, Lanes: c.ControlPlanes,
		Queries: func(string) []plan.Query { return []plan.Query{adminFile} }, Value: c.kubeconfig}}
	return x
}

var (
	adminFile  = steps.File{Path: OnHosts.Kubeconfig, Content: 1 << 20}
	serverLine = lazy.Compile(`(?m)^( *server: ).*$`)
)

// kubeconfig returns that of a control plane, with a server that other machines reach.
func (c *Cluster) kubeconfig(host string, f plan.Facts) (cty.Value, bool) {
	file, _ := adminFile.In(f)
	n, _ := c.Node(host)
	text := serverLine.ReplaceAllString(string(file.Content), "${1}https://"+cmp.Or(c.endpoint, n.APIAddress()))
	return cty.StringVal(text).Mark(providers.SensitiveMark), text != ""
}

// resources are those of one host. An upgrade changes kubeadm before the node, and the kubelet after it.
func (m member) resources(in *providers.Instance) []*plan.Resource {
	prefix, group, after := fmt.Sprintf("node[%q].", m.Host), m.workersGroup(), m.planesReady()
	if m.ControlPlane {
		group, after = m.planesGroup(), m.forgotten()
	}
	d := daemon.New(in, m.Host, prefix, group, "kubelet")
	d.Needs, d.Part = []string{plan.Departed("", m.Host)}, strings.TrimPrefix(group, m.Name+".")
	var tools, triggers []string
	for _, name := range m.packages() {
		tools = append(tools, d.Package(fmt.Sprintf("package[%q]", name), nil, tool(name)).Key())
	}
	network := m.Network(d.Fork(prefix+"network_", "", ""), tools...)
	triggers = append(triggers, m.describeRuntime(d.Fork(prefix+"containerd_", group, "containerd")).Key())
	if m.endpoint == "" {
		triggers = append(triggers, m.describeBalancer(d.Fork(prefix+"balancer_", group, "clusterform-balancer")).Key())
	}
	kubeadm, kubectl := m.program(d, "kubeadm"), m.program(d, "kubectl")
	upgraded := d.Add("settings", upgrade{m}, slices.Concat(triggers, []string{kubeadm.Key(), kubectl.Key(), after})...)
	upgraded.Preinstall, upgraded.Words.Verb, upgraded.Words.Explain = true, "run kubeadm", explainSettings
	d.Needs = append(d.Needs, upgraded.Key())
	d.Reads(upgraded.Key(), "/var/lib/kubelet/config.yaml")
	parts := []string{m.routed(), network.Key(), after, d.RestartOn(m.program(d, "kubelet")).Key()}
	if d.Service.UnitFiles = true; m.programs != nil {
		d.Service.Watch = append(d.Service.Watch, "/usr/local/bin/kubelet")
		parts = append(parts, d.Unit(linux.File{Path: unitPath("kubelet"), Content: kubeletUnit}).Key())
	} else {
		d.Service.WatchPackages = []string{"kubelet"}
	}
	joined := d.Add("membership", m, slices.Concat(parts, m.describePlugins(d, tools))...)
	d.Service.Role, d.Service.Settle = kubeletRole{m}, time.Second
	if m.ControlPlane && m.hasEtcd() {
		d.Service = d.Service.With(m.store(upgraded.Key(), joined.Key()), in.World.Name)
		d.Service.Scheduler = m.scheduler()
	}
	service := d.Run("service", joined.Key())
	last := d.Add("labels", attributes{m}, service.Key())
	last.Words.Explain = explainLabels
	g := d.Add("gate", gate{m})
	g.Gate, g.Return, g.Triggers = true, true, append(triggers, upgraded.Key(), joined.Key(), service.Key(), last.Key())
	for _, r := range d.Resources() {
		if m.ControlPlane && r.Group != "" {
			r.In = append(r.In, m.planesReady())
		} else if r.Group != "" && !r.Preinstall { // a change that fails on a control plane must not reach a worker
			r.Follows = append(r.Follows, after)
		}
	}
	return d.Resources()
}

// packages are what the official packages depend on.
func (m member) packages() []string {
	if m.programs == nil {
		return []string{"iptables"}
	}
	return append([]string{"iptables", "containernetworking-plugins"}, m.version.release().tools...)
}

func tool(name string) linux.Package {
	return linux.Package{Name: name, Risk: plan.Risk{Level: plan.Reload}}
}

func unitPath(service string) string { return "/etc/systemd/system/" + service + ".service" }

// program adds kubeadm, kubectl or the kubelet. Replacing it disturbs no process.
func (m member) program(d *daemon.Daemon, name string) (r *plan.Resource) {
	if m.programs == nil {
		p := m.source.Package(name, m.version.String())
		p.Hold, p.Risk = linux.On(), tool(name).Risk
		r = d.Package(name, m.source, p)
	} else {
		r = d.Add(name, linux.File{Path: "/usr/local/bin/" + name, Source: m.programs[name], Mode: 0o755}, d.Needs...)
	}
	r.Preinstall, r.Words.Generated, r.Words.Verb = true, true, "install the programs"
	return r
}

func (m member) describeRuntime(d *daemon.Daemon) *plan.Resource {
	b := m.containerd
	pkg := m.runtime.Package(b.Package.Or("containerd"), b.Version.Or(m.version.release().containerd))
	d.Install(m.runtime, pkg).Words.Explain = daemon.ExplainPackage("containerd.", pkg.Name)
	config := linux.File{Path: "/etc/containerd/config.toml", Content: m.containerdConfig(), Parents: true}
	d.Settings("config", config).Words.Explain = daemon.ExplainContent(explainContainerd)
	var hosts []string
	for _, registry := range b.Insecure.V { // it reads these at each pull
		file := linux.File{Path: registriesDir + "/" + registry + "/hosts.toml", Parents: true,
			Content: fmt.Appendf(nil, "server = %q\n\n[host.%[1]q]\n", "http://"+registry)}
		r := d.Add(fmt.Sprintf("registry[%q]", registry), file, d.Needs...)
		r.Words.Explain, hosts = explainRegistry(registry), append(hosts, r.Key())
	}
	d.Service.Settle = time.Second
	d.Service.Check = daemon.Check{What: "its plugin for Kubernetes runs",
		Command: `ctr plugins ls id==cri | grep -q ' ok *$'`}
	d.Service.WithoutSystemd = func(s steps.SystemFact) string {
		return "A node of Kubernetes needs systemd, and this host runs " + s.Init + ". Use another host."
	}
	service := d.Run("", hosts...)
	service.Words.Verb = "restart containerd"
	return service
}

// describePlugins adds the network plugins of a node, and returns their keys.
func (m member) describePlugins(d *daemon.Daemon, tools []string) (keys []string) {
	if m.programs != nil {
		dir := d.Add("plugins", linux.Directory{Path: cniDir}, tools...)
		for _, name := range []string{"bridge", "host-local", "loopback", "portmap"} {
			link := linux.Symlink{Path: cniDir + "/" + name, Target: "/usr/lib/cni/" + name}
			keys = append(keys, d.Add(fmt.Sprintf("plugin[%q]", name), link, dir.Key()).Key())
		}
	}
	if m.Bridged {
		file := linux.File{Path: "/etc/cni/net.d/10-pods.conflist", Content: m.cniConfig(), Parents: true}
		keys = append(keys, d.Add("bridge", file, d.Needs...).Key())
	}
	return append(keys, tools...)
}

// describeBalancer adds the server through which a node reaches the control planes. It reads their list again by
// itself, so all nodes learn of a new one at once.
func (m member) describeBalancer(d *daemon.Daemon) *plan.Resource {
	planes := m.Nodes[:len(m.ControlPlanes)]
	own := max(0, slices.IndexFunc(planes, func(n Node) bool { return n.Host == m.Host }))
	lines := providers.Map(slices.Concat(planes[own:], planes[:own]), Node.APIAddress)
	list := d.Add("servers", linux.File{Path: serversPath, Content: []byte(strings.Join(lines, "\n") + "\n"),
		Parents: true})
	list.Group, list.In, list.Words.Generated = "", []string{m.routed()}, true
	d.Reads(d.Add("program", onhost.File{Path: balancerPath}).Key(), balancerPath)
	d.Unit(linux.File{Path: unitPath(d.Service.Name), Content: balancerUnit})
	d.Service.Settle, d.Service.Check = 200*time.Millisecond, daemon.Check{Address: balancerAddress}
	return d.Run("", list.Key())
}

// Network adds the service with which a host reaches the pods of the bridge network, and returns it. The daemon is
// in no group: all hosts need the route to a new node before it gets pods.
func (c *Cluster) Network(d *daemon.Daemon, needs ...string) *plan.Resource {
	d.Needs = nil
	d.Service.Name, d.Service.Settle = "clusterform-pods", 200*time.Millisecond
	script := d.Settings("script", linux.File{Path: networkPath, Content: c.networkScript(d.Host), Parents: true})
	script.Words.Generated = true
	d.Service.ReloadOn, d.Service.ReloadWatch, d.Service.Watch = []string{script.Key()}, d.Service.Watch, nil
	unit := d.Unit(linux.File{Path: unitPath(d.Service.Name), Content: networkUnit})
	if c.Bridged {
		_, isNode := c.Node(d.Host)
		d.Service.Role = neighbour{steps.Output{Script: withPath + "ip -o route get " + c.Nodes[0].Address}, isNode}
	}
	r := d.Run("", needs...)
	r.Words.Verb = "set the routes to pods"
	for _, part := range []*plan.Resource{script, unit, r} {
		part.In = append(part.In, c.routed())
	}
	return r
}

// Settle lets the routes of other blocks come before the nodes, although those blocks refer to the cluster.
func (c *Cluster) Settle(all []*plan.Resource) {
	for _, r := range all {
		if slices.Contains(r.In, c.routed()) && !slices.Contains(r.In, c.Name) {
			r.Needs = nil
		}
	}
}

// neighbour refuses routes on a host that reaches the nodes through a router.
type neighbour struct {
	route  steps.Output
	isNode bool
}

func (n neighbour) Queries() []plan.Query { return []plan.Query{n.route} }

func (n neighbour) Weigh(c *plan.Change, in plan.Input) {
	if answer, _ := n.route.In(in.Facts); c.IsChange() && strings.Contains(answer.String(), " via ") {
		remedy := "Set node_ports = true in the kubernetes block."
		if n.isNode {
			remedy = "Put all nodes into one network, or set network = \"none\" and install another with a manifest."
		}
		c.Refusal = plan.Impossiblef(
			"The host reaches the first control plane through a router, so it has no route to pods. %s", remedy)
	}
}
