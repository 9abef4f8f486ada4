package mesos

import (
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// verifying is a cluster whose daemons verify a certificate that lasts for a day.
type verifying struct {
	*world
	ca *attrtest.Certificate
}

func newVerifying(t *testing.T) verifying {
	w := verifying{newWorld(t), attrtest.Issue("ca", nil, attrtest.Authority)}
	w.declare(w.issue(w.ca, 1), w.ca.PEM)
	w.allPasses(nil)
	return w
}

func (w verifying) issue(by *attrtest.Certificate, days int) *attrtest.Certificate {
	return attrtest.Issue("mesos", by, func(c *x509.Certificate) {
		c.NotAfter, c.IPAddresses = w.hosts["m1"].Now.AddDate(0, 0, days), []net.IP{{10, 0, 0, 11}, {10, 0, 0, 21}}
	})
}

func (w verifying) declare(c *attrtest.Certificate, ca string) {
	w.more = []string{ssl(args{"certificate": str(c.PEM), "key": hidden(c.Key), "ca": str(ca), "verify_server": "true"})}
}

func (w verifying) expire() {
	for _, h := range w.hosts {
		h.Now = h.Now.Add(48 * time.Hour)
	}
}

func (w verifying) refuses(want string) {
	w.t.Helper()
	_, ds := w.plan(nil, plan.Options{})
	if ds.HasErrors() != (want != "") || want != "" && !strings.Contains(ds.Error(), want) {
		w.t.Errorf("want %q: %v", want, ds)
	}
}

func TestRejectedCertificateIsRefused(t *testing.T) {
	w := newVerifying(t)
	w.declare(w.issue(w.ca, -1), w.ca.PEM)
	w.refuses("it expired at")

	other := attrtest.Issue("other", nil, attrtest.Authority)
	w.declare(w.issue(other, 9), w.ca.PEM+other.PEM)
	w.refuses("haven't restarted yet")

	w.declare(attrtest.Issue("m1.example.com", w.ca, nil), w.ca.PEM)
	for name, want := range map[string]string{"m1.example.com": "", "m1": `nor the DNS name "m1"`} {
		prints(w.hosts["a1"], steps.Output{Script: fmt.Sprintf(namesText, steps.Quote("10.0.0.11"))}, "10.0.0.11 "+name)
		w.refuses(want)
	}

	w.declare(w.issue(w.ca, 9), w.ca.PEM)
	if passes := w.allPasses(nil); len(passes) != 1 {
		t.Errorf("a renewal takes the passes %q", passes)
	}
}

func TestExpiredCertificateIsReplaced(t *testing.T) {
	w := newVerifying(t)
	w.expire()
	w.refuses("")
	w.declare(w.issue(w.ca, 9), w.ca.PEM)
	if passes := w.allPasses(nil); !slices.Equal(passes, []string{unverified.title, "as declared"}) {
		t.Errorf("the passes are %q", passes)
	}
}

func TestExpiredCertificateOfAnotherAuthority(t *testing.T) {
	w := newVerifying(t)
	w.link("a1", "/var/lib/mesos/meta/slaves/latest", "/var/lib/mesos/meta/slaves/S1")
	w.expire()
	other := attrtest.Issue("other", nil, attrtest.Authority)
	w.declare(w.issue(other, 9), w.ca.PEM+other.PEM)
	w.refuses("-allow=kills")
	p, ds := w.plan(nil, plan.Options{Allow: []string{"kills"}})
	if p.Rules("mesos.prod.masters").HealthOf("m1", p.Read.Facts).Counts() || ds.HasErrors() || p.Later() {
		t.Errorf("the masters must restart together: %v\n%s", ds, conformance.Render(p))
	}
}

func TestPeerMustAcceptStandby(t *testing.T) {
	cert, _ := pair()
	c := deployed(t, hostNames(3, 0), args{}, ssl(args{"ca": str(cert), "verify_server": "true"}))
	standby, peer := c.Masters.Nodes[0], c.Masters.Nodes[1]
	answer := steps.HTTPFact{Status: 200, Body: []byte("{}"), Certificates: cert}
	ops := c.reachedByPeer(standby, map[string]plan.Facts{peer.Host.Name: {c.Metrics(peer).Key(): answer}})
	wait := ops[0].(steps.Delegate).Ops[0].(steps.WaitFor)
	for years, accepted := range map[int]bool{0: true, 20: false} {
		ok, last := wait.Until(plan.Facts{wait.Queries[len(wait.Queries)-1].Key(): answer,
			steps.Clock{}.Key(): steps.ClockFact{Now: time.Now().AddDate(years, 0, 0)}})
		if ok != accepted || !ok && !strings.Contains(last, "expired") {
			t.Errorf("in %d years: %t, %s", years, ok, last)
		}
	}
}
