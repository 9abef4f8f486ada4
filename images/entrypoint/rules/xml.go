package rules

import "unicode/utf8"

// xml finds character data, attribute values and comments (XML 1.0, 2.4 to 2.7).
func (s *scanner) xml() {
	for s.upTo("<", references); s.more(); s.upTo("<", references) {
		switch {
		case s.take("<!--"):
			s.closedBy("-->", xmlComment)
		case s.take("<![CDATA["):
			s.closedBy("]]>", characterData)
		default:
			s.tag()
		}
	}
}

func (s *scanner) tag() {
	for s.skipTo(`>"'`); s.more() && !s.take(">"); s.skipTo(`>"'`) {
		quote := string(s.text[s.at : s.at+1])
		s.at++
		s.closedBy(quote, references)
	}
}

// references writes a value for text and for attributes, where parsers turn tabs and line breaks into spaces.
func references(value string) (text, problem string) {
	if !utf8.ValidString(value) {
		return "", notUTF8
	}
	var out []byte
	for _, r := range value {
		switch {
		case r < utf8.RuneSelf && among(byte(r), "&<>\"'\t\n\r"):
			out = append(out, '&', '#', 'x', hexDigits[r>>4], hexDigits[r&15], ';')
		case r < ' ' || r == 0xfffe || r == 0xffff:
			return "", "it has a control character. Encode it, for example with base64"
		default:
			out = utf8.AppendRune(out, r)
		}
	}
	return string(out), ""
}

// xmlComment keeps two hyphens apart, which a comment can't have.
func xmlComment(value string) (text, problem string) {
	text, problem = references(value)
	return replaced(text, '-', "&#x2D;"), problem
}

// characterData interrupts a CDATA section, which has no escapes.
func characterData(value string) (text, problem string) {
	text, problem = references(value)
	return "]]>" + text + "<![CDATA[", problem
}
