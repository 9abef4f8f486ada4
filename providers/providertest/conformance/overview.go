package conformance

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/clusterform/clusterform/plan/overview"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
)

// RenderOverview shows what the default view says of a plan: its edits, effects and order.
func RenderOverview(p *planner.Plan) string {
	v := overview.Outline(p).Overview
	if v == nil {
		return "no overview\n"
	}
	var b strings.Builder
	for _, block := range v.Blocks {
		fmt.Fprintln(&b, block.Addr)
		for _, l := range block.Lines {
			b.WriteString(row(l.Symbol(), l.Field, values(l), on(l.Hosts), l.Remark))
		}
		for _, n := range block.Notes {
			b.WriteString(row("note", on(n.Hosts), n.Text))
		}
	}
	for _, x := range v.Impacts {
		b.WriteString(row("effect", string(x.Kind), x.Object, on(x.Hosts), x.Detail))
	}
	for _, t := range v.Order {
		b.WriteString(row(fmt.Sprint(t.N), strings.Join(t.Names, ", "), on(t.Hosts), strings.Join(t.Verbs, ", "),
			strings.Join(t.Remarks, "; ")))
	}
	for _, w := range v.Worst() {
		b.WriteString(row("last line", string(w.Kind), strings.Join(w.Objects, ", ")))
	}
	return b.String()
}

func values(l planfile.Line) string {
	switch {
	case l.Secret():
		return "(sensitive)"
	case strings.Contains(l.Before+l.After, "\n"):
		return fmt.Sprintf("%q -> %q", l.Before, l.After)
	case l.Before != "" && l.After != "":
		return l.Before + " -> " + l.After
	}
	return l.Before + l.After
}

func on(hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	return "on " + strings.Join(hosts, ", ")
}

func row(cells ...string) (text string) {
	for _, cell := range cells {
		if cell != "" {
			text += "  " + cell
		}
	}
	return text + "\n"
}

// Golden compares plans with those in a file. With update, it writes the file anew.
func Golden(t *testing.T, path string, got []byte, update bool) {
	t.Helper()
	if update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, _ := os.ReadFile(path); !bytes.Equal(want, got) { // a missing file differs
		t.Errorf("the plans differ; -update writes them anew:\n%s", diff.Diff(path, want, "now", got))
	}
}
