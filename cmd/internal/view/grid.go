package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

// A grid takes the width of its stream, within these limits.
const narrowestGrid, gridWidth = 80, 100

// gridRow has as many cells as its grid has headers.
type gridRow struct {
	cells []string
	style style
}

// grid shows rows below their headers. It leaves out empty columns, and shortens the widest ones until it fits.
func (s *Stream) grid(headers []string, rows []gridRow) string {
	if len(rows) == 0 {
		return ""
	}
	widths, total := make([]int, len(headers)), -2
	for i, header := range headers {
		for _, row := range rows {
			widths[i] = max(widths[i], runewidth.StringWidth(s.clipped(row.cells[i], gridWidth)))
		}
		if widths[i] > 0 {
			widths[i] = max(widths[i], len(header))
			total += widths[i] + 2
		}
	}
	limit := min(gridWidth, max(narrowestGrid, cmp.Or(s.width(), gridWidth)))
	for ; total > limit; total-- {
		cut := widths[1:]
		if widths[0] > limit/2 { // names stay whole if they can
			cut = widths
		}
		cut[slices.Index(cut, slices.Max(cut))]--
	}
	var b strings.Builder
	for _, row := range append([]gridRow{{headers, bold}}, rows...) {
		var line strings.Builder
		for i, cell := range row.cells {
			if widths[i] > 0 {
				line.WriteString(pad(s.clipped(cell, widths[i]), widths[i]+2))
			}
		}
		b.WriteString(s.paint(row.style, strings.TrimRight(line.String(), " ")) + "\n")
	}
	return b.String()
}

// clipped returns one line of at most that width. Secrets go first, because a part of one isn't recognised.
func (s *Stream) clipped(text string, width int) string {
	return runewidth.Truncate(oneLine(s.Secrets.Redact(text)), width, "…")
}
