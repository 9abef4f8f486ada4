package entrypoint_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// TestValuesFromFiles: without File, NAME_FILE only counts where the app wouldn't start otherwise.
func TestValuesFromFiles(t *testing.T) {
	const secret = "a \"b\" $A `c`\nd"
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(secret+"\n\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	mounted := "A_FILE=" + file
	required := []entrypoint.Variable{{Name: "A"}}
	optional := []entrypoint.Variable{{Name: "A", Default: new("x")}}
	fromFile := []entrypoint.Variable{{Name: "A", Default: new("x"), File: true}}
	cases := []testCase{
		{name: "missing", env: []string{mounted}, variables: required, text: "<$A>", want: "<" + secret + ">"},
		{name: "set", env: []string{mounted, "A=1"}, variables: required, text: "<$A>", want: "<1>"},
		{name: "empty", env: []string{mounted, "A="}, variables: required, text: "<$A>", want: "<>"},
		{name: "default", env: []string{mounted}, variables: optional, text: "<$A>", want: "<x>"},
		{name: "default in the text", env: []string{mounted}, variables: required, text: "<${A:-y}>", want: "<y>"},
		{name: "file", env: []string{mounted, "A="}, variables: fromFile, text: "<${A:-y}>", want: "<" + secret + ">"},
		{name: "no file", env: []string{"A_FILE="}, variables: fromFile, text: "<$A>", want: "<x>"},
		{name: "neither", env: []string{"A_FILE="}, variables: required, text: "<$A>", missing: []string{"A"}},
	}
	for name, start := range forms(t) {
		t.Run(name, func(t *testing.T) {
			for _, c := range cases {
				t.Run(c.name, func(t *testing.T) { runCase(t, start, c) })
			}
			spec := entrypoint.Spec{Templates: []entrypoint.Template{
				{Name: "t", Source: file, Target: filepath.Join(t.TempDir(), "out"), Variables: fromFile}}}
			for _, path := range []string{"/hunter2", t.TempDir()} {
				cmd := start(t, spec, []string{"A_FILE=" + path}, "/bin/true")
				out, _ := cmd.CombinedOutput()
				if cmd.ProcessState.ExitCode() != rules.StatusUnreadable || strings.Contains(string(out), path) ||
					!strings.Contains(string(out), `template "t": cannot read the file that A_FILE names`) {
					t.Errorf("with %s: %v: %s", path, cmd.ProcessState, out)
				}
			}
		})
	}
}

func TestOnlyTheProgramQuotes(t *testing.T) {
	source, target := filepath.Join(t.TempDir(), "in"), filepath.Join(t.TempDir(), "out")
	if err := os.WriteFile(source, []byte("a: $A\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	spec := entrypoint.Spec{Templates: []entrypoint.Template{
		{Name: "t", Source: source, Target: target, Quoting: rules.YAML, Variables: []entrypoint.Variable{{Name: "A"}}}}}
	out, _ := program(own())(t, spec, []string{"A=no # way"}, "/bin/cat", target).CombinedOutput()
	if string(out) != "a: \"no # way\"\n" {
		t.Errorf("the program renders %q", out)
	}
	cmd := program(own())(t, spec, []string{"A=hunter\xff"}, "/bin/true")
	out, _ = cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != rules.StatusMissing || strings.Contains(string(out), "hunter") ||
		!strings.Contains(string(out), "the value of A can't be written as yaml: it isn't UTF-8") {
		t.Errorf("%v: %s", cmd.ProcessState, out)
	}
	if _, err := entrypoint.Script(spec, "envsubst"); err == nil || !strings.Contains(err.Error(), "can't quote A") {
		t.Errorf("the script: %v", err)
	}
}
