//go:build acceptance

package acceptance

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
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

// nodeLab is a cluster on lab hosts, with two apps behind a proxy on the host edge.
type nodeLab struct {
	t        *testing.T
	s        *lab.State
	dir      harness.Dir
	registry string
	client   *steadyClient
}

func newNodeLab(t *testing.T, name string, nodes []string, versions ...string) *nodeLab {
	spec := lab.Spec{Name: name, InstallTools: true, Base: smallBase, Hosts: []lab.HostSpec{{Name: "edge"}}}
	for _, n := range nodes {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: n, Kubelet: true})
	}
	l := &nodeLab{t: t, s: newLabAs(t, spec)}
	l.registry = perlRegistry(t, l.s.Gateway.String())
	pushKubernetes(t, l.registry, versions...)
	l.dir = at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(l.s, lab.UserOps, true),
		"locals.cf.hcl": nodeLocals(l.registry), "apps.cf.hcl": nodeAppsHCL})
	return l
}

var nodeSecrets = regexp.MustCompile(`\b[a-z0-9]{6}\.[a-z0-9]{16}\b|PRIVATE KEY|eyJhbGci`)

func (l *nodeLab) run(code int, args ...string) string {
	l.t.Helper()
	l.client.during(strings.Join(args, " "))
	r := must(l.t, l.dir, code, args...)
	if found := nodeSecrets.FindString(r.Stdout + r.Stderr); found != "" {
		l.t.Errorf("%s shows the secret %s", args[0], found)
	}
	return r.Stdout + r.Stderr
}

// apply expects that a second plan is empty.
func (l *nodeLab) apply(flags ...string) string {
	l.t.Helper()
	out := l.run(0, append([]string{"apply", "-auto-approve", "-lock-timeout=10m"}, flags...)...)
	l.run(0, "plan", "-detailed-exitcode")
	return out
}

func (l *nodeLab) edit(pairs ...string) { l.t.Helper(); rewrite(l.t, l.dir, "main.cf.hcl", pairs...) }

// forgetHost removes the block of a host.
func (l *nodeLab) forgetHost(name string) {
	others := *l.s
	others.Hosts = slices.DeleteFunc(slices.Clone(others.Hosts), func(h lab.Host) bool { return h.Name == name })
	write(l.t, l.dir, "hosts.cf.hcl", harness.HostsHCL(&others, lab.UserOps, true))
}

// refused expects that the plan of an edit fails, and undoes the edit.
func (l *nodeLab) refused(from, to, words string) {
	l.t.Helper()
	l.edit(from, to)
	if r := l.dir.Run(l.t.Context(), "plan"); r.Code == 0 {
		l.t.Errorf("%s isn't refused: %s", to, r)
	} else {
		want(l.t, r.Stderr, strings.ReplaceAll(words, " ", `\s+`))
	}
	l.edit(to, from)
}

func (l *nodeLab) kubectl(host, arguments string) string {
	l.t.Helper()
	return on(l.t, l.s, host, "kubectl --kubeconfig=/etc/kubernetes/admin.conf "+arguments)
}

// wantNodes expects exactly these nodes, ready and schedulable, with this version. The first is a control plane.
func (l *nodeLab) wantNodes(version string, names ...string) {
	l.t.Helper()
	rest := ` +Ready +\S+ +\S+ +v` + version + `\n`
	want(l.t, l.kubectl(names[0], "get nodes --no-headers"),
		"^"+strings.Join(slices.Sorted(slices.Values(names)), rest)+rest+"$")
}

// patiently repeats a command for up to 40 minutes.
const patiently = "n=0; until %s; do n=$((n+1)); [ $n -lt 2400 ] || exit 1; sleep 1; done"

// killApply kills a run as soon as a command succeeds on a host.
func (l *nodeLab) killApply(host, script string) {
	l.t.Helper()
	run := l.dir.Command(l.t.Context(), "apply", "-auto-approve")
	var said bytes.Buffer
	if run.Stdout, run.Stderr = &said, &said; run.Start() != nil {
		l.t.Fatal("the run doesn't start")
	}
	ctx, stop := context.WithCancel(l.t.Context())
	defer stop()
	go func() {
		_, _ = harness.On(ctx, l.s, host, fmt.Sprintf(patiently, script)) // a run that isn't killed fails the test
		_ = run.Process.Kill()
	}()
	if _ = run.Wait(); run.ProcessState.Exited() {
		l.t.Fatalf("the run has ended before it was killed:\n%s", &said)
	}
}

func (l *nodeLab) ask(more ...string) {
	edge, _ := l.s.Host("edge")
	lab.Favour(l.s.Name, edge.Name)
	l.client = askSteadily(l.t, edge.Address.String(), append(more, "www", "api")...)
}

