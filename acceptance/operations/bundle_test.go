//go:build acceptance

package operations

import (
	"archive/tar"
	"compress/gzip"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/steps/lab"
)

const bundleHCL = `
module "greeting" {
  source = "%[1]s/module.tar.gz"
  sha256 = "%[2]s"
  host   = host.h1
}

package "cf-tool" {
  on = host.h1
}

repository "own" {
  on = host.h1
  apt {
    uris   = ["%[1]s/apt"]
    suites = ["./"]
    key    = file("key.asc")
  }
}

package "cf-own" {
  on         = host.h1
  version    = "~> 1.0"
  repository = repository.own
}

package "cf-local" {
  on   = host.h1
  file = "%[4]s"
}

download "notes" {
  on     = host.h1
  url    = "%[1]s/notes.txt"
  sha256 = "%[3]s"
  path   = "/etc/notes"
}

archive "tool" {
  on     = host.h1
  url    = "%[1]s/module.tar.gz"
  sha256 = "%[2]s"
  path   = "/opt/tool"
}
`

// TestAcceptanceBundle applies a configuration to a host that reaches no network but its own. What
// it needs is on a server that only this machine reaches, on its loopback interface.
func TestAcceptanceBundle(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	files := t.TempDir()
	ofHost := fixture.AptRepository(t, filepath.Join(files, "distribution"),
		fixture.SmallDeb(t, "cf-tool", ":", "Depends: cf-base (>= 1), cf-broken | cf-pinned | cf-last\n"),
		fixture.SmallDeb(t, "cf-broken", ":", "Depends: cf-gone\n"), fixture.SmallDeb(t, "cf-pinned", ":"), fixture.SmallDeb(t, "cf-last", ":"),
		fixture.SmallDeb(t, "cf-base", ":"), fixture.SmallDeb(t, "cf-other", ":"), fixture.SmallDeb(t, "cf-spare", ":"))
	key := fixture.AptRepository(t, filepath.Join(files, "apt"), fixture.SmallDeb(t, "cf-own", ":", "Depends: cf-base\n"))
	if err := os.WriteFile(filepath.Join(files, "notes.txt"), []byte("some notes\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	moduleArchive(t, filepath.Join(files, "module.tar.gz"))
	web := httptest.NewTLSServer(http.FileServer(http.Dir(files)))
	t.Cleanup(web.Close)
	trusted := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(trusted, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), 0o644); err != nil {
		t.Fatal(err)
	}

	s := suite.NewLab(t, "accbundle", suite.SmallBase, "h1")
	suite.On(t, s, "h1", "ip route del default && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /etc/apt/sources.list /etc/apt/sources.list.d/*")
	suite.On(t, s, "h1", "cat >/etc/apt/keyrings/test.asc <<'E'\n"+ofHost+"E\necho 'deb [signed-by=/etc/apt/keyrings/test.asc] "+web.URL+"/distribution ./' >/etc/apt/sources.list")
	suite.On(t, s, "h1", `printf 'Package: cf-pinned\nPin: version *\nPin-Priority: -1\n' >/etc/apt/preferences.d/never`)
	text := fmt.Sprintf(bundleHCL, web.URL, fixture.Digest(t, files+"/module.tar.gz"), fixture.Digest(t, files+"/notes.txt"), fixture.SmallDeb(t, "cf-local", ":", "Depends: cf-other\n"))
	d := suite.NewConfiguration(t, s, "bundle", text)
	suite.Write(t, d, "key.asc", key)
	d.Env = []string{"SSL_CERT_FILE=" + trusted, "CLUSTERFORM_CACHE_DIR=" + t.TempDir()}
	r := suite.Must(t, d, 0, "bundle", "-out=site.bundle")
	suite.Want(t, r.Stdout, "SHA-256 "+fixture.Digest(t, filepath.Join(d.Path, "site.bundle")), "package +cf-base", "package +cf-local", "package +cf-other", "package +cf-own +1.0-1", "package +cf-tool",
		"download +https://.*/notes.txt", "module +https://.*/module.tar.gz", "program +clusterform-linux")
	suite.Want(t, r.Stdout, "package +cf-last")
	d.Env = append(d.Env, "PATH="+t.TempDir()) // without apt on this machine, the host's answers
	again := suite.Must(t, d, 0, "bundle", "-out=site.bundle")
	d.Env = d.Env[:len(d.Env)-1]
	suite.Want(t, again.Stdout, `downloaded \d(\.\d)? kB`)
	if list := func(r harness.Result) string { _, rest, _ := strings.Cut(r.Stdout, "-bundle="); return rest }; list(again) != list(r) {
		t.Errorf("the second run found something else:\n%s\n%s", r, again)
	}

	if sample.Long() {
		nearServer(t, s, d.Env)
	}

	// From here on, nobody reaches the server.
	web.Close()
	d.Env = []string{"CLUSTERFORM_CACHE_DIR=" + t.TempDir()}
	suite.Must(t, d, 1, "plan")
	suite.Must(t, d, 0, "plan", "-bundle=site.bundle")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-bundle=site.bundle")
	suite.Want(t, suite.On(t, s, "h1", "dpkg-query -W -f '${Package} ${Status}\\n' 'cf-*'; cat /etc/notes /etc/greeting; ls /opt/tool"),
		"cf-base install ok installed.*cf-local install ok installed.*cf-other install ok installed.*cf-own install ok installed.*cf-tool install ok installed", "some notes\nhello\n", "main.cf.hcl")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "-bundle=site.bundle")

	suite.Write(t, d, "more.cf.hcl", "package \"cf-spare\" {\n  on = host.h1\n}\n")
	r = suite.Must(t, d, 7, "apply", "-auto-approve", "-bundle=site.bundle")
	suite.Want(t, r.Stderr, "Bundle is incomplete", `the package cf-spare for debian-12-\w+ \(h1\)`, "clusterform bundle -out=site.bundle")
	suite.Write(t, d, "more.cf.hcl", "")
	if sample.Long() {
		withoutPorts(t, s, d)
	}
}

