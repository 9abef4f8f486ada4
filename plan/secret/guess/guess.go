// Package guess recognises secrets that nobody has marked as sensitive. adopt, plans, the settings of daemons and the
// checks of images all ask it, so they agree. Its knowledge is rows: names.go has the names of settings, values.go the
// forms of values, and command.go the options of programs.
//
// No digest in a baseline may depend on a guess, because the rows grow; see Released. The package imports no other
// package of clusterform. Start reading at Setting.
package guess

import (
	"bytes"
	"encoding/json"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/lazy"
)

// Setting reports whether a variable, flag, label or field looks like a secret. The path of a file with a secret isn't
// one. name is "" for a value without a name.
func Setting(name, value string) bool { return byName(name, value) || Text(value) }

// Name reports whether a setting whose value is unknown usually holds a secret.
func Name(name string) bool { return secretName(name) }

// Text reports whether a text seems to contain a secret. It may be a single value, a list of arguments in JSON, a
// shell script or a settings file.
func Text(text string) bool {
	if byForm(text) {
		return true
	}
	var words []string
	if strings.HasPrefix(text, `["`) && json.Unmarshal([]byte(text), &words) == nil {
		return amongWords(words)
	}
	return strings.ContainsAny(strings.TrimSpace(text), " \t\n=") && inShell(text)
}

// MostBytes is the size of the largest file that File examines. Larger ones are programs, archives or data.
const MostBytes = 1 << 20

// keyStores are the extensions of binary files that hold private keys or Kerberos keys.
var keyStores = []string{".p12", ".pfx", ".keytab"}

// File reports whether a file seems to contain a secret.
func File(name string, content []byte) bool {
	if len(content) > MostBytes {
		return false
	}
	if bytes.IndexByte(content, 0) >= 0 {
		return slices.Contains(keyStores, path.Ext(name)) && !strings.Contains(strings.ToLower(name), "trust")
	}
	text := string(content)
	if PrivateKey(content) || netrc.find(text) != nil { // these have several lines
		return true
	}
	for line := range strings.Lines(text) {
		verdict, known := lineVerdicts.Load(line)
		if !known {
			verdict = Text(noValue.ReplaceAllString(line, ""))
			lineVerdicts.Store(strings.Clone(line), verdict)
		}
		if verdict.(bool) {
			return true
		}
	}
	return false
}

// lineVerdicts remembers the lines of files: those of a template are mostly the same on all hosts.
var lineVerdicts sync.Map

// noValue matches a separator that a sentence, code or HTML follows. A plan can afford to hide such a text, but a file
// that is closed for it locks its readers out.
var noValue = lazy.Compile(`(?m)(:| =) +([a-z]+ [a-z]|<).*$`)

// Hide replaces the Secrets of a text.
func Hide(text, with string) string {
	for _, found := range Secrets(text) {
		text = strings.ReplaceAll(text, found, with)
	}
	return text
}

// Login reports whether a value has the password of a proxy's user, or the hash of any password. name is its label,
// variable or attribute.
func Login(name, value string) bool {
	return value != "" && loginLabel.MatchString(name) || passwordHash.MatchString(value)
}
