package lsp_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const declarations = `variable "version" {
  type        = string
  description = "of Mesos"
}

variable "keys" {
  type = list(string)
}

locals {
  disk = "ssd"
}

host "m" {
  for_each = { m1 = "10.0.0.11" }
  address  = each.value
}

zookeeper "main" {
  hosts = host.m
}

module "q" {
  source = "clusterform://quorum"
  hosts  = host.m
}
`

func site(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Texts as they are while somebody types: | is the cursor.
func TestCompletion(t *testing.T) {
	dir := site(t, map[string]string{"declarations.cf.hcl": declarations})
	e := start(t)
	for _, c := range []struct {
		file, text string
		want       string // some of the labels; those after ! must be missing
	}{
		{"x.cf.hcl", "|", "file mesos variable"},
		{"x.cf.hcl", "fi|", "file !mesos"},
		{"x.cf.hcl", "file \"x\" {\n  |\n}\n", "path owner on for_each lifecycle !version"},
		{"x.cf.hcl", "file \"x\" {\n  owner = \"root\"\n  |\n}\n", "path !owner"},
		{"x.cf.hcl", "file \"x\" {\n  owner = |\n}\n", "var.version local.disk upper"},
		{"x.cf.hcl", "file \"x\" {\n  owner = var.|\n  path = \"/x\"\n}\n", "var.version !local.disk"},
		{"x.cf.hcl", "file \"x\" {\n  content = \"a ${var.|}\"\n}\n", "var.version"},
		{"x.cf.hcl", "file \"x\" {\n  content = true ? var.| : 3\n}\n", "var.version !path"},
		{"x.cf.hcl", "file \"x\" {\n  on = host.|\n}\n", "host.m"},
		{"x.cf.hcl", "file \"x\" {\n  for_each = host.m\n  on = each.|\n}\n", "each.key each.value"},
		{"x.cf.hcl", "file \"x\" {\n  depends_on = [zoo|]\n}\n", "zookeeper.main"},
		{"x.cf.hcl", "mesos \"prod\" {\n  masters {\n    |\n", "hosts quorum !zookeeper"},
		{"x.cf.hcl", "mesos \"prod\" {\n  masters {\n    ho|\n  }\n}\nfile \"y\" {\n", "hosts"},
		{"x.cf.hcl", "mesos \"prod\" {\n  zookeeper = zookeeper.|\n  masters {\n    hosts = host.m\n  }\n}\n", "zookeeper.main"},
		{"x.cf.hcl", "mesos \"prod\" {\n  masters {\n    hosts = [host.|]\n  }\n}\n", "host.m"},
		{"x.cf.hcl", "module \"a\" {\n  source = \"clusterform://quorum\"\n  |\n}\n", "hosts count"},
		{"x.cf.hcl", "output \"o\" {\n  value = module.q.|\n}\n", "module.q.size"},
		{"x.cf.hcl", "output \"o\" {\n  value = zookeeper.main.|\n}\n", "zookeeper.main.client_port"},
		{"x.cf.hcl", "locals {\n  x = { a = var.| }\n}\n", "var.keys"},
		{"x.cf.hcl", "locals {\n  x = [for h in host.m : h if var.|]\n}\n", "var.version"},
		{"x.cf.hcl", "variable \"x\" {\n  type = |\n}\n", "string bool"},
		{"x.cf.hcl", "output \"a\" {\n  value = 1\n}\noutput \"b\" {\n  value = |\n}\n", "var.version !output.a"},
		{"clusterform.cfvars.hcl", "|", "version keys !file !disk"},
		{"notes.txt", "|", "!file"},
	} {
		at := strings.Index(c.text, "|")
		path := filepath.Join(dir, c.file)
		e.change(path, c.text[:at]+c.text[at+1:])
		var list struct{ Items []struct{ Label string } }
		line := strings.Count(c.text[:at], "\n")
		answer := e.ask("completion", path, line, at-strings.LastIndex(c.text[:at], "\n")-1)
		if err := json.Unmarshal(answer, &list); err != nil {
			t.Fatalf("%q: %v in %s", c.text, err, answer)
		}
		var labels []string
		for _, i := range list.Items {
			labels = append(labels, i.Label)
		}
		for want := range strings.FieldsSeq(c.want) {
			name, missing := strings.CutPrefix(want, "!")
			if slices.Contains(labels, name) == missing {
				t.Errorf("%q: wanted %s among %v", c.text, want, labels)
			}
		}
		e.change(path, "")
	}
}

// The name of an argument that has a value is replaced alone.
func TestCompletionOfName(t *testing.T) {
	path := filepath.Join(site(t, nil), "main.cf.hcl")
	e := start(t)
	e.change(path, "file \"x\" {\n  own = \"ops\"\n}\n")
	var list struct {
		Items []struct {
			Label    string
			TextEdit struct {
				NewText string
				Range   struct{ Start, End struct{ Line, Character int } }
			}
		}
	}
	if err := json.Unmarshal(e.ask("completion", path, 1, 4), &list); err != nil {
		t.Fatal(err)
	}
	for _, i := range list.Items {
		if r := i.TextEdit.Range; i.Label == "owner" && i.TextEdit.NewText == "owner" && r.Start.Character == 2 && r.End.Character == 5 {
			return
		}
	}
	t.Errorf("owner is not offered for own alone: %+v", list)
}

// Mistakes are found before a file is saved, in all files of the directory. They are shown where
// they are noticed, and disappear when they are corrected in another file.
func TestMistakes(t *testing.T) {
	dir := site(t, map[string]string{"main.cf.hcl": "locals {\n  a = var.b\n}\noutput \"a\" {\n  value = local.a\n}\n", "vars.cf.hcl": "variable \"b\" {}\n"})
	main, vars, values := filepath.Join(dir, "main.cf.hcl"), filepath.Join(dir, "vars.cf.hcl"), filepath.Join(dir, "clusterform.cfvars.hcl")
	e := start(t)
	check := func(what string, got []string, want ...string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, wanted %q", what, got, want)
		}
	}
	check("as saved", e.change(vars, "variable \"b\" {}\n"))
	check("renamed", e.change(vars, "variable \"c\" {}\n"))
	check("where it is used", e.about(main), "1:6-1:11 Unknown name")
	check("put back", e.change(vars, "variable \"b\" {}\n"))
	check("where it is used", e.about(main))
	check("values", e.change(values, "b = 1\nd = 2\n"), "1:0-1:1 Undeclared variable")
	check("half-typed", e.change(main, "locals {\n  a = \n}\n"), "1:6-2:0 Invalid expression")
	check("Windows, with a mark, and a character of two units", e.change(main, "\ufeff# 😀\r\noutput \"a\" {\r\n  value = \"😀 ${nix.x}\"\r\n}\r\n"), "2:16-2:19 Unknown name")
	check("JSON", e.change(filepath.Join(dir, "x.cf.json"), `{"output": {"x": {"value": "${var.no}"}}}`), "0:30-0:36 Unknown name")
}

