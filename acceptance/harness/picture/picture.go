// Package picture draws the pictures of the manual from the output of commands.
package picture

import (
	"fmt"
	"html"
	"strings"
	"unicode/utf8"
)

// Terminal draws what a command leaves on a terminal as SVG.
func Terminal(prompt, screen string) []byte {
	const erase, margin, lineHeight, columnWidth = "\x1b[J", 16, 19, 8.5
	parts := strings.Split(strings.ReplaceAll(screen, "\r", ""), erase) // progress lines are erased
	lines := strings.Split(prompt+strings.TrimRight(parts[len(parts)-1], "\n"), "\n")
	var body strings.Builder
	class, columns := "", 0
	for i, line := range lines {
		fmt.Fprintf(&body, `<text x="%d" y="%d" xml:space="preserve">`, margin, margin+14+i*lineHeight)
		width := 0
		for j, text := range strings.Split(line, "\x1b[") {
			if j > 0 {
				class, text, _ = strings.Cut(text, "m")
			}
			if text != "" {
				fmt.Fprintf(&body, `<tspan class="c%s">%s</tspan>`, class, html.EscapeString(text))
			}
			width += utf8.RuneCountInString(text)
		}
		columns = max(columns, width)
		body.WriteString("</text>\n")
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d">
<style>
text { font: 14px ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace; fill: #e6edf3; white-space: pre }
.c1 { font-weight: bold } .c2 { fill: #9198a1 } .c31 { fill: #ff7b72 } .c32 { fill: #3fb950 } .c33 { fill: #d29922 }
</style>
<rect width="100%%" height="100%%" rx="6" fill="#0d1117"/>
%s</svg>
`, 2*margin+float64(columns)*columnWidth, 2*margin+len(lines)*lineHeight, &body)
}
