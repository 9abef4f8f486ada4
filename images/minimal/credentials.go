package minimal

import (
	"bytes"
	"path"
	"regexp"
	"slices"

	"github.com/bmatcuk/doublestar/v4"
)

// Credential is the rule for files that look like credentials.
const Credential = "credential"

// credentials are names of files that mostly hold a secret. They count in lower
// layers too: what was deleted later can still be pulled.
var credentials = []struct{ dir, name string }{
	{"", "id_rsa"}, {"", "id_dsa"}, {"", "id_ecdsa"}, {"", "id_ed25519"}, {"", ".netrc"}, {"", ".git-credentials"}, {"", ".pypirc"}, {"", ".npmrc"}, {"", ".pgpass"}, {"", ".htpasswd"},
	{".docker", "config.json"}, {".aws", "credentials"}, {".kube", "config"}, {".m2", "settings.xml"}, {".gnupg", "secring.gpg"}, {"private-keys-v1.d", "*.key"},
	{"ssh", "ssh_host_*_key"},
	{"", ".env"}, {"", ".env.local"}, {"", ".env.*.local"}, {"", ".env.prod*"}, {"", ".envrc"}, {"", ".vault-token"},
	{"", "*.tfstate"}, {"", "cosign.key"}, {".cargo", "credentials.toml"}, {".gem", "credentials"},
	{"config", "master.key"}, {"gcloud", "*credentials*"}, {"", "*keystore.p12"}, {"", "*keystore.jks"}, {"", "*.pfx"},
}

func isCredential(p string) bool {
	dir, name := path.Split(p)
	for _, c := range credentials {
		if (c.dir == "" || path.Base(dir) == c.dir) && fits(name, []string{c.name}) {
			return true
		}
	}
	return false
}

// mostSearched is how much of each file is searched for secrets.
const mostSearched = 16 << 10

var (
	// privateKey is the start of a key in PEM (RFC 7468), also inside a string of JSON or YAML.
	privateKey = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY( BLOCK)?-----(\s|\\[rn])+([A-Za-z0-9+/]{40}|Proc-Type)`)
	// login is a password in a URL, or a setting with a secret that isn't a reference to a variable.
	login = regexp.MustCompile(`(?i)://[^/\s:@]*:[^/\s@$]+@|(password|secret|token|api_?key)"?[ \t]*[=:][ \t]*["']?[^\s"'$]`)
	// settings are files that are harmless unless they have a login.
	settings = []string{"/**/*.env", "/**/.env.{dev*,stag*,test}", "/**/.git/config", "/**/.yarnrc{,.yml}", "/**/.my.cnf",
		"/**/pip.conf", "/**/gh/hosts.yml", "/**/auth.json", "/**/gradle.properties"}
	// published are the directories of installed libraries, whose keys are samples for their tests.
	published = []string{"/**/{node_modules,site-packages,dist-packages,gems}", "/**/python3*/test", "/usr/share/doc"}
)

// hasSecret searches the start of a file.
func hasSecret(file string, head []byte) bool {
	key := bytes.Contains(head, []byte("PRIVATE KEY")) && privateKey.Match(head)
	return (key || isSettings(file) && login.Match(head)) && !Covers(published, file)
}

func isSettings(file string) bool {
	return slices.ContainsFunc(settings, func(p string) bool { return doublestar.MatchUnvalidated(p, file) })
}

// credentialIn says why a file of a layer counts as a credential, "" if it doesn't. The contents of
// a base image don't count: its maker has published them already.
func (t *tree) credentialIn(file string, layer int, secret bool) string {
	switch {
	case isCredential(file):
		return "Files with this name usually contain a secret"
	case secret && !t.layers[layer-1].Base:
		return "It contains a private key or a password"
	}
	return ""
}
