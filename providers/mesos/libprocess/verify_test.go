package libprocess

import (
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
)

// Each verdict is also that of OpenSSL.
func TestRejects(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	type cert = x509.Certificate
	issue, now := attrtest.Issue, time.Now()
	expired := func(c *cert) { c.NotAfter = now.Add(-time.Hour) }
	root, namesake := issue("root", nil, attrtest.Authority), issue("root", nil, attrtest.Authority)
	old := issue("old", nil, func(c *cert) { attrtest.Authority(c); expired(c) })
	middle, self := issue("middle", root, attrtest.Authority), issue("self", nil, nil)
	noCA := issue("server", root, func(c *cert) { c.BasicConstraintsValid = true })
	leaf := func(edit func(*cert)) string { return issue("mesos", root, edit).PEM }
	only := func(u x509.ExtKeyUsage) string { return leaf(func(c *cert) { c.ExtKeyUsage = []x509.ExtKeyUsage{u} }) }
	below := issue("mesos", middle, nil).PEM
	for i, c := range []struct {
		chain, ca, want string
		clients         bool
	}{
		{leaf(nil), old.PEM + root.PEM, "", true},
		{self.PEM, self.PEM, "", true},
		{below + middle.PEM, root.PEM, "", false},
		{below, middle.PEM + root.PEM, "", false},
		{only(x509.ExtKeyUsageServerAuth), root.PEM, "", false},
		{only(x509.ExtKeyUsageServerAuth), root.PEM, "clientAuth", true},
		{only(x509.ExtKeyUsageAny), root.PEM, "serverAuth", false},
		{leaf(func(c *cert) { c.KeyUsage = x509.KeyUsageCRLSign }), root.PEM, "key usage", false},
		{leaf(expired), root.PEM, "it expired", false},
		{leaf(func(c *cert) { c.NotBefore = now.Add(time.Hour) }), root.PEM, "isn't valid before", false},
		{issue("mesos", old, nil).PEM, old.PEM, `"CN=old" expired`, false},
		{leaf(nil) + root.PEM, namesake.PEM, "ca lacks", false},
		{below, root.PEM, `of "CN=middle"`, false},
		{below, middle.PEM, `of "CN=root"`, false},
		{issue("mesos", noCA, nil).PEM + noCA.PEM, root.PEM, "may not sign", false},
	} {
		daemon := TLS{Variables: map[string]string{"SSL_ENABLED": "true"}, Now: now,
			Authorities: linux.Certificates([]byte(c.ca))}
		chain := linux.Certificates([]byte(c.chain))
		if why := daemon.Rejects(chain); why != "" {
			t.Errorf("%d, without verification: %s", i, why)
		}
		variable, purpose := "LIBPROCESS_SSL_VERIFY_SERVER_CERT", "sslserver"
		if c.clients {
			variable, purpose = "SSL_REQUIRE_CERT", "sslclient"
		}
		daemon.Variables[variable] = "true"
		if why := daemon.Rejects(chain); (why == "") != (c.want == "") || !strings.Contains(why, c.want) {
			t.Errorf("%d: %q, want %q", i, why, c.want)
		}
		cmd := exec.Command("openssl", "verify", "-purpose", purpose, "-CAfile", "ca", "-untrusted", "chain", "chain")
		cmd.Dir = t.TempDir()
		for name, text := range map[string]string{"ca": c.ca, "chain": c.chain} {
			if err := os.WriteFile(filepath.Join(cmd.Dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if out, err := cmd.CombinedOutput(); (err == nil) != (c.want == "") {
			t.Errorf("%d: openssl says %s", i, out)
		}
	}
}
