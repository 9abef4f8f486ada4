package steps

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"path"
	"strings"

	"al.essio.dev/pkg/shellescape"
	"mvdan.cc/sh/v3/shell"
)

// word renders s as one word of shell, quoted only where it must be.
func word(s string) string { return shellescape.Quote(s) }

// words renders several, each with a space before it.
func words(ss []string) string {
	var b strings.Builder
	for _, s := range ss {
		b.WriteByte(' ')
		b.WriteString(word(s))
	}
	return b.String()
}

// Quote renders s in single quotes, also when it would need none. It is shorter
// than word for text with many quotes.
func Quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// Split returns the words of a line. Quotes, backslashes and comments count as in a shell, but nothing is expanded and
// there are no operators. That is how Ansible and systemd read their lines.
func Split(line string) ([]string, error) {
	// While the shell's parser reads the line, its special characters are moved to a plane for private use.
	const special, private = "$`~{};&|<>()", 0xF0000
	words, err := shell.Fields(strings.Map(func(r rune) rune {
		if strings.ContainsRune(special, r) {
			return r + private
		}
		return r
	}, line), nil)
	for i, w := range words {
		words[i] = strings.Map(func(r rune) rune {
			if strings.ContainsRune(special, r-private) {
				return r - private
			}
			return r
		}, w)
	}
	return words, err
}

// emit renders a command that prints exactly these bytes. Builtins do it, except
// for content with many NUL bytes, which goes through base64.
func emit(content []byte) string {
	nuls := bytes.Count(content, []byte{0})
	if nuls > 16 && nuls > len(content)/256 {
		return "printf %s " + base64.StdEncoding.EncodeToString(content) + " | base64 -d"
	}
	if nuls == 0 {
		return "printf %s " + Quote(string(content))
	}
	// printf repeats its format for the words that are left; the last piece
	// has no NUL after it.
	pieces := strings.Split(string(content), "\x00")
	var b strings.Builder
	b.WriteString(`printf '%s\000'`)
	for _, p := range pieces[:len(pieces)-1] {
		b.WriteByte(' ')
		b.WriteString(Quote(p))
	}
	if last := pieces[len(pieces)-1]; last != "" {
		b.WriteString(" && printf %s ")
		b.WriteString(Quote(last))
	}
	return "{ " + b.String() + "; }"
}

// checkPath refuses paths that an operation must not be given: not absolute, not
// clean, the root itself, or with a NUL.
func checkPath(paths ...string) error {
	for _, p := range paths {
		switch {
		case !strings.HasPrefix(p, "/"):
			return fmt.Errorf("the path %q isn't absolute", p)
		case strings.ContainsRune(p, 0):
			return fmt.Errorf("the path %q contains a NUL byte", p)
		case path.Clean(p) != p:
			return fmt.Errorf("the path %q isn't in its shortest form", p)
		case p == "/":
			return fmt.Errorf("the root directory can't be changed")
		}
	}
	return nil
}
