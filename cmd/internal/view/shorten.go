package view

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/secret"
)

const (
	// detailedBlocks is how many new blocks a plan may have before each of them gets only one line.
	detailedBlocks = 5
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

// condensed moves the values of new blocks to their headings, if there are many such blocks.
func (s *Stream) condensed(blocks []planfile.Block) []planfile.Block {
	out, count := slices.Clone(blocks), 0
	for i, b := range blocks {
		if isNewBlock(b) {
			out[i].Lines, count = s.withValuesInHeading(b.Lines), count+1
		}
	}
	if count <= detailedBlocks {
		return blocks
	}
	return out
}

func (s *Stream) withValuesInHeading(lines []planfile.Line) []planfile.Line {
	head, rest := lines[0], []planfile.Line(nil)
	shown, shortened := map[string]bool{}, false
	for _, l := range lines[1:] {
		switch {
		case l.Field == "" || l.Action != plan.Create || l.After == "" && !l.Secret, isNested(l):
			rest = append(rest, l)
		case shown[l.Field]: // other hosts have other values
			shortened = true
		default:
			value, cut := withoutMiddle(strings.TrimSuffix(s.Secrets.RedactPlan(l.After), "\n"), longestFact)
			if value = `"` + strings.ReplaceAll(value, "\n", `\n`) + `"`; l.Secret {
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
