package minimal

import (
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

func TestCommandsOfHealthCheck(t *testing.T) {
	files := []f{{name: "bin/sh", text: "#!/bin/sh\n", mode: 0o755}, {name: "bin/probe", text: "true", mode: 0o755}}
	for line, want := range map[string]string{
		"curl -f http://localhost:$PORT/ || exit 1": "warning program curl\n",
		"probe | grep -q ok":                        "warning program grep\n",
		"set -e; [ -f /ready ] && /check":           "warning program /check\n",
		"probe 'a | b' || exit 1":                   "",
		"curl localhost || probe || exit 1":         "",
		"cd /bin && ./probe":                        "",
		"PATH=/opt check":                           "",
		"$CHECK":                                    "",
		"</dev/tcp/localhost/80":                    "",
		"probe '":                                   "",
	} {
		config := v1.Config{Cmd: []string{"sh"}, Healthcheck: &v1.HealthConfig{Test: []string{"CMD-SHELL", line}}}
		if got := shown(only(check(t, image(t, config, files), Options{}).Findings, "program")); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
