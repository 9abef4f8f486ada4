//go:build acceptance

package kubetest

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/steps/lab"
)

// NodeSettings are the lines of a kubernetes block for lab hosts, which share two processors, a disk and a kernel.
// They use the locals registry, names and max_pods.
const NodeSettings = `
  image_repository = "${local.registry}/k8s"
  service_subnet   = "10.245.0.0/24"

  containerd {
    insecure_registries = [local.registry]
    cri                 = { restrict_oom_score_adj = true }
  }

  kubeadm {
    ignore_preflight = ["NumCPU", "SystemVerification", "CreateJob"]
    kube_proxy       = { conntrack = { maxPerCore = 0, tcpEstablishedTimeout = "0s", tcpCloseWaitTimeout = "0s" } }
    kubelet = {
      maxPods                     = local.max_pods
      evictionHard                = { "memory.available" = "10Mi" }
      imageGCHighThresholdPercent = 100
    }
    cluster = {
      apiServer = { certSANs = local.names }
      etcd      = { local = { imageTag = "3.5.16-0" } }
    }
  }
`

// NodeLocals declares the locals that NodeSettings uses.
func NodeLocals(registry string) string {
	return fmt.Sprintf("locals {\n  registry = %q\n  names = []\n  max_pods = 110\n}\n", registry)
}

// Cluster is a cluster on lab hosts, with two apps behind a proxy on the host edge.
type Cluster struct {
	T        *testing.T
	S        *lab.State
	Dir      harness.Dir
	Registry string
	Client   *traffic.Client
}

// Run runs clusterform, wants this exit status, and fails if the output shows a secret.
func (l *Cluster) Run(code int, args ...string) string {
	l.T.Helper()
	l.Client.During(strings.Join(args, " "))
	r := suite.Must(l.T, l.Dir, code, args...)
	if found := NodeSecrets.FindString(r.Stdout + r.Stderr); found != "" {
		l.T.Errorf("%s shows the secret %s", args[0], found)
	}
	return r.Stdout + r.Stderr
}

// Apply expects that a second plan is empty.
func (l *Cluster) Apply(flags ...string) string {
	l.T.Helper()
	out := l.Run(0, append([]string{"apply", "-auto-approve", "-lock-timeout=10m"}, flags...)...)
	l.Run(0, "plan", "-detailed-exitcode")
	return out
}

// Edit rewrites the main file; see suite.Rewrite.
func (l *Cluster) Edit(pairs ...string) {
	l.T.Helper()
	suite.Rewrite(l.T, l.Dir, "main.cf.hcl", pairs...)
}

// ForgetHost removes the block of a host.
func (l *Cluster) ForgetHost(name string) {
	others := *l.S
	others.Hosts = slices.DeleteFunc(slices.Clone(others.Hosts), func(h lab.Host) bool { return h.Name == name })
	suite.Write(l.T, l.Dir, "hosts.cf.hcl", harness.HostsHCL(&others, lab.UserOps, true))
}

// Kubectl runs kubectl as the administrator on a control plane.
func (l *Cluster) Kubectl(host, arguments string) string {
	l.T.Helper()
	return suite.On(l.T, l.S, host, "kubectl --kubeconfig=/etc/kubernetes/admin.conf "+arguments)
}

// WantNodes expects exactly these nodes, ready and schedulable, with this version. The first is a control plane.
func (l *Cluster) WantNodes(version string, names ...string) {
	l.T.Helper()
	rest := ` +Ready +\S+ +\S+ +v` + version + `\n`
	suite.Want(l.T, l.Kubectl(names[0], "get nodes --no-headers"),
		"^"+strings.Join(slices.Sorted(slices.Values(names)), rest)+rest+"$")
}

// KillApply kills a run as soon as a command succeeds on a host.
func (l *Cluster) KillApply(host, script string) {
	l.T.Helper()
	run := l.Dir.Command(l.T.Context(), "apply", "-auto-approve")
	var said bytes.Buffer
	if run.Stdout, run.Stderr = &said, &said; run.Start() != nil {
		l.T.Fatal("the run doesn't start")
	}
	ctx, stop := context.WithCancel(l.T.Context())
	defer stop()
	go func() {
		_, _ = harness.On(ctx, l.S, host, fmt.Sprintf(patiently, script)) // a run that isn't killed fails the test
		_ = run.Process.Kill()
	}()
	if _ = run.Wait(); run.ProcessState.Exited() {
		l.T.Fatalf("the run has ended before it was killed:\n%s", &said)
	}
}

// Ask starts steady requests to the apps www and api, and to further ones.
func (l *Cluster) Ask(more ...string) {
	edge, _ := l.S.Host("edge")
	lab.Favour(l.S.Name, edge.Name)
	l.Client = traffic.AskSteadily(l.T, edge.Address.String(), append(more, "www", "api")...)
}

// NodeSecrets matches join tokens, private keys and tokens of service accounts.
var NodeSecrets = regexp.MustCompile(`\b[a-z0-9]{6}\.[a-z0-9]{16}\b|PRIVATE KEY|eyJhbGci`)

// patiently repeats a command for up to 40 minutes.
const patiently = "n=0; until %s; do n=$((n+1)); [ $n -lt 2400 ] || exit 1; sleep 1; done"
