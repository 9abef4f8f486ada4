// Package attrtest has what tests of providers/mesos and its packages share: attributes as
// they are after decoding, with places in a file, a comparison of diagnostics, a start
// wrapper and certificates. It must import none of them.
package attrtest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// At is a line of a configuration.
func At(line int) diag.Range {
	return diag.Range{File: "prod.cf.hcl", Start: diag.Pos{Line: line}}
}

// Of is an attribute that is set on a line.
func Of[T any](line int, v T) providers.Attr[T] {
	return providers.Attr[T]{V: v, At: At(line), Set: true}
}

// Map is a map whose first entry, by name, stands on line+1, and so on.
func Map(line int, m map[string]string) providers.Attr[map[string]string] {
	a := Of(line, m)
	a.Items = map[string]diag.Range{}
	for i, k := range slices.Sorted(maps.Keys(m)) {
		a.Items[k] = At(line + 1 + i)
	}
	return a
}

// Expect compares diagnostics with "line severity summary" texts; each detail
// must hold what is after a colon.
func Expect(t *testing.T, ds diag.List, want ...string) {
	t.Helper()
	var got []string
	for _, d := range ds {
		got = append(got, fmt.Sprintf("%d %s %s", d.Subject.Start.Line, d.Severity, d.Summary))
	}
	var heads []string
	for i, w := range want {
		head, hint, _ := strings.Cut(w, ": ")
		heads = append(heads, head)
		if i < len(ds) && !strings.Contains(ds[i].Detail, hint) {
			t.Errorf("the detail of %q is %q, want %q in it", head, ds[i].Detail, hint)
		}
	}
	if strings.Join(got, "\n") != strings.Join(heads, "\n") {
		t.Errorf("diagnostics are\n%s\nwant\n%s\n(%v)", strings.Join(got, "\n"), strings.Join(heads, "\n"), ds)
	}
}
