//go:build acceptance

package kubernetes

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/steps/lab"
)

const nodeAppsHCL = `
proxy "edge" {
  on        = host.edge
  platforms = [kubernetes.main]
}

app "site" {
  for_each  = { www = 2, api = 1 }
  platform  = kubernetes.main
  name      = each.key
  image     = "${local.registry}/library/debian:12-slim"
  instances = each.value
  env       = { VERSION = "1" }
  command   = <<-SH
    exec perl -MIO::Socket::INET -e '
      $SIG{TERM} = sub { exit }; $SIG{PIPE} = "IGNORE";
      $server = IO::Socket::INET->new(LocalPort => $ENV{PORT_HTTP}, Listen => 1024, ReuseAddr => 1) or die $!;
      while (1) {
        $client = $server->accept or next;
        while (<$client>) { last if /^\r?$/ }
        print $client "HTTP/1.0 200 OK\r\n\r\n/${each.key} $ENV{VERSION}\n";
        close $client;
      }'
  SH

  port "http" {
    route { host = "${each.key}.example.com" }
  }
  health { http = "/" }
}

output "kubeconfig" {
  value     = kubernetes.main.admin_kubeconfig
  sensitive = true
}
`

func newNodeLab(t *testing.T, name string, nodes []string, versions ...string) *kubetest.Cluster {
	spec := lab.Spec{Name: name, InstallTools: true, Base: suite.SmallBase, Hosts: []lab.HostSpec{{Name: "edge"}}}
	for _, n := range nodes {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: n, Kubelet: true})
	}
	l := &kubetest.Cluster{T: t, S: suite.NewLabFrom(t, spec)}
	l.Registry = fixture.PerlRegistry(t, l.S.Gateway.String())
	kubetest.PushImages(t, l.Registry, versions...)
	l.Dir = suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(l.S, lab.UserOps, true),
		"locals.cf.hcl": kubetest.NodeLocals(l.Registry), "apps.cf.hcl": nodeAppsHCL})
	return l
}

// refused expects that the plan of an edit fails, and undoes the edit.
func refused(l *kubetest.Cluster, from, to, words string) {
	l.T.Helper()
	l.Edit(from, to)
	if r := l.Dir.Run(l.T.Context(), "plan"); r.Code == 0 {
		l.T.Errorf("%s isn't refused: %s", to, r)
	} else {
		suite.Want(l.T, r.Stderr, strings.ReplaceAll(words, " ", `\s+`))
	}
	l.Edit(to, from)
}

