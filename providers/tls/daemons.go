package tls

import (
	"net"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// The blocks of daemons make certificates too, with their attribute signed_by.

// Issuer is a CA that signs the certificates of daemons: a Signer or an Authority.
type Issuer interface {
	// Issued returns the certificate of a daemon, with the defaults of a certificate block.
	Issued(name string) Certificate
}

func (g *Signer) Issued(name string) Certificate {
	return Certificate{CommonName: name, KeyType: KeyTypes[0], Validity: 365 * day, RenewBefore: 30 * day, Signer: g}
}

func (a *Authority) Issued(name string) Certificate {
	s := (*Signer)(nil).Issued(name)
	s.CA = a
	return s
}

// WithKeystore returns the certificate with a keystore that every Java reads. The keystore also trusts the CA.
func (s Certificate) WithKeystore(path string, password secret.Text) Certificate {
	s.Keystore = &Keystore{Path: path, Format: "jks", Alias: "server", Password: password, TrustsCA: true,
		Verifier: plan.Hash([]byte(password.Reveal()))[:8]} // nobody chose the password, so it can't be guessed
	return s
}

// For returns the certificate with these names and addresses.
func (s Certificate) For(names ...string) Certificate {
	s.DNS, s.IPs = nil, nil
	for _, name := range providers.SortedSet(names) {
		if ip := net.ParseIP(name); ip != nil {
			s.IPs = append(s.IPs, ip.String())
		} else if name != "" {
			s.DNS = append(s.DNS, name)
		}
	}
	return s
}

// ExplainAs explains the changes of a daemon's certificate. prefix comes before the names of its attributes.
func (s Certificate) ExplainAs(prefix string) plan.Explainer {
	return func(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		have, _ := s.query().In(in.Facts)
		switch {
		case in.Owned == nil || in.Owned.Kind != s.Claim().Kind:
			if s.Signer == nil {
				return plan.Edited(prefix+"signed_by", "", "the CA of the secret"), true
			}
			return plan.Edited(prefix+"signed_by", "", s.Signer.Addr), true
		case have.Kind == steps.Absent:
			return plan.Edited(prefix+"certificate", "", s.Path), true
		case d.Field == "ca_path":
			d.Field = prefix + "ca"
		default:
			d.Field = prefix + "certificate." + d.Field
		}
		return []plan.Edit{{Delta: d}}, true
	}
}
