package cluster

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// checksCertificates matches the variables that switch the check on. Requiring certificates also
// means checking them.
var checksCertificates = lazy.Compile(`^(LIBPROCESS_)?SSL_(VERIFY_CERT|VERIFY_SERVER_CERT|REQUIRE_CERT|REQUIRE_CLIENT_CERT)$`)

// namesAuthorities are the variables that replace the host's trust store.
var namesAuthorities = lazy.Compile(`^(LIBPROCESS_)?SSL_CA_(FILE|DIR)$`)

// byTrustStore is nil where the daemons of a role don't check certificates, or have
// their authorities declared.
func (c *Cluster) byTrustStore(d *Daemons) *process.TrustStore {
	if !c.TLS.On {
		return nil
	}
	all := c.tlsSettings()
	for name, value := range d.environment {
		all = append(all, setting{name, value})
	}
	if slices.ContainsFunc(all, func(s setting) bool { return namesAuthorities.MatchString(s.name) }) {
		return nil
	}
	checks := slices.ContainsFunc(all, func(s setting) bool {
		return checksCertificates.MatchString(s.name) && settings.Truth(s.value) == "true"
	})
	chain := certificatesIn(c.TLS.block.Certificate.V.Reveal())
	if !checks || len(chain) == 0 {
		return nil
	}
	itself := bytes.Equal(chain[0].RawIssuer, chain[0].RawSubject)
	// Before 1.0 the daemons' own certificate is named by SSL_CERT_FILE, from which OpenSSL also
	// takes the trust store. So they trust a self-signed certificate.
	if itself && !release.TLSPrefix.In(c.Version) {
		return nil
	}
	if inImage(d.From) {
		if !itself {
			return nil
		}
		return &process.TrustStore{InImage: true}
	}
	var store strings.Builder
	for _, name := range []string{"SSL_CERT_DIR", "SSL_CERT_FILE"} {
		if v := d.environment[name]; v != "" {
			store.WriteString(name + "=" + steps.Quote(v) + " ")
		}
	}
	return &process.TrustStore{Ask: process.AskTrust(pemOf(chain...), pemOf(chain[0]), store.String())}
}

// checkAuthorities refuses authorities of which none signed the daemons' certificate.
func checkAuthorities(b *sslBlock) diag.List {
	if b == nil || !b.CA.Set || !b.VerifyCertificate.V && !b.RequireClient.V {
		return nil
	}
	chain, trusted := certificatesIn(b.Certificate.V.Reveal()), certificatesIn(b.CA.V.Reveal())
	if len(chain) == 0 || len(trusted) == 0 {
		return nil // reported by checkPEM
	}
	for _, c := range chain {
		for _, a := range trusted {
			// OpenSSL compares names without regard to case.
			if strings.EqualFold(c.Issuer.String(), a.Subject.String()) {
				return nil
			}
		}
	}
	return diag.Errorf(b.CA.At, "Certificate of another CA", "The certificate was issued by %q, which isn't in ca. The daemons verify each other's certificate, so they couldn't connect. Add the certificate of that CA to ca.", chain[len(chain)-1].Issuer)
}

// certificatesIn returns the readable certificates of a PEM text.
func certificatesIn(text string) []*x509.Certificate {
	var out []*x509.Certificate
	for rest := []byte(text); ; {
		var p *pem.Block
		if p, rest = pem.Decode(rest); p == nil {
			return out
		}
		if c, err := x509.ParseCertificate(p.Bytes); err == nil && p.Type == "CERTIFICATE" {
			out = append(out, c)
		}
	}
}

// pemOf writes certificates only, without anything else from their file, such as the key.
func pemOf(certs ...*x509.Certificate) string {
	var out strings.Builder
	for _, c := range certs {
		out.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	return out.String()
}
