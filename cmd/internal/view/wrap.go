package view

import (
	"iter"
	"strings"

	"github.com/mattn/go-runewidth"
)

// wrap breaks the paragraphs of text at width columns, each line after prefix.
// A line that begins with a space is output of something else and stays as it
// is. Width 0 breaks nothing.
func wrap(text string, width int, prefix string) string {
	var b strings.Builder
	room := width - runewidth.StringWidth(prefix)
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		if width <= 0 || strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t") {
			writeLine(&b, prefix, line)
			continue
		}
		at := 0
		var cur strings.Builder
		for word := range strings.FieldsSeq(line) {
			w := runewidth.StringWidth(word)
			if at > 0 && at+1+w > room {
				writeLine(&b, prefix, cur.String())
				cur.Reset()
				at = 0
			}
			if at > 0 {
				cur.WriteByte(' ')
				at++
			}
			cur.WriteString(word)
			at += w
		}
		writeLine(&b, prefix, cur.String())
	}
	return b.String()
}

func writeLine(b *strings.Builder, prefix, line string) {
	b.WriteString(strings.TrimRight(prefix+line, " "))
	b.WriteByte('\n')
}

// pad fills text up to width columns.
func pad(text string, width int) string { return runewidth.FillRight(text, width) }

// plural returns "1 host" or "3 hosts".
func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return itoa(n) + " " + pluralOf(noun)
}

func pluralOf(noun string) string {
	if noun == "proxy" {
		return "proxies"
	}
	return noun + "s"
}

// someOf lists at most limit names and counts the rest.
func someOf(names []string, limit int) string {
	if limit <= 0 || len(names) <= limit {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:limit], ", ") + ", … " + itoa(len(names)-limit) + " more"
}

// Wrap breaks text at width columns.
func Wrap(text string, width int) string { return wrap(text, width, "") }

// RunsOf cuts a list into runs: an element stays with the one before it if they belong together.
func RunsOf[T any](list []T, together func(before, next T) bool) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for from, to := 0, 1; from < len(list); to++ {
			if to < len(list) && together(list[to-1], list[to]) {
				continue
			}
			if !yield(list[from:to]) {
				return
			}
			from = to
		}
	}
}
