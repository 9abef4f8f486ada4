package rules_test

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// script has V in each kind of string, after all that has quotes and isn't one.
const script = "{ // it's ${V}\n" +
	"const half = (4) / 2, quote = /['\"/]\\//g; /* \" ${V} */ function f() { return /`/ }\n" +
	"all.push(['${V}', \"\\\"${V}\".slice(1), `${V}`, `${ {a: '${V}'}.a }`, String(${V}), half / 1 && '${V}']) }\n"

func TestNodeReadsTheValues(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("node isn't installed")
	}
	program, want := "const all = []\n", [][]string{}
	for _, value := range append([]string{"O'Neil", "</script>", "*/ x", "a$", "{a}", "12"}, values...) {
		text, failure := fill(rules.Template{Quoting: rules.JavaScript}, script, value)
		if (failure == nil) != utf8.ValidString(value) || strings.Contains(text, "</") {
			t.Errorf("%q: %v\n%s", value, failure, text)
		}
		if failure == nil {
			program, want = program+text, append(want, []string{value, value, value, value, value, value})
		}
	}
	node := exec.CommandContext(t.Context(), "node")
	node.Stdin = strings.NewReader(program + "console.log(JSON.stringify(all))")
	out, err := node.CombinedOutput()
	var got [][]string
	if err != nil || json.Unmarshal(out, &got) != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// @next/env 15 and dotenv-expand 12 read these lines as their values.
func TestEnvExpand(t *testing.T) {
	for value, want := range map[string]string{
		"plain": `plain`, "pa$word#1": `"pa\$word#1"`, "${HOME}": `"\${HOME}"`, `a"$b`: `'a"\$b'`, `a\n`: `'a\n'`,
		`'"$`: "`'\"\\$`", `a\$b`: `"a\\$b"`, "'\"`": "", `end\`: "", "a\rb": "", "$(id)": "",
	} {
		got, failure := fill(rules.Template{Quoting: rules.EnvExpand}, "A=${V}", value)
		if (failure != nil) != (want == "") || failure == nil && got != "A="+want {
			t.Errorf("%q: got %s, %v; want %s", value, got, failure, want)
		}
	}
}
