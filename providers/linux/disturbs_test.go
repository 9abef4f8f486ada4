package linux

import (
	"strings"
	"testing"
)

func TestServicesThatAScriptStops(t *testing.T) {
	for script, want := range map[string]string{
		"systemctl restart a":                              "a",
		"sudo /bin/systemctl -q try-restart 'a' b.service": "a b.service",
		"systemctl daemon-reload && systemctl stop a@1; b": "a@1",
		"systemctl restart --no-block a >log":              "a",
		"systemctl disable --now a":                        "a",
		"service a restart\n/etc/init.d/b stop":            "a b",
		"invoke-rc.d a stop":                               "a",
		"systemctl reload a; systemctl start b":            "",
		"systemctl disable a":                              "",
		"true # systemctl restart a":                       "",
		`systemctl restart "$a" 'b*' c@.service`:           "",
	} {
		if got := strings.Join(stoppedByScript(script), " "); got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}
