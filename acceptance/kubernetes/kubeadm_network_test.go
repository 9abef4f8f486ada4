//go:build acceptance

package acceptance

import (
	"fmt"
	"testing"
)

// ownNetworkHCL installs a network as Flannel does: a DaemonSet writes the configuration for CNI, and the routes.
const ownNetworkHCL = `
kubernetes "main" {
  control_planes = [host.k1]
  workers        = [host.w1]
  version        = %q
  programs       = %q
  endpoint       = "${host.lb.address}:6443"
  network        = "none"
  node_ports     = true
  %s
}

manifest "network" {
  cluster = kubernetes.main
  content = <<-END
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: network, namespace: kube-system}
    spec:
      selector: {matchLabels: {app: network}}
      template:
        metadata: {labels: {app: network}}
        spec:
          hostNetwork: true
          tolerations: [{operator: Exists}]
          volumes: [{name: cni, hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}}]
          containers:
          - name: network
            image: ${local.registry}/library/shell:1
            securityContext: {capabilities: {add: [NET_ADMIN]}}
            volumeMounts: [{name: cni, mountPath: /cni}]
            env: [{name: IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}]
            command:
            - sh
            - -ec
            - |
              for node in ${host.k1.address} ${host.w1.address}; do
                [ $node = $IP ] || ip route replace 10.244.$${node##*.}.0/24 via $node
              done
              echo '{"cniVersion": "0.4.0", "name": "own", "type": "bridge", "bridge": "own0", "isDefaultGateway": true,
                "ipam": {"type": "host-local", "subnet": "10.244.'$${IP##*.}'.0/24"}}' >/cni/own.conf
              sleep 9999999
  END
}
`

const balancerScript = `apt-get -q update && apt-get -qy install haproxy
printf 'listen api\n bind :6443\n timeout connect 5s\n timeout client 1h\n timeout server 1h\n server k1 %s:6443\n' \
  >/etc/haproxy/haproxy.cfg
systemctl restart haproxy`

// TestAcceptanceOwnNetwork installs a cluster with the user's own load balancer and network.
func TestAcceptanceOwnNetwork(t *testing.T) {
	inTurn(t)
	l := newNodeLab(t, "accownnet", []string{"k1", "w1", "lb"}, newerKubernetes)
	on(t, l.s, "lb", fmt.Sprintf(balancerScript, address(t, l.s, "k1")))
	write(t, l.dir, "main.cf.hcl",
		fmt.Sprintf(ownNetworkHCL, newerKubernetes, nodePrograms(t, newerKubernetes), nodeSettings))
	rewrite(t, l.dir, "apps.cf.hcl", `app "site" {`, "app \"site\" {\n  depends_on = [manifest.network]")
	l.apply()
	l.wantNodes(newerKubernetes, "k1", "w1")
	want(t, on(t, l.s, "w1", "ls /etc/cni/net.d; grep server: /etc/kubernetes/kubelet.conf"),
		`^own\.conf\s+server: https://`+address(t, l.s, "lb")+":6443\n$")

	l.ask()
	rewrite(t, l.dir, "apps.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.apply()
	l.client.stop()
	l.run(0, "destroy", "-auto-approve")
}
