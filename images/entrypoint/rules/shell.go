package rules

// shell finds words, strings and comments (POSIX, Shell Command Language, 2.2 and 2.3). In a subshell, it
// returns after the closing parenthesis. Here-documents, backquotes, arithmetic and ${…} are in no region.
func (s *scanner) shell(subshell bool) {
	const operators = blanks + ";&|<>()"
	var documents []string // the delimiters of here-documents that begin with the next line
	for s.more() {
		switch {
		case s.peek(0) == '#' && (s.at == 0 || among(s.text[s.at-1], operators)):
			s.upTo("\n", escaped)
		case s.take("$'"):
			for s.skipTo(`'\`); s.peek(0) == '\\'; s.skipTo(`'\`) {
				s.skip(2)
			}
			s.skip(1)
		case s.expansion(bareWord), s.take("<<<"):
		case s.take("'"):
			s.closedBy("'", singleQuoted)
		case s.take(`"`):
			s.shellString()
		case s.take("(("):
			s.skipNested('(', ')', 2)
		case s.take("("):
			s.shell(true)
		case subshell && s.take(")"):
			return
		case s.take("<<"):
			s.skipAll("- \t")
			start := s.at
			s.skipTo(operators)
			documents = append(documents, unquoted(s.text[start:s.at]))
		case s.take("\n"):
			for ; len(documents) > 0; documents = documents[1:] {
				s.skipDocument(documents[0])
			}
		default:
			s.value(bareWord)
		}
	}
}

// value moves on by one byte, which is a region if a value stands there.
func (s *scanner) value(w writer) {
	if s.at++; s.text[s.at-1] == gap {
		s.add(s.at-1, w)
	}
}

func (s *scanner) shellString() {
	for s.more() && !s.take(`"`) {
		if !s.expansion(doubleQuoted) {
			s.value(doubleQuoted)
		}
	}
}

// expansion scans what has the same meaning with and without double quotes around it, if that comes next.
func (s *scanner) expansion(w writer) bool {
	switch {
	case s.peek(0) == '\\':
		s.skip(2)
	case s.take("`"):
		s.skipTo("`")
		s.skip(1)
	case s.take("$(("):
		s.skipNested('(', ')', 2)
	case s.take("${"):
		s.skipNested('{', '}', 1)
	case s.take("$("):
		s.shell(true)
	case s.take("$"):
		if s.skip(identifier(s.text[s.at:])); s.peek(0) == gap {
			s.value(func(value string) (string, string) {
				text, problem := w(value)
				return `""` + text, problem // the value must not continue the name
			})
		}
	default:
		return false
	}
	return true
}

// skipNested skips to the end of so many open brackets.
func (s *scanner) skipNested(opening, closing byte, open int) {
	for ; s.more() && open > 0; s.at++ {
		switch s.peek(0) {
		case opening:
			open++
		case closing:
			open--
		}
	}
}

func (s *scanner) skipDocument(delimiter string) {
	for ended := false; s.more() && !ended; s.skip(1) {
		s.skipAll("\t")
		start := s.at
		s.skipTo("\n")
		ended = string(s.text[start:s.at]) == delimiter
	}
}

func unquoted(word []byte) string {
	var out []byte
	for _, c := range word {
		if !among(c, `'"\`) {
			out = append(out, c)
		}
	}
	return string(out)
}

const withNUL = "it has a NUL byte. Encode it, for example with base64"

func singleQuoted(value string) (text, problem string) {
	if hasNUL(value) {
		return "", withNUL
	}
	return replaced(value, '\'', `'\''`), ""
}

func bareWord(value string) (text, problem string) {
	text, problem = singleQuoted(value)
	return "'" + text + "'", problem
}

func doubleQuoted(value string) (text, problem string) {
	if hasNUL(value) {
		return "", withNUL
	}
	for _, c := range []byte("\\\"$`") {
		value = replaced(value, c, string([]byte{'\\', c}))
	}
	return value, ""
}
