package tls

import (
	"bytes"
	"crypto/x509"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

var _ plan.StatusReporter = Certificate{}

func (s Certificate) StatusQueries() []plan.Query { return s.Queries() }

// Status reports how long the certificate is valid.
func (s Certificate) Status(in plan.Input) []plan.Report {
	have, _ := s.query().In(in.Facts)
	if why := s.unusable(in.Facts); why != "" {
		return linux.UnusableCertificate(s.Path, why)
	}
	chain, early, remedy := linux.Certificates(have.Content), s.RenewBefore, "Renew it: clusterform apply"
	if above, _ := s.above(nil); s.CA != nil && len(chain) > 0 && s.capped(chain[0], above, true) {
		early = max(early, linux.Renewal)
		remedy = "Its CA expires then too. Put a new one into the ca block, and apply"
	}
	return linux.CertificateStatus(s.Path, chain, in.Facts, early, remedy)
}

// GivenStore is a file with certificates that a daemon reads and no certificate block makes: PEM, or
// a Java keystore.
type GivenStore struct {
	Path     string
	Password secret.Text
}

func (s GivenStore) StatusQueries() []plan.Query { return []plan.Query{text(s.Path), steps.Clock{}} }

// Status reports how long the first certificate is valid; nothing if the password doesn't open the file.
func (s GivenStore) Status(in plan.Input) []plan.Report {
	have, _ := text(s.Path).In(in.Facts)
	return linux.CertificateStatus(s.Path, s.open(have.Content), in.Facts, linux.Renewal, linux.Replace)
}

func (s GivenStore) open(content []byte) (chain []*x509.Certificate) {
	if chain = linux.Certificates(content); chain != nil {
		return chain
	}
	if _, own, above, err := pkcs12.DecodeChain(content, s.Password.Reveal()); err == nil {
		return append([]*x509.Certificate{own}, above...)
	}
	if trusted, err := pkcs12.DecodeTrustStore(content, s.Password.Reveal()); err == nil {
		return trusted
	}
	store := keystore.New(keystore.WithOrderedAliases())
	if store.Load(bytes.NewReader(content), []byte(s.Password.Reveal())) != nil {
		return nil
	}
	var own, trusted []keystore.Certificate
	for _, alias := range store.Aliases() {
		if e, err := store.GetTrustedCertificateEntry(alias); err == nil {
			trusted = append(trusted, e.Certificate)
		} else if list, err := store.GetPrivateKeyEntryCertificateChain(alias); err == nil {
			own = append(own, list...)
		}
	}
	for _, c := range append(own, trusted...) {
		if cert, err := x509.ParseCertificate(c.Content); err == nil {
			chain = append(chain, cert)
		}
	}
	return chain
}

// Issues reports whether a block, given by its handle, is a certificate block.
func Issues(block any) bool {
	_, ok := block.(*handle)
	return ok
}
