package rules

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

const (
	blanks         = " \t\r\n"
	flowIndicators = ",[]{}"
)

// yaml finds the scalars and comments of YAML 1.2.
func (s *scanner) yaml() {
	s.take("\ufeff")
	depth := 0  // of brackets
	node := 0   // the column of the last scalar, which a colon makes a key
	owner := -1 // the column of the last key or dash: the lines of its value are indented further
	for s.skipAll(blanks); s.more(); s.skipAll(blanks) {
		c, alone := s.peek(0), among(s.peek(1), blanks)
		switch {
		case c == '#':
			s.upTo("\n", escaped)
		case s.column() == 0 && among(s.peek(3), blanks) && (s.take("---") || s.take("...")):
			owner = -1
		case among(c, "-?") && alone:
			owner = s.column()
			s.at++
		case c == ':' && (alone || depth > 0):
			owner = node
			s.at++
		case among(c, "[{"):
			depth++
			s.at++
		case among(c, "]}"):
			depth = max(depth-1, 0)
			s.at++
		case c == ',':
			s.at++
		case among(c, "&*!"):
			s.skipTo(blanks + flowIndicators)
		case among(c, "|>"):
			s.blockScalar(owner)
		default:
			node = s.column()
			s.flowScalar(owner, depth > 0)
		}
	}
}

func (s *scanner) column() int {
	n := 0
	for n < s.at && s.text[s.at-n-1] != '\n' {
		n++
	}
	return n
}

// nextLine returns the indentation and the first byte of the next line that isn't blank; -1 if there is none.
func (s *scanner) nextLine() (indentation int, first byte) {
	ahead := scanner{text: s.text, at: s.at}
	ahead.skipTo("\n")
	if ahead.skipAll(blanks); !ahead.more() {
		return -1, 0
	}
	return ahead.column(), ahead.peek(0)
}

func (s *scanner) flowScalar(owner int, inBrackets bool) {
	switch {
	case s.take(`"`):
		s.escapedString(`"`)
	case s.take("'"):
		s.closedBy("'", singleQuotedYAML)
	default:
		s.plainScalar(owner, inBrackets)
	}
}

// plainScalar scans a scalar without quotes. One of several lines is no region, since quotes would
// change how its lines are joined.
func (s *scanner) plainScalar(owner int, inBrackets bool) {
	start, end := s.at, s.at
	for s.more() && !s.endsPlain(inBrackets) {
		if s.peek(0) == '\n' {
			indentation, first := s.nextLine()
			if first == '#' || indentation <= owner && !inBrackets || indentation <= 0 {
				break
			}
		} else if !among(s.peek(0), blanks) {
			end = s.at + 1
		}
		s.at++
	}
	if s.at = max(end, start+1); bytes.IndexByte(s.text[start:s.at], '\n') < 0 {
		s.regions = append(s.regions, region{start, s.at, scalar, true})
	}
}

func (s *scanner) endsPlain(inBrackets bool) bool {
	c, next := s.peek(0), s.peek(1)
	return c == ':' && among(next, blanks) || among(c, " \t") && next == '#' || inBrackets && among(c, flowIndicators)
}

// blockScalar scans the lines after | or >.
func (s *scanner) blockScalar(owner int) {
	folded, header := s.peek(0) == '>', s.at
	s.skipTo(blanks)
	margin, _ := s.nextLine()
	stated := false
	for _, c := range s.text[header:s.at] {
		if isDigit(c) {
			margin, stated = max(owner, 0)+int(c-'0'), true
		}
	}
	s.upTo("\n", escaped)
	for first := !stated; margin > owner; first = false {
		if indentation, _ := s.nextLine(); indentation < margin {
			return
		}
		s.skipAll(blanks)
		// YAML takes the indentation from the first line, and doesn't fold a line that begins with a space.
		if s.peek(0) == gap && (first || folded) {
			s.at++
			s.add(s.at-1, block{margin: margin, folded: folded, leading: true}.write)
		}
		s.upTo("\n", block{margin: margin, folded: folded}.write)
	}
}

// block is a place in a block scalar.
type block struct {
	margin          int
	folded, leading bool
}

const needsEscapes = "it has a line break, a control character or a leading space. " +
	"Refer to it in double quotes"

func (b block) write(value string) (text, problem string) {
	allowed := "\t\n"
	if b.folded {
		allowed = "\t"
	}
	if !verbatim(value, allowed) || b.leading && value != "" && among(value[0], blanks) {
		return "", needsEscapes
	}
	var lineBreak strings.Builder
	lineBreak.WriteString("\n")
	for range b.margin {
		lineBreak.WriteString(" ")
	}
	return replaced(value, '\n', lineBreak.String()), ""
}

func singleQuotedYAML(value string) (text, problem string) {
	if !verbatim(value, "\t") {
		return "", needsEscapes
	}
	return replaced(value, '\'', "''"), ""
}

// verbatim reports whether a value has only printable characters and allowed ones.
func verbatim(value, allowed string) bool {
	for _, r := range value {
		if !printable(r) && (r > ' ' || !among(byte(r), allowed)) {
			return false
		}
	}
	return utf8.ValidString(value)
}
