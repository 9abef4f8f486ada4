package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

// With signed_by, each host has a certificate of its own, which plans renew.
//
// An executor loads its certificate once, and may run for years. So the executors of a host share a self-signed one
// that doesn't expire. Only their own agent trusts it, so its key is useless elsewhere. They connect only to that agent
// and don't verify it, so a new CA doesn't affect them.

const (
	executorsDir = tlsDir + "/executors"
	executorsKey = tlsDir + "/executors.key"
	// OpenSSL finds a certificate in a directory by the hash of its subject: openssl x509 -subject_hash.
	executorsName        = "Mesos executors"
	executorsCertificate = executorsDir + "/9cfa81d8.0"
)

// Signed reports whether the certificates come from a certificate block, or from the secret.
func (e TLS) Signed() bool { return e.signer != nil }

// ExecutorsHaveOwnKey reports whether executors have the ExecutorsCertificate instead of that of the daemons.
func (e TLS) ExecutorsHaveOwnKey() bool { return e.Signed() || e.guardsKey }

func signedTLS(in *providers.Instance, b *sslBlock, v *version.Version) (TLS, diag.List) {
	var issuer tls.Issuer
	signer, ds := tls.SignerOf(in, b.SignedBy)
	if b.derived != nil {
		issuer = b.derived
	} else if signer != nil {
		issuer = signer
	}
	_, curves := release.Flags().Lookup(release.Env, "LIBPROCESS_SSL_ECDH_CURVES", v)
	switch {
	case b.Certificate.Set || b.Key.Set:
		ds = append(ds, diag.Errorf(b.Certificate.Place(b.Key.At), "Two sources of certificates",
			"With signed_by, each host gets a certificate and a key of its own. Remove certificate and key.")...)
	case b.RequireClient.V:
		ds = append(ds, diag.Errorf(b.RequireClient.At, "Client certificates need the PEM form",
			"With signed_by, the keys stay on the hosts, so clusterform itself has no certificate to present. "+
				"Require credentials in an authentication block instead, or set certificate and key.")...)
	case !curves.Accepted() && !b.off():
		ds = append(ds, diag.Errorf(b.SignedBy.Place(in.Range), "Version is too old", "Daemons of Mesos %s don't "+
			"support the elliptic curves of these certificates. In the tls block, set certificate and key, with an "+
			"RSA key, or enabled = false.", v.Original())...)
	}
	// While a cluster changes to this form, its daemons still have a certificate that may be self-signed.
	client := steps.TLS{CAFiles: tlsCA + " " + tlsCertificate, Lenient: true}
	return TLS{block: b, On: !b.off(), downgrade: b.SupportDowngrade.V, byAddress: b.VerifyCertificate.V,
		client: client, signer: issuer}, ds
}

// Certificate returns that of a program on a host, with files in a directory. names are those by which peers reach it.
func (c *Cluster) Certificate(dir, host string, names ...string) tls.Certificate {
	s := c.TLS.signer.Issued(host).For(names...)
	in := func(path string) string { return strings.Replace(path, tlsDir, dir, 1) }
	s.Path, s.KeyPath, s.Authorities = in(tlsCertificate), in(tlsKey), in(tlsCA)
	s.AlsoTrusted, s.Parents = c.TLS.block.CA.V.Reveal(), true
	return s
}

// HostCertificate returns the one that the master and the agent of a host share.
func (c *Cluster) HostCertificate(n Node) tls.Certificate {
	names := []string{n.Host.Name}
	agents := providers.Map(c.Groups, func(g *Group) *Daemons { return &g.Daemons })
	for _, d := range append(agents, &c.Masters.Daemons) {
		if at := slices.IndexFunc(d.Nodes, func(m Node) bool { return m.Host == n.Host }); at >= 0 {
			names = append(names, d.Nodes[at].IP, d.Nodes[at].Hostname, d.Flags["advertise_ip"].Value)
		}
	}
	return c.Certificate(tlsDir, n.Host.Name, names...)
}

// ExecutorsCertificate returns that of the executors of an agent.
func (c *Cluster) ExecutorsCertificate(n Node) tls.Certificate {
	const year = 365 * 24 * time.Hour
	s := tls.Certificate{Path: executorsCertificate, KeyPath: executorsKey, CommonName: executorsName,
		KeyType: tls.KeyTypes[0], Validity: 100 * year, RenewBefore: year, KeyMode: 0o644, Parents: true}
	if group := c.TLS.block.KeyGroup; group.Set {
		s.KeyMode, s.Group = 0o640, group.V
	}
	return s.For(n.IP)
}

// executorSettings are the tlsSettings of executors.
func (c *Cluster) executorSettings() (out []setting) {
	if !c.TLS.ExecutorsHaveOwnKey() {
		return c.tlsSettings()
	}
	own := strings.NewReplacer(tlsCertificate, executorsCertificate, tlsKey, executorsKey)
	for _, s := range c.tlsSettings() {
		if !strings.Contains(s.name, "VERIFY") && !strings.Contains(s.name, "REQUIRE") && s.value != tlsCA {
			out = append(out, setting{s.name, own.Replace(s.value)})
		}
	}
	return out
}
