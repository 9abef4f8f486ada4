package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/sample"
)

// clusterHCL is a valid cluster, and each case breaks one thing in it. No host answers at its
// addresses.
const clusterHCL = `variable "cluster" {
  type    = string
  default = "prod"
}

ssh "default" {
  user     = "ops"
  identity = "/nowhere/key"
}

host "m" {
  for_each = { m1 = "192.0.2.11", m2 = "192.0.2.12", m3 = "192.0.2.13" }
  address  = each.value
}

host "a" {
  for_each = { a1 = "192.0.2.21", a2 = "192.0.2.22" }
  address  = each.value
}

zookeeper "main" {
  hosts = host.m
}

mesos "prod" {
  version   = "1.11.0"
  cluster   = var.cluster
  zookeeper = zookeeper.main

  masters {
    hosts = host.m
  }

  agents "default" {
    hosts      = host.a
    isolators  = ["cgroups/cpu", "cgroups/mem"]
    attributes = { rack = "r1" }
    resources  = { cpus = 1, mem = "512MB" }
    flags      = { executor_registration_timeout = "5mins" }
  }
}

file "motd" {
  for_each = merge(host.m, host.a)
  on       = each.value
  path     = "/etc/motd"
  content  = "${each.key} of ${mesos.prod.name}\n"
}
`

// badInput is one mistake: old becomes now, and the message says want, at the
// place where the text at stands in the new file.
type badInput struct {
	name     string
	old, now string
	summary  string
	at       string
	want     []string
}