// The baseline is read as it is in the editor, too.
func TestMistakesInBaseline(t *testing.T) {
	dir := site(t, map[string]string{"main.cf.hcl": "clusterform {\n  baseline = \"stays.json\"\n}\n", "stays.json": "{}\n"})
	main, baseline := filepath.Join(dir, "main.cf.hcl"), filepath.Join(dir, "stays.json")
	e := start(t)
	e.change(main, "clusterform {\n  baseline = \"stays.json\"\n}\n")
	e.change(baseline, "{ broken\n")
	if got := e.about(main); !slices.Equal(got, []string{"1:13-1:25 Baseline can't be read"}) {
		t.Errorf("%q", got)
	}
}

// An editor may have the whole disk as its folder.
func TestFolderOfEverything(t *testing.T) {
	main := filepath.Join(site(t, nil), "main.cf.hcl")
	e := start(t)
	e.send([]byte(`{"jsonrpc": "2.0", "id": 0, "method": "initialize", "params": {"rootUri": "file:///"}}`))
	if got := e.change(main, "output \"a\" {\n  value = var.b\n}\n"); !slices.Equal(got, []string{"1:10-1:15 Unknown name"}) {
		t.Errorf("it is told %q", got)
	}
}

// A module is checked with the values that it is given, where its caller is known.
func TestMistakesInModule(t *testing.T) {
	dir := site(t, map[string]string{
		"main.cf.hcl":       "module \"a\" {\n  source = \"./a\"\n  mode   = \"0644\"\n}\noutput \"a\" {\n  value = module.a.path\n}\n",
		"a/module.cf.hcl":   "variable \"mode\" {}\nfile \"a\" {\n  path = \"/a\"\n  mode = var.mode\n  on   = []\n}\noutput \"path\" {\n  value = file.a.path\n}\n",
		"alone/main.cf.hcl": "output \"x\" {\n  value = 1\n}\n",
	})
	main, module := filepath.Join(dir, "main.cf.hcl"), filepath.Join(dir, "a/module.cf.hcl")
	text, err := os.ReadFile(main)
	if err != nil {
		t.Fatal(err)
	}
	e := start(t)
	e.change(filepath.Join(dir, "alone/main.cf.hcl"), "output \"x\" {\n  value = 1\n}\n")
	if got := e.change(main, strings.Replace(string(text), "0644", "rw", 1)); len(got) != 0 {
		t.Errorf("in the caller: %q", got)
	}
	if got := e.about(module); len(got) != 1 || got[0] != "3:9-3:17 Invalid value" {
		t.Errorf("in the module: %q", got)
	}
}
