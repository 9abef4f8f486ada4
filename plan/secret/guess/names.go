package guess

import (
	"strings"
	"unicode"

	"github.com/clusterform/clusterform/plan/lazy"
)

// The rows match names in lower case, with an underscore between their words: DB-Password and dbPassword are both
// db_password. A dot, which separates the parts of a property or of a field's path, stays.

// secretNames are the names of settings with a secret.
var secretNames = anyOf(
	`(passw(ord|d)?|passphrase|secret|token|credentials?)\d*(_[^.]*)?$`,
	`(^|[_.])(pass|pw|salt|pepper)\d*$`,
	`pwd$`,
	`(ssh|store|key|require|db|bind|admin|root)pass$`, // sshpass, keytool, Redis, nss_ldap
	`(api|app|auth|secret|master|access|account|private|license|encryption|signing|ssl)[_.]?key(_[^.]*)?$`,
	`[a-z\d]_key\d*$`,
	`key_(base|data)$`, // Rails, kubeconfig
	`(redis(cli)?|valkey(cli)?|neo4j|basic|master)_?auth$`,
	`authorization$`,
	`erlang_cookie$`,
	`super_?digest$`, // ZooKeeper
)

// publicNames are the exceptions from secretNames.
var publicNames = anyOf(
	// The setting says where a secret is, or how it is handled.
	`_(file|path|dir|directory|location|name|names|id|ref|arn|url|uri|endpoint|host|port|user|username|command|cmd)$`,
	`_(type|mode|method|format|algorithm|encryption|authentication|provider|backend|store|helper|source|policy)$`,
	`_(header|prefix|issuer|audience|scope|version|ttl|timeout|lifetime|expiry|expiration|interval|seconds)$`,
	`_(length|size|count|limit|enabled|required)$`,
	`(^|[_.])no_?passw(or)?d$`, // sudoers
	// Variables that bundlers write into the code for browsers.
	`^((next|nuxt|expo)_public|vite|react_app)_`,
	// Keys that aren't secret.
	`(^|[_.])(gpg|pgp|public|pub|host|site|partition|sort|range|routing|cache|primary|foreign|topology|label)_key$`,
	// The upstreams of nginx.
	`(proxy|fastcgi|uwsgi|scgi|grpc|memcached)_pass$`,
)

// loginLabel matches the labels with passwords or their hashes, for marathon-lb, Traefik 1 and 2, Docker Flow Proxy
// and caddy-docker-proxy.
var loginLabel = anyOf(`(?i)HAPROXY_\d+_(AUTH|USERLIST_HEAD)|` +
	`traefik\.\S*(auth\.(basic|digest)|(basic|digest)auth\.users)|com\.df\.users\b|caddy(_\d+)?\.\S*basic_?auth`)

// namePattern remembers its answers, because these patterns are slow.
type namePattern struct {
	rows    *lazy.Regexp
	answers memo[bool]
}

func anyOf(rows ...string) *namePattern {
	return &namePattern{rows: lazy.Compile(strings.Join(rows, "|"))}
}

func (p *namePattern) MatchString(name string) bool {
	return p.answers.of(name, func() bool { return p.rows.MatchString(name) })
}

// byName reports whether a setting has the name of a secret, and a value that can be one.
func byName(name, value string) bool {
	if name == "" || value == "" {
		return false
	}
	return secretName(name) && CanBeSecret(value) || loginLabel.MatchString(name)
}

// secretName reports whether settings with this name usually hold a secret.
func secretName(name string) bool {
	if name == "KEY" || strings.HasSuffix(name, ".KEY") { // in lower case, it is mostly the key of a map
		return true
	}
	name = normalize(name)
	return secretNames.MatchString(name) && !publicNames.MatchString(name)
}

// normalize spells a name as the rows do.
func normalize(name string) string {
	var b strings.Builder
	previous := '_'
	for _, r := range name {
		switch {
		case unicode.IsUpper(r) && unicode.IsLower(previous):
			b.WriteByte('_')
		case r == '/':
			r = '.'
		case r != '.' && !unicode.IsLetter(r) && !unicode.IsDigit(r):
			r = '_'
		}
		b.WriteRune(unicode.ToLower(r))
		previous = r
	}
	return strings.Trim(b.String(), "_")
}