var badInputs = []badInput{
	{"misspelt block", `file "motd"`, `flie "motd"`, "", `flie "motd"`, []string{`Did you mean "file"`}},
	{"misspelt attribute", "  path     =", "  paht     =", "", "paht", []string{`Did you mean "path"`}},
	{"misspelt attribute in an inner block", "    attributes =", "    atributes =", "", "atributes", []string{`Did you mean "attributes"`, `in agents "default"`}},
	{"misspelt inner block", "  masters {", "  mastres {", "", "mastres", []string{`Did you mean "masters"`}},
	{"misspelt reference", "zookeeper = zookeeper.main", "zookeeper = zookeeper.mian", "", "zookeeper.mian", []string{`Did you mean "main"`}},
	{"misspelt host", "hosts = host.m\n}", "hosts = hsot.m\n}", "", "hsot.m", []string{"Did you mean \"host\""}},
	{"misspelt function", "merge(host.m, host.a)", "megre(host.m, host.a)", "", "megre", []string{`"merge"`}},
	{"misspelt variable", "var.cluster", "var.clutser", "", "var.clutser", []string{`Did you mean "cluster"`}},
	{"misspelt exported attribute", "mesos.prod.name", "mesos.prod.nmae", "", "mesos.prod.nmae", []string{`Did you mean "name"`}},
	{"misspelt flag", "executor_registration_timeout", "executor_registration_timout", "", "executor_registration_timout", []string{"executor_registration_timeout", "1.11.0", "(?i)did you mean"}},
	{"misspelt isolator", `"cgroups/cpu"`, `"cgroups/cpus"`, "", `"cgroups/cpus"`, []string{`cgroups/cpu\b`, "(?i)did you mean"}},
	{"flag of the other daemon", "executor_registration_timeout = \"5mins\"", "registry_fetch_timeout = \"5mins\"", "", "registry_fetch_timeout", []string{"(?i)master"}},
	{"flag with a bad unit", `"5mins"`, `"5minutes"`, "", `"5minutes"`, []string{"mins"}},
	{"flag of another version", "1.11.0", "1.0.0\"\n  cluster_ = \"", "", "", []string{"cluster_"}},
	{"memory with a bad unit", `"512MB"`, `"512MX"`, "", `"512MX"`, []string{`"14GB"`}},
	{"number for text", `path     = "/etc/motd"`, `path     = ["/etc/motd"]`, "", `["/etc/motd"]`, []string{"(?i)string"}},
	{"text for number", "    hosts = host.m\n  }", "    hosts  = host.m\n    quorum = \"two\"\n  }", "", `"two"`, []string{"(?i)number"}},
	{"wrong quorum", "    hosts = host.m\n  }", "    hosts  = host.m\n    quorum = 3\n  }", "Quorum doesn't match the number of masters", "quorum = 3", []string{"Three masters need a quorum of 2", "Set quorum = 2"}},
	{"host in two roles", "hosts      = host.a", `hosts      = [host.m["m1"], host.a["a1"]]`, "Host in two roles", `[host.m["m1"]`, []string{"m1", "allow_colocated"}},
	{"no such instance", "hosts      = host.a", `hosts      = [host.a["a3"]]`, "", `host.a["a3"]`, []string{"a3"}},
	{"host twice in one group", "hosts      = host.a", `hosts      = [host.a["a1"], host.a["a1"]]`, "Host named twice", `[host.a["a1"], `, []string{"a1"}},
	{"relative path", `"/etc/motd"`, `"etc/motd"`, "", `"etc/motd"`, []string{"(?i)slash|absolute"}},
	{"no such version", `"1.11.0"`, `"one"`, "", `"one"`, []string{"(?i)version"}},
	{"wrong mode", "  content  =", "  mode     = \"rwx\"\n  content  =", "", `"rwx"`, []string{"(?i)mode"}},
	{"cycle", `default = "prod"`, "default = \"prod\"\n}\n\nlocals {\n  a = local.b\n  b = local.c\n  c = local.a", "", "", []string{`local\.a.*local\.b.*local\.c.*local\.a`}},
	{"missing variable", "default = \"prod\"\n", "\n", "", "", []string{"cluster", "-var"}},
	{"missing argument", "  path     = \"/etc/motd\"\n", "", "", `file "motd"`, []string{`"path"`}},
	{"duplicate block", `file "motd" {`, "file \"motd\" {\n  on      = host.a\n  path    = \"/etc/issue\"\n  content = \"\"\n}\n\nfile \"motd\" {", "", "", []string{"motd", `line \d+|at main`}},
	{"two blocks write one path", `file "motd" {`, "file \"other\" {\n  on      = host.m[\"m1\"]\n  path    = \"/etc/motd\"\n  content = \"\"\n}\n\nfile \"motd\" {", "", "", []string{"/etc/motd", `file\.other`, `file\.motd`}},
	{"a block writes what another kind owns", `"/etc/motd"`, `"/etc/zookeeper/conf/zoo.cfg"`, "", "", []string{`zoo\.cfg`, `zookeeper\.main`}},
	{"two hosts with one address", `m2 = "192.0.2.12"`, `m2 = "192.0.2.11"`, "", "", []string{"192.0.2.11", "m1", "m2"}},
	{"even numbers", `, m3 = "192.0.2.13"`, "", "Even number of masters", "host.m", []string{"Use an odd number"}},
	{"syntax", "hosts = host.m\n}", "hosts = host.m\n", "", "", []string{"main.cf.hcl line"}},
}

// TestBadInput makes one mistake at a time in a whole configuration.
func TestBadInput(t *testing.T) {
	t.Parallel()
	offline(t, map[string]string{"main.cf.hcl": clusterHCL}, 0, "validate")
	for _, c := range sample.Of(badInputs, 10) {
		t.Run(c.name, func(t *testing.T) {
			if strings.Count(clusterHCL, c.old) != 1 {
				t.Fatalf("%q is not once in the configuration", c.old)
			}
			text := strings.Replace(clusterHCL, c.old, c.now, 1)
			code, args := 1, []string{"plan", "-input=false"}
			if c.summary == "Even number of masters" { // a warning
				code, args = 0, []string{"validate"}
			}
			_, stderr := offline(t, map[string]string{"main.cf.hcl": text}, code, args...)
			mentions(t, stderr, append([]string{c.summary}, c.want...)...)
			if c.at != "" {
				line := strings.Count(text[:strings.Index(text, c.at)], "\n") + 1
				mentions(t, stderr, fmt.Sprintf(`on main\.cf\.hcl line %d\b`, line))
			}
		})
	}
}

