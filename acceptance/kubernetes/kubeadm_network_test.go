//go:build acceptance

package kubernetes

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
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
	suite.AskForResources(t)
	suite.InTurn(t)
	l := newNodeLab(t, "accownnet", []string{"k1", "w1", "lb"}, kubetest.Newer)
	suite.On(t, l.S, "lb", fmt.Sprintf(balancerScript, suite.Address(t, l.S, "k1")))
	suite.Write(t, l.Dir, "main.cf.hcl",
		fmt.Sprintf(ownNetworkHCL, kubetest.Newer, kubetest.NodePrograms(t, kubetest.Newer), kubetest.NodeSettings))
	suite.Rewrite(t, l.Dir, "apps.cf.hcl", `app "site" {`, "app \"site\" {\n  depends_on = [manifest.network]")
	l.Apply()
	l.WantNodes(kubetest.Newer, "k1", "w1")
	suite.Want(t, suite.On(t, l.S, "w1", "ls /etc/cni/net.d; grep server: /etc/kubernetes/kubelet.conf"),
		`^own\.conf\s+server: https://`+suite.Address(t, l.S, "lb")+":6443\n$")

	l.Ask()
	suite.Rewrite(t, l.Dir, "apps.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.Apply()
	l.Client.Stop()
	l.Run(0, "destroy", "-auto-approve")
}
