package table

import "testing"

func TestOnlyClearlyMoreErrorsAreWorse(t *testing.T) {
	sound, flaky := Counts{Requests: 1000}, Counts{Requests: 1000, Errors: 300}
	for _, c := range []struct {
		name       string
		now, usual Counts
		worse      bool
	}{
		{"all fail", Counts{Requests: 20, Errors: 20}, sound, true},
		{"half fail", Counts{Requests: 60, Errors: 30}, sound, true},
		{"few requests", Counts{Requests: 5, Errors: 5}, sound, false},
		{"a few errors", Counts{Requests: 200, Errors: 12}, sound, false},
		{"as before", Counts{Requests: 40, Errors: 19}, flaky, false},
		{"all fail where some did", Counts{Requests: 40, Errors: 40}, flaky, true},
		{"nothing is known of before", Counts{Requests: 40, Errors: 40}, Counts{}, false},
	} {
		if got := c.now.Worse(c.usual); got != c.worse {
			t.Errorf("%s: worse is %v", c.name, got)
		}
	}
}
