package tls

import (
	"net"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// The blocks of daemons make certificates too, with their attribute signed_by.

// Issued returns the certificate of a daemon that the authority signs, with the defaults of a certificate block.
func (g *Signer) Issued(name string) Certificate {
	return Certificate{CommonName: name, KeyType: KeyTypes[0], Validity: 365 * day, RenewBefore: 30 * day, Signer: g}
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
