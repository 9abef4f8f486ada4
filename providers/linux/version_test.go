package linux

import "testing"

func TestSatisfies(t *testing.T) {
	for _, c := range []struct {
		have, want string
		ok         bool
	}{
		{"1.11.0-2.0.1", "", true},
		{"1.11.0-2.0.1", "1.11.0-2.0.1", true},
		{"1.11.0-2.0.1", "= 1.11.0-2.0.1", true},
		{"1.11.0-2.0.1", "1.11.0", true},
		{"1.11.0-2.0.1", "1.11.0-2.0.2", false},
		{"1.11.0-2.0.1", "1.11", false},
		{"1.11.0-2.0.107.ubuntu1404", "~> 1.11", true},
		{"1.11.0-2.0.107.ubuntu1404", "~> 1.10.0", false},
		{"1.11.0-2.0.107.ubuntu1404", ">= 1.4, < 2", true},
		{"1.11.0-0.9.0.debian12", "1.11.0-0.9.0", true},
		{"1.11.0-0.9.0.debian12", "1.11.0-0.9", false},
		{"1.11.0-0.8.0.debian12", "1.11.0-0.9.0", false},
		{"1.11.0", "!= 1.11.0", false},
		{"1:2.3-4", "2.3-4", false},
		{"1:2.3-4", "1:2.3-4", true},
		{"0:2.3-4", "2.3-4", true},
		{"1:2.3-4", "2.3", true},
		{"1:2.3-4", ">= 2", true},
		{"2.3~rc1-1", ">= 2.3", false},
		// go-version's rule: a pre-release fits only constraints that name one.
		{"2.3~rc1-1", "< 2.3", false},
		{"2.3~rc1-1", ">= 2.3-rc0", true},
		{"3.8.0-11+deb12u2", "3.8.0", true},
		{"3.8.0+dfsg-1", "~> 3.8.0", true},
		{"7.88.1-10+deb12u5", "~> 7.88", true},
		{"20.10.24+dfsg1-1+b3", "< 21", true},
		{"snapshot", ">= 1", false},
		{"1.2", "not a version, at all", false},
	} {
		if got := satisfies(c.have, c.want); got != c.ok {
			t.Errorf("satisfies(%q, %q) = %v", c.have, c.want, got)
		}
	}
}

func TestAllTooNew(t *testing.T) {
	offered := []string{"27.1.0-1", "26.1.5+dfsg1-9"}
	for declared, want := range map[string]bool{"< 26": true, ">= 20, <= 25": true, "< 27": false, ">= 28": false,
		"28.0.0": false, "": false} {
		if got := allTooNew(offered, declared); got != want {
			t.Errorf("%q: %v", declared, got)
		}
	}
}
