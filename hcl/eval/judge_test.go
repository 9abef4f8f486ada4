package eval

import (
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/clusterform/clusterform/hcl/config"
)

const judged = `
host "web" { address = "10.0.0.1" }
host "a" {
  for_each = { a1 = "10.0.1.1", a2 = "10.0.1.2" }
  address  = each.value
}
variable "paths" { default = ["/one", "/two"] }
locals { box = { file = { "/one" = "mine" } } }
output "x" { value = "${length(var.paths)} ${local.box.file["/one"]}" }
`

// Every way to write a fact asks for it, and is answered when it was read.
func TestFactsAreAskedFor(t *testing.T) {
	for condition, want := range map[string]string{
		`host.web.file["/one"].content == "web /one"`:                                "web /one",
		`host.a["a1"].file["/one"].content == "a1 /one"`:                             "a1 /one",
		`host.a.a2.file[var.paths[1]].content == "a2 /two"`:                          "a2 /two",
		`alltrue([for h in host.a : h.file["/one"].content == "${h.name} /one"])`:    "a1 /one, a2 /one",
		`alltrue([for p in var.paths : host.web.file[p].content == "web ${p}"])`:     "web /one, web /two",
		`values(host.a)[*].file["/one"].content == ["a1 /one", "a2 /one"]`:           "a1 /one, a2 /one",
		`{ (host.web.file["/one"].content) = 1 } == { "web /one" = 1 }`:              "web /one",
		`try(host.web.file["/one"].content, "") == "web /one" ? true : false`:        "web /one",
		`local.box.file["/one"] == "mine" && (local.box).file[var.paths[0]] != null`: "",
		`http("http://${host.web.address}/").status == 200`:                          "http://10.0.0.1/",
		`plan.add == 3`: "",
	} {
		res := load(t, map[string]string{"main.cf.hcl": judged})
		test, ds := config.ParseTest([]byte("run \"x\" {\n  assert {\n    condition     = "+condition+"\n    error_message = \"no\"\n  }\n}\n"), "x.cftest.hcl")
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		var asked []string
		known := map[string]bool{}
		file := cty.Object(map[string]cty.Type{"content": cty.String})
		answer := cty.Object(map[string]cty.Type{"status": cty.Number})
		ask := func(key string, v cty.Value) cty.Value {
			if !known[key] {
				if !slices.Contains(asked, key) {
					asked = append(asked, key)
				}
				return cty.UnknownVal(v.Type())
			}
			return v
		}
		l := Look{Values: map[string]cty.Value{"plan": cty.ObjectVal(map[string]cty.Value{"add": cty.NumberIntVal(3)})},
			Facts: map[string]cty.Type{"file": file},
			Ask: func(host, kind, key string) cty.Value {
				text := host + " " + key
				return ask(text, cty.ObjectVal(map[string]cty.Value{"content": cty.StringVal(text)}))
			},
			Functions: map[string]function.Function{"http": function.New(&function.Spec{
				Params: []function.Parameter{{Type: cty.String}}, Type: function.StaticReturnType(answer),
				Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
					ok := cty.ObjectVal(map[string]cty.Value{"status": cty.NumberIntVal(200)})
					return ask(args[0].AsString(), ok), nil
				}})}}
		rule := test.Runs[0].Asserts[0]
		c, ds := res.Condition(rule, l)
		if ds.HasErrors() {
			t.Errorf("%s: %v", condition, ds)
			continue
		}
		v, ds := c.Judge(false)
		if got := strings.Join(asked, ", "); got != want || v.Waits != (want != "") || len(ds) > 0 {
			t.Errorf("%s asks for %q, not %q: %+v %v", condition, got, want, v, ds)
		}
		for _, a := range asked {
			known[a] = true
		}
		if v, ds = c.Judge(true); !v.Holds || len(ds) > 0 {
			t.Errorf("%s doesn't hold: %+v %v", condition, v, ds)
		}
	}
}
