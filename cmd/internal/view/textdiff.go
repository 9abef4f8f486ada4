package view

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/aymanbagabas/go-udiff"

	"github.com/clusterform/clusterform/plan/codec"
)

// text writes how long text changes: members of JSON content, else a unified
// diff. Text that is all new or all gone is listed, cut after some lines unless
// all is wanted.
func (s *Stream) text(b *strings.Builder, before, after, indent string, all bool) {
	lines, diff := changedLines(before, after)
	all = all || diff // a diff is short by nature, and the point of the plan
	for i, l := range lines {
		if !all && i == listedLines && len(lines) > listedLines+1 {
			fmt.Fprintf(b, "%s… %d more lines (-expand shows all)\n", indent, len(lines)-i)
			return
		}
		b.WriteString(strings.TrimRight(indent+s.paint(signStyles[l[0]], oneLine(l)), " ") + "\n")
	}
}

// signStyles are those of the lines of a diff.
var signStyles = map[byte]style{'+': green, '-': red, '@': cyan, '~': yellow}

// changedLines are the lines that say how long text changes, each after its sign. diff is
// false where the text is all new or all gone.
func changedLines(before, after string) (lines []string, diff bool) {
	switch {
	case before == "":
		return prefixed("+ ", after), false
	case after == "":
		return prefixed("- ", before), false
	}
	if lines = jsonDiff(before, after); lines == nil {
		lines = lineEnds(before, after)
	}
	if lines == nil {
		lines = visible(unified(before, after))
	}
	return lines, true
}

func prefixed(sign, text string) []string {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for i, l := range lines {
		lines[i] = sign + l
	}
	return lines
}

// diffLines are the lines of a unified diff. If several changes share a hunk, udiff doesn't count
// the lines between them, and gets the new line numbers of later hunks wrong. So they are counted
// here.
func diffLines(file, before, after string) []string {
	lines := strings.Split(strings.TrimSuffix(udiff.Unified(file, file, before, after), "\n"), "\n")
	longer := 0 // how many lines the hunks so far add
	for i := 3; i < len(lines); i++ {
		switch l := lines[i]; {
		case strings.HasPrefix(l, "+"):
			longer++
		case strings.HasPrefix(l, "-"):
			longer--
		case strings.HasPrefix(l, "@@"):
			var from, fromCount, to, toCount int
			// Hunks include the lines around a change, so udiff never omits a count.
			if _, err := fmt.Sscanf(l, "@@ -%d,%d +%d,%d @@", &from, &fromCount, &to, &toCount); err == nil {
				lines[i] = fmt.Sprintf("@@ -%d,%d +%d,%d @@", from, fromCount, from+longer, toCount)
			}
		}
	}
	return lines
}

// unified returns the hunks of a unified diff without the file header.
func unified(before, after string) []string {
	lines := diffLines("", before, after)
	if len(lines) > 2 {
		lines = lines[2:]
	}
	for i, l := range lines {
		if l == "" {
			lines[i] = " "
		}
	}
	return lines
}

// lineEnds describes the difference between texts that differ only in their line endings; nil for
// other texts.
func lineEnds(before, after string) []string {
	plain := func(s string) string { return strings.ReplaceAll(s, "\r\n", "\n") }
	if before == after || plain(before) != plain(after) {
		return nil
	}
	kind := func(s string) string {
		switch crlf := strings.Count(s, "\r\n"); crlf {
		case 0:
			return "LF"
		case strings.Count(s, "\n"):
			return "CRLF"
		}
		return "LF and CRLF"
	}
	return []string{fmt.Sprintf("~ line ends: %s -> %s; the lines are the same", kind(before), kind(after))}
}

