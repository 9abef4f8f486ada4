// Package libprocess judges certificates as the daemons of Mesos do (libprocess src/openssl.cpp). It performs no I/O.
//
// They use OpenSSL, whose rules differ from Go's: a chain must end at a self-signed certificate, SHA-1 may sign it, and
// the purpose "any" isn't enough. What depends on the build of OpenSSL, such as the size of keys, is accepted.
package libprocess

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// TLS is what one daemon presents, and how it verifies its peers.
type TLS struct {
	Variables map[string]string // its environment
	Chain     []*x509.Certificate
	// Authorities are nil if they are unknown, as those of the host's trust store are.
	Authorities []*x509.Certificate
	Now         time.Time // on its host; zero if that is unknown
}

func (t TLS) variable(name string) string {
	return cmp.Or(t.Variables["LIBPROCESS_SSL_"+name], t.Variables["SSL_"+name])
}

func (t TLS) on(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return settings.IsOn(t.variable(name)) })
}

func (t TLS) verifiesClients() bool { return t.on("REQUIRE_CERT", "REQUIRE_CLIENT_CERT") }

// Verifies reports whether the daemon verifies servers. One that verifies clients always does.
func (t TLS) Verifies() bool {
	return t.on("ENABLED") && (t.on("VERIFY_CERT", "VERIFY_SERVER_CERT") || t.verifiesClients())
}

// Downgrades reports whether the daemon connects without TLS to a peer whose certificate it rejects.
func (t TLS) Downgrades() bool { return t.on("SUPPORT_DOWNGRADE") }

// Rejects says why the daemon rejects the chain of a peer, whatever its names; "" if it doesn't, or that is unknown.
func (t TLS) Rejects(chain []*x509.Certificate) string {
	if !t.Verifies() || len(chain) == 0 {
		return ""
	}
	own, usage := chain[0], x509.KeyUsageDigitalSignature|x509.KeyUsageKeyAgreement
	if !t.verifiesClients() {
		usage |= x509.KeyUsageKeyEncipherment
	}
	if why := t.unfit(own); why != "" {
		return "it " + why
	}
	if own.KeyUsage != 0 && own.KeyUsage&usage == 0 {
		return "its key usage lacks digitalSignature"
	}
	if t.Authorities == nil || t.variable("CA_DIR") != "" {
		return ""
	}
	return t.untrusted(own, slices.Concat(t.Authorities, chain[1:]))
}

// unfit checks the dates and the purpose, which count for every certificate of a chain.
func (t TLS) unfit(c *x509.Certificate) string {
	const layout = "2006-01-02 15:04:05 MST"
	clock := ", and the host's clock shows " + t.Now.UTC().Format(layout)
	lacks := func(purpose x509.ExtKeyUsage) bool {
		return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) > 0 && !slices.Contains(c.ExtKeyUsage, purpose)
	}
	switch {
	case t.Now.After(c.NotAfter):
		return "expired at " + c.NotAfter.UTC().Format(layout) + clock
	case !t.Now.IsZero() && t.Now.Before(c.NotBefore):
		return "isn't valid before " + c.NotBefore.UTC().Format(layout) + clock
	case lacks(x509.ExtKeyUsageServerAuth):
		return "lacks the extended key usage serverAuth"
	case t.verifiesClients() && lacks(x509.ExtKeyUsageClientAuth):
		return "lacks the extended key usage clientAuth, which require_client needs"
	}
	return ""
}

// untrusted says why no issuers lead from a certificate to a self-signed one among the authorities.
func (t TLS) untrusted(c *x509.Certificate, issuers []*x509.Certificate) string {
	if signs(c, c) && slices.ContainsFunc(t.Authorities, c.Equal) {
		return ""
	}
	why := fmt.Sprintf("ca lacks the certificate of %q that signed %q", c.Issuer, c.Subject)
	issuers = slices.DeleteFunc(slices.Clone(issuers), c.Equal)
	for _, by := range issuers {
		switch {
		case !signs(by, c):
		case t.unfit(by) != "":
			why = fmt.Sprintf("its CA %q %s", by.Subject, t.unfit(by))
		case by.BasicConstraintsValid && !by.IsCA, by.KeyUsage != 0 && by.KeyUsage&x509.KeyUsageCertSign == 0:
			why = fmt.Sprintf("%q may not sign certificates", by.Subject)
		default:
			if why = t.untrusted(by, issuers); why == "" {
				return ""
			}
		}
	}
	return why
}

// signs takes a signature that Go can't check for a good one.
func signs(by, c *x509.Certificate) bool {
	if !strings.EqualFold(c.Issuer.String(), by.Subject.String()) {
		return false
	}
	err := by.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature)
	_, insecure := errors.AsType[x509.InsecureAlgorithmError](err)
	return err == nil || insecure || errors.Is(err, x509.ErrUnsupportedAlgorithm)
}

// LooksUp reports whether the daemon needs the name of an address to accept a peer there that has its own certificate.
func (t TLS) LooksUp(ip string) bool {
	return t.Verifies() && len(t.Chain) > 0 && t.variable("HOSTNAME_VALIDATION_SCHEME") != "openssl" &&
		(!t.on("VERIFY_IPADD") || t.Chain[0].VerifyHostname(ip) != nil)
}

// HasName reports whether the certificate has a name that was looked up. The daemons know no wildcards.
func (t TLS) HasName(name string) bool {
	return slices.Contains(t.Chain[0].DNSNames, name) || t.Chain[0].Subject.CommonName == name
}
