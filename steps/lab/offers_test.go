package lab

import "testing"

func TestStanzas(t *testing.T) {
	const list = "Package: a\nVersion: 1\n\nPackage: ab\nDescription: x\n Package: a\n\n\nPackage: c\n"
	for name, want := range map[string]string{
		"a":  "Package: a\nVersion: 1\n\n",
		"ab": "Package: ab\nDescription: x\n Package: a\n\n",
		"c":  "Package: c\n\n",
		"x":  "",
	} {
		if got := string(stanzas([]byte(list), map[string]bool{name: true})); got != want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
