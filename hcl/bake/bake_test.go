package bake

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/eval/functions"
	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
)

// convert returns the text of the result with single spaces.
func convert(t *testing.T, name, text string) (string, diag.List) {
	t.Helper()
	r, ds := convertFiles(t, nil, name, text)
	return flat(r), ds
}

func flat(r *Result) string {
	if r == nil {
		return ""
	}
	return strings.Join(strings.Fields(string(r.Text)), " ")
}

// convertFiles takes names of files, each followed by its text, and converts the first.
func convertFiles(t *testing.T, targets []string, files ...string) (*Result, diag.List) {
	t.Helper()
	dir := t.TempDir()
	for file := range slices.Chunk(files, 2) {
		if err := os.WriteFile(filepath.Join(dir, file[0]), []byte(file[1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return Convert(filepath.Join(dir, files[0]), dir, targets...)
}

// The converted expression, with any value of its variable, must give what the bake file gives with that default.
func TestExpressionsKeepTheirMeaning(t *testing.T) {
	const head = `
function "major" {
  params = [v]
  result = index(split(".", trimprefix(v, "v")), 0)
}
function "all" {
  params         = []
  variadic_param = parts
  result         = join("+", [for p in parts : "${p}${V}"])
}
variable "SHORT" { default = substr(V, 0, 2) }
target "other" { labels = { a = "<${V}>" } }
`
	for _, expression := range []string{`"v${V}"`, `"${"$"}${V}"`, `lower(V)`, `replace(V, "/", "$1")`,
		`replace(V, "/B/", "-")`, `V == "main" ? "a" : V`, `and(notequal("", V), not(equal(V, "main"))) ? V : "a"`,
		`regex_replace(V, "\\.(\\d)$", "-$1")`, `major(V)`, `all("a", V)`, `SHORT`, `sanitize(reverse(V))`,
		`multiply(add(strlen(V), 1), 2) % 5`, `try(regex("\\d", V), "none")`, `target.other.labels.a`,
		`join(",", [for i, p in split(".", V) : all(p, i) if p != "2"])`, `"%{if V != ""}-${V}%{endif}"`,
		`lookup({ main = "latest" }, V, V)`, `merge({ a = 1 }, { a = V }).a`, `concat(["a"], [V])[1]`,
	} {
		body := head + `target "default" { args = { A = ` + expression + " } }\n"
		for _, value := range []string{"", "main", "v1.2.3", "a/B/c"} {
			got := argument(t, body+`variable "V" { default = "one" }`, value)
			if want := argument(t, body+"V = "+quoted(value), ""); got != want {
				t.Errorf("%s with %q is %q, want %q", expression, value, got, want)
			}
		}
	}
}

// argument converts a bake file, and evaluates the argument A of its last image with a value for var.V.
func argument(t *testing.T, file, value string) string {
	t.Helper()
	r, ds := convertFiles(t, nil, "a.hcl", file)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	root, _ := guard.Config(r.Text, "")
	ctx := &hcl.EvalContext{Functions: functions.Table(functions.Env{}), Variables: map[string]cty.Value{}}
	attribute := func(b *hclsyntax.Block, name string) cty.Value {
		v, ds := b.Body.Attributes[name].Expr.Value(ctx)
		if ds.HasErrors() {
			t.Fatalf("%v in\n%s", ds, r.Text)
		}
		return v
	}
	values := map[string]cty.Value{}
	for _, b := range root.Blocks[:len(root.Blocks)-1] {
		if b.Type == "variable" {
			values[b.Labels[0]] = attribute(b, "default")
			values["V"] = cty.StringVal(value)
			ctx.Variables["var"] = cty.ObjectVal(values)
			continue
		}
		for name := range b.Body.Attributes {
			values[name] = attribute(b, name)
		}
		ctx.Variables["local"] = cty.ObjectVal(values)
	}
	return text(native(attribute(root.Blocks[len(root.Blocks)-1].Body.Blocks[0], "args").GetAttr("A")))
}

func TestChoiceOfTargets(t *testing.T) {
	const targets = `
variable "SHOP" { default = "first" }
target "base" {
  tags   = ["base:1"]
  output = ["type=registry"]
}
target "dev" {
  args      = { SHOP = SHOP }
  contexts  = { base = "target:base" }
  platforms = ["local"]
  output    = ["out"]
}
target "twin" { inherits = ["dev"] }
target "late" { contexts = { files = "out" } }
`
	const group = `group "default" { targets = ["dev"] }`
	for _, c := range []struct{ more, names, has, lacks string }{
		{group, "", `image "base" { tags = ["base:1"] push = false`, `image "twin"`},
		{group, "", `default = "second"`, "platforms"},
		{group, "base", "push = true", `image "dev"`},
		{group, "default twin", "twin: it isn't delivered to out, because dev is", "push = true"},
		{group, "late", "its context out doesn't exist", `image "`},
		{"", "", "the file has no default group", `"] push = true`},
	} {
		r, ds := convertFiles(t, strings.Fields(c.names), "docker-bake.hcl", targets+c.more,
			"docker-bake.override.json", `{"variable": {"SHOP": {"default": "second"}}}`)
		if got := flat(r); !strings.Contains(got, c.has) || strings.Contains(got, c.lacks) {
			t.Errorf("%+v: %s %v", c, got, ds)
		}
	}
}

func TestComposeOverride(t *testing.T) {
	r, ds := convertFiles(t, nil, "compose.yaml", `services:
  a: {build: {tags: [old], args: {A: 1}, target: first, labels: {kept: 1}}}
  b: {build: .}
  c: {build: ., profiles: [debug]}`, "compose.override.yml", `services:
  a: {build: {tags: !override [new], args: !override {B: 2}, target: !reset null}}
  b: {build: !reset null}`)
	const want = `default: c. Choose them with -target. image "a" { tags = ["new:latest"] push = false ` +
		`labels = { kept = "1" } dockerfile { args = { B = "2" } } }`
	if !strings.HasSuffix(flat(r), want) {
		t.Error(flat(r), ds)
	}
}

func TestLargeFiles(t *testing.T) {
	repeat := func(n int, format string) (out string) {
		for i := 2; i < n; i++ {
			out += fmt.Sprintf(format+"\n", i, i-1, i-2)
		}
		return out
	}
	const roots = "target \"t0\" { secret = [\"id=a\"] }\ntarget \"t1\" {}\n"
	for _, c := range []struct{ file, text, want string }{
		{"a.hcl", "v1 = \"ab\"\n" + repeat(40, `variable "v%d" { default = "${v%d}${v%[2]d}" }`), "too large"},
		{"a.hcl", roots + repeat(60, `target "t%d" { inherits = ["t%d", "t%d"] }`), `image "t59"`},
		{"a.hcl", repeat(2000, `target "t%[1]d" { tags = ["a:%[1]d"] }`), `image "t1999"`},
		{"a.yaml", "services:\n" + repeat(2000, `  t%[1]d: {build: ., image: "a:${V%[1]d:-1}"}`), `image "t1999"`},
	} {
		if got, ds := convert(t, c.file, c.text); !strings.Contains(got+fmt.Sprint(ds), c.want) {
			t.Errorf("%.80s becomes %.200s %v", c.text, got, ds)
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
			`converted: secret_access_key. image "a" { dockerfile {} cache "s3" { options = { bucket = "b" } } }`},
		{"a.hcl", "target \"a\" { inherits = [\"a\"] }\ntarget \"b\" {}", `image "b"`},
		{"a.hcl", `target "a" { dockerfile-inline = "FROM scratch" }`, "a: no block is written"},
		{"a.yaml", "services: {a: {build: {contxt: .}}}", "contxt wasn't converted"},
		{"a.yaml", "x: &b {args: {A: 1.10}}\nservices: {a: {build: {<<: *b}}}", `A = "1.10"`},
		{"a.yaml", "services: {a: {build: {target: '${A:-${B:-c}}'}}}", `target = var.A != "" ? var.A : var.B`},
		{"a.hcl", "target \"a\" { inherits = [\"b\"] }\ntarget \"b\" { inherits = [\"a\"] }",
			"a and b inherit from each other"},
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
		{"a.hcl", "A = B\nB = A", "A -> B -> A"},
		{"a.hcl", `target "a" { inherits = ["b"] }`, `a inherits from "b"`},
		{"a.hcl", `target "a" { matrix = { a = 1 } }`, "Expected an object of lists"},
		{"a.hcl", `target "a" {`, "Unclosed"},
		{"a.hcl", endless, "calls itself or others too often"},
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
