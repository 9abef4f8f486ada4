package minimal

import (
	"bytes"
	"fmt"
	"path"
	"slices"
)

// Bundles are the files in which distributions keep all certificate authorities, as Go's
// crypto/x509 and OpenSSL's packages list them.
var Bundles = []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/cert.pem", "/etc/pki/tls/certs/ca-bundle.crt",
	"/etc/ssl/ca-bundle.pem", "/etc/pki/tls/cacert.pem", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
	"/usr/lib/ssl/cert.pem"}

// OpenSSLDir returns the directory that was compiled into OpenSSL's libcrypto, "" for other files.
// OpenSSL reads authorities from cert.pem and certs/ there.
func OpenSSLDir(library []byte) string {
	_, rest, _ := bytes.Cut(library, []byte(`OPENSSLDIR: "/`))
	dir, _, closed := bytes.Cut(rest[:min(len(rest), 1024)], []byte(`"`))
	if !closed {
		return ""
	}
	return path.Clean("/" + string(dir))
}

// defaultTrust are the functions with which programs have OpenSSL read authorities from its own
// directory. Others, such as curl, name a file.
var defaultTrust = []string{"SSL_CTX_set_default_verify_paths", "X509_STORE_set_default_paths"}

// misplacedAuthorities reports an image that has certificate authorities, but not where its
// OpenSSL reads them.
func (c *chain) misplacedAuthorities() []Finding {
	bundle := slices.IndexFunc(Bundles, c.t.exists)
	if bundle < 0 || c.t.env("SSL_CERT_FILE") != "" || c.t.env("SSL_CERT_DIR") != "" {
		return nil
	}
	for _, d := range c.objects() {
		if !d.object.DefaultTrust || !c.reached[d.node] && !c.optional[d.node] {
			continue
		}
		for _, name := range d.object.Needed {
			lib := c.library(name, d.object)
			if lib == nil || lib.object.OpenSSLDir == "" || c.t.hasAuthorities(lib.object.OpenSSLDir) {
				continue
			}
			file := path.Join(lib.object.OpenSSLDir, "cert.pem")
			return []Finding{{Rule: "ca-certificates", Kind: Missing, Severity: Warning, Path: file,
				Why: fmt.Sprintf("The image has %s, but its OpenSSL reads %s. TLS connections of %s fail as untrusted.",
					Bundles[bundle], file, d.path),
				Do: fmt.Sprintf(`Add "certificates" to with in the take step, or set SSL_CERT_FILE = %q in env.`,
					Bundles[bundle])}}
		}
	}
	return nil
}

// hasAuthorities reports whether OpenSSL finds authorities in its directory: in one file, or in
// files that are named after their hashes.
func (t *tree) hasAuthorities(dir string) bool {
	if t.exists(dir + "/cert.pem") {
		return true
	}
	certs, _ := t.lookup(dir+"/certs", true)
	return certs != nil && slices.ContainsFunc(sortedNames(certs), func(name string) bool {
		return path.Ext(name) == ".0" && t.exists(dir+"/certs/"+name)
	})
}
