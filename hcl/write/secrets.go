package write

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
)

var (
	urlPassword = regexp.MustCompile(`://[^/\s]*:[^/@\s]+@`)
	// passwordVariable matches the environment variables from which well-known programs read a password.
	passwordVariable = exactly(`(REDISCLI|VALKEYCLI|NEO4J|\w*BASIC)_AUTH|SSHPASS`)
	// assignment matches a word that sets an option, a property of Java or an environment variable.
	assignment = regexp.MustCompile(`^(-|\w+=\S+$)`)
	// takesSecret matches options such as --requirepass and --db-password, whose value may be the next word.
	takesSecret = regexp.MustCompile(`(?i)^-[\w.-]*(requirepass|(master|basic)[_-]?auth|([._-]|store|key)pass|` +
		`passw(or)?d|pwd|secret|token|(api|secret|master|access)[_-]?key)$`)
)

// connectionPasswords capture the password in a connection string.
var connectionPasswords = []*regexp.Regexp{
	// ODBC, ADO.NET and Azure. Without the space, "password" is an assignment.
	regexp.MustCompile(`(?i)(?:^|;) *(?:pwd|password |accountkey|sharedaccesskey) *= *([^;]*)`),
	// Go's MySQL driver, with and without a protocol.
	regexp.MustCompile(`:(\S+)@(?:tcp[46]?|unix)\(`),
	regexp.MustCompile(`:(\S*[^\s:/])@[(/]`),
	// Oracle's JDBC drivers.
	regexp.MustCompile(`jdbc:oracle:\w+:[^/@\s]+/([^@\s]+)@`),
	// A URL whose password has an unescaped slash. Unlike a port, it has a letter before the slash.
	regexp.MustCompile(`://[^/:\s\[]*:(\d*[a-zA-Z+][^@\s]*)@`),
	// A URL with a token as its user.
	regexp.MustCompile(`https?://([\w-]{20,})@`),
}

// embeddedPasswords capture a password inside a word: in an HTTP header, in JSON, and in a line of Redis'
// configuration.
var embeddedPasswords = []*regexp.Regexp{
	regexp.MustCompile(`(?i)^(?:[\w-]+=)?[\w-]*(?:authorization|token|api-?key): *(?:(?:basic|bearer|token) +)?(.*)`),
	regexp.MustCompile(`(?i)(?:password|secret|token)\\?" *: *\\?"([^"\\]*)`),
	regexp.MustCompile(`(?m)^\s*(?:requirepass|masterauth|sentinel auth-pass \S+) +(\S+)`),
}

// A client takes a password in an option whose name doesn't say so.
type client struct{ programs, option *regexp.Regexp }

// clients follows the programs' manuals. docs/operate/adopt.md lists them.
var clients = []client{
	{exactly(`curl`), exactly(`-[a-zA-Z]*u|--user`)},
	{exactly(`ldap(search|whoami|add|modify)`), exactly(`-w`)},
	{exactly(`(mysql|mariadb)(-?admin|-?dump)?|mongo(sh|dump|restore)?|cqlsh|cypher-shell|sshpass`), exactly(`-p`)},
	{exactly(`(redis|valkey)-cli`), exactly(`-a`)},
	{exactly(`sqlcmd`), exactly(`-P`)},
}

func exactly(pattern string) *regexp.Regexp { return regexp.MustCompile("^(" + pattern + ")$") }

// secretValue is providers.LikelySecret with more names, and with connection strings. That function also decides the
// texts of deltas, on which stored baselines depend.
func secretValue(name, value string) bool {
	if passwordVariable.MatchString(name) {
		name = "password"
	}
	return providers.LikelySecret(name, value) || hasConnectionPassword(value)
}

func hasConnectionPassword(text string) bool {
	return slices.ContainsFunc(connectionPasswords, func(pattern *regexp.Regexp) bool {
		match := pattern.FindStringSubmatch(text)
		return match != nil && providers.LikelySecret("password", match[1])
	})
}

// secretMember reports whether a text in an object looks like a secret. The fields of an API, such as SecretName, only
// refer to secrets, so their names don't count.
func secretMember(p place, name, value string) bool {
	if !p.texts && !strings.EqualFold(name, "password") {
		name = ""
	}
	return secretValue(name, value)
}

// A command finds secrets among the words of a command line, which it reads in their order.
type command struct {
	previous string
	clients  []client // all that the words have named: one may start another
}

func (c *command) read(word string) (isSecret bool) {
	name, value, _ := strings.Cut(word, "=")
	isSecret = assignment.MatchString(word) && secretValue(name, value) ||
		hasConnectionPassword(word) ||
		providers.LikelySecret("password", c.passwordIn(word))
	c.previous = word
	c.addProgram(word)
	return isSecret
}

func (c *command) addProgram(file string) {
	for _, known := range clients {
		if known.programs.MatchString(path.Base(file)) && !slices.Contains(c.clients, known) {
			c.clients = append(slices.Clip(c.clients), known)
		}
	}
}

// addEntrypoint adds the programs that may get a container's arguments. The name of its image often is one of them.
func (c *command) addEntrypoint(body providers.Body) {
	for name, attr := range body.Attrs {
		switch value := attr.Value; {
		case name == "image":
			repository, _, _ := strings.Cut(path.Base(plainText(value)), ":")
			c.addProgram(strings.TrimSuffix(repository, "@sha256"))
		case name == "entrypoint" && !value.IsMarked() && !value.IsNull() && value.CanIterateElements():
			for _, word := range value.AsValueSlice() {
				c.addProgram(plainText(word))
			}
		}
	}
	for _, inner := range body.Blocks {
		c.addEntrypoint(inner.Body)
	}
}

// passwordIn returns the part of the next word where the program expects a password, if there is one.
func (c *command) passwordIn(word string) string {
	if c.takesPassword(c.previous) && !strings.HasPrefix(word, "-") {
		return word
	}
	if option, value, _ := strings.Cut(word, "="); c.takesPassword(option) {
		return value
	}
	if len(word) > 2 && c.takesPassword(word[:2]) {
		return word[2:]
	}
	for _, pattern := range embeddedPasswords {
		if match := pattern.FindStringSubmatch(word); match != nil {
			return match[1]
		}
	}
	return ""
}

func (c *command) takesPassword(option string) bool {
	return takesSecret.MatchString(option) ||
		slices.ContainsFunc(c.clients, func(known client) bool { return known.option.MatchString(option) })
}