// age gives the API server of a host a certificate in the last month of its life.
func age(l *kubetest.Cluster, host string) {
	read := func(name string) []byte { return []byte(suite.On(l.T, l.S, host, "cat /etc/kubernetes/pki/"+name)) }
	ca, err1 := tls.X509KeyPair(read("ca.crt"), read("ca.key"))
	server, err2 := tls.X509KeyPair(read("apiserver.crt"), read("apiserver.key"))
	if err := errors.Join(err1, err2); err != nil {
		l.T.Fatal(err)
	}
	server.Leaf.NotBefore, server.Leaf.NotAfter = time.Now().AddDate(0, -11, 0), time.Now().AddDate(0, 1, 0)
	der, err := x509.CreateCertificate(rand.Reader, server.Leaf, ca.Leaf, server.Leaf.PublicKey, ca.PrivateKey)
	if err != nil {
		l.T.Fatal(err)
	}
	suite.On(l.T, l.S, host, fmt.Sprintf("echo '%s' >/etc/kubernetes/pki/apiserver.crt",
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
}

// TestAcceptanceKubeadm takes a cluster from files with one control plane through its life, while a client asks its
// apps. One of them has a single pod.
func TestAcceptanceKubeadm(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	l := newNodeLab(t, "acckubeadm", []string{"k1", "w1", "w2"}, kubetest.Newer)
	bin := kubetest.NodePrograms(t, kubetest.Newer)
	suite.Write(t, l.Dir, "main.cf.hcl", fmt.Sprintf(`kubernetes "main" {
  control_planes = [host.k1]
  workers = [host.w1, host.w2]
  labels = { w1 = { disk = "ssd" } }
  version = %q
  programs = %q
  node_ports = false
  mtu = 1400
  %s}`, kubetest.Newer, bin, kubetest.NodeSettings))
	l.Edit("containerd {", "containerd {\n"+otherRuntimeHCL)
	l.Apply()
	suite.Want(t, l.Kubectl("k1", "exec deployment/api -- perl -pe1 /sys/class/net/eth0/mtu"), "^1400\n")
	suite.Want(t, suite.On(t, l.S, "w1", "containerd config dump"), `runtimes\.other\]`)
	l.WantNodes(kubetest.Newer, "k1", "w1", "w2")
	suite.Want(t, l.Kubectl("k1", "get nodes -l disk=ssd -o name"), "^node/w1\n$")
	suite.Want(t, l.Run(0, "status"), `Kubernetes nodes +3/3`, `Certificates +2/2`)
	l.Ask()

	t.Log("the output reaches the cluster, and pods reach Services by name")
	output := suite.Must(t, l.Dir, 0, "output", "-raw", "kubeconfig").Stdout
	kubeconfig := filepath.Join(suite.NewDir(t, map[string]string{"config": output}).Path, "config")
	fixture.ShellIn(t, bin, `./kubectl --kubeconfig="$1" --cache-dir="$1.d" -n kube-system rollout status deployment/coredns`,
		kubeconfig)
	if tokens := suite.On(t, l.S, "k1", "kubeadm token list"); strings.Contains(tokens, "for-w") {
		t.Errorf("tokens of nodes are left:\n%s", tokens)
	}
	suite.Want(t, l.Kubectl("k1", `exec deployment/api -- perl -MIO::Socket::INET -e `+
		`'$s = IO::Socket::INET->new("www:10000") or die $@; print $s "GET /\n\n"; print <$s>'`), `/www 1`)

	if sample.Long() {
		t.Log("pods use volumes, downloads and the API")
		runPods(l)
	}

	t.Log("apps roll, by the addresses of pods and by node ports")
	suite.Rewrite(t, l.Dir, "apps.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.Apply()
	l.Edit("node_ports = false", "node_ports = true")
	l.Apply("-allow=access")
	suite.On(t, l.S, "edge", "! systemctl is-active clusterform-pods && ip route flush root 10.244.0.0/16")
	suite.Rewrite(t, l.Dir, "apps.cf.hcl", `VERSION = "2"`, `VERSION = "3"`)
	l.Apply()

	t.Log("settings change, and a certificate is renewed")
	refused(l, `"10.245.0.0/24"`, `"10.246.0.0/24"`, "service_subnet is fixed")
	refused(l, `control_planes = [host.k1]`, `control_planes = [host.edge]`, "still in the previous one")
	age(l, "k1")
	suite.Want(t, l.Run(2, "status"), `expires in`)
	suite.Rewrite(t, l.Dir, "locals.cf.hcl", "names = []", `names = ["k8s.example.com"]`, "110", "120")
	l.Edit(`w1 = { disk = "ssd" }`, `w2 = { disk = "ssd" }`)
	suite.Want(t, l.Apply(), `certificates`)
	suite.Want(t, l.Kubectl("k1", "--tls-server-name=k8s.example.com get nodes -l disk=ssd "+
		"-o 'jsonpath={..metadata.name} {..capacity.pods}'"), "^w2 120$")
	l.Run(0, "status")

	t.Log("a worker reboots, and the other one leaves")
	l.Run(0, "reboot", "-auto-approve", "-limit=w2")
	l.WantNodes(kubetest.Newer, "k1", "w1", "w2")
	l.Edit("host.w1, host.w2", "host.w2")
	planBlockedDrain(t, l)
	suite.Want(t, l.Apply(), `drains \d+ task`)
	l.WantNodes(kubetest.Newer, "k1", "w2")
	suite.On(t, l.S, "w1", "! pgrep -x kubelet && ! pgrep -x perl && ! test -e /usr/local/bin/kubeadm")
	l.Client.Stop()

	if sample.Long() {
		t.Run("contract", func(t *testing.T) {
			kubernetesContract(t, kubeconfig, "kubernetes-admin@kubernetes", l.Registry+"/library/shell:1", false)
		})
	}

	l.Kubectl("k1", "create deployment theirs --image=none --replicas=0")
	if r := l.Dir.Run(t.Context(), "destroy", "-auto-approve"); r.Code == 0 {
		t.Fatalf("a cluster that others use is destroyed: %s", r)
	} else {
		suite.Want(t, r.Stderr, `default/theirs`)
	}
	l.Kubectl("k1", "delete deployment theirs")
	l.Run(0, "destroy", "-auto-approve")
	suite.On(t, l.S, "k1", "! pgrep -x kube-apiserver && ! pgrep -x kubelet && ! test -e /var/lib/etcd/member")
	suite.On(t, l.S, "k1", "ls /var/backups/kubernetes/*/member/snap/db")
}

const etcdMembers = `cd /etc/kubernetes/pki/etcd &&
curl -s --cacert ca.crt --cert peer.crt --key peer.key -d '{}' https://127.0.0.1:2379/v3/cluster/member/list |
  grep -o '"name":"[^"]*' | cut -d '"' -f 4 | sort`

// newOlderCluster installs the control plane k1 and some workers from packages, and starts a client for their apps.
func newOlderCluster(t *testing.T, name, workers string, hosts ...string) *kubetest.Cluster {
	l := newNodeLab(t, name, hosts, kubetest.Older, kubetest.Newer)
	suite.Write(t, l.Dir, "main.cf.hcl", fmt.Sprintf(`
locals { version = %q }

package_source "kubernetes" {
  apt {
    uri     = "%s/v${substr(local.version, 0, 4)}/"
    suite   = "/"
    trusted = true
  }
}

kubernetes "main" {
  control_planes = [host.k1]
  workers = [%s]
  version = local.version
  source = package_source.kubernetes
  %s}`, kubetest.Older, serveKubernetes(t, l.S.Gateway.String(), kubetest.Older, kubetest.Newer), workers,
		kubetest.NodeSettings))
	l.Apply()
	l.Ask()
	return l
}

// upgrade takes all nodes, which begin with a number of control planes.
func upgrade(l *kubetest.Cluster, planes int, nodes ...string) {
	l.T.Log("the cluster is upgraded, and the run is killed while a node is cordoned")
	refused(l, kubetest.Older, "1.35.0", "can't skip a minor version")
	l.Edit(kubetest.Older, kubetest.Newer)
	l.KillApply("k1", "kubectl --kubeconfig=/etc/kubernetes/admin.conf get node w1 | grep SchedulingDisabled")
	l.Apply()
	l.WantNodes(kubetest.Newer, nodes...)
	suite.Want(l.T, l.Kubectl(nodes[planes-1],
		"-n kube-system get pods -l component=kube-apiserver -o 'jsonpath={..spec..image}'"),
		fmt.Sprintf(`^(\S+:v%s ?){%d}$`, kubetest.Newer, planes))
	suite.On(l.T, l.S, "k1", "ls /var/backups/etcd/*.db")
	refused(l, kubetest.Newer, kubetest.Older, "can't go back")
}

// TestAcceptanceKubernetesUpgrade upgrades a cluster with one control plane, while a client asks its apps.
func TestAcceptanceKubernetesUpgrade(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	l := newOlderCluster(t, "acckubeupgrade", "host.w1, host.w2", "k1", "w1", "w2")
	upgrade(l, 1, "k1", "w1", "w2")
	l.Client.Stop()
}

// TestAcceptanceControlPlanes grows a cluster to three control planes, while a client asks its apps. The long form
// also upgrades it, replaces a dead control plane, and shrinks the cluster.
func TestAcceptanceControlPlanes(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	l := newOlderCluster(t, "accplanes", "host.w1", "k1", "k2", "k3", "k4", "w1")
	wantMembers := func(names ...string) {
		t.Helper()
		if list := strings.Fields(suite.On(t, l.S, names[0], etcdMembers)); !slices.Equal(list, names) {
			t.Errorf("etcd has the members %q", list)
		}
		// On a busy machine, an API server can miss its own check of etcd for a moment.
		suite.Eventually(t, "a status without problems", func() bool { return l.Dir.Run(t.Context(), "status").Code == 0 })
	}

	t.Log("two control planes join, and the run is killed")
	l.Edit("[host.k1]", "[host.k1, host.k2, host.k3]", "[host.w1]", "[host.w1, host.k3]")
	l.KillApply("k2", "test -e /etc/kubernetes/clusterform.joining")
	if processes := suite.On(t, l.S, "k2", "ps -eo args"); kubetest.NodeSecrets.MatchString(processes) {
		t.Errorf("the list of processes has a secret:\n%s", processes)
	}
	l.Apply()
	l.WantNodes(kubetest.Older, "k1", "k2", "k3", "w1")
	wantMembers("k1", "k2", "k3")

	if !sample.Long() {
		l.Client.Stop()
		return
	}

	upgrade(l, 3, "k1", "k2", "k3", "w1")

	t.Log("the first control plane dies, and another takes its place")
	if err := lab.Cut(t.Context(), l.S, "k1"); err != nil {
		t.Fatal(err)
	}
	suite.Rewrite(t, l.Dir, "apps.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.Run(0, "apply", "-auto-approve", "-allow-unreachable")
	if r := l.Dir.Run(t.Context(), "reboot", "-auto-approve", "-allow-unreachable", "-limit=k2"); r.Code == 0 {
		t.Fatalf("a second control plane is taken down: %s", r)
	} else {
		suite.Want(t, r.Stderr, `quorum`)
	}
	l.Kubectl("k2", "wait node/k1 --for=condition=Ready=Unknown --timeout=5m")
	l.ForgetHost("k1")
	l.Edit("[host.k1,", "[host.k4,")
	l.Apply("-forget=k1")
	l.WantNodes(kubetest.Newer, "k2", "k3", "k4", "w1")
	wantMembers("k2", "k3", "k4")

	t.Log("a join that failed after etcd had taken the member is repeated")
	suite.On(t, l.S, "k4", "mv /etc/kubernetes/clusterform.json /etc/kubernetes/clusterform.joining")
	suite.Want(t, l.Apply(), `kubeadm didn't finish there`)
	wantMembers("k2", "k3", "k4")

	t.Log("two control planes leave")
	l.Edit("[host.k4, host.k2, host.k3]", "[host.k3]")
	l.Apply()
	l.WantNodes(kubetest.Newer, "k3", "w1")
	wantMembers("k3")
	l.Client.Stop()
}

const otherRuntimeHCL = `tables = <<-EOT
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.other]
  runtime_type = "io.containerd.runc.v2"
EOT`

// planBlockedDrain plans the drain of w1 beside another team's pod that selects that node, and then has a budget.
func planBlockedDrain(t *testing.T, l *kubetest.Cluster) {
	l.Kubectl("k1", "create deployment stuck --image=none --replicas=0")
	l.Kubectl("k1", `patch deployment stuck -p `+
		`'{"spec": {"replicas": 1, "template": {"spec": {"nodeSelector": {"kubernetes.io/hostname": "w1"}}}}}'`)
	suite.Eventually(t, "the pod on w1", func() bool {
		return l.Kubectl("k1", "get pods -l app=stuck -o 'jsonpath={..nodeName}'") == "w1"
	})
	suite.Want(t, suite.OneLine(l.Run(0, "plan")), `waits for the Deployment default/stuck.* fits no other node`)
	l.Kubectl("k1", "create pdb stuck --selector=app=stuck --min-available=1")
	l.Kubectl("k1", "wait pdb/stuck '--for=jsonpath={.status.expectedPods}=1'")
	suite.Want(t, suite.OneLine(l.Run(0, "plan")), `PodDisruptionBudget stuck allows no eviction`)
	l.Kubectl("k1", "delete deployment,pdb stuck")
}
