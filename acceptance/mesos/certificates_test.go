//go:build acceptance

package mesos

import (
	"crypto/x509"
	"net"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/steps"
)

// An expired certificate is refused. Daemons that have restarted with one can't connect, and one apply repairs them.
func TestAcceptanceExpiredCertificate(t *testing.T) {
	suite.InTurn(t)
	hosts := []string{"m1", "m2", "m3", "a1"}
	s := suite.NewLab(t, "accexpired", suite.JavaBase, hosts...)
	d := quickstart(t, s, hosts[:3], hosts[3:])
	ca, other := attrtest.Issue("ca", nil, attrtest.Authority), attrtest.Issue("other", nil, attrtest.Authority)
	declare := func(by *attrtest.Certificate, days int) *attrtest.Certificate {
		c := attrtest.Issue("mesos", by, func(c *x509.Certificate) {
			c.NotBefore, c.NotAfter = time.Now().AddDate(0, 0, -9), time.Now().AddDate(0, 0, days)
			for _, h := range hosts {
				c.IPAddresses = append(c.IPAddresses, net.ParseIP(suite.Address(t, s, h)))
			}
		})
		for name, text := range map[string]string{"cert": c.PEM, "key": c.Key, "ca": ca.PEM + by.PEM} {
			suite.Write(t, d, "tls/"+name+".pem", text)
		}
		return c
	}
	const end = "  # Never more than"
	suite.Edit(t, d, "main.cf.hcl", end, mesostest.SwitchedTLSHCL+"\n"+end)
	declare(ca, 90)
	suite.Must(t, d, 0, "apply", "-auto-approve")

	expired := declare(ca, -1)
	suite.Want(t, suite.OneLine(suite.Must(t, d, 7, "apply", "-auto-approve").Stderr), "it expired at")
	for _, by := range []*attrtest.Certificate{ca, other} {
		for _, h := range hosts {
			suite.On(t, s, h, "cd /etc/mesos/ssl; printf %s "+steps.Quote(expired.PEM)+" >cert.pem; printf %s "+
				steps.Quote(expired.Key)+" >key.pem; systemctl try-restart mesos-master mesos-slave")
		}
		declare(by, 90)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		suite.Must(t, d, 0, "verify")
	}
}
