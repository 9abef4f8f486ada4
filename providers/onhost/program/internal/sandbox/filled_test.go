package sandbox

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestFilledWaitsForTheCommand(t *testing.T) {
	for line, want := range map[string]bool{"/probe fetch /box": false, "/probe fetched": true, "git fetch": true,
		"init -- /probe fetch /box": true} {
		proc := fstest.MapFS{"7/cmdline": {Data: []byte(strings.ReplaceAll(line+" ", " ", "\x00"))}}
		if err := Filled(proc, "/probe"); (err == nil) != want {
			t.Errorf("%s: got %v", line, err)
		}
	}
}
