package fetch

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/clusterform/clusterform/plan/limits"
)

// netrc returns the login that the user keeps for a host in ~/.netrc, or in the file
// that the variable NETRC names: what curl and git use as well.
func netrc(host string) (login, password string, ok bool) {
	file := os.Getenv("NETRC")
	if home, err := os.UserHomeDir(); file == "" && err == nil {
		file = filepath.Join(home, ".netrc")
	}
	text, err := limits.ReadSmall(file)
	if err != nil {
		return "", "", false
	}
	return netrcLogin(string(text), host)
}

// netrcLogin reads the entry of a host by the rules of curl's lib/netrc.c: a comment goes
// to the end of its line, a macro to the next empty line, words may be quoted, and an
// entry ends where the next one begins.
func netrcLogin(text, host string) (login, password string, ok bool) {
	key, macro := "", false
	for line := range strings.Lines(text) {
		if macro {
			macro = strings.TrimSpace(line) != ""
			continue
		}
		for {
			var word string
			if word, line = netrcWord(line); word == "" || key == "" && word[0] == '#' {
				break
			}
			switch {
			case key == "machine":
				ok = strings.EqualFold(word, host)
			case key == "login" && ok:
				login = word
			case key == "password" && ok:
				password = word
			}
			if key != "" {
				key = ""
				continue
			}
			switch word {
			case "machine", "default":
				if ok {
					return login, password, true
				}
				if ok = word == "default"; !ok {
					key = word
				}
			case "login", "password", "account":
				key = word
			case "macdef":
				macro = true
			}
			if macro {
				break
			}
		}
	}
	return login, password, ok
}

// netrcWord is the first word of a text, without its quotes, and what comes after it.
func netrcWord(text string) (word, rest string) {
	text = strings.TrimLeft(text, " \t\r\n")
	if !strings.HasPrefix(text, `"`) {
		if end := strings.IndexAny(text, " \t\r\n"); end >= 0 {
			return text[:end], text[end:]
		}
		return text, ""
	}
	var b strings.Builder
	for i := 1; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			return b.String(), text[i+1:]
		case c == '\\' && i+1 < len(text):
			i++
			if at := strings.IndexByte("nrt", text[i]); at >= 0 {
				b.WriteByte("\n\r\t"[at])
			} else {
				b.WriteByte(text[i])
			}
		default:
			b.WriteByte(c)
		}
	}
	return b.String(), ""
}
