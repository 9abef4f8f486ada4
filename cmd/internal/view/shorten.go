package view

import (
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/secret"
)

const (
	// detailedBlocks is how many new blocks a plan may have before their values move to their headings. detailedLines
	// says the same of the lines of their texts.
	detailedBlocks, detailedLines = 5, 30
	// longestList is the column at which a list of values goes on in the next line.
	longestList = 120
	// These say how many characters of a new value show on its own line, and on that of its block.
	longestValue, longestFact = 400, 120

	shortenedMark = "shortened; -expand shows all"
)

// withoutMiddle shortens a redacted text. The end of a command matters as much as its start.
func withoutMiddle(text string, most int) (short string, cut bool) {
	all := []rune(text)
	if len(all) <= most {
		return text, false
	}
	return string(all[:most/2]) + " … " + string(all[len(all)-most/2:]), true
}

func omitsValues(b planfile.Block) bool {
	return slices.ContainsFunc(b.Lines, func(l planfile.Line) bool {
		return strings.Contains(l.After, " "+plan.Omitted) && !strings.Contains(l.After, shortenedMark)
	})
}

// isNested reports whether a line has a whole nested block, or a map.
func isNested(l planfile.Line) bool { return strings.HasPrefix(l.After, "{ ") && !l.Text }

func isNewBlock(b planfile.Block) bool {
	return len(b.Lines) > 0 && b.Lines[0].Field == "" && b.Lines[0].Action == plan.Create
}

// condensed moves the values of new blocks to their headings, if there are many such blocks. Texts of several lines
// stay where they are, unless there are many of those lines too.
func (s *Stream) condensed(blocks []planfile.Block) []planfile.Block {
	count, textLines := 0, 0
	for _, b := range blocks {
		if isNewBlock(b) {
			count++
			for _, l := range b.Lines {
				textLines += strings.Count(l.After, "\n")
			}
		}
	}
	if count <= detailedBlocks {
		return blocks
	}
	out := slices.Clone(blocks)
	for i, b := range blocks {
		if isNewBlock(b) {
			out[i].Lines = s.withValuesInHeading(b.Lines, textLines <= detailedLines)
		}
	}
	return out
}

func (s *Stream) withValuesInHeading(lines []planfile.Line, keepTexts bool) []planfile.Line {
	head, rest := lines[0], []planfile.Line(nil)
	shown, shortened := map[string]bool{}, false
	for _, l := range lines[1:] {
		switch {
		case l.Field == "" || l.Action != plan.Create || l.After == "" && !l.Secret(), isNested(l),
			keepTexts && !l.Secret() && isLong(l.Delta):
			rest = append(rest, l)
		case shown[l.Field]: // other hosts have other values
			shortened = true
		default:
			value, cut := withoutMiddle(strings.TrimSuffix(s.Secrets.RedactPlan(l.After), "\n"), longestFact)
			if value = `"` + strings.ReplaceAll(value, "\n", `\n`) + `"`; l.Secret() {
				value = secret.Redacted
			}
			head.After = strings.TrimPrefix(head.After+", "+l.Field+" "+value, ", ")
			shown[l.Field], shortened = true, shortened || cut || l.Remark != "" || len(l.Hosts) > 0
		}
	}
	if shortened {
		head.After += " (" + shortenedMark + ")"
	}
	return append([]planfile.Line{head}, rest...)
}

// brokenAtCommas breaks a long list of values, which starts in a column, between its entries. Further lines are
// indented.
func brokenAtCommas(list string, column, indent int) string {
	var b strings.Builder
	for i, entry := range entriesOf(list) {
		width := runewidth.StringWidth(entry)
		switch {
		case i == 0:
		case column+len(" ")+width > longestList:
			b.WriteString("\n" + strings.Repeat(" ", indent))
			column = indent
		default:
			b.WriteString(" ")
			column++
		}
		b.WriteString(entry)
		column += width
	}
	return b.String()
}

// entriesOf cuts a list at the space after each comma that is outside of quotes and inner brackets.
func entriesOf(list string) (entries []string) {
	depth, quoted, start := 0, false, 0
	if strings.HasPrefix(list, "{") {
		depth = -1
	}
	for i, c := range list {
		switch {
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{', c == '[', c == '(':
			depth++
		case c == '}', c == ']', c == ')':
			depth--
		case c == ' ' && depth == 0 && i > 0 && list[i-1] == ',':
			entries, start = append(entries, list[start:i]), i+1
		}
	}
	return append(entries, list[start:])
}
