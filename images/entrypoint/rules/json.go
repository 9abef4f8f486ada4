package rules

import (
	"strings"
	"unicode/utf8"
)

// json finds strings and other scalars (RFC 8259). A string ends with its line, so a variable can also have
// this quoting in a file with similar strings and other comments, such as JavaScript.
func (s *scanner) json() {
	for s.more() {
		switch {
		case s.bareScalar(scalar):
		case s.take(`"`):
			s.escapedString("\"\n")
		default:
			s.at++
		}
	}
}

// bareScalar scans a scalar without quotes, if one comes next.
func (s *scanner) bareScalar(w writer) bool {
	start := s.at
	for s.peek(0) == gap || isAlphanumeric(s.peek(0)) || among(s.peek(0), "_.+-") {
		s.at++
	}
	if s.at > start {
		s.regions = append(s.regions, region{start, s.at, w, true})
	}
	return s.at > start
}

// escapedString scans a string in which a backslash escapes, up to and including one of its ends.
func (s *scanner) escapedString(ends string) {
	for s.upTo(ends+`\`, escaped); s.peek(0) == '\\'; s.upTo(ends+`\`, escaped) {
		s.skip(2)
	}
	s.skip(1)
}

const notUTF8 = "it isn't UTF-8. Encode it, for example with base64"

// escaped writes a value for double quotes of JSON and of YAML.
func escaped(value string) (text, problem string) {
	if !utf8.ValidString(value) {
		return "", notUTF8
	}
	var out []byte
	for _, r := range value {
		switch {
		case r == '"' || r == '\\':
			out = append(out, '\\', byte(r))
		case r == '\n':
			out = append(out, `\n`...)
		case !printable(r):
			out = appendEscape(out, r)
		default:
			out = utf8.AppendRune(out, r)
		}
	}
	return string(out), ""
}

// JSONString returns a value in double quotes.
func JSONString(value string) string {
	text, _ := escaped(strings.ToValidUTF8(value, string(utf8.RuneError)))
	return `"` + text + `"`
}

func appendEscape(out []byte, r rune) []byte {
	return append(out, '\\', 'u', hexDigits[r>>12], hexDigits[r>>8&15], hexDigits[r>>4&15], hexDigits[r&15])
}

// printable is false for control characters, and for those that YAML 1.1 takes as line breaks or rejects.
func printable(r rune) bool {
	return r >= ' ' && (r < 0x7f || r > 0x9f) && r != 0x2028 && r != 0x2029 && r != 0xfeff && r != 0xfffe && r != 0xffff
}

// scalar writes a value that has no quotes in its template: true, false and decimal numbers keep their
// type, and all else is a string.
func scalar(value string) (text, problem string) {
	if keepsType(value) {
		return value, ""
	}
	text, problem = escaped(value)
	return `"` + text + `"`, problem
}

func keepsType(value string) bool { return value == "true" || value == "false" || isDecimal(value) }

// isDecimal is false for numbers with a leading zero, which YAML reads as octal.
func isDecimal(value string) bool {
	const digits = "0123456789"
	s := scanner{text: []byte(value)}
	s.take("-")
	if !isDigit(s.peek(0)) {
		return false
	}
	if !s.take("0") {
		s.skipAll(digits)
	}
	if isDigit(s.peek(1)) && s.take(".") {
		s.skipAll(digits)
	}
	return !s.more()
}
