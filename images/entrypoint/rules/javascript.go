package rules

import (
	"bytes"
	"unicode/utf8"
)

// javascript finds strings, comments and other scalars, up to a closing brace that it hasn't opened. Source: ECMA-262,
// clause 12.
func (s *scanner) javascript() {
	afterOperand := false // a slash then divides, and doesn't begin a regular expression
	for s.more() && s.peek(0) != '}' {
		start, c := s.at, s.peek(0)
		switch {
		case among(c, " \t\r\n"):
			s.at++
		case s.take("//"):
			s.upTo("\n", inScript)
		case s.take("/*"):
			s.closedBy("*/", inScript)
		case c == '/' && !afterOperand:
			s.regularExpression()
			afterOperand = true
		case among(c, "\"'`"):
			s.scriptString(c)
			afterOperand = true
		case s.take("{"):
			s.javascript()
			s.skip(1)
			afterOperand = false
		case s.bareScalar(scriptScalar):
			word := s.text[start:s.at]
			afterOperand = !among(word[len(word)-1], "+-") && !isKeyword(word)
		default:
			s.at++
			afterOperand = among(c, ")]$") || c >= utf8.RuneSelf
		}
	}
}

// isKeyword knows those that an expression follows.
func isKeyword(word []byte) bool {
	const keywords = " return typeof case in of else void delete throw yield await "
	return bytes.Contains([]byte(keywords), []byte(" "+string(word)+" "))
}

func (s *scanner) scriptString(quote byte) {
	ends := string(quote) + "\\\n"
	if quote == '`' {
		ends = "`\\$"
	}
	for s.skip(1); ; {
		s.upTo(ends, inScript)
		switch {
		case s.take(`\`):
			s.skip(1)
		case s.take("${"):
			s.javascript()
			s.skip(1)
		case !s.take("$"):
			s.skip(1)
			return
		}
	}
}

func (s *scanner) regularExpression() {
	inClass := false
	for s.skip(1); s.peek(0) != '\n' && (inClass || s.peek(0) != '/'); s.skip(1) {
		inClass = s.peek(0) == '[' || inClass && s.peek(0) != ']'
		if s.peek(0) == '\\' {
			s.skip(1)
		}
	}
	s.skip(1)
}

// inScript writes a value for each kind of string and comment, also in a script element of HTML.
func inScript(value string) (text, problem string) {
	if !utf8.ValidString(value) {
		return "", notUTF8
	}
	var out []byte
	for _, r := range value {
		if !printable(r) || r < utf8.RuneSelf && among(byte(r), "\"'`\\${<*") {
			out = appendEscape(out, r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	return string(out), ""
}

// scriptScalar is scalar for JavaScript.
func scriptScalar(value string) (text, problem string) {
	if keepsType(value) {
		return value, ""
	}
	text, problem = inScript(value)
	return `"` + text + `"`, problem
}
