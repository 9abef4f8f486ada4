package buildkit

import "testing"

func TestDifference(t *testing.T) {
	for _, c := range []struct{ first, second, answer, want string }{
		{"200\nok", "200\nok", "200\nClass not found", `line 2 is "Class not found" instead of "ok"`},
		{"ok\n10:01", "ok\n10:03", "ok\n10:02", ""},
		{"ok\n10:01", "ok\n10:03", "no\n10:02", `line 1 is "no" instead of "ok"`},
		{"ok", "ok", "ok\nwarning", "it has 2 lines instead of 1"},
		{"a\nok", "b\nc\nok", "ok", ""},
		{"a\nok", "b\nc\nok", "a", `the line "ok" is missing`},
	} {
		if got := difference(c.first, c.second, c.answer); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
