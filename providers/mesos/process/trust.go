package process

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// TrustStore asks a host whether its own trust store verifies the certificate of the
// daemons. They check each other by that store when no authority is declared
// (libprocess src/openssl.cpp, SSL_CTX_set_default_verify_paths).
type TrustStore struct {
	InImage bool // the store is in the daemons' image, where nobody can look
	Ask     steps.Output
}

// problem says that the daemons would reject each other. The plan must report this before TLS is
// switched on: while plain connections are accepted too, nothing shows it.
func (s *TrustStore) problem(f plan.Facts) string {
	if s == nil {
		return ""
	}
	why := "The certificate is self-signed, and the image's trust store doesn't contain it."
	if !s.InImage {
		out, _ := s.Ask.In(f)
		// A host without openssl can't be asked yet.
		_, reason, refused := strings.Cut(string(out.Stdout), "lookup:")
		if !refused {
			return ""
		}
		reason, _, _ = strings.Cut(reason, "\n")
		why = fmt.Sprintf("This host's trust store doesn't verify the certificate of the tls block (%s).", strings.TrimSpace(reason))
	}
	return why + " The daemons verify each other's certificate, so they couldn't connect. Set ca in the tls block to the certificate of the CA that signed it, or to the certificate itself if it is self-signed."
}

// verifyText checks a certificate, with its chain, against the trust store of a host.
const verifyText = `printf %%s %s | { printf %%s %s | %sopenssl verify -untrusted /dev/fd/3; } 3<&0 2>&1`

// AskTrust asks whether a host's trust store verifies a certificate with its chain. env are
// variables that select another store.
func AskTrust(chain, certificate, env string) steps.Output {
	return steps.Output{Script: fmt.Sprintf(verifyText, steps.Quote(chain), steps.Quote(certificate), env)}
}

// WithoutTLS tells programs that were built without TLS, which ignore its variables.
type WithoutTLS struct {
	Programs string // key of the resource that installs them
	Ask      steps.Output
}

// problem is reported unless the plan replaces the programs.
func (w *WithoutTLS) problem(in plan.Input) string {
	if w == nil || slices.Contains(in.Changed, w.Programs) {
		return ""
	}
	if out, ok := w.Ask.In(in.Facts); !ok || strings.TrimSpace(string(out.Stdout)) != "plain" {
		return ""
	}
	return "The Mesos on this host was built without TLS (--enable-ssl): its daemons ignore the tls block and can't talk to TLS-only daemons. Install a build with TLS from another package_source, or remove the tls block."
}

// plainText prints "plain" for programs that certainly have no TLS. From 1.3 on, agents have the
// flag authenticate_http_executors only with TLS, and allowed_devices always. Before that, programs
// without TLS aren't linked with OpenSSL's library.
const plainText = `prefix=%s
for p in "$prefix/sbin/mesos-agent" "$prefix/sbin/mesos-slave" "$prefix/bin/mesos-agent" ''; do
	[ ! -x "$p" ] || break
done
[ -n "$p" ] || exit 0
export LD_LIBRARY_PATH="$prefix/lib"
case $("$p" --help 2>&1) in
*authenticate_http_executors*) ;;
*allowed_devices*) echo plain ;;
*) case $(ldd "$p" 2>/dev/null) in *libssl*) ;; *libmesos*) echo plain ;; esac ;;
esac`

// AskTLS asks the programs below a prefix whether they were built with TLS.
func AskTLS(prefix string) steps.Output {
	return steps.Output{Script: fmt.Sprintf(plainText, steps.Quote(prefix))}
}
