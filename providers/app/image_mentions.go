package app

import (
	"cmp"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// This file finds ports in commands, variables and settings files.

// mention is a place where a text has a number that may be a port, or uses a variable for one.
type mention struct {
	variable string // "" for a number
	number   string // or the default of the variable
	listens  bool   // the text before it says that a server listens there
	loopback bool
}

const (
	portName = `(?:\w+_)?PORT(?:S|\d+|_\w+)?|ENDPOINT_\w+|EP_\w+`
	loopback = `(?:localhost|127\.0\.0\.1|\[::1\])`
)

func anyOf(patterns ...string) string { return "(?:" + strings.Join(patterns, "|") + ")" }

// portSetting has the words before the port of a server.
var portSetting = anyOf(
	`-[pbl]`, `(?-i:-S)`, `runserver`, // usual options, and those of PHP and Django
	`-*(?:D?`+anyOf(`https?`, `server`, `(?:[a-z]+_)?web`, `app`)+`[._-]?)*`+ // such as -Dserver.port
		anyOf(`ports?`, `listen(?:ers?)?`, `bind`, `addr(?:ess)?`, `socket`, `(?:aspnetcore_)?urls`)+
		`(?:[._-]?(?:port|addr|address))?`)

// addressSetting has the options and the beginnings of lines before the address of a server.
var addressSetting = `(?m)` + anyOf(` --host(?:name)?`, ` --ip`, ` --addr\w*`, ` -[bHl]`, `^HOST`,
	`(?i:(?: --| -D|^\s*)`+anyOf(
		`(?:\w+[._-])?(?:bind|listen)(?:[._-]?(?:ip|host|addr\w*))?`, // Redis, MySQL, PostgreSQL
		`(?:server|http|web)[._-](?:host|addr\w*)`,                   // Spring, Streamlit
		`listener \d+`, // Mosquitto
	)+`)`) + `[ =:"']+`

// clientSetting has the words before a port on which the task doesn't listen.
var clientSetting = anyOf(`advertis`, `announce`, `public`, `external`, `upstream`, `backend`, `remote`, `target`,
	`\bdb[._-]`)

var (
	mentioned = lazy.Compile(anyOf(
		`\$[{(]?(`+portName+`)\b(?:(?::?[-=]|:)(\d+)\})?`,                                  // ${PORT:-80}
		`(?:env\.|[(\[]["'])(`+portName+`)\b["'\])]*(?: *(?:\|\||\?\?|,|or) *["']?(\d+))?`, // env.PORT || 80
		`\b(\d{2,5})\b`))
	// assigned matches a command line that gives such a variable a number.
	assigned = lazy.Compile(`(?:^|[\s;])(` + portName + `)=["']?(\d+)\b`)

	// These match the end of the text before a mention.
	hostBefore      = lazy.Compile(`(?:\w+://)?(\[::1?\]|[\w.${}()*+@-]*):$`)
	listeningBefore = lazy.Compile(`(?i)(?:^|[^\w.-])` + portSetting + `[\s=:("']*$|--hosts?[ =]` + loopback + `:$`)
	remoteBefore    = lazy.Compile(`(?i)` + clientSetting + `[\w.-]*[\s=:"']*$`)
	loopbackBefore  = lazy.Compile(loopback + `:$`)

	loopbackSetting = lazy.Compile(addressSetting + loopback + `(?: -?::1)?["']?(?: *;? *$| +[^\d\s:*])`)
	hostSetting     = lazy.Compile(addressSetting + `\$\{?HOST\b`)
	variableUse     = lazy.Compile(`\$(\w+)|\$\{(\w+)(?::?[-=]([^}\n]*))?\}`)
	everyAddress    = lazy.Compile(`^(?:0\.0\.0\.0|\[::\]|[*+0]|)$`)
)

// wordsBefore is the number of bytes before a mention that can say what it is for.
const wordsBefore = 80

// mentionsIn leaves out the ports of other servers, and those that a server only tells its clients.
func mentionsIn(text string) (found []mention) {
	for _, at := range mentioned.FindAllStringSubmatchIndex(text, -1) {
		group := func(n int) string { return text[max(at[2*n], 0):max(at[2*n+1], 0)] }
		before := text[max(at[0]-wordsBefore, 0):at[0]]
		before = before[strings.LastIndexByte(before, '\n')+1:]
		m := mention{variable: cmp.Or(group(1), group(3)), number: cmp.Or(group(2), group(4), group(5))}
		dotted := strings.HasSuffix(before, ".") || strings.HasPrefix(text[at[1]:], ".")
		if m.variable == "" && dotted || strings.HasPrefix(strings.TrimSpace(before), "#") {
			continue
		}
		var remote bool
		m.listens, remote = purposeAfter(before)
		m.loopback = loopbackBefore.MatchString(before)
		if !remote {
			found = append(found, m)
		}
	}
	return found
}

// purposeAfter tells from the text before a port whether a server listens there, or whether it is that of a client.
func purposeAfter(text string) (listens, remote bool) {
	if remoteBefore.MatchString(text) {
		return false, true
	}
	if listeningBefore.MatchString(text) {
		return true, false
	}
	host := hostBefore.FindStringSubmatch(text)
	if host == nil || strings.HasSuffix(text, `":`) && !strings.HasSuffix(text, `(":`) { // the end of a key in JSON
		return false, false
	}
	listens = everyAddress.MatchString(host[1]) || listeningBefore.MatchString(strings.TrimSuffix(text, host[0]))
	return listens, !listens
}
