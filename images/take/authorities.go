package take

import (
	"crypto/sha1"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// This file gives a company's certificate authorities to the runtimes that have their own list.

// localAuthorities are where an administrator adds them. Sources: update-ca-certificates(8) and update-ca-trust(8).
var localAuthorities = []string{"/usr/local/share/ca-certificates/**/*.crt", "/etc/pki/ca-trust/source/anchors/*"}

// authorityVariables name a bundle for the software that has a file. Sources: the manuals of Node, Requests and HTTPX.
var authorityVariables = []struct{ file, name string }{
	{"/**/bin/{node,nodejs}", "NODE_EXTRA_CA_CERTS"},
	{"/**/certifi/cacert.pem", "REQUESTS_CA_BUNDLE"},
	{"/**/certifi/cacert.pem", "SSL_CERT_FILE"},
}

// javaStores are the usual places of Java's authorities, for a Java that an earlier step has brought.
const javaStores = "/{opt,opt/java,usr/lib/jvm,usr/local}/*/lib/security/cacerts"

// shareAuthorities does nothing for a stage that has only the authorities of its distribution.
func (s *selection) shareAuthorities(bundle string, c cause) {
	if len(s.entries(localAuthorities...)) == 0 || s.excluded(bundle) {
		return
	}
	stores := map[string]string{}
	for _, file := range s.target.glob(javaStores) {
		if n := s.target.find(file); n != nil {
			stores[n.path] = s.target.content(n)
		}
	}
	for _, n := range s.sorted() {
		if end := s.find(n.path); end != nil && strings.HasSuffix(n.path, "/lib/security/cacerts") {
			stores[end.path] = s.content(end)
		}
		for _, v := range authorityVariables {
			if matches([]string{v.file}, n.path) {
				s.layer.Defaults = appendOnce(s.layer.Defaults, v.name+"="+bundle)
			}
		}
	}
	for _, file := range slices.Sorted(maps.Keys(stores)) {
		own := []byte(stores[file])
		if store := rules.JavaStore(own, []byte(s.text(bundle))); store != nil {
			s.write(file, string(withChecksum(store)), c.why+", for Java")
		} else if rules.Certificates(own) == nil {
			s.warnf(c.at, "Java doesn't get the authorities", "%s is encrypted, so Java doesn't trust the authorities "+
				"that %s has added. Import them there with keytool -cacerts -importcert.", file, s.stage.Name)
		}
	}
}

// withChecksum completes a key store for Java's default password. Source: OpenJDK's JavaKeyStore.java.
func withChecksum(store []byte) []byte {
	const salted = "\x00c\x00h\x00a\x00n\x00g\x00e\x00i\x00t" + "Mighty Aphrodite"
	sum := sha1.Sum(append([]byte(salted), store...))
	return append(store, sum[:]...)
}
