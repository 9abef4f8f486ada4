package cluster

import (
	"crypto/x509"
	"maps"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// curves are ciphers with a key exchange over elliptic curves, for certificates of either kind.
const curves = "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384:ECDHE-RSA-AES256-GCM-SHA384"

// ciphers returns the cipher list of the daemons. Their defaults work only with certificates that
// have an RSA or DSA key. The defaults stay at the end of the list, so that daemons which have no
// others yet can connect. A cluster that the secret closes has no such daemons.
func (c *Cluster) ciphers() string {
	if c.Key != nil && accepts(release.Env, "LIBPROCESS_SSL_ECDH_CURVES", c.Version) {
		return curves
	}
	row, _ := release.Flags().Lookup(release.Env, c.tlsPrefix()+ciphers, c.Version)
	own, _ := row.DefaultAt(c.Version)
	return curves + ":" + own
}

// checkCurves refuses certificates with which no two daemons could connect: versions without the
// variable for curves don't support key exchange over them (libprocess src/openssl.cpp).
func (c *Cluster) checkCurves(b *Block) diag.List {
	if !c.TLS.On {
		return nil
	}
	cert := b.SSL.leaf()
	if _, found := release.Flags().Lookup(release.Env, "LIBPROCESS_SSL_ECDH_CURVES", c.Version); found.Accepted() || cert == nil || cert.PublicKeyAlgorithm == x509.RSA {
		return nil
	}
	name := c.tlsPrefix() + ciphers
	set := has(c.Masters.environment, name)
	for _, g := range c.Groups {
		set = set && has(g.environment, name)
	}
	if set {
		return nil
	}
	return diag.Errorf(b.SSL.Key.At, "Key isn't an RSA key", "Daemons of Mesos %s don't support key exchange over elliptic curves, and all their other ciphers need an RSA key: with this key (%s), they couldn't connect to each other. Use a certificate with an RSA key. If your build has a cipher for this key, set it as %s in environment, for both masters and agents.", c.Version.Original(), cert.PublicKeyAlgorithm, name)
}

// These variables of the tls block may be overridden by hand.
const verifyAddress, ciphers = "VERIFY_IPADD", "CIPHERS"

func byHand(name string) bool {
	return strings.HasSuffix(name, verifyAddress) || strings.HasSuffix(name, ciphers)
}

// variables returns those that are set by hand, under names that override the tls block: from 1.0
// on Mesos ignores SSL_… where LIBPROCESS_SSL_… is set.
func (c *Cluster) variables(env map[string]string) map[string]string {
	if !c.TLS.On || !release.TLSPrefix.In(c.Version) {
		return env
	}
	out := maps.Clone(env)
	for _, name := range []string{verifyAddress, ciphers} {
		if v, old := env["SSL_"+name]; old && !has(env, c.tlsPrefix()+name) {
			delete(out, "SSL_"+name)
			out[c.tlsPrefix()+name] = v
		}
	}
	return out
}
