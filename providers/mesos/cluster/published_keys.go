package cluster

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
)

// publishedKeys are the digests of the public keys whose private keys are, or were, in the examples.
var publishedKeys = []string{
	"d3aac86b28257936c9312b038b8f72794e421aa7f60f6c500d4dc48d0889fed6",
	"c2312b8f6bf9b0b5bff43952c5386481c9e34b58ad08f187ea39997a1dba7fee",
}

func checkPublished(cert *x509.Certificate, at diag.Range) diag.List {
	if cert == nil || !slices.Contains(publishedKeys, fmt.Sprintf("%x", sha256.Sum256(cert.RawSubjectPublicKeyInfo))) {
		return nil
	}
	return diag.Advisef(at, "Private key is public", "This key is published with the examples of clusterform, so "+
		"anybody can pose as your daemons. Replace the key and its certificate; "+
		"clusterform init -from=tls DIR writes a new pair.")
}
