package apps

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// verdicts returns the columns of each line of testdata/verdicts.txt.
func verdicts(t testing.TB) (out [][]string) {
	text, err := os.ReadFile("testdata/verdicts.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if line[0] != '#' {
			out = append(out, strings.Split(strings.TrimSpace(line), "\t"))
		}
	}
	return out
}

// A definition is refused if Marathon refuses it, and otherwise equals what Marathon made of it.
func TestVerdicts(t *testing.T) {
	for _, v := range verdicts(t) {
		all, ds := declareAll(t, "1.10.26", fromJSON(v[1]))
		if ds.HasErrors() != (v[0] != "201") {
			t.Errorf("%s: Marathon answers %s, and the diagnostics are %v", v[1], v[0], ds)
		}
		if ds.HasErrors() || len(v) < 3 {
			continue
		}
		var answers []object
		if err := json.Unmarshal([]byte(v[2]), &answers); err != nil || len(answers) != len(all) {
			t.Fatalf("%s: %d apps, want %d (%v)", v[1], len(all), len(answers), err)
		}
		for _, r := range all {
			a := appOf(r)
			stored := answers[slices.IndexFunc(answers, func(o object) bool { return o["id"] == a.id })]
			if isPod(stored) {
				stored = fromPod(stored)
			}
			if deltas := a.differs(shown{def: stored}, plan.Input{}); len(deltas) > 0 {
				t.Errorf("%s differs: %+v", v[1], deltas)
			}
		}
	}
}

// Files that aren't JSON are refused with the place and a remedy, and without their text.
func TestUnreadableFiles(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeff{\"cmd\": \"work\"}\r\n":          "",
		`{"app": {"cmd": "work", "tasks": []}}`:  "",
		" \n":                                    "json is empty",
		"app.json":                               `Write file("app.json")`,
		"# web\nid: /web\ncmd: work\n":           "looks like YAML",
		"{\n  // sesame\n}":                      "line 2, column 3. JSON has no comments",
		`{"cmd": "sesame",}`:                     "column 18. Check for a missing value, or a comma",
		`{"instances": {{ count }}}`:             "templatefile",
		`{"instances": ${COUNT}}`:                "templatefile",
		`{“cmd”: “sesame”}`:                      "column 2. JSON needs straight double quotes",
		"{\"é\":\u00a0\"sesame\"}":               "column 6. This is a non-breaking space",
		"{\n\u200b\"cmd\": \"sesame\"}":          "line 2, column 1. The character U+200B",
		"{\"cmd\": \"sesame\n\"}":                "column 16. Write line breaks",
		`{"cmd": "sesame" "cpus": 1}`:            "missing comma",
		`{"cmd": "sesame"`:                       "ends too early",
		`{"cmd": "sesame"} {"cmd": "sesame"}`:    "into a list",
		`{"cpus": 1e999}`:                        "too large",
		`{"requirePorts": True}`:                 "column 18. Write true, false and null in lower case",
		`{"cmd": "grep \d sesame"}`:              "column 15. Write a backslash",
		`{"cpus": .1}`:                           "column 10. Write a digit",
		`"sesame"`:                               "is a JSON object",
		`[1]`:                                    "list of objects",
		`[]`:                                     "without apps",
		`{"cmd": "work", "instances": "2"}`:      "Remove the quotes",
		`{"cmd": "work", "env": {"PORT": 8080}}`: "Put the value in quotes",
	} {
		_, ds := declare(t, "1.10.26", fromJSON(text))
		if got := fmt.Sprint(ds.Err()); ds.HasErrors() != (want != "") || !strings.Contains(got, want) ||
			strings.Contains(got, "sesame") {
			t.Errorf("%q: want %q, got %s", text, want, got)
		}
	}
}

// A field that Marathon ignores is a warning in json, and an error in HCL.
func TestIgnoredFields(t *testing.T) {
	r, ds := declare(t, "1.10.26", fromJSON(`{"cmd": "work", "fetch": [{"uri": "a", "cach": true}]}`))
	if len(ds) != 1 || ds[0].Severity != diag.Warning || strings.Contains(appOf(r).Declared(), "cach") {
		t.Errorf("json: %v", ds)
	}
	var own, b providers.Body
	own.Set("fetch", cty.TupleVal([]cty.Value{
		cty.ObjectVal(map[string]cty.Value{"uri": cty.StringVal("a"), "cach": cty.True})}), "")
	b.SetText("command", "work", "")
	b.Block("marathon", own)
	if _, ds = declare(t, "1.10.26", b); !ds.HasErrors() || !strings.Contains(ds[0].Detail, `Did you mean "cache"?`) {
		t.Errorf("HCL: %v", ds)
	}
}

// The apps of a group wait for their dependencies, and for those of the groups around them.
func TestGroupOrder(t *testing.T) {
	all, ds := declareAll(t, "1.10.26", fromJSON(`{"id": "shop", "groups": [
		{"id": "data", "apps": [{"id": "db", "cmd": "work"}, {"id": "copy", "cmd": "work", "dependencies": ["db"]}]},
		{"id": "front", "dependencies": ["../data"], "apps": [{"id": "web", "cmd": "work"}]}]}`))
	var got []string
	for _, r := range all {
		got = append(got, fmt.Sprint(r.Addr, r.Needs[1:]))
	}
	want := `app.web.app["/shop/data/db"][]
app.web.app["/shop/data/copy"][app.web.app["/shop/data/db"]@m1]
app.web.app["/shop/front/web"][app.web.app["/shop/data/db"]@m1 app.web.app["/shop/data/copy"]@m1]`
	if strings.Join(got, "\n") != want {
		t.Errorf("%s\n%v", strings.Join(got, "\n"), ds)
	}
}

// The flags of Marathon decide which definitions it accepts.
func TestFlags(t *testing.T) {
	const text = `{"cmd": "work", "gpus": 1, "networks": [{}], "container": {"type": "MESOS"}}`
	for flags, want := range map[[2]string]string{
		{"vips", "net"}:               `gpus needs the feature "gpu_resources"`,
		{"gpu_resources", ""}:         "networks[0] needs name",
		{"vips,gpu_resources", "net"}: `"networks":[{"name":"net"}]`,
	} {
		h := handle("1.10.26")
		h.Features, h.DefaultNetwork = flags[0], flags[1]
		in := &providers.Instance{Label: "web", Body: fromJSON(text), World: &providers.World{}}
		a, ds := (&Marathons{}).on(h).Accept(in, &app.Spec{})
		got := fmt.Sprint(ds.Err())
		if !ds.HasErrors() {
			got = a.Declared()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s", flags, got)
		}
	}
}

// Marathon accepts capitals in the name of a network only in the old form.
func TestOldNetworkName(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"cmd": "work", "ipAddress": {"networkName": "Backend"}}`))
	if sent := toApp(appOf(r).def); sent["networks"] != nil || member(sent, "ipAddress")["networkName"] != "Backend" {
		t.Errorf("%v", sent)
	}
}
