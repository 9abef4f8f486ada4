package guess

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

var (
	// assignment matches a word that sets an option, a property of Java or an environment variable.
	assignment = lazy.Compile(`^(-|\w+=\S+$)`)
	// switches have the name of a secret, but take no value.
	switches = lazy.Compile(`^--?(ask|no|skip|with|without|enable|disable|generate)-|-stdin$`)
	// header captures the value of an HTTP header, which may be the value of an option.
	header = lazy.Compile(`(?i)^(?:[\w-]+=)?(?:[\w-]*authorization|[\w-]*api-?key|` +
		`(?:x-[\w-]*|private-)token): *(?:(?:basic|bearer|token) +)?(.*)`)
)

// A client takes a password in an option whose name doesn't say so.
type client struct{ programs, option *lazy.Regexp }

// clients follows the programs' manuals. docs/reference/plans.md lists them.
var clients = []client{
	{exactly(`curl`), exactly(`-[a-zA-Z]*u|--user`)},
	{exactly(`ldap(search|whoami|add|modify)`), exactly(`-w`)},
	{exactly(`(mysql|mariadb)(-?admin|-?dump)?|mongo(sh|dump|restore)?|cqlsh|cypher-shell|sshpass`), exactly(`-p`)},
	{exactly(`(redis|valkey)-cli`), exactly(`-a`)},
	{exactly(`sqlcmd`), exactly(`-P`)},
}

func exactly(pattern string) *lazy.Regexp { return lazy.Compile("^(" + pattern + ")$") }

// A Command finds secrets among the words of a command line, which it reads in their order. The zero Command is ready.
type Command struct {
	previous string
	clients  []client // all that the words have named: one may start another
}

// Read reports whether the next word has a secret.
func (c *Command) Read(word string) (isSecret bool) {
	name, value, _ := strings.Cut(word, "=")
	isSecret = assignment.MatchString(word) && byName(name, value) || byForm(word) || CanBeSecret(c.passwordIn(word))
	c.previous = word
	c.AddProgram(word)
	return isSecret
}

// AddProgram names a program that gets the following words, such as the entrypoint of a container.
func (c *Command) AddProgram(file string) {
	for _, known := range clients {
		if known.programs.MatchString(path.Base(file)) && !slices.Contains(c.clients, known) {
			c.clients = append(slices.Clip(c.clients), known)
		}
	}
}

// passwordIn returns the part of the next word where the program expects a password, if there is one.
func (c *Command) passwordIn(word string) string {
	if c.takesPassword(c.previous) && !strings.HasPrefix(word, "-") {
		return word
	}
	if option, value, _ := strings.Cut(word, "="); c.takesPassword(option) {
		return value
	}
	if len(word) > 2 && c.takesPassword(word[:2]) {
		return word[2:]
	}
	if match := header.FindStringSubmatch(word); match != nil {
		return match[1]
	}
	return ""
}

func (c *Command) takesPassword(option string) bool {
	if !strings.HasPrefix(option, "-") || strings.Contains(option, "=") || switches.MatchString(option) {
		return false
	}
	takes := func(known client) bool { return known.option.MatchString(option) }
	return secretName(option) || slices.ContainsFunc(c.clients, takes)
}

func amongWords(words []string) bool { return slices.ContainsFunc(words, new(Command).Read) }
