package view

import (
	"io"
	"strings"
	"testing"
)

func TestTrafficExplainsWhatIsNotJudged(t *testing.T) {
	for want, seen := range map[string]Traffic{
		"app.web answered 404 at port 80 before this run":      {Usual: 404},
		"app.web didn't answer at port 80 before this run":     {Silent: true, Failed: 3},
		"app.web failed at port 80 without notice: status 500": {Usual: 404, Unannounced: 3, Reason: "status 500"},
	} {
		seen.App, seen.Via = "app.web", "port 80"
		got := TestResult{Traffic: []Traffic{seen}}.traffic(&Stream{w: io.Discard})
		if !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}
