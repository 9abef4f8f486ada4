package bake

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
)

// convert returns the text of the result with single spaces.
func convert(t *testing.T, name, text string) (string, diag.List) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	r, ds := Convert(filepath.Join(dir, name), dir)
	if ds.HasErrors() {
		return "", ds
	}
	return strings.Join(strings.Fields(string(r.Text)), " "), ds
}

func TestVariableStaysOnlyIfItFillsInText(t *testing.T) {
	for expression, want := range map[string]string{
		`"v${V}"`:                   `A = "v${var.V}"`,
		`V`:                         `A = var.V`,
		`"${"$"}${V}"`:              `A = "${"$"}${var.V}"`,
		`lower(V)`:                  `A = "one"`,
		`replace(V, "/", "-")`:      `A = "one"`,
		`V == "main" ? "a" : V`:     `A = "one"`,
		`notequal("", V) ? V : "a"`: `A = "one"`,
	} {
		got, ds := convert(t, "docker-bake.hcl",
			"variable \"V\" { default = \"one\" }\ntarget \"a\" { args = { A = "+expression+" } }")
		named := strings.Contains(got, "The variable V does more than fill in text")
		if !strings.Contains(got, want) || named == strings.Contains(want, "var.V") {
			t.Errorf("%s becomes %s %v", expression, got, ds)
		}
	}
}

func TestConvert(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"a.json", `{"variable": {"V": {"default": "1"}}, "target": {"a": {"tags": ["a:${V}"]}}}`,
			`tags = ["a:${var.V}"]`},
		{"a.hcl", `target "a" { labels = { "a\"b" = "x\n%%{y}" } }`, `"a\"b" = "x\n%%{y}"`},
		{"a.hcl", `target "a" { description = "two\nlines" }`, `# two lines image "a"`},
		{"a.hcl", `target "a" { cache-to = ["type=s3,bucket=b,secret_access_key=hush"] }`,
			`carried over: secret_access_key. image "a" { dockerfile {} cache "s3" { options = { bucket = "b" } } }`},
		{"a.hcl", "target \"a\" { inherits = [\"a\"] }\ntarget \"b\" {}", `image "b"`},
		{"a.hcl", `target "a" { dockerfile-inline = "FROM scratch" }`, "a: no block is written"},
		{"a.yaml", "services: {a: {build: {contxt: .}}}", "contxt isn't carried over"},
		{"a.yaml", "x: &b {args: {A: 1.10}}\nservices: {a: {build: {<<: *b}}}", `A = "1.10"`},
		{"a.yaml", "services: {a: {build: {tags: !override [a]}}}", "!override is ignored"},
		{"a.yaml", "services: {1st: {build: {args: {A: '${V:-x}', B: '${V:+y}'}}}}", `image "_1st"`},
		{"a.yaml", "services: {a: {build: {args: {A: '${V:-}'}}}}", `variable "V" { type = string default = "" }`},
		{"a.yaml", "services: {a: {build: {args: {A: '$$HOME', B: '${V:?set it}'}}}}", `A = "$HOME" B = var.V`},
	} {
		if got, ds := convert(t, c.file, c.text); !strings.Contains(got, c.want) {
			t.Errorf("%s becomes %s %v", c.text, got, ds)
		}
	}
}

func TestMistakes(t *testing.T) {
	const endless = "function \"f\" {\nparams = []\nresult = [f(), f()]\n}\ntarget \"a\" { tags = f() }"
	for _, c := range []struct{ file, text, want string }{
		{"a.hcl", `target "a" { tags = [TAG] }`, `no variable named "TAG"`},
		{"a.hcl", "A = B\nB = A", `no variable named "B"`},
		{"a.hcl", `target "a" { inherits = ["b"] }`, `a inherits from "b"`},
		{"a.hcl", `target "a" { matrix = { a = 1 } }`, "Expected an object of lists"},
		{"a.hcl", `target "a" {`, "Unclosed"},
		{"a.hcl", endless, "calls itself too often"},
		{"a.yaml", "services: [", "a.yaml is unreadable"},
		{"a.yaml", "services: {a: {extends: b}}", `no service "b"`},
		{"a.yaml", "services: {a: {extends: a}}", "in a cycle"},
		{"a.yaml", "include: [a.yaml]", "in a cycle"},
		{"a.yaml", "services: [a]", "no service with a build section"},
		{"a.yaml", "services: {a: {build: {target: '${'}}}", "a.yaml is unreadable"},
	} {
		_, ds := convert(t, c.file, c.text)
		if !ds.HasErrors() || !strings.Contains(ds[0].Summary+ds[0].Detail, c.want) {
			t.Errorf("%s: %v", c.text, ds)
		}
	}
}
