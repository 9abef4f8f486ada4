package mesos

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// Daemons that check certificates must trust the authority that signed them. While plain
// connections are accepted, a missing authority shows only in the last pass.
func TestCheckedCertificatesAreTrusted(t *testing.T) {
	const selfSigned = "error 18 at 0 depth lookup: self-signed certificate\n"
	cert, _ := pair()
	script := process.AskTrust(cert, cert, "").Script
	for _, c := range []struct {
		name, host string
		more       args
		refused    bool
	}{
		{"nothing trusts it", selfSigned, args{"verify_server": "true"}, true},
		{"clients are checked as well", selfSigned, args{"require_client": "true"}, true},
		{"plain connections hide it", selfSigned, args{"verify_server": "true", "support_downgrade": "true"}, true},
		{"the hosts trust it", "stdin: OK\n", args{"verify_server": "true"}, false},
		{"its authority is declared", "", args{"verify_server": "true", "ca": str(cert)}, false},
		{"nobody checks", selfSigned, nil, false},
		{"a new host has no openssl yet", "sh: 1: openssl: not found\n", args{"verify_server": "true"}, false},
	} {
		w := newWorld(t)
		w.more = []string{ssl(c.more)}
		for _, h := range w.hosts {
			h.Outputs = map[string]func(*conformance.Host) steps.OutputFact{
				script: func(*conformance.Host) steps.OutputFact { return steps.OutputFact{Stdout: []byte(c.host)} },
			}
		}
		if _, ds := w.plan(nil, plan.Options{}); ds.HasErrors() != c.refused || c.refused && !strings.Contains(ds.Error(), "trust store") {
			t.Errorf("%s: %v", c.name, ds)
		}
	}
}

func TestTrustStoreIsAsked(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	cert, _ := pair()
	store := filepath.Join(t.TempDir(), "store.pem")
	if err := os.WriteFile(store, []byte(cert), 0o600); err != nil {
		t.Fatal(err)
	}
	for setting, want := range map[string]bool{"": false, "SSL_CERT_FILE=" + steps.Quote(store) + " ": true} {
		out, _ := exec.Command("sh", "-c", process.AskTrust(cert, cert, setting).Script).CombinedOutput()
		if ok := strings.HasSuffix(string(out), ": OK\n"); ok != want {
			t.Errorf("with %q: %s", setting, out)
		}
	}
}
