package guess

import (
	"bytes"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// noSecret matches the values that aren't secret, whatever their name is.
var noSecret = lazy.Compile(`^(` + strings.Join([]string{
	``,
	`(file://|\.{0,2}/|~/)\S*`,
	`(?i:true|false|yes|no|on|off|none|null|required|optional)`,
	`files|compat`, // nsswitch.conf
	`[0-9]{1,4}(ms|s|m|h|d|secs|mins|hrs|days|weeks|[KMGT]?B)?`,
	// References to variables, and placeholders.
	`\$[A-Z_][A-Z\d_]*|\$[({].*|\{\{.*|<.*>|\(.*\)`,
}, "|") + `)$`)

// CanBeSecret is false for values such as paths, switches and placeholders.
func CanBeSecret(value string) bool { return !noSecret.MatchString(value) }

// A form is a way to write a secret that needs no name.
type form struct {
	// marker is in every match. Most texts lack it, which saves the search.
	marker string
	// pattern captures the secret.
	pattern *lazy.Regexp
}

var (
	// passwordHash matches the formats of crypt(3) and htpasswd that have a prefix.
	passwordHash = lazy.Compile(`((?:\$(?:1|2[abxy]|5|6|y|apr1)\$|\{S?SHA\})[./+\w=$]{20,})`)
	// privateKey is the start of a key in PEM (RFC 7468), also inside a string of JSON or YAML.
	privateKey = lazy.Compile(
		`(-----BEGIN [A-Z ]*PRIVATE KEY(?: BLOCK)?-----)(?:\s|\\[rn])+(?:[A-Za-z0-9+/]{40}|Proc-Type)`)
)

// netrc is the form of netrc(5).
var netrc = form{"machine", lazy.Compile(`\bmachine\s+\S+\s+login\s+\S+\s+password\s+(\S+)`)}

var forms = []form{
	// A URL with a password (RFC 3986, 3.2.1). Its user may be a mail address.
	{"@", lazy.Compile(`://[^/\s]*:([^/@\s]+)@`)},
	// The same with an unescaped slash in the password. Unlike a port, it has a letter before the slash.
	{"@", lazy.Compile(`://[^/:\s\[]*:(\d*[a-zA-Z+][^@\s]*)@`)},
	// A URL with a token as its user.
	{"@", lazy.Compile(`https?://([\w-]{20,})@`)},
	// The signed URLs of S3, Google Cloud Storage, CloudFront and Azure.
	{"?", lazy.Compile(`(?i)[?&](?:x-amz-|x-goog-)?sig(?:nature)?=([^&\s]+)`)},
	// The webhooks of Slack, Discord and Microsoft Teams, and the bots of Telegram.
	{"hook", lazy.Compile(`(?:hooks\.slack\.com/\w+|/api/webhooks/\d+|webhook\.office\.com/\w+)/([\w@/-]{8,})`)},
	{"/bot", lazy.Compile(`api\.telegram\.org/bot(\d+:[\w-]+)`)},

	// Go's MySQL driver, with and without a protocol.
	{"@", lazy.Compile(`:(\S+)@(?:tcp[46]?|unix)\(`)},
	{"@", lazy.Compile(`:(\S*[^\s:/])@[(/]`)},
	// Oracle's JDBC drivers.
	{"jdbc:oracle:", lazy.Compile(`jdbc:oracle:\w+:[^/@\s]+/([^@\s]+)@`)},
	// mount.cifs(8).
	{"%", lazy.Compile(`(?:^|,)user(?:name)?=[^,%\s]*%([^,\s]+)`)},
	// Docker's config.json.
	{`"auth"`, lazy.Compile(`"auth"\s*:\s*"([\w+/=]{8,})"`)},
	// An element of XML, as in Maven's settings.xml.
	{"</", lazy.Compile(`(?i)<[\w.-]*(?:password|passphrase|secret|token)>\s*([^<\s]+)\s*</`)},
	// A constant of PHP, as in WordPress' wp-config.php.
	{"define", lazy.Compile(`define\s*\(\s*["']\w*(?:PASSWORD|SECRET|_KEY|_SALT)["']\s*,\s*["']([^"']+)`)},
	// The log of Marathon: the variables of a definition and of docker inspect, and its own flags.
	{"EnvVarString(", lazy.Compile(`EnvVarString\((.*?)\)[,)]`)},
	{`\"Env\"`, lazy.Compile(`\\"Env\\": \[(.*?)\\n *\]`)},
	{"(*)", lazy.Compile(`(?:credentials|password|secret) \(\*\) = (.+)`)},
	netrc,
	// The settings of Redis.
	{"requirepass", lazy.Compile(`(?m)^\s*requirepass +(\S+)`)},
	{"auth", lazy.Compile(`(?m)^\s*(?:masterauth|sentinel auth-pass \S+) +(\S+)`)},

	// The tokens of GitHub, Stripe, GitLab and Slack, by their prefixes.
	{"_", lazy.Compile(`\b((?:gh[pousr]|github_pat|[sr]k_live)_\w{20,})`)},
	{"glpat-", lazy.Compile(`\b(glpat-[\w-]{20,})`)},
	{"xox", lazy.Compile(`\b(xox[abp]-[\w-]{20,})`)},
	// A signed JSON Web Token (RFC 7519).
	{".eyJ", lazy.Compile(`\beyJ[\w-]+\.eyJ[\w-]+\.([\w-]+)`)},
	{"$", passwordHash},
	{"SHA}", passwordHash},
	{"PRIVATE KEY", privateKey},
}

// PrivateKey reports whether a file has a private key in PEM.
func PrivateKey(content []byte) bool {
	return bytes.Contains(content, []byte("PRIVATE KEY")) && privateKey.Match(content)
}

// Secrets returns the secrets that a text has in one of the forms, or in an assignment. Text finds more, but can't tell
// where they begin and end.
func Secrets(text string) (found []string) {
	text = strings.ReplaceAll(text, "@sha256:", " ") // the tag before an image's digest is no password
	for _, f := range forms {
		found = append(found, f.find(text)...)
	}
	return append(found, assigned(text)...)
}

func byForm(text string) bool { return len(Secrets(text)) > 0 }

func (f form) find(text string) (found []string) {
	if !strings.Contains(text, f.marker) {
		return nil
	}
	for _, match := range f.pattern.FindAllStringSubmatch(text, -1) {
		if CanBeSecret(match[1]) {
			found = append(found, match[1])
		}
	}
	return found
}

var (
	// assignedName matches a name with its separator: in a settings file, JSON, YAML, a header of HTTP, the query
	// of a URL or a connection string. A bare colon may precede a port or a tag, so it counts only after "password".
	assignedName = lazy.Compile(`([\w.-]+)(?:\\?["']?[ \t]*=|\\?["'][ \t]*:|:[ \t])|(?i:(password):)\b`)
	// assignedValue captures the value after it.
	assignedValue = lazy.Compile(`^[ \t]*\\?["']?(?i:(?:basic|bearer|token) +)?([^\s"'\\,;&}]*)`)
	// computed matches a variable, an object, a block of YAML, a comparison, or a call in some programming language.
	computed = lazy.Compile("^([$`{\\[|>=]|[\\w.]*[(\\[])")
)

// assigned returns the values that a text assigns to the names of secrets.
func assigned(text string) (found []string) {
	for line := range strings.Lines(text) {
		if strings.ContainsAny(line, "=:") {
			found = append(found, assignments.of(line, func() []string { return assignedIn(line) })...)
		}
	}
	return found
}

var assignments memo[[]string]

func assignedIn(text string) (found []string) {
	for _, at := range assignedName.FindAllStringSubmatchIndex(text, -1) {
		name := text[max(at[2], at[4]):max(at[3], at[5])]
		if !secretName(name) {
			continue
		}
		value := assignedValue.FindStringSubmatch(text[at[1]:])[1]
		if CanBeSecret(value) && !computed.MatchString(value) {
			found = append(found, value)
		}
	}
	return found
}