// age gives the API server of a host a certificate in the last month of its life.
func (l *nodeLab) age(host string) {
	read := func(name string) []byte { return []byte(on(l.t, l.s, host, "cat /etc/kubernetes/pki/"+name)) }
	ca, err1 := tls.X509KeyPair(read("ca.crt"), read("ca.key"))
	server, err2 := tls.X509KeyPair(read("apiserver.crt"), read("apiserver.key"))
	if err := errors.Join(err1, err2); err != nil {
		l.t.Fatal(err)
	}
	server.Leaf.NotBefore, server.Leaf.NotAfter = time.Now().AddDate(0, -11, 0), time.Now().AddDate(0, 1, 0)
	der, err := x509.CreateCertificate(rand.Reader, server.Leaf, ca.Leaf, server.Leaf.PublicKey, ca.PrivateKey)
	if err != nil {
		l.t.Fatal(err)
	}
	on(l.t, l.s, host, fmt.Sprintf("echo '%s' >/etc/kubernetes/pki/apiserver.crt",
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
}

// TestAcceptanceKubeadm takes a cluster from files with one control plane through its life, while a client asks its
// apps. One of them has a single pod.
func TestAcceptanceKubeadm(t *testing.T) {
	inTurn(t)
	l := newNodeLab(t, "acckubeadm", []string{"k1", "w1", "w2"}, newerKubernetes)
	bin := nodePrograms(t, newerKubernetes)
	write(t, l.dir, "main.cf.hcl", fmt.Sprintf(`kubernetes "main" {
  control_planes = [host.k1]
  workers = [host.w1, host.w2]
  labels = { w1 = { disk = "ssd" } }
  version = %q
  programs = %q
  node_ports = false
  %s}`, newerKubernetes, bin, nodeSettings))
	l.apply()
	l.wantNodes(newerKubernetes, "k1", "w1", "w2")
	want(t, l.kubectl("k1", "get nodes -l disk=ssd -o name"), "^node/w1\n$")
	want(t, l.run(0, "status"), `Kubernetes nodes 3 of 3`, `Certificates 2 of 2`)
	l.ask()

	t.Log("the output reaches the cluster, and pods reach Services by name")
	output := must(t, l.dir, 0, "output", "-raw", "kubeconfig").Stdout
	kubeconfig := filepath.Join(at(t, map[string]string{"config": output}).Path, "config")
	shellIn(t, bin, `./kubectl --kubeconfig="$1" --cache-dir="$1.d" -n kube-system rollout status deployment/coredns`,
		kubeconfig)
	if tokens := on(t, l.s, "k1", "kubeadm token list"); strings.Contains(tokens, "for-w") {
		t.Errorf("tokens of nodes are left:\n%s", tokens)
	}
	want(t, l.kubectl("k1", `exec deployment/api -- perl -MIO::Socket::INET -e `+
		`'$s = IO::Socket::INET->new("www:10000") or die $@; print $s "GET /\n\n"; print <$s>'`), `/www 1`)

	t.Log("pods use volumes, downloads and the API")
	l.runPods()

	t.Log("apps roll, by the addresses of pods and by node ports")
	rewrite(t, l.dir, "apps.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.apply()
	l.edit("node_ports = false", "node_ports = true")
	l.apply()
	on(t, l.s, "edge", "! systemctl is-active clusterform-pods && ip route flush root 10.244.0.0/16")
	rewrite(t, l.dir, "apps.cf.hcl", `VERSION = "2"`, `VERSION = "3"`)
	l.apply()

	t.Log("settings change, and a certificate is renewed")
	l.refused(`"10.245.0.0/24"`, `"10.246.0.0/24"`, "service_subnet is fixed")
	l.refused(`control_planes = [host.k1]`, `control_planes = [host.edge]`, "still in the previous one")
	l.age("k1")
	want(t, l.run(2, "status"), `expires in`)
	rewrite(t, l.dir, "locals.cf.hcl", "names = []", `names = ["k8s.example.com"]`, "110", "120")
	l.edit(`w1 = { disk = "ssd" }`, `w2 = { disk = "ssd" }`)
	want(t, l.apply(), `certificates`)
	want(t, l.kubectl("k1", "--tls-server-name=k8s.example.com get nodes -l disk=ssd "+
		"-o 'jsonpath={..metadata.name} {..capacity.pods}'"), "^w2 120$")
	l.run(0, "status")

	t.Log("a worker reboots, and the other one leaves")
	l.run(0, "reboot", "-auto-approve", "-limit=w2")
	l.wantNodes(newerKubernetes, "k1", "w1", "w2")
	l.edit("host.w1, host.w2", "host.w2")
	want(t, l.apply(), `drains \d+ task`)
	l.wantNodes(newerKubernetes, "k1", "w2")
	on(t, l.s, "w1", "! pgrep -x kubelet && ! pgrep -x perl && ! test -e /usr/local/bin/kubeadm")
	l.client.stop()

	t.Run("contract", func(t *testing.T) {
		kubernetesContract(t, kubeconfig, "kubernetes-admin@kubernetes", l.registry+"/library/shell:1", false)
	})

	l.kubectl("k1", "create deployment theirs --image=none --replicas=0")
	if r := l.dir.Run(t.Context(), "destroy", "-auto-approve"); r.Code == 0 {
		t.Fatalf("a cluster that others use is destroyed: %s", r)
	} else {
		want(t, r.Stderr, `default/theirs`)
	}
	l.kubectl("k1", "delete deployment theirs")
	l.run(0, "destroy", "-auto-approve")
	on(t, l.s, "k1", "! pgrep -x kube-apiserver && ! pgrep -x kubelet && ! test -e /var/lib/etcd/member")
	on(t, l.s, "k1", "ls /var/backups/kubernetes/*/member/snap/db")
}

const etcdMembers = `cd /etc/kubernetes/pki/etcd &&
curl -s --cacert ca.crt --cert peer.crt --key peer.key -d '{}' https://127.0.0.1:2379/v3/cluster/member/list |
  grep -o '"name":"[^"]*' | cut -d '"' -f 4 | sort`

// TestAcceptanceControlPlanes grows a cluster from packages to three control planes, upgrades it, replaces a dead one
// and shrinks it, while a client asks its apps.
func TestAcceptanceControlPlanes(t *testing.T) {
	inTurn(t)
	l := newNodeLab(t, "accplanes", []string{"k1", "k2", "k3", "k4", "w1"}, olderKubernetes, newerKubernetes)
	write(t, l.dir, "main.cf.hcl", fmt.Sprintf(`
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
  workers = [host.w1]
  version = local.version
  source = package_source.kubernetes
  %s}`, olderKubernetes, serveKubernetes(t, l.s.Gateway.String(), olderKubernetes, newerKubernetes), nodeSettings))
	l.apply()
	l.ask()
	wantMembers := func(names ...string) {
		t.Helper()
		if list := strings.Fields(on(t, l.s, names[0], etcdMembers)); !slices.Equal(list, names) {
			t.Errorf("etcd has the members %q", list)
		}
		// On a busy machine, an API server can miss its own check of etcd for a moment.
		eventually(t, "a status without problems", func() bool { return l.dir.Run(t.Context(), "status").Code == 0 })
	}

	t.Log("two control planes join, and the run is killed")
	l.edit("[host.k1]", "[host.k1, host.k2, host.k3]", "[host.w1]", "[host.w1, host.k3]")
	l.killApply("k2", "test -e /etc/kubernetes/clusterform.joining")
	if processes := on(t, l.s, "k2", "ps -eo args"); nodeSecrets.MatchString(processes) {
		t.Errorf("the list of processes has a secret:\n%s", processes)
	}
	l.apply()
	l.wantNodes(olderKubernetes, "k1", "k2", "k3", "w1")
	wantMembers("k1", "k2", "k3")

	t.Log("the cluster is upgraded, and the run is killed while a node is cordoned")
	l.refused(olderKubernetes, "1.35.0", "can't skip a minor version")
	l.edit(olderKubernetes, newerKubernetes)
	l.killApply("k1", "kubectl --kubeconfig=/etc/kubernetes/admin.conf get node w1 | grep SchedulingDisabled")
	l.apply()
	l.wantNodes(newerKubernetes, "k1", "k2", "k3", "w1")
	want(t, l.kubectl("k2", "-n kube-system get pods -l component=kube-apiserver -o 'jsonpath={..spec..image}'"),
		`^(\S+:v`+newerKubernetes+` ?){3}$`)
	on(t, l.s, "k1", "ls /var/backups/etcd/*.db")
	l.refused(newerKubernetes, olderKubernetes, "can't go back")

	t.Log("the first control plane dies, and another takes its place")
	if err := lab.Cut(t.Context(), l.s, "k1"); err != nil {
		t.Fatal(err)
	}
	rewrite(t, l.dir, "apps.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.run(0, "apply", "-auto-approve", "-allow-unreachable")
	if r := l.dir.Run(t.Context(), "reboot", "-auto-approve", "-allow-unreachable", "-limit=k2"); r.Code == 0 {
		t.Fatalf("a second control plane is taken down: %s", r)
	} else {
		want(t, r.Stderr, `quorum`)
	}
	l.kubectl("k2", "wait node/k1 --for=condition=Ready=Unknown --timeout=5m")
	l.forgetHost("k1")
	l.edit("[host.k1,", "[host.k4,")
	l.apply("-forget=k1")
	l.wantNodes(newerKubernetes, "k2", "k3", "k4", "w1")
	wantMembers("k2", "k3", "k4")

	t.Log("a join that failed after etcd had taken the member is repeated")
	on(t, l.s, "k4", "mv /etc/kubernetes/clusterform.json /etc/kubernetes/clusterform.joining")
	want(t, l.apply(), `kubeadm didn't finish there`)
	wantMembers("k2", "k3", "k4")

	t.Log("two control planes leave")
	l.edit("[host.k4, host.k2, host.k3]", "[host.k3]")
	l.apply()
	l.wantNodes(newerKubernetes, "k3", "w1")
	wantMembers("k3")
	l.client.stop()
}
