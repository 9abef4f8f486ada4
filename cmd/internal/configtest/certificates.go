package configtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"maps"
	"net"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
)

// A declared certificate names the real hosts, so no peer accepts it from their machines. Each authority therefore
// gets a twin, which issues the same certificate again, also for the machines of the hosts that it names. What is wrong
// with a certificate stays wrong: its dates, its key, its authority, a host that it lacks. Twins follow from the
// originals alone, so they change only with these.

// reissue adapts a tls block with the arguments certificate and ca, and reports whether it could.
func (a *adapter) reissue(tls providers.Body, w *providers.World) bool {
	certificate, ca := tls.Attrs["certificate"], tls.Attrs["ca"]
	chain, authorities := certificatesIn(certificate.Value), certificatesIn(ca.Value)
	if chain == nil {
		return false
	}
	trusted, own := stringIn(ca.Value)+"\n", ""
	for _, authority := range authorities {
		twin, key, err := twinOf(authority)
		if err != nil {
			return false
		}
		if trusted += pemOf(twin.Raw); own != "" || !leadsTo(chain, authority) {
			continue
		}
		der, err := x509.CreateCertificate(nil, a.forMachines(chain[0], w), twin, chain[0].PublicKey, key)
		if err != nil {
			return false
		}
		own = pemOf(der)
	}
	if own == "" {
		return false
	}
	certificate.Value = cty.StringVal(own).WithSameMarks(certificate.Value)
	ca.Value = cty.StringVal(trusted).WithSameMarks(ca.Value)
	tls.Attrs["certificate"], tls.Attrs["ca"] = certificate, ca
	return true
}

func certificatesIn(v cty.Value) (all []*x509.Certificate) {
	for block, rest := pem.Decode([]byte(stringIn(v))); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil { // the block reports anything else
			all = append(all, c)
		}
	}
	return all
}

func pemOf(der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// leadsTo reports whether an authority has signed a chain, whatever the date.
func leadsTo(chain []*x509.Certificate, authority *x509.Certificate) bool {
	for i, c := range chain {
		if c.Equal(authority) || c.CheckSignatureFrom(authority) == nil {
			return true
		}
		if i+1 == len(chain) || c.CheckSignatureFrom(chain[i+1]) != nil {
			break
		}
	}
	return false
}

// twinOf returns the twin of an authority. Without a source of randomness, its signatures are those of RFC 6979.
func twinOf(authority *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	seed := sha256.Sum256(authority.RawSubjectPublicKeyInfo)
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), seed[:])
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{SerialNumber: authority.SerialNumber, NotBefore: authority.NotBefore,
		NotAfter: authority.NotAfter, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		Subject: pkix.Name{CommonName: authority.Subject.CommonName, Organization: []string{"clusterform test"}}}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		return nil, nil, err
	}
	twin, err := x509.ParseCertificate(der)
	return twin, key, err
}

// forMachines returns the template of a certificate that also names the machine of each host that the original names.
func (a *adapter) forMachines(c *x509.Certificate, w *providers.World) *x509.Certificate {
	template := &x509.Certificate{SerialNumber: c.SerialNumber, RawSubject: c.RawSubject, NotBefore: c.NotBefore,
		NotAfter: c.NotAfter, KeyUsage: c.KeyUsage, ExtKeyUsage: c.ExtKeyUsage,
		DNSNames: slices.Clone(c.DNSNames), IPAddresses: slices.Clone(c.IPAddresses)}
	isNamed := func(name string) bool { return c.VerifyHostname(name) == nil }
	named := map[string]bool{} // by the address of a machine
	for declared, machine := range a.moved {
		named[machine] = named[machine] || isNamed(declared)
	}
	for _, name := range slices.Sorted(maps.Keys(w.Hosts)) {
		address := w.Hosts[name].Address
		if ip := net.ParseIP(address); ip != nil && (named[address] || slices.ContainsFunc(a.aliases[name], isNamed)) {
			template.IPAddresses, template.DNSNames = append(template.IPAddresses, ip), append(template.DNSNames, name)
		}
	}
	return template
}
