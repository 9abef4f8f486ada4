package tls

import (
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// Authority signs certificates. Both are PEM; the first certificate is the
// authority's own, more are those above it.
type Authority struct {
	Certificate string
	Key         secret.Text
	// AtOnce says that all its peers change to another CA together, so they need no passes.
	AtOnce bool `json:"-"`
}

// Signer is an authority that is itself made on a host. Its certificate is read
// there with every plan; its key is fetched when something is signed, and is in
// no fact.
type Signer struct {
	Addr        string // of its block
	Lane        string
	Certificate Certificate
	ignored     []string // its ignore_changes
}

// above returns the certificates of the authority and of those above it, as PEM. known is false
// if they are on a lane that wasn't read, or don't exist yet.
func (s Certificate) above(lanes map[string]plan.Facts) (pem string, known bool) {
	switch {
	case s.CA != nil:
		return lines(s.CA.Certificate), true
	case s.Signer == nil:
		return "", true
	}
	ca := s.Signer.Certificate
	have, _ := ca.query().In(lanes[s.Signer.Lane])
	if have.Kind != steps.Regular {
		return "", false
	}
	rest, known := ca.above(lanes)
	return lines(string(have.Content)) + rest, known
}

// lines ends a text with one line break.
func lines(text string) string { return strings.TrimRight(text, "\n") + "\n" }

// remade reports whether the authority gets a new key in this plan.
func (g Signer) remade(lanes map[string]plan.Facts) bool {
	f, ok := lanes[g.Lane]
	if !ok {
		return false
	}
	for _, op := range g.Certificate.Diff(plan.Input{Facts: f, Lanes: lanes, Ignored: g.ignored}).Ops {
		switch op.(type) {
		case Issue, Sign:
			return true
		}
	}
	return false
}

// authority names the declared issuer.
func (s Certificate) authority(above string) string {
	if ca, err := parseCertificate([]byte(above)); err == nil {
		return nameOf(ca)
	}
	switch {
	case s.Signer != nil:
		return s.Signer.Addr
	case s.CA != nil:
		return "the declared CA"
	}
	return "itself"
}

// signer names the actual issuer of a certificate. A declared issuer has the same name as in
// authority.
func (s Certificate) signer(have *x509.Certificate, above string) string {
	if s.CA == nil && s.Signer == nil {
		if selfSigned(have) {
			return "itself"
		}
	} else if ca, err := parseCertificate([]byte(above)); err == nil {
		if have.CheckSignatureFrom(ca) == nil {
			return s.authority(above)
		}
	}
	return shown(have.Issuer) + " with another key"
}

func selfSigned(c *x509.Certificate) bool {
	return c.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}

// capped reports whether a certificate ends early because its authority ends. If the authority
// isn't known, a validity shorter than declared shows it.
func (s Certificate) capped(have *x509.Certificate, above string, known bool) bool {
	if s.CA == nil && s.Signer == nil {
		return false
	}
	if ca, err := parseCertificate([]byte(above)); err == nil && known {
		return !have.NotAfter.Before(ca.NotAfter)
	}
	return have.NotAfter.Sub(have.NotBefore) < s.Validity
}

// issue is the operation that makes the certificate.
func (s Certificate) issue(now time.Time) plan.Operation {
	if s.Signer != nil {
		return Sign{s, now}
	}
	return Issue{s, now}
}

// Sign makes the key and the certificate like Issue, signed by an authority on a
// host.
type Sign Issue

var _ steps.Borrower = Sign{}

func (o Sign) Describe() string {
	return "make a key and a certificate signed by " + o.Certificate.Signer.Addr + ": " + o.Certificate.Path
}

// Traits end the batch after the certificate of an authority: others wait for its key, which is
// fetched before their own batch.
func (o Sign) Traits() plan.Traits { return plan.Traits{Heavy: o.Certificate.IsCA} }

// Replaces implements steps.Replacer.
func (o Sign) Replaces() []string { return Issue(o).Replaces() }

// Borrows implements steps.Borrower: the key, then the certificates from the
// authority's own upwards.
func (o Sign) Borrows() []steps.Borrowed {
	g := o.Certificate.Signer
	return append([]steps.Borrowed{{Lane: g.Lane, Path: g.Certificate.KeyPath}}, o.Certificate.signers()...)
}

// signers are the files of the authorities on hosts, from its own upwards.
func (s Certificate) signers() (out []steps.Borrowed) {
	for g := s.Signer; g != nil; g = g.Certificate.Signer {
		out = append(out, steps.Borrowed{Lane: g.Lane, Path: g.Certificate.Path})
	}
	return out
}

// aboveFrom is above, from the contents of signers.
func (s Certificate) aboveFrom(files []secret.Text) (pem string) {
	for _, f := range files {
		pem, s = pem+lines(f.Reveal()), s.Signer.Certificate
	}
	rest, _ := s.above(nil)
	return pem + rest
}

func (o Sign) With(files []secret.Text) (plan.Operation, error) {
	s, addr := o.Certificate, o.Certificate.Signer.Addr
	s.CA, s.Signer = &Authority{Certificate: s.aboveFrom(files[1:]), Key: files[0]}, nil
	if _, _, err := s.CA.load(); err != nil {
		return nil, fmt.Errorf("%s cannot sign: %w", addr, err)
	}
	return Issue{s, o.Now}, nil
}
