package kubeadm

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost"
	"github.com/clusterform/clusterform/steps/kube"
)

const (
	etc        = "/etc/kubernetes"
	recordPath = etc + "/clusterform.json"
	ownDir     = "/etc/clusterform-kubernetes"
	cniDir     = "/opt/cni/bin"

	apiPort         = "6443"
	balancerAddress = "127.0.0.1:7443"
	balancerPath    = onhost.Dir + "/balancer"
	serversPath     = ownDir + "/api-servers"
	networkPath     = ownDir + "/network.sh"
)

// OnHosts says where a control plane has the kubeconfig of an administrator.
var OnHosts = kube.OnHosts{Kubeconfig: etc + "/admin.conf", Complete: recordPath}

// APIAddress returns where the API server of a control plane listens.
func (n Node) APIAddress() string { return n.Address + ":" + apiPort }

func indented(v any) string {
	text, _ := json.MarshalIndent(v, "", "  ") // it has only values of JSON
	return string(text) + "\n"
}

// document returns one part of a configuration file of kubeadm.
func document(kind string, fields map[string]any) string {
	group := map[string]string{"KubeletConfiguration": "kubelet.config.k8s.io/v1beta1",
		"KubeProxyConfiguration": "kubeproxy.config.k8s.io/v1alpha1"}[kind]
	if group == "" {
		group = "kubeadm.k8s.io/v1beta4"
	}
	all := map[string]any{"apiVersion": group, "kind": kind}
	maps.Copy(all, fields)
	return "---\n" + indented(all)
}

type fields = map[string]any

func (m member) registration() fields {
	out := fields{"name": m.name(), "criSocket": "unix:///run/containerd/containerd.sock",
		"ignorePreflightErrors": m.ignored, "kubeletExtraArgs": []fields{{"name": "node-ip", "value": m.Address}}}
	if m.Worker {
		out["taints"] = []any{}
	}
	return out
}

// initConfiguration describes the cluster at a version, as seen from a control plane.
func (m member) initConfiguration(v version) string {
	cluster := maps.Clone(m.cluster)
	cluster["kubernetesVersion"] = "v" + v.String()
	// kubeadm needs a first token to finish its setup. Nobody uses it.
	return document("InitConfiguration", fields{"nodeRegistration": m.registration(),
		"localAPIEndpoint": fields{"advertiseAddress": m.Address}, "bootstrapTokens": []fields{{"ttl": "1m"}}}) +
		document("ClusterConfiguration", cluster) + document("KubeletConfiguration", m.kubelet) +
		document("KubeProxyConfiguration", m.proxy)
}

func (m member) joinConfiguration(token, caHash string) string {
	join := fields{"nodeRegistration": m.registration(), "discovery": fields{"bootstrapToken": fields{
		"token": token, "caCertHashes": []string{caHash}, "apiServerEndpoint": m.cluster["controlPlaneEndpoint"]}}}
	if m.ControlPlane {
		join["controlPlane"] = fields{"localAPIEndpoint": fields{"advertiseAddress": m.Address}}
	}
	return document("JoinConfiguration", join)
}

// containerdConfig has the format of containerd 1, which containerd 2 converts. JSON writes these values as TOML does.
func (c *Cluster) containerdConfig() []byte {
	const cri = `plugins."io.containerd.grpc.v1.cri"`
	text := fmt.Appendf(nil, "# Made by clusterform.\nversion = 2\n\n[%s]\n", cri)
	for _, key := range slices.Sorted(maps.Keys(c.cri)) {
		text = fmt.Appendf(text, "%s = %s", strings.TrimSpace(indented(key)), indented(c.cri[key]))
	}
	return fmt.Appendf(text, `
[%s.cni]
bin_dir = %q

[%[1]s.registry]
config_path = %[3]q

[%[1]s.containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"

[%[1]s.containerd.runtimes.runc.options]
SystemdCgroup = %[4]t
%[5]s`, cri, cniDir, registriesDir, c.kubelet["cgroupDriver"] != "cgroupfs", c.containerd.Tables.V)
}

const registriesDir = "/etc/containerd/certs.d"

func (m member) cniConfig() []byte {
	ipam := fields{"type": "host-local", "ranges": [][]fields{{{"subnet": m.subnetOf(m.Node).String()}}},
		"routes": []fields{{"dst": "0.0.0.0/0"}}}
	bridge := fields{"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true, "ipam": ipam}
	if m.mtu != 0 {
		bridge["mtu"] = m.mtu
	}
	return []byte(indented(fields{"cniVersion": "0.4.0", "name": "pods", "plugins": []fields{
		bridge,
		{"type": "portmap", "capabilities": fields{"portMappings": true}},
	}}))
}

// networkScript prepares the kernel of a node, and adds the routes to the pods of the other nodes. It removes no
// route: a node that leaves needs its own until it is drained.
func (c *Cluster) networkScript(host string) []byte {
	text := []byte("# Made by clusterform.\nset -e\n")
	_, isNode := c.Node(host)
	if isNode {
		text = append(text, `[ -d /proc/sys/net/bridge ] || modprobe br_netfilter
echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
echo 1 >/proc/sys/net/ipv4/ip_forward
`...)
	}
	if isNode && c.Bridged { // Docker leaves a policy that drops forwarded packets
		text = fmt.Appendf(text, `rule() {
  table=$1 && shift
  iptables -w -t "$table" -C "$@" 2>/dev/null || iptables -w -t "$table" -A "$@"
}
rule filter FORWARD -s %s -j ACCEPT
rule filter FORWARD -d %[1]s -j ACCEPT
rule nat POSTROUTING -s %[1]s ! -d %[1]s -j MASQUERADE
`, c.pods)
	}
	for _, n := range c.Nodes {
		if c.Bridged && n.Host != host {
			text = fmt.Appendf(text, "ip route replace %s via %s proto %d\n", c.subnetOf(n), n.Address, routeMark)
		}
	}
	return text
}

// routeMark is a number of a routing protocol that iproute2 doesn't assign. node.sh removes the routes by it.
const routeMark = 108

func unit(description, service string) []byte {
	return fmt.Appendf(nil, `# Made by clusterform.
[Unit]
Description=%s
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
%s
Restart=always
RestartSec=2

[Install]
WantedBy=multi-user.target
`, description, service)
}

// networkUnit repeats the script, because network managers and firewalls drop what others have added.
var networkUnit = unit("Network of Kubernetes pods", fmt.Sprintf(`ExecStartPre=/bin/sh %s
ExecStart=/bin/sh -c 'while sleep 15; do /bin/sh %[1]s; done'
ExecReload=/bin/sh %[1]s`, networkPath))

var balancerUnit = unit("Load balancer for the API servers of Kubernetes", fmt.Sprintf(`ExecStart=%s balance %s %s
User=nobody
NoNewPrivileges=yes`, balancerPath, balancerAddress, serversPath))

// kubeletUnit has the arguments of the official packages.
var kubeletUnit = unit("Kubernetes node agent", `EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStart=/usr/local/bin/kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \
  --kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS`)
