package marathon

import (
	"testing"

	version "github.com/hashicorp/go-version"
)

func TestFormats(t *testing.T) {
	for _, c := range []struct {
		from, to string
		order    int
		jump     bool
	}{
		{"1.8.222", "1.8.180", -1, false},
		{"1.8.180", "1.8.222", 1, false},
		{"1.8.207", "1.8.222", 0, false},
		{"1.9.109", "1.9.34", -1, false},
		{"1.9.109", "1.10.26", 1, false},
		{"1.6.567", "1.8.222", 2, false},
		{"1.7.236", "1.9.109", 2, true},
	} {
		from, to := version.Must(version.NewVersion(c.from)), version.Must(version.NewVersion(c.to))
		order, _ := formats(from, to)
		if _, jump := minor(from, to); order != c.order || jump != c.jump {
			t.Errorf("%s to %s: order %d, jump %v", c.from, c.to, order, jump)
		}
	}
}
