package minimal

import (
	"bytes"
	"crypto/x509"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	templates "github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// Credential is the rule for files and variables that look like credentials.
const Credential = "credential"

const useSecretMount = "Use a secret mount in the step, and pass the secret to the app when it starts."

// credentials are names of files that mostly hold a secret. They count in lower
// layers too: what was deleted later can still be pulled.
var credentials = []struct{ dir, name string }{
	{"", "id_rsa"}, {"", "id_dsa"}, {"", "id_ecdsa"}, {"", "id_ed25519"}, {"", ".netrc"}, {"", ".git-credentials"}, {"", ".pypirc"}, {"", ".npmrc"}, {"", ".pgpass"}, {"", ".htpasswd"},
	{".docker", "config.json"}, {".aws", "credentials"}, {".kube", "config"}, {".m2", "settings.xml"}, {".gnupg", "secring.gpg"}, {"private-keys-v1.d", "*.key"},
	{"ssh", "ssh_host_*_key"}, {"apt", "auth.conf"}, {"auth.conf.d", "*.conf"},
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
	// settings are files that are harmless unless they have a secret.
	settings = []string{"/**/*.env", "/**/.env.{dev*,stag*,test}", "/**/.git/config", "/**/.yarnrc{,.yml}", "/**/.my.cnf",
		"/**/pip.conf", "/**/gh/hosts.yml", "/**/auth.json", "/**/gradle.properties",
		"/**/*kubeconfig{,.yaml,.yml}", "/**/.s3cfg"}
	// published are the directories of installed libraries, whose keys are samples for their tests.
	published = []string{"/**/{node_modules,site-packages,dist-packages,gems}", "/**/python3*/test", "/usr/share/doc"}
	// nothingElse are files that only exist to hold a secret.
	nothingElse = []string{"/**/{.pgpass,.vault-token,secring.gpg}", "/**/config/master.key", "/**/private-keys-v1.d"}
	// doubtful are places where a key or a password is often harmless: samples, hashes, and the keys that packages make.
	doubtful = []string{"/**/{test,tests,testdata,testing,fixtures,spec,examples,samples,vendor}", "/**/go/pkg/mod",
		"/usr/{lib,local/lib,local/go}", "/usr/share/{java,mariadb,mysql,perl*,python*}",
		"/**/.htpasswd", "/etc/ssl/private/ssl-cert-snakeoil.key",
		"/etc/ssh/ssh_host_*"}
)

// hasSecret searches the start of a file.
func hasSecret(file string, head []byte) bool {
	key := guess.PrivateKey(head) || isBinaryKey(head)
	return (key || (isSettings(file) || isCredential(file)) && guess.Text(string(head))) && !Covers(published, file)
}

// keyStores are recognised by their first bytes, and by the object identifier that comes with each
// private key. Stores of certificates alone, such as Java's cacerts, lack it.
var keyStores = []struct{ magic, key string }{
	{"\x30", "\x06\x0b\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x01"},         // PKCS #12, keyBag (RFC 7292)
	{"\x30", "\x06\x0b\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x02"},         // PKCS #12, pkcs8ShroudedKeyBag
	{"\xfe\xed\xfe\xed", "\x06\x0a\x2b\x06\x01\x04\x01\x2a\x02\x11\x01\x01"}, // JKS
	{"\xce\xce\xce\xce", "\x06\x09\x2b\x06\x01\x04\x01\x2a\x02\x13\x01"},     // JCEKS
}

// isBinaryKey reports whether a file is a private key in DER, or a key store with one.
func isBinaryKey(head []byte) bool {
	for _, s := range keyStores {
		if bytes.HasPrefix(head, []byte(s.magic)) && bytes.Contains(head, []byte(s.key)) {
			return true
		}
	}
	if !bytes.HasPrefix(head, []byte("\x30")) {
		return false
	}
	_, pkcs8 := x509.ParsePKCS8PrivateKey(head)
	_, rsa := x509.ParsePKCS1PrivateKey(head)
	_, ec := x509.ParseECPrivateKey(head)
	return pkcs8 == nil || rsa == nil || ec == nil
}

func isSettings(file string) bool {
	return slices.ContainsFunc(settings, func(p string) bool { return doublestar.MatchUnvalidated(p, file) })
}

// credentialIn returns the finding of a file that counts as a credential. Its Why lacks the end of the sentence. The
// contents of a base image don't count: its maker has published them already.
func (t *tree) credentialIn(file string, layer int, secret bool) (f Finding, is bool) {
	f = Finding{Rule: Credential, Kind: Risk, Severity: Warning, Path: file, Layer: layer, Files: 1,
		Why: "Files with this name usually contain a secret"}
	own := !t.layers[layer-1].Base
	if secret && own {
		f.Why = "It contains a private key or a password"
	}
	is = secret && own || isCredential(file)
	f.Certain = is && own && (secret || Covers(nothingElse, file)) && !Covers(doubtful, file) && !Covers(published, file)
	return f, is
}

// assignment finds variables in a step of the history, where Dockerfiles also record their arguments. It skips values
// that the shell computes.
var assignment = lazy.Compile(`(?:^|\s)(\w+)=["']?([^\s"'$][^\s"']*)`)

// secretVariables names the variables whose values the image publishes, and which look like secrets.
// Their path is $NAME.
func (t *tree) secretVariables() (out []Finding) {
	places := map[string]string{}
	look := func(name, value, place string) {
		if guess.Setting(name, value) {
			places[name] = place
		}
	}
	for _, h := range t.config.History {
		for _, m := range assignment.FindAllStringSubmatch(h.CreatedBy, -1) {
			look(m[1], m[2], "history")
		}
	}
	spec, _ := templates.Decode(t.text(templates.SpecPath)) // most images have none
	for _, template := range spec.Templates {
		for _, v := range template.Variables {
			if v.Default != nil {
				look(v.Name, *v.Default, "defaults of templates")
			}
		}
	}
	for _, v := range t.config.Config.Env {
		name, value, _ := strings.Cut(v, "=")
		look(name, value, "environment")
	}
	for _, name := range slices.Sorted(maps.Keys(places)) {
		out = append(out, Finding{Rule: Credential, Kind: Risk, Severity: Warning, Path: "$" + name,
			Why: "It looks like a secret, which everybody who pulls the image can read in the " + places[name] + ".",
			Do:  "Use a secret mount in the steps that need it, and set it in the app's env instead of the image's."})
	}
	return out
}
