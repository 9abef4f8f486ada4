package tls

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

func statusOf(h *conformance.Host, s plan.StatusReporter) (text string) {
	for _, r := range s.Status(plan.Input{Facts: h.Answer(s.StatusQueries())}) {
		text += r.Name + ": " + r.Facts[0].Text + "\n"
		for _, f := range r.Findings {
			text += f.Remedy + "\n"
		}
	}
	return text
}

func TestStatusOfStores(t *testing.T) {
	h := conformance.NewHost()
	h.Now = time.Now().Add(70*day + time.Hour)
	ca, password := authority(t, h, "ca"), secret.New("hunter2hunter2")
	for _, format := range Formats {
		s := sampleCertificate("x", "ecdsa-p256")
		s.Validity, s.CA = 80*day, ca
		s.Keystore = &Keystore{Path: "/etc/store", Format: format, Alias: "x", Password: password}
		issue(t, h, s)
		if got := statusOf(
			h,
			GivenStore{"/etc/store", password},
		); got != "/etc/store: 9 days left\n"+linux.Replace+"\n" {
			t.Errorf("%s: %q", format, got)
		}
		if got := statusOf(h, GivenStore{"/etc/store", secret.New("another")}); got != "" {
			t.Errorf("%s with another password: %q", format, got)
		}
	}
	if got := statusOf(h, GivenStore{Path: "/etc/ca.pem"}); !strings.Contains(got, "19 days left") {
		t.Errorf("PEM: %q", got)
	}
}

// An apply can't renew a certificate beyond the end of an authority that the configuration gives.
func TestStatusBelowEndingAuthority(t *testing.T) {
	h := conformance.NewHost()
	h.Now = time.Now().Add(70 * day)
	s := sampleCertificate("x", "ecdsa-p256")
	s.Validity, s.RenewBefore, s.CA = 400*day, day, authority(t, h, "ca")
	issue(t, h, s)
	if got := statusOf(h, s); !strings.Contains(got, "Put a new one into the ca block") {
		t.Errorf("%q", got)
	}
}
