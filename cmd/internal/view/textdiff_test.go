package view

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// TestHunkHeaders: each hunk begins at the lines that its header says.
func TestHunkHeaders(t *testing.T) {
	var before, after []string
	for i := 1; i <= 90; i++ {
		l := fmt.Sprintf("line %d", i)
		before = append(before, l)
		switch i {
		case 10, 14, 70: // two of them share a hunk
			after = append(after, "new", l)
		case 40:
		default:
			after = append(after, l)
		}
	}
	var got []string
	for _, l := range unified(strings.Join(before, "\n")+"\n", strings.Join(after, "\n")+"\n") {
		if l[0] == '@' {
			got = append(got, l)
		}
	}
	want := []string{"@@ -7,10 +7,12 @@", "@@ -37,7 +39,6 @@", "@@ -67,6 +68,7 @@"}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestInvisibleChanges: invisible characters are marked if lines differ in nothing else.
func TestInvisibleChanges(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"a\nb\n", "a\r\nb\r\n", "~ line ends: LF -> CRLF; the lines are the same"},
		{"a\r\nb\n", "a\nb\n", "~ line ends: LF and CRLF -> LF; the lines are the same"},
		{"{}\n", "{}\r\n", "~ line ends: LF -> CRLF; the lines are the same"},
		{"a b\nc\n", "a  b \nc\n", "@@ -1,2 +1,2 @@|-a·b|+a··b·| c"},
		{"k: v\n", "k:\tv\r\n", "@@ -1 +1 @@|-k:·v|+k:→v<CR>"},
		{"a b\n", "\ufeffa\u00a0b\n", "@@ -1 +1 @@|-a·b|+<U+FEFF>a<U+00A0>b"},
		{"a b\n", "a c\n", "@@ -1 +1 @@|-a b|+a c"},
		{"a b\nx\n", "a  b\ny y\n", "@@ -1,2 +1,2 @@|-a·b|-x|+a··b|+y y"},
	} {
		var b strings.Builder
		(&Stream{}).text(&b, c.before, c.after, "", false)
		if got := strings.ReplaceAll(strings.TrimSpace(b.String()), "\n", "|"); got != c.want {
			t.Errorf("%q -> %q\ngot  %s\nwant %s", c.before, c.after, got, c.want)
		}
	}
}

func TestFinalLineEndOfOneLine(t *testing.T) {
	var b strings.Builder
	d := plan.Delta{Field: "content", Before: "token\n", After: "token"}
	(&Stream{}).delta(&b, plan.Update, d, d.Field, PlanOptions{})
	if !strings.Contains(b.String(), "No newline at end of file") {
		t.Errorf("the plan shows\n%s", &b)
	}
}
