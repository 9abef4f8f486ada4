package view

import (
	"strings"
	"testing"
)

func TestListsBreakOnlyBetweenEntries(t *testing.T) {
	long := strings.Repeat("x", 100)
	for _, want := range []string{
		"a 1, b 2",
		"a " + long + ",\n  b [one, two, three]",
		"a " + long + ",\n  b \"one, two, three\"",
		"{ a " + long + ",\n  b { one 1, two 2 } }",
	} {
		if got := brokenAtCommas(strings.ReplaceAll(want, "\n  ", " "), 10, 2); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
