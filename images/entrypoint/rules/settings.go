package rules

import (
	"bytes"
	"unicode/utf8"
)

// properties finds all text that no backslash escapes: keys, values and comments accept the same escapes.
// Source: java.util.Properties.load.
func (s *scanner) properties() {
	for s.more() {
		s.upTo(`\`, property)
		s.skip(2)
	}
}

// property writes only ASCII, because apps read these files as Latin-1 or as UTF-8.
func property(value string) (text, problem string) {
	if !utf8.ValidString(value) {
		return "", notUTF8
	}
	var out []byte
	for _, r := range value {
		switch {
		case r > 0xffff: // a surrogate pair of UTF-16
			out = appendEscape(appendEscape(out, 0xd800+(r-0x10000)>>10), 0xdc00+r&0x3ff)
		case r < ' ' || r > '~':
			out = appendEscape(out, r)
		case among(byte(r), `\ =:#!`):
			out = append(out, '\\', byte(r))
		default:
			out = append(out, byte(r))
		}
	}
	return string(out), ""
}

// toml finds comments, the four kinds of strings, and other scalars (TOML 1.0).
func (s *scanner) toml() {
	for s.more() {
		switch start := s.at; {
		case s.bareScalar(scalar):
		case s.take("#"):
			s.upTo("\n", escaped)
		case s.take(`"""`):
			for s.escapedString(`"`); s.more() && !s.take(`""`); {
				s.escapedString(`"`)
			}
			s.skipAll(`"`)
		case s.take(`"`):
			s.escapedString("\"\n")
		case s.take("'''"):
			s.closedBy("'''", onlyWord)
			s.skipAll("'")
		case s.take("'"):
			if s.skipTo("'\n"); s.take("'") {
				s.regions = append(s.regions, region{start, s.at, basicString, true})
			}
		default:
			s.at++
		}
	}
}

// basicString replaces a string in single quotes, which has no escapes.
func basicString(literal string) (text, problem string) {
	text, problem = escaped(literal[1 : len(literal)-1])
	return `"` + text + `"`, problem
}

// dotenv finds the values of lines NAME=VALUE, and comments.
func (s *scanner) dotenv(value writer) {
	for ; s.more(); s.upTo("\n", escaped) {
		s.skipAll("\n")
		if s.skipTo("=#\n"); !s.take("=") {
			continue
		}
		s.skipAll(" \t")
		start, write := s.at, value
		if quote := string(s.peek(0)); among(s.peek(0), `"'`) {
			s.skip(1)
			for s.skipTo(quote + `\`); s.take(`\`); s.skipTo(quote + `\`) {
				s.skip(1)
			}
			if !s.take(quote) {
				return
			}
			write = func(quoted string) (string, string) { return value(quoted[1 : len(quoted)-1]) }
		} else {
			for s.skipTo("#\r\n"); s.at > start && among(s.text[s.at-1], " \t"); {
				s.at--
			}
		}
		// Other quotes would change the template's own escapes and references.
		if !hasAny(string(s.text[start:s.at]), `$\`) {
			s.regions = append(s.regions, region{start, s.at, write, true})
		}
		s.skipTo(" \t\n") // what follows without a space is a comment only for some readers
	}
}

// dotenvValue writes what Node, the dotenv libraries of npm and PyPI, Compose and shells all read alike. The format
// has no standard, and they share no escape.
func dotenvValue(value string) (text, problem string) {
	has := func(part string) bool { return bytes.Contains([]byte(value+"'"), []byte(part)) }
	switch {
	case value != "" && isWord(value):
		return value, ""
	case !utf8.ValidString(value):
		return "", notUTF8
	case !hasAny(value, "'\r\x00") && !has(`\\`) && !has(`\'`) && !has("${"):
		return "'" + value + "'", ""
	case !hasAny(value, "\"\\$`\r\x00"):
		return `"` + value + `"`, ""
	}
	return "", "readers of .env files disagree about its quotes, backslashes, ${ or control characters. " +
		"Let the app read the variable itself, or encode it, for example with base64"
}

// expandedValue writes for dotenv-expand, which removes the quotes, and then replaces each $ that has no backslash.
func expandedValue(value string) (text, problem string) {
	has := func(part string) bool { return bytes.Contains([]byte(value+"\x00"), []byte(part)) }
	text = replaced(value, '$', `\$`)
	switch {
	case value != "" && isWord(value):
		return value, ""
	case !utf8.ValidString(value):
		return "", notUTF8
	case has("$("):
		return "", "some versions of dotenv-expand run what follows $( as a command. " +
			"Let the app read the variable itself"
	case hasAny(value, "\r\x00") || has("\\\x00"):
	case !has(`"`) && !has(`\n`) && !has(`\r`):
		return `"` + text + `"`, ""
	case !has("'"):
		return "'" + text + "'", ""
	case !has("`"):
		return "`" + text + "`", ""
	}
	return "", "dotenv can't read a carriage return, a final backslash, or all kinds of quotes together. " +
		"Let the app read the variable itself, or encode it, for example with base64"
}

func hasAny(text, set string) bool {
	for i := range len(text) {
		if among(text[i], set) {
			return true
		}
	}
	return false
}
