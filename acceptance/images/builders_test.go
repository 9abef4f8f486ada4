//go:build acceptance

package images

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// onBuilder is an image that a builder block builds.
const onBuilder = `
variable "images" { type = string }

image "a" {
  builder = builder.b
  from    = "${var.images}/debian:12"
  run { command = "echo far >/where" }
  output "directory" { path = "out" }
}
`

// TestBuilderTLS connects to a builder that requires client certificates, and checks the errors
// without a certificate and with an authority that didn't sign the builder's.
func TestBuilderTLS(t *testing.T) {
	needBuildKit(t)
	dir := t.TempDir()
	authority(t, dir, "")
	authority(t, dir, "other-")
	port := freePort(t)
	b, err := shared.StartDaemonTLS(t.Context(), "tls", port, filepath.Join(dir, "ca.pem"), filepath.Join(dir, "server.pem"), filepath.Join(dir, "server.key"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Stop(); err != nil {
			t.Error(err)
		}
	})
	for _, c := range []struct {
		code     int
		settings string
		want     string
	}{
		{5, "", "requires TLS"},
		{5, "ca = file(\"other-ca.pem\")\n  certificate = file(\"client.pem\")\n  key = sensitive(file(\"client.key\"))", "certificate"},
		{0, "ca = file(\"ca.pem\")\n  certificate = file(\"client.pem\")\n  key = sensitive(file(\"client.key\"))", "image.a"},
	} {
		d := at(t, map[string]string{"main.cf.hcl": onBuilder + fmt.Sprintf("\nbuilder \"b\" {\n  address = %q\n  %s\n}\n", b.Address, c.settings)})
		if err := os.CopyFS(d.Path, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		r := must(t, d, c.code, "image", "build")
		want(t, r.Stdout+r.Stderr, c.want)
		if c.code == 0 {
			if got, err := os.ReadFile(filepath.Join(d.Path, "out/where")); err != nil || string(got) != "far\n" {
				t.Errorf("%q, %v", got, err)
			}
		}
	}
}

// authority makes an authority and certificates that it signed, as PEM files.
func authority(t *testing.T, dir, prefix string) {
	t.Helper()
	write := func(name, kind string, der []byte) {
		if err := os.WriteFile(filepath.Join(dir, prefix+name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var ca *x509.Certificate
	var caKey *ecdsa.PrivateKey
	for i, name := range []string{"ca", "server", "client"} {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		c := &x509.Certificate{SerialNumber: big.NewInt(int64(i + 1)), Subject: pkix.Name{CommonName: prefix + name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
			IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
		if ca == nil {
			c.IsCA, c.BasicConstraintsValid, c.KeyUsage, c.ExtKeyUsage = true, true, x509.KeyUsageCertSign, nil
			ca, caKey = c, key
		}
		der, err := x509.CreateCertificate(rand.Reader, c, ca, key.Public(), caKey)
		if err != nil {
			t.Fatal(err)
		}
		secret, err := x509.MarshalECPrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		write(name+".pem", "CERTIFICATE", der)
		write(name+".key", "EC PRIVATE KEY", secret)
	}
}

// TestBuilderOverSSH reaches the builder of a declared host, whose socket only that
// host sees.
func TestBuilderOverSSH(t *testing.T) {
	needBuildKit(t)
	const sshd = "/usr/sbin/sshd"
	if _, err := os.Stat(sshd); err != nil {
		t.Fatalf("%s is missing (in Debian the package openssh-server)", sshd)
	}
	dir := t.TempDir()
	tool := func(name string, args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
	}
	for _, name := range []string{"host", "user"} {
		tool("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(dir, name))
	}
	port := freePort(t)
	read := func(name string) string {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	for name, text := range map[string]string{
		"authorized": read("user.pub"), "known_hosts": fmt.Sprintf("[127.0.0.1]:%d %s", port, read("host.pub")),
		"sshd_config": fmt.Sprintf("Port %d\nListenAddress 127.0.0.1\nHostKey %s/host\nAuthorizedKeysFile %[2]s/authorized\nPidFile none\nStrictModes no\nUsePAM no\nPermitRootLogin prohibit-password\nSubsystem sftp internal-sftp\n", port, dir),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll("/run/sshd", 0o755); err != nil {
		t.Fatal(err)
	}
	server := exec.Command(sshd, "-D", "-e", "-f", filepath.Join(dir, "sshd_config"))
	said := &transcript{}
	server.Stderr = said
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Process.Kill()
		server.Wait()
		if t.Failed() {
			t.Logf("%s", said)
		}
	})
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			c.Close()
			break
		}
		if time.Now().After(end) {
			t.Fatalf("%v: %s", err, said)
		}
	}
	d := at(t, map[string]string{"main.cf.hcl": onBuilder + fmt.Sprintf(`
host "far" {
  address     = "127.0.0.1"
  port        = %d
  user        = "root"
  identity    = "%s/user"
  known_hosts = ["%[2]s/known_hosts"]
}

builder "b" {
  host   = host.far
  socket = "%s"
}
`, port, dir, strings.TrimPrefix(shared.Daemon.Address, "unix://"))})
	d.Env = append(d.Env, "BUILDKIT_HOST=", "SSH_AUTH_SOCK=")
	must(t, d, 0, "image", "build")
	if got, err := os.ReadFile(filepath.Join(d.Path, "out/where")); err != nil || string(got) != "far\n" {
		t.Errorf("%q, %v", got, err)
	}
	server.Process.Kill()
	r := must(t, d, 5, "image", "build", "-no-cache")
	want(t, r.Stdout+r.Stderr, "on host (host\\.)?far")
}