// TestAllMistakesAtOnce wants every mistake of a configuration in one
// run, in the order of the file, for people and for programs.
func TestAllMistakesAtOnce(t *testing.T) {
	t.Parallel()
	text := strings.NewReplacer("  path     =", "  paht     =", "zookeeper.main\n", "zookeeper.mian\n", "    attributes", "    atributes").Replace(clusterHCL)
	files := map[string]string{"main.cf.hcl": text}
	_, stderr := offline(t, files, 1, "validate")
	mentions(t, stderr, "zookeeper.mian.*atributes.*paht")
	stdout, _ := offline(t, files, 1, "validate", "-json")
	var out struct {
		Valid       bool
		ErrorCount  int `json:"error_count"`
		Diagnostics []struct {
			Summary string
			Range   struct {
				Filename string
				Start    struct{ Line int }
			}
		}
	}
	if err := json.Unmarshal([]byte(stdout), &out); err != nil {
		t.Fatal(err)
	}
	if out.Valid || out.ErrorCount < 3 {
		t.Errorf("%+v", out)
	}
	for i := 1; i < len(out.Diagnostics); i++ {
		if out.Diagnostics[i].Range.Start.Line < out.Diagnostics[i-1].Range.Start.Line {
			t.Errorf("the messages are not sorted: %+v", out.Diagnostics)
		}
	}
}

// TestWrongPlaces runs clusterform in directories without a configuration, and with
// files, flags and variables that don't exist.
func TestWrongPlaces(t *testing.T) {
	t.Parallel()
	files := map[string]string{"main.cf.hcl": clusterHCL, "sub/readme.txt": "nothing here\n"}
	for _, c := range []struct {
		args []string
		want []string
	}{
		{[]string{"plan", "nowhere"}, []string{"nowhere"}},
		{[]string{"-chdir=nowhere", "plan"}, []string{"nowhere"}},
		{[]string{"plan", "sub"}, []string{`\.cf\.hcl`}},
		{[]string{"plan", "main.cf.hcl"}, []string{"main.cf.hcl", "(?i)directory"}},
		{[]string{"plan", "-var-file=nowhere.cfvars.hcl"}, []string{"nowhere.cfvars.hcl"}},
		{[]string{"plan", "-var=clutser=x"}, []string{"clutser", "(?i)did you mean", "cluster"}},
		{[]string{"plan", "-var=cluster"}, []string{"cluster"}},
		{[]string{"apply", "nowhere.plan"}, []string{"nowhere.plan"}},
		{[]string{"show", "main.cf.hcl"}, []string{"main.cf.hcl", "(?i)plan"}},
		{[]string{"plna"}, []string{"plna", "(?i)did you mean", "plan"}},
		{[]string{"plan", "-detailed-exitcod"}, []string{"detailed-exitcod"}},
		{[]string{"plan", "-timeout=soon"}, []string{"soon", "timeout"}},
		{[]string{"plan", "-target=file.mtod"}, []string{"file.mtod"}},
	} {
		_, stderr := offline(t, files, 1, c.args...)
		mentions(t, stderr, c.want...)
	}
	// An undeclared variable in a file.
	files["x.auto.cfvars.hcl"] = "clutser = \"x\"\n"
	_, stderr := offline(t, files, 1, "validate")
	mentions(t, stderr, `x\.auto\.cfvars\.hcl line 1`, "clutser", `Did you mean "cluster"`)
}

// offline runs clusterform in a new directory with these files. It must exit with the code, and
// without trying to reach a host of clusterHCL.
func offline(t *testing.T, files map[string]string, code int, args ...string) (stdout, stderr string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "clusterform", args...) // see TestMain
	cmd.Dir = t.TempDir()
	for name, text := range files {
		name = filepath.Join(cmd.Dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	cmd.Env = append(os.Environ(), "DOWN=m1,m2,m3,a1,a2", "STATE="+t.TempDir(), "GORACE=atexit_sleep_ms=0")
	var out, errs strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if cmd.ProcessState.ExitCode() != code || strings.Contains(errs.String(), "Nobody answers") {
		t.Fatalf("clusterform %v: %v, want exit status %d:\n%s%s", args, err, code, &out, &errs)
	}
	return out.String(), errs.String()
}

// mentions fails unless the text matches every pattern.
func mentions(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile("(?s)" + p).MatchString(text) {
			t.Errorf("%q is not found in:\n%s", p, text)
		}
	}
}
