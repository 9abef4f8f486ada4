package eval

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// write makes a directory with these files.
func write(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "site")
	for name, text := range files {
		p := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func load(t *testing.T, files map[string]string, vars ...Var) *Result {
	t.Helper()
	res, ds := Load(Options{Dir: write(t, files), Providers: fakeProviders(), Vars: vars})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return res
}

// The digest depends on everything that the result depends on, and on nothing else.
func TestDigest(t *testing.T) {
	main := `
variable "v" { default = "one" }
variable "s" {
  default   = "secret-one"
  sensitive = true
}
host "h" { address = "10.0.0.1" }
file "f" {
  on      = host.h
  path    = "/x"
  content = "${var.v} ${file("text")} ${var.s}"
  any     = fileset(".", "*.d")
}
`
	base := map[string]string{"main.cf.hcl": main, "text": "text"}
	first := load(t, base).Desired.Digest
	if again := load(t, base).Desired.Digest; again != first {
		t.Errorf("another checkout has another digest")
	}
	dir := write(t, base)
	t.Chdir(filepath.Dir(dir))
	for _, as := range []string{dir, "site", "./site/", "."} {
		if as == "." {
			t.Chdir(dir)
		}
		res, ds := Load(Options{Dir: as, Providers: fakeProviders()})
		if ds.HasErrors() || res.Desired.Digest != first {
			t.Errorf("%s has another digest: %v", as, ds)
		}
	}
	with := func(name, text string) map[string]string {
		m := map[string]string{name: text}
		for k, v := range base {
			if k != name {
				m[k] = v
			}
		}
		return m
	}
	tests := []struct {
		name  string
		files map[string]string
		vars  []Var
		same  bool
	}{
		{"a file that is not read", with("notes.txt", "x"), nil, true},
		{"the same value by another way", with("clusterform.cfvars.hcl", "v = \"one\"\n"), nil, true},
		{"the source", with("main.cf.hcl", main+"# changed\n"), nil, false},
		{"a file that is read", with("text", "changed"), nil, false},
		{"a file that a pattern finds", with("new.d", ""), nil, false},
		{"a variable", base, []Var{{Name: "v", Value: "two"}}, false},
		{"a sensitive variable", base, []Var{{Name: "s", Value: "secret-two"}}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := load(t, tt.files, tt.vars...).Desired.Digest; (got == first) != tt.same {
				t.Errorf("same digest: %v, want %v", got == first, tt.same)
			}
		})
	}
}

// A secret is known to the run wherever it comes from, and its text is in no
// message and no address.
func TestSecrets(t *testing.T) {
	const planted = "pl4nted-s3cret"
	dir := write(t, map[string]string{
		"main.cf.hcl": `
variable "token" {
  type      = string
  sensitive = true
}
variable "number" {
  type      = object({ n = number })
  sensitive = true
}
host "h" { address = "10.0.0.1" }
locals { other = sensitive(file("key")) }
file "a" {
  on       = host.h
  path     = "/etc/${var.token}"
  for_each = { (var.token) = 1 }
}
file "b" {
  on   = host.h
  path = local.other
}
file "c" {
  on      = host.h
  path    = "/c"
  mode    = var.token
}
output "o" { value = parseint(var.token, 10) }
check "c" {
  assert {
    condition     = var.token == ""
    error_message = "it is ${var.token}"
  }
}
`,
		"key":               planted + "-in-a-file",
		"v.auto.cfvars.hcl": "number = { n = \"" + planted + "\" }\n",
	})
	res, ds := Load(Options{Dir: dir, Providers: fakeProviders(), Vars: []Var{{Name: "token", Value: planted}}})
	if len(ds) < 5 {
		t.Fatalf("too few messages to search: %v", ds)
	}
	for _, d := range ds {
		if strings.Contains(d.Summary+d.Detail, planted) {
			t.Errorf("the secret is in a message: %s", d.Detail)
		}
	}
	for _, s := range []string{planted, planted + "-in-a-file"} {
		if res.Secrets.Redact(s) == s {
			t.Errorf("the run does not know the secret %s", s)
		}
	}
}

func TestPrompt(t *testing.T) {
	files := map[string]string{"main.cf.hcl": `
variable "a" {
  type        = number
  description = "how many"
}
variable "b" {}
variable "c" { default = "given" }
output "o" { value = [var.a, var.b, var.c] }
`}
	var asked []string
	o := Options{Dir: write(t, files), Prompt: func(name, description string, _ bool) (string, error) {
		asked = append(asked, name+":"+description)
		return map[string]string{"a": "5", "b": "text"}[name], nil
	}}
	res, ds := Load(o)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	if got := fmt.Sprint(asked); got != "[a:how many b:]" {
		t.Errorf("asked %s", got)
	}
	if got := fmt.Sprintf("%#v", res.Outputs[0].Value); got != `cty.TupleVal([]cty.Value{cty.NumberIntVal(5), cty.StringVal("text"), cty.StringVal("given")})` {
		t.Errorf("output %s", got)
	}

	o.Prompt = func(string, string, bool) (string, error) { return "", errors.New("no terminal") }
	if _, ds := Load(o); len(ds) != 2 || ds[0].Summary != ds[1].Summary {
		t.Errorf("both variables are missing: %v", ds)
	}
}

