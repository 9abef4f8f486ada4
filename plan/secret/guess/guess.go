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
	if slices.Contains(codeExtensions, path.Ext(name)) {
		return slices.ContainsFunc(strings.Split(text, "\n"), inCode)
	}
	for line := range strings.Lines(text) {
		if lineVerdicts.of(line, func() bool { return Text(noValue.ReplaceAllString(line, "")) }) {
			return true
		}
	}
	return false
}

// FileInTree is File for one that came with its directory and its mode. It knows only keys and files of variables:
// code, documents and translations often speak of passwords.
func FileInTree(name string, content []byte) bool {
	if ext := path.Ext(name); ext == ".env" || strings.HasPrefix(path.Base(name), ".env.") ||
		slices.Contains(keyStores, ext) {
		return File(name, content)
	}
	return PrivateKey(content)
}

// codeExtensions are those of programming languages, in which only a string can be a secret.
var codeExtensions = []string{".py", ".rb", ".php", ".js", ".mjs", ".cjs", ".ts", ".go", ".java", ".pl", ".pm", ".lua"}

// stringSetting matches a name that gets a string of one word.
var stringSetting = lazy.Compile(`(\w+)["']?\]?[ \t]*(?:=>?|:)[ \t]*["']([^"'\s]{6,})["']`)

// inCode is Text for a line of a program.
func inCode(line string) bool {
	if !strings.ContainsAny(line, `"'`) {
		return false
	}
	return slices.ContainsFunc(forms, func(f form) bool { return f.find(line) != nil }) ||
		slices.ContainsFunc(stringSetting.FindAllStringSubmatch(line, -1), func(m []string) bool {
			return byName(m[1], m[2])
		})
}

// settingLine matches NAME=VALUE, and "NAME": "VALUE" of JSON.
var settingLine = lazy.Compile(`(?m)^[ \t]*(?:([\w.-]+)=["']?|"([\w.-]+)": ")(.*?)["']?,?$`)

var secretSettings memo[string]

// SecretSetting returns the name of the first Setting in a daemon's file that looks like a secret; "" for none.
func SecretSetting(text string) (name string) {
	for line := range strings.Lines(text) {
		name = secretSettings.of(line, func() string {
			if m := settingLine.FindStringSubmatch(line); m != nil && Setting(m[1]+m[2], m[3]) {
				return m[1] + m[2]
			}
			return ""
		})
		if name != "" {
			break
		}
	}
	return name
}

// memo remembers answers about short texts. The lines of a template and the names of settings are mostly the same on
// all hosts.
type memo[T any] struct{ answers sync.Map }

func (m *memo[T]) of(text string, answer func() T) T {
	known, is := m.answers.Load(text)
	if !is {
		known = answer()
		m.answers.Store(strings.Clone(text), known) // the text may be part of a large file
	}
	return known.(T)
}

var lineVerdicts memo[bool]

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