// visible marks white space and other characters that nobody sees, in lines of a diff
// that differ in nothing else.
func visible(lines []string) []string {
	seen := func(l string) string {
		return strings.Map(func(r rune) rune {
			if unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) {
				return -1
			}
			return r
		}, l[1:])
	}
	differs := func(l string) bool { return l[0] == '-' || l[0] == '+' }
	for hunk := range RunsOf(lines, func(a, b string) bool { return differs(a) && differs(b) }) {
		signs := map[string]string{} // of the lines that look alike
		for _, l := range hunk {
			if s := seen(l); !strings.Contains(signs[s], l[:1]) {
				signs[s] += l[:1]
			}
		}
		for i, l := range hunk {
			if len(signs[seen(l)]) == 2 {
				hunk[i] = l[:1] + marked(l[1:])
			}
		}
	}
	return lines
}

func marked(l string) string {
	var b strings.Builder
	for _, r := range l {
		switch {
		case r == ' ':
			b.WriteRune('·')
		case r == '\t':
			b.WriteRune('→')
		case r == '\r':
			b.WriteString("<CR>")
		case unicode.IsSpace(r) || unicode.Is(unicode.Cf, r):
			fmt.Fprintf(&b, "<U+%04X>", r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// jsonDiff compares two JSON objects or lists member by member, so that a
// change of order or white space shows as none; nil when either is not JSON or
// they differ in form alone.
func jsonDiff(before, after string) []string {
	var out []string
	if b, a := parseJSON(before), parseJSON(after); b != nil && a != nil {
		diffValue(&out, "", b, a)
	}
	return out
}

// parseJSON returns an object or a list, nil for other texts.
func parseJSON(text string) (v any) {
	t := strings.TrimSpace(text)
	dec := json.NewDecoder(strings.NewReader(t))
	dec.UseNumber()
	if t == "" || t[0] != '{' && t[0] != '[' || dec.Decode(&v) != nil || dec.More() {
		return nil
	}
	return v
}

func diffValue(out *[]string, path string, before, after any) {
	switch b := before.(type) {
	case map[string]any:
		if a, ok := after.(map[string]any); ok {
			diffObject(out, path, b, a)
			return
		}
	case []any:
		if a, ok := after.([]any); ok {
			diffList(out, path, b, a)
			return
		}
	}
	if x, y := codec.JSON(before), codec.JSON(after); x != y {
		*out = append(*out, fmt.Sprintf("~ %s: %s -> %s", path, x, y))
	}
}

func diffObject(out *[]string, path string, before, after map[string]any) {
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, k := range slices.Sorted(maps.Keys(both)) {
		b, inB := before[k]
		a, inA := after[k]
		at := strings.TrimPrefix(path+"."+k, ".")
		switch {
		case !inB:
			*out = append(*out, fmt.Sprintf("+ %s: %s", at, codec.JSON(a)))
		case !inA:
			*out = append(*out, fmt.Sprintf("- %s: %s", at, codec.JSON(b)))
		default:
			diffValue(out, at, b, a)
		}
	}
}

// diffList aligns the elements as lines are aligned, so that one inserted in
// the middle does not change all that follow it.
func diffList(out *[]string, path string, before, after []any) {
	if len(before) == len(after) {
		for i := range before {
			diffValue(out, fmt.Sprintf("%s[%d]", path, i), before[i], after[i])
		}
		return
	}
	join := func(list []any) string {
		var b strings.Builder
		for _, v := range list {
			b.WriteString(codec.JSON(v) + "\n")
		}
		return b.String()
	}
	for _, l := range unified(join(before), join(after)) {
		if l[0] == '+' || l[0] == '-' {
			*out = append(*out, fmt.Sprintf("%c %s[]: %s", l[0], path, l[1:]))
		}
	}
}

// PrintDiff shows how a file of the user's changes, in a form that patch reads.
func (s *Stream) PrintDiff(file, before, after string) {
	var b strings.Builder
	for _, l := range diffLines(Printable(file), before, after) {
		if s.TTY { // patch needs the exact lines
			l = Printable(l)
		}
		if strings.HasPrefix(l, "+++") || strings.HasPrefix(l, "---") {
			l = s.paint(bold, l)
		} else if l != "" {
			l = s.paint(signStyles[l[0]], l)
		}
		b.WriteString(l + "\n")
	}
	s.Print(b.String())
}
