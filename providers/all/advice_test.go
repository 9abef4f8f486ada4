package all_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
)

// The head of testdata/advice.txtar explains its cases.
func TestFollowingEachAdviceEndsItsFinding(t *testing.T) {
	cases, err := txtar.ParseFile("testdata/advice.txtar")
	if err != nil {
		t.Fatal(err)
	}
	byHand := allAdvice(t)
	formats := slices.Sorted(maps.Keys(byHand))
	lacking := maps.Clone(byHand)
	followed := map[string]bool{}
	for _, c := range sample.Of(cases.Files, 10) {
		followed[c.Name] = true
	}
	for _, c := range cases.Files {
		meant := providers.Filter(formats, func(format string) bool { return strings.Contains(format, c.Name) })
		if len(meant) != 1 {
			t.Errorf("the case %q is a part of %d pieces of advice: %q", c.Name, len(meant), meant)
			continue
		}
		delete(lacking, meant[0])
		if !followed[c.Name] {
			continue
		}
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			follow(t, string(c.Data), meant[0], byHand[meant[0]])
		})
	}
	for format := range lacking {
		t.Errorf("no case follows the advice %q", format)
	}
}

func TestReportNamesAllObstaclesAtOnce(t *testing.T) {
	all, ds := settingsIn(t, `to swarm
in swarm
app a "instances": 2, "constraints": [["zone", "LIKE", "eu-.*"]], `+
		`"volumes": [{"containerPath": "/db", "hostPath": "/srv/db", "mode": "RW"}]
in a volume "/db" {; data = "copy"; node = "m1"; }`)
	for _, want := range []string{"have no patterns", "are for apps with one instance"} {
		if !strings.Contains(listed(all), want) {
			t.Errorf("the report lacks %q:\n%s%v", want, listed(all), ds)
		}
	}
}

func follow(t *testing.T, text, format string, byHand bool) {
	ways := strings.Split(text, "follow: ")
	text, ways = ways[0], ways[1:]
	isMeant := func(s app.Setting) bool { return s.Advice.Format == format }
	isWork := func(s app.Setting) bool { return s.Fit == app.Impossible }
	before, ds := settingsIn(t, text)
	inError := ds.HasErrors() && strings.Contains(fmt.Sprint(ds), format) // of a configuration that can't be loaded
	if !slices.ContainsFunc(before, isMeant) && !inError {
		t.Fatalf("the report lacks the advice:\n%s%v", listed(before), ds)
	}
	if byHand {
		if len(ways) > 0 || slices.ContainsFunc(providers.Filter(before, isMeant), isWork) {
			t.Errorf("no edit ends this finding, so it must not be work:\n%s", listed(before))
		}
		return
	}
	if alternatives := 1 + strings.Count(format, ", or "); len(ways) < alternatives {
		t.Errorf("the case follows %d of %d alternatives", len(ways), alternatives)
	}
	for _, way := range ways {
		next := edited(t, text, strings.TrimSpace(way))
		after, ds := settingsIn(t, next)
		left := providers.Filter(after, func(s app.Setting) bool { return isMeant(s) || isWork(s) })
		if len(left) > 0 || ds.HasErrors() {
			t.Errorf("after %sthe report has:\n%s%v", way, listed(left), ds)
			continue
		}
		if strings.Contains(next, "in a move {") { // the app is on both platforms
			continue
		}
		if _, ds := load(t, scenarioOf(t, next).moved()); ds.HasErrors() {
			t.Errorf("after %sthe move is refused: %v", way, ds)
		}
	}
}

func listed(all []app.Setting) string {
	return strings.Join(providers.Map(all, func(s app.Setting) string { return s.Name + ": " + s.Text() }), "\n")
}

func edited(t *testing.T, text, edits string) string {
	t.Helper()
	for edit := range strings.SplitSeq(edits, " && ") {
		old, replacement, replaces := strings.Cut(edit, " =>")
		switch {
		case !replaces:
			text += edit + "\n"
		case !strings.Contains(text, old):
			t.Fatalf("the case lacks %q", old)
		default:
			text = strings.ReplaceAll(text, old, strings.ReplaceAll(strings.TrimSpace(replacement), `\n`, "\n"))
		}
	}
	return text
}

func load(t *testing.T, s scenario) (*eval.Result, diag.List) { return loadText(t, s.hcl()) }

func loadText(t *testing.T, text string) (*eval.Result, diag.List) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return eval.Load(eval.Options{Dir: dir, Values: true, Providers: all.Providers()})
}

