package mesos

import (
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/tls"
)

// sign declares a CA on the master, and a tls block that refers to it.
func (w *world) sign(more args) {
	more["signed_by"] = "certificate.ca"
	w.providers = append(w.providers[:0], tls.Provider())
	w.beside = []string{nestedBlock("certificate", "ca", args{"on": "host.m1", "path": str("/etc/ca.pem"),
		"key_path": str("/etc/ca.key"), "is_ca": "true", "validity": str("3650d")})}
	w.more = []string{nestedBlock("tls", "", more)}
}

func (w *world) certificate(host, file string) *x509.Certificate {
	return linux.Certificates([]byte(w.hosts[host].Files[file].Content))[0]
}

func TestSignedCertificatesAreRenewed(t *testing.T) {
	const own, ofExecutors = "/etc/mesos/ssl/cert.pem", "/etc/mesos/ssl/executors/9cfa81d8.0"
	w := newWorld(t)
	w.sign(args{"verify_server": "true"})
	w.allPasses(nil)
	first, executors := w.certificate("a1", own), w.certificate("a1", ofExecutors)
	if first.CheckSignatureFrom(w.certificate("m1", "/etc/ca.pem")) != nil || first.VerifyHostname("10.0.0.21") != nil {
		t.Errorf("the agent's certificate is from %s, for %s", first.Issuer, first.IPAddresses)
	}

	for _, h := range w.hosts {
		h.Now = h.Now.Add(340 * 24 * time.Hour)
	}
	p, _ := w.plan(nil, plan.Options{})
	if slices.ContainsFunc(p.Items, func(it *planner.Item) bool { return it.Drift }) {
		t.Errorf("a renewal counts as drift:\n%s", changes(p))
	}
	if !strings.Contains(changes(p), `agent["a1"].service`) {
		t.Errorf("the agent doesn't restart:\n%s", changes(p))
	}
	w.allPasses(nil)
	if !w.certificate("a1", own).NotAfter.After(first.NotAfter) || !w.certificate("a1", ofExecutors).Equal(executors) {
		t.Error("only the agent's own certificate must be renewed")
	}
}

func TestChangeToSignedCertificates(t *testing.T) {
	w := newVerifying(t)
	w.sign(args{"verify_server": "true"})
	const begin = "peers trust both CAs"
	if passes := w.allPasses(nil); len(passes) == 0 || passes[0] != begin {
		t.Errorf("the passes are %q", passes)
	}

	// Without a file of authorities, nothing says who signed the present certificate.
	w = verifying{world: newWorld(t)}
	w.more = []string{ssl(nil)}
	w.allPasses(nil)
	w.sign(args{"verify_server": "true"})
	w.refuses("Set ca in the tls block")
}

func TestSignedRefusals(t *testing.T) {
	cert, _ := attrtest.SignsItself("")
	for want, more := range map[string]args{
		"Two sources of certificates":           {"certificate": str(cert)},
		"Client certificates need the PEM form": {"require_client": "true"},
	} {
		w := newWorld(t)
		w.sign(more)
		if _, ds := w.desired(nil); !ds.HasErrors() || !strings.Contains(ds.Error(), want) {
			t.Errorf("want %q: %v", want, ds)
		}
	}
}
