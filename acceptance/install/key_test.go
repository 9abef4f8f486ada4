//go:build acceptance

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const vendorHCL = `
locals { hosts = [host.h1] }

repository "vendor" {
  on = local.hosts
  apt {
    urls    = ["%[1]s/Debian"]
    suites  = ["bookworm"]
    key_url = "%[1]s/key.asc"
    %s
  }
}

package "tool" {
  on         = local.hosts
  depends_on = [repository.vendor]
}
`

// A vendor's key expires, and is extended. apt is the judge of what the hosts have.
func TestAcceptanceExtendedKey(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s, files := suite.NewLab(t, "acckey", lab.BaseSpec{}, "h1", "h2", "h3"), t.TempDir()
	vendor, stranger := fixture.NewVendor(t), fixture.NewVendor(t)
	publish := func(v fixture.Vendor, expiry time.Duration, version string) {
		v.Expire(t, time.Now().Add(expiry))
		v.ClusterDRepository(t, files, fixture.SmallDeb(t, "tool", "", "Version: "+version+"\n"))
	}
	has := func(host, version string) {
		t.Helper()
		suite.Want(t, suite.On(t, s, host, "dpkg-query -W tool"), `tool\s+`+version)
	}
	publish(vendor, 24*time.Hour, "1")
	digest := fmt.Sprintf("key_sha256 = %q", fixture.Digest(t, filepath.Join(files, "key.asc")))
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": fmt.Sprintf(vendorHCL, fixture.ServeDir(t, s, files), digest)})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	fingerprint := fmt.Sprintf("key_fingerprint = %q", vendor.Fingerprint())
	suite.Want(t, suite.OneLine(d.Run(t.Context(), "doctor").Stdout), `is valid until`, fingerprint)

	suite.Edit(t, d, "main.cf.hcl", digest, fingerprint)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	// The host's copy expires, because nobody has applied for months.
	time.Sleep(2 * time.Second) // OpenPGP counts whole seconds
	publish(vendor, -time.Second, "1")
	suite.Send(t, s, "h1", filepath.Join(files, "key.asc"), "/tmp/key.asc")
	suite.On(t, s, "h1", `sed '1,/^$/d; /^[=-]/,$d' /tmp/key.asc | base64 -d >/etc/apt/keyrings/vendor.gpg`)
	suite.Want(t, suite.Must(t, d, 1, "patch", "-auto-approve").Stderr, `EXPKEYSIG|[Ee]xpired on`)

	// Neither a running host nor a new one takes another key.
	publish(stranger, 24*time.Hour, "2")
	another := `has the key ` + stranger.Fingerprint()
	suite.Want(t, suite.OneLine(suite.Must(t, d, 1, "patch", "-auto-approve").Stderr), another)
	has("h1", "1")
	suite.Edit(t, d, "main.cf.hcl", "[host.h1]", "[host.h1, host.h2]")
	suite.Want(t, suite.OneLine(suite.Must(t, d, 1, "plan").Stderr), another+`[^:]*$`) // the last error

	publish(vendor, 2*365*24*time.Hour, "3")
	suite.Want(t, suite.OneLine(suite.Must(t, d, 1, "patch", "-dry-run", "-limit=h1").Stderr), "only a real run renews")
	suite.Want(t, suite.Must(t, d, 0, "patch", "-auto-approve", "-limit=h1").Stdout, "Renewing the signing key")
	has("h1", "3")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	has("h2", "3")

	// A bundle has the key, and plans need no server while the key lasts.
	suite.Edit(t, d, "main.cf.hcl", "host.h2]", "host.h2, host.h3]")
	bundle := filepath.Join(t.TempDir(), "site.bundle")
	suite.Must(t, d, 0, "bundle", "-out="+bundle)
	if err := os.RemoveAll(files); err != nil {
		t.Fatal(err)
	}
	suite.Must(t, d, 0, "apply", "-auto-approve", "-bundle="+bundle)
	has("h3", "3")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
}