// settingsIn returns all that the report on a case says.
func settingsIn(t *testing.T, text string) (out []app.Setting, _ diag.List) {
	t.Helper()
	s := scenarioOf(t, text)
	res, ds := load(t, s)
	if ds.HasErrors() {
		return nil, ds
	}
	judged, err := report.CheckMove(res.Desired.Resources, s.target, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range judged.Outlooks {
		out = append(out, providers.Map(o.Findings, func(f app.Finding) app.Setting { return f.Setting })...)
	}
	return append(out, providers.Map(judged.Usual, app.Setting{}.Judged)...), nil
}

const oldPlatformsHCL = `
clusterform { name = "shop" }
host "m1" { address = "10.0.0.11" }
zookeeper "main" { hosts = host.m1 }
marathon "main" {
  hosts     = host.m1
  version   = "1.10.26"
  master    = "10.0.0.11:5050"
  zookeeper = zookeeper.main
  flags = {
    enable_features      = "gpu_resources,external_volumes,secrets,task_killing"
    default_network_name = "back"
  }
}
metronome "main" {
  hosts     = host.m1
  version   = "0.6.48"
  master    = "10.0.0.11:5050"
  zookeeper = zookeeper.main
  source    = package_source.metronome
}
package_source "metronome" {
  archive {
    url    = "https://example.org/metronome.tgz"
    prefix = "/opt/metronome"
    sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
  }
}
chronos "main" {
  url = "http://10.0.0.11:4400/v1/scheduler"
  via = host.m1
}
`

// scenario is a case. lines has those of each block, by the word that follows "in".
type scenario struct {
	target    app.Target
	workloads []workload
	lines     map[string]string
}

type workload struct{ block, name, platform, own string }

func scenarioOf(t *testing.T, text string) scenario {
	t.Helper()
	s := scenario{lines: map[string]string{}}
	for line := range strings.Lines(text) {
		kind, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		name, rest, _ := strings.Cut(rest, " ")
		switch kind {
		case "to":
			s.target.To = name
		case "base":
			s.target.BaseImage = name
		case "in":
			s.lines[name] += strings.ReplaceAll(rest, "; ", "\n") + "\n"
		case "block":
			s.workloads = append(s.workloads, workload{app.Apps, name, rest, ""})
		case "app", "raw":
			s.workloads = append(s.workloads, defined(app.Apps, name, "marathon", completed(t, kind, name, rest)))
		case "chronos", "metronome":
			s.workloads = append(s.workloads, defined(app.Jobs, name, kind, completed(t, kind, name, rest)))
		case "", "without":
		default:
			t.Fatalf("unknown line %q", line)
		}
	}
	return s
}

func defined(block, name, platform string, def []byte) workload {
	own := fmt.Sprintf("%s { json = %q }\n", platform, strings.ReplaceAll(string(def), "${", "$${"))
	return workload{block, name, platform, own}
}

// usualFields are those that a definition has unless its case sets them.
var usualFields = map[string]string{
	"app": `{"instances": 1, "networks": [{"mode": "container/bridge"}], "image": "a",
		"mappings": [{"containerPort": 80}]}`,
	"raw":       `{}`,
	"chronos":   `{"command": "sum", "schedule": "R/2020-03-01T02:30:00Z/P1D", "container": {"image": "a"}}`,
	"metronome": `{}`,
}

func completed(t *testing.T, kind, name, fields string) []byte {
	t.Helper()
	def := map[string]any{"id": name}
	if kind == "chronos" {
		def = map[string]any{"name": name}
	}
	for _, text := range []string{usualFields[kind], "{" + fields + "}"} {
		if err := json.Unmarshal([]byte(text), &def); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
	}
	if kind == "app" {
		var parameters []any
		given, _ := def["parameters"].([]any)
		for _, p := range given {
			key, value, _ := strings.Cut(p.(string), "=")
			parameters = append(parameters, map[string]any{"key": key, "value": value})
		}
		def["container"] = map[string]any{"portMappings": def["mappings"], "volumes": def["volumes"],
			"docker": map[string]any{"image": def["image"], "parameters": parameters}}
		for _, short := range []string{"mappings", "volumes", "image", "parameters"} {
			delete(def, short)
		}
	}
	text, _ := json.Marshal(def)
	return text
}

// moved returns the scenario after all workloads have changed their platform.
func (s scenario) moved() scenario {
	s.workloads = slices.Clone(s.workloads)
	for i := range s.workloads {
		s.workloads[i].platform = s.target.To
	}
	s.lines[s.target.To] += "\n"
	if s.target.BaseImage != "" {
		s.lines[s.target.To] += fmt.Sprintf("base_image = %q\n", s.target.BaseImage)
	}
	return s
}

func (s scenario) hcl() string {
	text, platforms := oldPlatformsHCL, "marathon.main"
	if lines := s.lines["swarm"]; lines != "" {
		text += "swarm \"main\" {\nmanagers = host.m1\n" + lines + "}\n"
		platforms += ", swarm.main"
	}
	if lines := s.lines["kubernetes"]; lines != "" {
		if !strings.Contains(lines, "control_planes") {
			lines += "context = \"main\"\n"
		}
		text += "kubernetes \"main\" {\n" + lines + "}\n"
		platforms += ", kubernetes.main"
	}
	proxy := s.lines["proxy"]
	if lines := s.lines["dns"]; lines != "" {
		proxy += "dns {\nnetworks = [\"10.0.0.0/16\"]\nresolvers = []\n" + lines + "}\n"
	}
	if proxy != "" {
		text += "proxy \"edge\" {\non = host.m1\nplatforms = [" + platforms + "]\n" + proxy + "}\n"
	}
	for _, w := range s.workloads {
		text += fmt.Sprintf("%s %q {\nplatform = %s.main\n%s%s}\n", w.block, w.name, w.platform, w.own, s.lines[w.name])
	}
	return text
}
