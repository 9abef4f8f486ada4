package lsp

import (
	"bytes"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/apparentlymart/go-textseg/v17/textseg"
	"github.com/hashicorp/hcl/v2"
)

// text is the content of a file as the parser reads it: without a byte order mark, with
// lines that end in "\n". Editors count neither that mark nor the ends of lines, so
// that their positions fit.
type text []byte

// line returns the bytes of a line, counted from 0, and where it begins.
func (t text) line(n int) (content []byte, start int) {
	for ; n > 0; n-- {
		i := bytes.IndexByte(t[start:], '\n')
		if i < 0 {
			return nil, len(t)
		}
		start += i + 1
	}
	if i := bytes.IndexByte(t[start:], '\n'); i >= 0 {
		return t[start : start+i], start
	}
	return t[start:], start
}

// pos converts a position of an editor. One behind the end of a line is that end, as the
// protocol says.
func (t text) pos(p position) hcl.Pos {
	content, start := t.line(max(p.Line, 0))
	n := 0
	for units := 0; n < len(content) && units < p.Character; {
		r, size := utf8.DecodeRune(content[n:])
		units += utf16.RuneLen(r)
		n += size
	}
	clusters := 0
	for rest := content[:n]; len(rest) > 0; clusters++ {
		size, _, _ := textseg.ScanGraphemeClusters(rest, true) // it never fails
		rest = rest[size:]
	}
	return hcl.Pos{Line: max(p.Line, 0) + 1, Column: clusters + 1, Byte: start + n}
}

// position converts an offset.
func (t text) position(offset int) position {
	before := t[:min(max(offset, 0), len(t))]
	p := position{Line: bytes.Count(before, []byte("\n"))}
	for _, r := range string(before[bytes.LastIndexByte(before, '\n')+1:]) {
		p.Character += utf16.RuneLen(r)
	}
	return p
}

func (t text) span(start, end int) span { return span{t.position(start), t.position(end)} }
