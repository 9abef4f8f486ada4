package daemon

import (
	"crypto/tls"
	"strings"

	"github.com/clusterform/clusterform/providers/mesos/release"
)

// suites are Go's by the names that OpenSSL has for them. The first ones agree on a key
// over an elliptic curve.
var suites = map[string]uint16{
	"ECDHE-ECDSA-AES128-GCM-SHA256": tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
	"ECDHE-ECDSA-AES256-GCM-SHA384": tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
	"ECDHE-ECDSA-CHACHA20-POLY1305": tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
	"ECDHE-ECDSA-AES128-SHA":        tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA,
	"ECDHE-ECDSA-AES256-SHA":        tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA,
	"ECDHE-RSA-AES128-GCM-SHA256":   tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	"ECDHE-RSA-AES256-GCM-SHA384":   tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	"ECDHE-RSA-CHACHA20-POLY1305":   tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
	"ECDHE-RSA-AES128-SHA":          tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA,
	"ECDHE-RSA-AES256-SHA":          tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA,

	"AES128-GCM-SHA256": tls.TLS_RSA_WITH_AES_128_GCM_SHA256,
	"AES256-GCM-SHA384": tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
	"AES128-SHA256":     tls.TLS_RSA_WITH_AES_128_CBC_SHA256,
	"AES128-SHA":        tls.TLS_RSA_WITH_AES_128_CBC_SHA,
	"AES256-SHA":        tls.TLS_RSA_WITH_AES_256_CBC_SHA,
	"RC4-SHA":           tls.TLS_RSA_WITH_RC4_128_SHA,
}

// ciphers reads a list as OpenSSL does; "" means the daemons' default. It leaves out unknown
// ciphers and those that Go doesn't support. Versions without the variable for curves have no
// ciphers with elliptic curves.
func ciphers(b Build, list string) []uint16 {
	table, v := release.Flags(), b.Parsed()
	if list == "" {
		row, _ := table.Lookup(release.Env, "SSL_CIPHERS", v)
		list, _ = row.DefaultAt(v)
	}
	_, curves := table.Lookup(release.Env, "LIBPROCESS_SSL_ECDH_CURVES", v)
	var out []uint16
	for name := range strings.SplitSeq(list, ":") {
		if id, ok := suites[name]; ok && (curves.Accepted() || !strings.HasPrefix(name, "ECDHE-")) {
			out = append(out, id)
		}
	}
	return out
}