func TestDesired(t *testing.T) {
	res := load(t, map[string]string{"main.cf.hcl": `
ssh "default" { user = "ops" }
host "h" {
  address = "10.0.0.1"
  sudo    = true
}
file "f" {
  on   = host.h
  path = "/x"
}
`})
	d := res.Desired
	if d.Name != "site" {
		t.Errorf("name %q", d.Name)
	}
	if got, want := d.Members["h"], (plan.MemberRef{Address: "10.0.0.1", User: "ops", Sudo: true}); got != want {
		t.Errorf("member %+v", got)
	}
	if s := d.Orphan(plan.Orphan{Kind: "file", ID: "/old"}); s == nil || s.Claim().ID != "/old" {
		t.Errorf("the orphan of a file: %v", s)
	}
	if s := d.Orphan(plan.Orphan{Kind: "unheard of"}); s != nil {
		t.Errorf("the orphan of an unknown kind: %v", s)
	}
	nodes, edges := res.Graph()
	if got := fmt.Sprint(nodes, edges); got != "[ssh.default host.h file.f] [{file.f host.h}]" {
		t.Errorf("graph %s", got)
	}
}

// A message that many instances would repeat is given once.
func TestRepeatedMistake(t *testing.T) {
	dir := write(t, map[string]string{"main.cf.hcl": `
host "h" {
  count   = 50
  address = "10.0.0.${count.index}"
}
file "f" {
  for_each = { for h in host.h : h.name => h }
  on       = each.value
  path     = each.value.nmae
}
file "g" {
  for_each = { for h in host.h : h.name => h }
  on       = each.value
  path     = "/x/${each.key}"
  mode     = "mode ${each.key}"
}
`})
	_, ds := Load(Options{Dir: dir, Providers: fakeProviders()})
	count := map[string]int{}
	for _, d := range ds {
		heading, _, _ := strings.Cut(d.Within, ", for ")
		count[heading]++
	}
	if count[`file "f"`] != 1 || count[`file "g"`] != maxBroken {
		t.Errorf("messages %v: %v", count, ds)
	}
	if !strings.Contains(ds[0].Detail, `each.value has no attribute "nmae". Did you mean "name"?`) {
		t.Errorf("no hint: %s", ds[0].Detail)
	}
}

func TestWrongDirectory(t *testing.T) {
	dir := write(t, map[string]string{"main.cf.hcl": ""})
	for name, d := range map[string]string{"missing": filepath.Join(dir, "missing"), "a file": filepath.Join(dir, "main.cf.hcl")} {
		res, ds := Load(Options{Dir: d})
		if res.Desired != nil || len(ds) != 1 || ds[0].Severity != diag.Error || !strings.Contains(ds[0].Detail, "Give the directory") {
			t.Errorf("%s: %v", name, ds)
		}
		if _, ds := res.Eval("1 + 1"); !ds.HasErrors() {
			t.Errorf("%s: an expression was evaluated in nothing", name)
		}
	}
}

// The digest does not tell where the cache of modules is.
func TestDigestOfFetched(t *testing.T) {
	digests := map[string]bool{}
	for range 2 {
		dir := write(t, map[string]string{"main.cf.hcl": `
module "m" {
  source = "https://files.example.com/m.tar"
  sha256 = "1a8d8b0a0ab854d0509c25b7808fe9818af1798f410caafa7a449cadbb0f809f"
}
`, "served/m.tar/main.cf.hcl": `
host "h" { address = "10.0.0.1" }
file "f" {
  on      = host.h
  path    = "/x"
  content = file("text")
}
`, "served/m.tar/text": "text"})
		res, ds := Load(Options{Dir: dir, Providers: fakeProviders(), Fetch: served(t, dir)})
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		digests[res.Desired.Digest] = true
	}
	if len(digests) != 1 {
		t.Error("another cache has another digest")
	}
}

// The name of a configuration is the one given, or that of its directory without what
// a build server adds for a second checkout.
func TestConfigurationName(t *testing.T) {
	for dir, want := range map[string]string{"/work/prod": "prod", "/work/prod@2": "prod", "/work/a b@c@3": "abc", "/@2": "2", "/": "default"} {
		if got := configName(&config.Module{}, dir); got != want {
			t.Errorf("%s: %q", dir, got)
		}
	}
	if got := configName(&config.Module{Settings: config.Settings{Name: "given"}}, "/work/prod"); got != "given" {
		t.Errorf("%q", got)
	}
}
