//go:build acceptance

package kubernetes

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
)

// kubernetesPackages are those of conda-forge.
var kubernetesPackages = []string{"kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "etcd=3.4.16"}

// kubernetesPrograms returns the directory with etcd, kubectl and the servers of Kubernetes. Unless they are
// together in PATH, it installs them into the user's cache.
func kubernetesPrograms(t *testing.T) string {
	if server, err := exec.LookPath("kube-apiserver"); err == nil {
		if _, err := os.Stat(filepath.Join(filepath.Dir(server), "etcd")); err == nil {
			return filepath.Dir(server)
		}
	}
	return filepath.Join(fixture.FromConda(t, kubernetesPackages...), "bin")
}

// controlPlane is a real Kubernetes on loopback. It has no node, so its pods stay pending.
type controlPlane struct {
	bin, dir   string
	kubeconfig string // with the contexts token, certificate, plugin, wrong, nobody and admin
	token      string
}

const kubeconfigYAML = `apiVersion: v1
kind: Config
current-context: admin
clusters:
- {name: local, cluster: {server: "https://%s", certificate-authority: certs/apiserver.crt}}
users:
- {name: admin, user: {token: admin-%[2]s}}
- {name: token, user: {token: %[2]s}}
- {name: wrong, user: {token: wrong-%[2]s}}
- {name: nobody, user: {token: %[2]s, as: nobody}}
- {name: certificate, user: {client-certificate: client.crt, client-key: client.key}}
- {name: plugin, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin, interactiveMode: Never}}}
contexts:
`

// controlPlaneFiles writes the keys, the users, a credential plugin, and a policy that logs the requests of deployer.
const controlPlaneFiles = `set -e
openssl genrsa -out accounts.key 2048
openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /O=system:masters/CN=operator -keyout client.key -out client.crt
printf '%s\n' "$1,deployer,1,system:masters" "admin-$1,admin,2,system:masters" >tokens.csv
echo '{"apiVersion":"audit.k8s.io/v1","kind":"Policy","omitStages":["ResponseStarted","ResponseComplete"],
  "rules":[{"level":"Metadata","users":["deployer"]}]}' >audit.json
cat >plugin <<END
#!/bin/sh
echo ran >>"$PWD/plugin.log"
echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"$1"}}'
END
chmod +x plugin
`

func newControlPlane(t *testing.T) controlPlane { return startControlPlane(t, kubernetesPrograms(t)) }

func startControlPlane(t *testing.T, bin string) controlPlane {
	c := controlPlane{bin: bin, dir: t.TempDir(), token: rand.Text()}
	c.kubeconfig = filepath.Join(c.dir, "kubeconfig")
	client, peer, server := freeAddress(t), freeAddress(t), freeAddress(t)
	config := fmt.Sprintf(kubeconfigYAML, server, c.token)
	for _, user := range []string{"admin", "token", "wrong", "nobody", "certificate", "plugin"} {
		config += fmt.Sprintf("- {name: %s, context: {cluster: local, user: %[1]s}}\n", user)
	}
	files := exec.CommandContext(t.Context(), "sh", "-c", controlPlaneFiles, "sh", c.token)
	files.Dir = c.dir
	if out, err := files.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	} else if err := os.WriteFile(c.kubeconfig, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(t, "etcd", "--data-dir=etcd", "--listen-client-urls=http://"+client,
		"--advertise-client-urls=http://"+client,
		"--listen-peer-urls=http://"+peer)
	_, port, _ := net.SplitHostPort(server)
	c.start(t, "kube-apiserver", "--etcd-servers=http://"+client, "--bind-address=127.0.0.1", "--secure-port="+port,
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--cert-dir=certs",
		"--token-auth-file=tokens.csv", "--client-ca-file=client.crt", "--authorization-mode=RBAC",
		"--service-cluster-ip-range=10.96.0.0/22", "--service-account-issuer=test", "--allow-privileged",
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
		"--audit-policy-file=audit.json", "--audit-log-path=audit.log")
	c.await(t, "get", "--raw=/readyz")
	for _, name := range []string{"kube-controller-manager", "kube-scheduler"} {
		c.start(t, name, "--kubeconfig="+c.kubeconfig, "--secure-port=0", "--leader-elect=false", "--kube-api-qps=200")
	}
	c.await(t, "get", "serviceaccount", "default")
	return c
}

func freeAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func (c controlPlane) start(t *testing.T, name string, args ...string) {
	var log bytes.Buffer
	cmd := exec.CommandContext(t.Context(), filepath.Join(c.bin, name), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _ = cmd.Wait(); cmd.ProcessState.Exited() { // otherwise the end of the test has killed it
			t.Errorf("%s ended early:\n%s", name, log.Bytes()[max(0, log.Len()-2000):])
		}
	})
}

func (c controlPlane) try(t *testing.T, input string, args ...string) (string, error) {
	args = append([]string{"--kubeconfig=" + c.kubeconfig, "--cache-dir=" + filepath.Join(c.dir, "cache")}, args...)
	cmd := exec.CommandContext(t.Context(), filepath.Join(c.bin, "kubectl"), args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c controlPlane) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.try(t, "", args...)
	if err != nil {
		t.Fatalf("kubectl %q: %v\n%s", args, err, out)
	}
	return out
}

// await repeats kubectl until it succeeds.
func (c controlPlane) await(t *testing.T, args ...string) {
	t.Helper()
	for limit := time.Now().Add(10 * time.Minute); ; time.Sleep(time.Second) {
		if out, err := c.try(t, "", args...); err == nil {
			return
		} else if time.Now().After(limit) {
			t.Fatalf("kubectl %q: %v\n%s", args, err, out)
		}
	}
}

// requests counts those of the contexts token and plugin whose line in the audit log has a text.
func (c controlPlane) requests(t *testing.T, text string) (n int) {
	log, err := os.ReadFile(filepath.Join(c.dir, "audit.log"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, text) {
			n++
		}
	}
	return n
}
