package eval

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/sample"
)

const (
	exampleKey = "ExampleKey4711"
	document   = `{"key": "` + exampleKey + `", "url": "db://shop:` + exampleKey + `@db", "pin": 48151623,
		"short": "q7z", "host": "db.example.com", "by_app": {"shop-api": "0ther-Key"},
		"usual": [1, "1", true, "true", "file", 8080, "1.10", "/etc"]}`
)

// withDocument loads a configuration in which var.doc is the document, and local.x the expression.
func withDocument(t *testing.T, dir, expression string, sensitive, inJSON bool) (*Result, diag.List) {
	t.Helper()
	files := map[string]string{"x.cf.json": "{}", "key.tpl": "[Section]\nKEY=${strrev(jsondecode(doc).key)}\n",
		"main.cf.hcl": fmt.Sprintf("variable \"doc\" { sensitive = %t }\n", sensitive)}
	if inJSON {
		quoted, _ := json.Marshal("${" + expression + "}")
		files["x.cf.json"] = fmt.Sprintf(`{"locals": {"x": %s}}`, quoted)
	} else {
		files["main.cf.hcl"] += "locals {\n  x = " + expression + "\n}\n"
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return Load(Options{Dir: dir, Providers: fakeProviders(), Values: true, Vars: []Var{{Name: "doc", Value: document}}})
}

// In these expressions, § is a string and ¶ an expression of the string v.
var (
	extractions = []string{`jsondecode(var.doc).key`, `yamldecode(var.doc)["key"]`, `substr(var.doc, 9, 14)`,
		`regex("shop:(.*)@", var.doc)[0]`, `lookup(jsondecode(var.doc), "key")`, `tostring(jsondecode(var.doc).pin)`}
	derivations = []string{`upper(§)`, `strrev(§)`, `sha1(§)`, `base64encode(§)`, `replace(§, "1", "_")`, `"a${§}"`,
		`[§][0]`, `{ a = § }.a`, `try(§, "")`, `(true ? § : "")`, `one([{ a = § }][*].a)`, `split("|", §)[0]`}
	uses = []string{`jsonencode({ k = § })`, `yamlencode([§])`, `"K=${§}\nL=1\n"`, `format("<%s>", §)`,
		`join("\n", ["a", §])`, `templatestring("K=$${k}\n", { k = § })`}
	mistakes = []string{`file(§)`, `tobool(§)`, `try(file(§))`, `{ for i in [1, 2] : § => i }`, `{ (§) = 1 }.b`,
		`lookup({}, §)`, `regex("(${§}", "")`, `cidrhost(§, 1)`, `(true ? { (§) = [] } : { b = 1 })`,
		`templatestring("$${file(k)}", { k = § })`, `timeadd(§, "1h")`}
	surroundings = []string{`[for v in [§] : ¶]`, `[for v in split("|", §) : ¶]`, `[for v, _ in toset([§]) : ¶]`,
		`{ for k, v in jsondecode(jsonencode({ a = § })) : k => ¶ }`, `"%{for v in split("|", §)}${¶}%{endfor}"`,
		`[for v in split("|", §) : [for w in split("|", v) : ¶]]`}
)

// A program may quote any secret that went into its settings, and an error any that went into its expression.
func TestDerivedSecretsAreHidden(t *testing.T) {
	dir := t.TempDir()
	for seed := range uint64(sample.Size(60, 400)) {
		random := rand.New(rand.NewPCG(seed, 0))
		around := func(list []string, inner string) string {
			return strings.ReplaceAll(list[random.IntN(len(list))], "§", inner)
		}
		source, derived := around(extractions, ""), "§"
		for range random.IntN(4) {
			derived = around(derivations, derived)
		}
		faulty, inJSON := seed%2 == 0, seed%5 == 0
		last := around(uses, derived)
		if faulty {
			last = around(mistakes, derived)
		}
		expression := strings.ReplaceAll(last, "§", source)
		if random.IntN(3) > 0 {
			expression = strings.ReplaceAll(around(surroundings, source), "¶", strings.ReplaceAll(last, "§", "v"))
		}

		open, _ := withDocument(t, dir, expression, false, inJSON)
		res, ds := withDocument(t, dir, expression, true, inJSON)
		if ds.HasErrors() != faulty {
			t.Fatalf("seed %d: %s: %v", seed, expression, ds)
		}
		for _, part := range []string{source, strings.ReplaceAll(derived, "§", source)} {
			v, _ := open.Eval(part)
			output := "the key " + v.AsString() + " has expired"
			for _, d := range ds {
				output += "\n" + d.Summary + ": " + d.Detail
			}
			if output = res.Secrets.RedactPlan(output); strings.Contains(output, v.AsString()) {
				t.Fatalf("seed %d: %s shows %s:\n%s", seed, expression, part, output)
			}
		}
		want, _ := open.Eval("local.x")
		if got, _ := res.Eval("local.x"); !faulty && (!isSensitive(got) || !unmark(got).RawEquals(want)) {
			t.Fatalf("seed %d: %s is %#v, want %#v as a sensitive value", seed, expression, got, want)
		}
	}
}

func TestExtentOfDerivedSecrets(t *testing.T) {
	for _, c := range []struct{ expression, hidden, readable string }{
		{`jsondecode(var.doc)`, "password = file", "1 file in /etc is true for 1.10 at 8080"},
		{`jsondecode(var.doc).key`, exampleKey, "db.example.com"},
		{`templatefile("key.tpl", { doc = var.doc, more = "a-neighbour" })`, "1174yeKelpmaxE", "[Section] a-neighbour"},
		{`"[Section]\n${jsondecode(var.doc).key}"`, exampleKey, "[Section]"},
		{`[jsondecode(var.doc), nonsensitive(jsondecode(var.doc).host)]`, exampleKey, "db.example.com"},
		{`[nonsensitive(jsondecode(var.doc).host), jsondecode(var.doc)]`, exampleKey, "db.example.com"},
		{`nonsensitive("${jsondecode(var.doc).host}:80")`, document, "db.example.com:80"},
		{`nonsensitive([jsondecode(var.doc).key])`, exampleKey, ""},
		{`nonsensitive(var.doc)`, document, ""},
		{`keys(jsondecode(var.doc).by_app)`, "0ther-Key", "shop-api"},
		{`{ for k, v in jsondecode(var.doc).by_app : upper(k) => v }`, "0ther-Key", "SHOP-API"},
	} {
		res, ds := withDocument(t, t.TempDir(), c.expression, true, false)
		hidden, readable := res.Secrets.Redact(c.hidden), res.Secrets.Redact(c.readable)
		if ds.HasErrors() || hidden == c.hidden || readable != c.readable {
			t.Errorf("%s: output has %q and %q; %v", c.expression, hidden, readable, ds)
		}
	}
}

func TestErrorsOmitShortSecrets(t *testing.T) {
	for _, mistake := range []string{`file(v)`, `try(file(v))`, `{ for i in [1, 2] : v => i }`} {
		expression := `[for v in split("|", jsondecode(var.doc).short) : ` + mistake + `]`
		_, ds := withDocument(t, t.TempDir(), expression, true, false)
		if !ds.HasErrors() || strings.Contains(fmt.Sprintf("%#v", ds), "q7z") {
			t.Errorf("%s: %v", mistake, ds)
		}
	}
}

// tokens is a document whose keys are the secrets.
const tokens = `{"tok_4f9a1c77": ["admin"], "walrus": ["reader"]}`

func TestErrorsOmitKeysOfSecrets(t *testing.T) {
	for _, c := range []struct{ attributes, expression string }{
		{"", `jsondecode(var.doc).other`},
		{"", `jsondecode(var.doc).tok_4f9a1c7`},
		{"", `jsondecode(var.doc).walrs`},
		{"", `[for d in [jsondecode(var.doc)] : d.other]`},
		{"", `[for d in jsondecode("[${var.doc}]") : d.other]`},
		{"", `true ? jsondecode(var.doc) : { other = "x" }`},
		{"", `[for k, _ in jsondecode(var.doc) : file(k)]`},
		{"", `[for k, _ in jsondecode(var.doc) : tobool(k)]`},
		{"", `[for k, _ in jsondecode(var.doc) : file("${k}s")]`},
		{"", `templatestring("$${walrs}", jsondecode(var.doc))`},
		{"", `templatestring("$${true ? d : { other = 1 }}", { d = jsondecode(var.doc) })`},
		{"", `tobool(type(jsondecode(var.doc)))`},
		{"type = map(list(string))", `var.doc.other`},
		{"type = any", `var.doc.other`},
		{"type = map(string)", `var.doc`},
		{"type = map(list(number))", `var.doc`},
	} {
		for _, sensitive := range []bool{false, true} {
			text := fmt.Sprintf("variable \"doc\" {\nsensitive = %t\n%s\n}\nlocals { x = %s }\n",
				sensitive, c.attributes, c.expression)
			_, ds := withFile(t, text, tokens, c.attributes != "")
			said := fmt.Sprint(ds)
			hasKey := strings.Contains(said, "tok_4f9a1c77") || strings.Contains(said, "walrus")
			if !ds.HasErrors() || hasKey == sensitive {
				t.Errorf("%s %s, sensitive = %t: %s", c.attributes, c.expression, sensitive, said)
			}
		}
	}
}

func TestErrorsOmitShortAndChangedKeys(t *testing.T) {
	for _, c := range []struct{ attributes, expression string }{
		{"type = map(number)", `var.doc`},
		{"", `[for k, _ in var.doc : file(upper(k))]`},
		{"", `[for k, _ in var.doc : [for part in split("-", k) : file("${part}.pub")]]`},
		{"", `[for k, v in var.doc : templatestring("$${file(upper(k))}", { k = k, v = v })]`},
	} {
		text := fmt.Sprintf("variable \"doc\" {\nsensitive = true\n%s\n}\nlocals { x = %s }\n",
			c.attributes, c.expression)
		_, ds := withFile(t, text, `{"q7z": "text"}`, true)
		if said := strings.ToLower(fmt.Sprint(ds)); !ds.HasErrors() || strings.Contains(said, "q7z") {
			t.Errorf("%s %s: %s", c.attributes, c.expression, said)
		}
	}
}

func TestErrorsOmitSecretsWithoutQuotes(t *testing.T) {
	_, ds := withFile(t, `variable "doc" { sensitive = true }`, `{"key": sesame}`, true)
	if said := fmt.Sprint(ds); !ds.HasErrors() || strings.Contains(said, "sesame") {
		t.Error(said)
	}
}

func TestTemplateWithSecretNamesItsMistake(t *testing.T) {
	_, ds := withDocument(t, t.TempDir(), `templatefile("key.tpl", { docs = var.doc })`, true, false)
	if said := fmt.Sprint(ds); !strings.Contains(said, `uses the variable "doc" in line 2`) {
		t.Error(said)
	}
}

func TestErrorsKeepKeysThatTheFilesHave(t *testing.T) {
	_, ds := withFile(t, "variable \"doc\" {\nsensitive = true\ntype = object({ walrus = number })\n}\n", tokens, true)
	if !strings.Contains(fmt.Sprint(ds), `attribute "walrus"`) {
		t.Errorf("the error doesn't name the attribute: %v", ds)
	}
}

// withFile loads one file. Its variable doc gets a JSON document: as a string, or decoded.
func withFile(t *testing.T, text, doc string, decoded bool) (*Result, diag.List) {
	t.Helper()
	if !decoded {
		doc = strconv.Quote(doc)
	}
	files := fstest.MapFS{"main.cf.hcl": {Data: []byte(text)}}
	values := filepath.Join(t.TempDir(), "doc.cfvars.json")
	if err := os.WriteFile(values, []byte(`{"doc": `+doc+`}`), 0o644); err != nil {
		t.Fatal(err)
	}
	return Load(Options{Dir: t.TempDir(), Files: func(string) fs.FS { return files }, Providers: fakeProviders(),
		Vars: []Var{{File: values}}})
}

func TestNamesInClearAreShown(t *testing.T) {
	const head = `
		variable "doc" { sensitive = true }
		host "other" { address = "10.0.0.1" }
		locals {
			doc   = try(jsondecode(var.doc), var.doc)
			clear = "orders1"
		}
	`
	file := func(attributes string) string { return "file \"f\" {\non = host.other\n" + attributes + "\n}" }
	for _, c := range []struct {
		blocks string
		shown  bool
	}{
		{`host "orders1" { address = "10.0.0.2" }`, true},
		{`host "h" { address = "orders1" }`, true},
		{"host \"orders\" {\ncount = 2\naddress = \"10.0.1.${count.index}\"\n}", true},
		{"host \"h\" {\nfor_each = { orders1 = \"10.0.0.2\" }\naddress = each.value\n}", true},
		{`ssh "default" { user = "orders1" }`, true},
		{file("for_each = toset([local.clear])\npath = \"/x\""), true},
		{file("path = \"/x\"\nowner = local.clear"), true},

		{"", false},
		{file("path = \"/x\"\ncontent = local.clear"), false},
		{file("path = \"/x\"\nkey = local.clear"), false},
	} {
		for _, decoded := range []bool{false, true} {
			res, ds := withFile(t, head+c.blocks, `{"database": "orders1", "key": "`+exampleKey+`"}`, decoded)
			want := map[bool]string{true: "orders1 (sensitive)", false: "(sensitive) (sensitive)"}[c.shown]
			if got := res.Secrets.Redact("orders1 " + exampleKey); ds.HasErrors() || got != want {
				t.Errorf("%s: output has %q; %v", c.blocks, got, ds)
			}
		}
	}
}

func TestUncoveredSecretIsNoName(t *testing.T) {
	res, ds := withFile(t, `
		variable "doc" { sensitive = true }
		host "h" { address = "10.0.0.1" }
		locals { hook = "/hooks/${nonsensitive(var.doc)}" }
		file "f" {
			on   = host.h
			path = local.hook
		}`, exampleKey, false)
	if got := res.Secrets.Redact("/hooks/" + exampleKey); ds.HasErrors() || got != "/hooks/(sensitive)" {
		t.Errorf("output has %q; %v", got, ds)
	}
}

func TestLoopLeavesNoMarksOnElements(t *testing.T) {
	res, _ := withDocument(t, t.TempDir(), `nonsensitive([for v in jsondecode(var.doc).by_app : [v, var.doc]])[0]`,
		true, false)
	if v, ds := res.Eval(`!issensitive(local.x[0]) && issensitive(local.x[1])`); !v.RawEquals(cty.True) {
		t.Errorf("%#v, %v", v, ds)
	}
}