// nearServer installs a package from a server that the host reaches, while a bundle is used. Its
// certificate must be trusted on the host, although nothing else protects the package.
func nearServer(t *testing.T, s *lab.State, env []string) {
	files := t.TempDir()
	fixture.AptRepository(t, files, fixture.SmallDeb(t, "cf-near", ":"))
	d := suite.NewConfiguration(t, s, "near", "")
	d.Env = env
	fixture.Certificates(t, func(name string, data []byte) { suite.Write(t, d, name, string(data)) }, s.Gateway.String())
	l, err := net.Listen("tcp", net.JoinHostPort(s.Gateway.String(), "0"))
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: http.FileServer(http.Dir(files)), ReadHeaderTimeout: 10 * time.Second, ErrorLog: log.New(io.Discard, "", 0)}
	go srv.ServeTLS(l, filepath.Join(d.Path, "tls/cert.pem"), filepath.Join(d.Path, "tls/key.pem"))
	t.Cleanup(func() { srv.Close() })
	suite.Write(t, d, "main.cf.hcl", fmt.Sprintf(`
repository "near" {
  on = host.h1
  apt {
    uris    = ["https://%s"]
    suites  = ["./"]
    trusted = true
  }
}

package "cf-near" {
  on         = host.h1
  repository = repository.near
}
`, l.Addr()))
	suite.Must(t, d, 0, "bundle", "-near="+s.Gateway.String())
	r := suite.Must(t, d, 1, "apply", "-auto-approve", "-bundle=clusterform.bundle")
	suite.Want(t, r.Stdout+r.Stderr, "(?i)certificate")
	ca, err := os.ReadFile(filepath.Join(d.Path, "tls/ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	suite.On(t, s, "h1", "cat >/usr/local/share/ca-certificates/near.crt <<'E'\n"+string(ca)+"E\nupdate-ca-certificates")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-bundle=clusterform.bundle")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "-bundle=clusterform.bundle")
	suite.Must(t, d, 0, "destroy", "-auto-approve", "-bundle=clusterform.bundle")
}

// withoutPorts applies a configuration again where sshd forwards no ports.
func withoutPorts(t *testing.T, s *lab.State, d harness.Dir) {
	suite.Must(t, d, 0, "destroy", "-auto-approve", "-bundle=site.bundle")
	suite.On(t, s, "h1", "sed -i '1i AllowTcpForwarding no' /etc/ssh/sshd_config && systemctl reload ssh && apt-get clean && rm -rf /var/lib/apt/lists/*")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-bundle=site.bundle")
	suite.Want(t, suite.On(t, s, "h1", "dpkg-query -W -f '${Package} ${Status}\\n' 'cf-*'"), "cf-base install ok installed.*cf-own install ok installed.*cf-tool install ok installed")
	if left := suite.On(t, s, "h1", "ls -d /var/cache/clusterform 2>/dev/null || :"); left != "" {
		t.Errorf("left behind: %s", left)
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "-bundle=site.bundle")
}

// moduleArchive writes an archive with a module that writes a file.
func moduleArchive(t *testing.T, file string) {
	t.Helper()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	text := "variable \"host\" {}\n\nfile \"greeting\" {\n  on      = var.host\n  path    = \"/etc/greeting\"\n  content = \"hello\\n\"\n}\n"
	z := gzip.NewWriter(f)
	w := tar.NewWriter(z)
	if err := w.WriteHeader(&tar.Header{Name: "main.cf.hcl", Mode: 0o644, Size: int64(len(text))}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
}
