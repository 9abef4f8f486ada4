package minimal

import (
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

func TestScriptOfAnInterpreter(t *testing.T) {
	files := []f{{name: "srv/app.py", text: "1"}, {name: "srv/closed.py", text: "1", mode: 0o600}}
	for _, name := range []string{"python3.11", "java", "init"} {
		files = append(files, f{name: "bin/" + name, text: "#!/bin/init\n", mode: 0o755})
	}
	for command, want := range map[string]string{
		"python3.11 -u app.py other.py":    "",
		"python3.11 -m tool.py":            "",
		"python3.11 /run/app/rendered.py":  "",
		"init other.py":                    "",
		"python3.11 /app.py":               "warning program /app.py\n",
		"python3.11 closed.py":             "warning program /srv/closed.py\n",
		"init -- java -Xmx1g -jar app.jar": "warning program /srv/app.jar\n",
	} {
		img := image(t, v1.Config{Cmd: strings.Fields(command), WorkingDir: "/srv", User: "5"}, files)
		if got := shown(only(check(t, img, Options{}).Findings, "program")); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}
