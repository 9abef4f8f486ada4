package histories

import (
	"bytes"
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/clusterform/clusterform/acceptance/world"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	registry "github.com/clusterform/clusterform/providers/all"
)

// These tests walk the schemas of all blocks, with the samples in testdata/attributes.txt.

type attributeSample struct {
	value, word, moves string
	with               []string
	// onlyPlanned says that the daemons in memory can't run with it.
	onlyPlanned bool
}

type attributes struct {
	t       *testing.T
	schemas map[string]*providers.Schema // by the path of a block
	paths   []string                     // of all attributes
	samples map[string]attributeSample
	excused []string
}

func readAttributes(t *testing.T) *attributes {
	a := &attributes{t: t, schemas: map[string]*providers.Schema{}, samples: map[string]attributeSample{}}
	for _, p := range registry.Providers() {
		for _, b := range p.Blocks {
			a.walk(b.Type, providers.SchemaOf(b.New()))
		}
	}
	slices.Sort(a.paths)
	text, err := os.ReadFile("testdata/attributes.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		switch name, rest, isSample := strings.Cut(line, " = "); {
		case strings.HasPrefix(line, "#"):
		case isSample:
			a.samples[name] = readSample(name, strings.Split(rest, " | "))
		default:
			patterns, _, _ := strings.Cut(line, ":")
			a.excused = append(a.excused, strings.Fields(patterns)...)
		}
	}
	return a
}

func readSample(name string, parts []string) attributeSample {
	s := attributeSample{value: parts[0], word: path.Ext(name)[1:]}
	for _, option := range parts[1:] {
		switch words := strings.Fields(option); words[0] {
		case "with":
			s.with = words[1:]
		case "as":
			s.word = words[1]
		case "moves":
			s.moves = words[1]
		case "only":
			s.onlyPlanned = true
		}
	}
	return s
}

func (a *attributes) walk(block string, s *providers.Schema) {
	a.schemas[block] = s
	for name := range s.Attrs {
		a.paths = append(a.paths, block+"."+name)
	}
	for name, nested := range s.Blocks {
		a.walk(block+"."+name, nested.Schema)
	}
}

func (a *attributes) parse(text string) *hclwrite.File {
	file, ds := hclwrite.ParseConfig([]byte(text), "main.cf.hcl", hcl.InitialPos)
	if ds.HasErrors() {
		a.t.Fatal(ds)
	}
	return file
}

// set gives attributes their samples, each in the first block of its type.
func (a *attributes) set(text string, names ...string) string {
	file := a.parse(text)
	for _, name := range names {
		for _, one := range append([]string{name}, a.samples[name].with...) {
			a.assign(a.around(file, one), one)
		}
	}
	return string(file.Bytes())
}

func (a *attributes) assign(body *hclwrite.Body, name string) {
	body.SetAttributeRaw(path.Ext(name)[1:], hclwrite.TokensForIdentifier(a.samples[name].value))
}

// around returns the block of an attribute. It adds a missing one, with what that requires.
func (a *attributes) around(file *hclwrite.File, name string) *hclwrite.Body {
	body, types := file.Body(), strings.Split(name, ".")
	for n, kind := range types[:len(types)-1] {
		at := strings.Join(types[:n+1], ".")
		block, found := providers.First(body.Blocks(), func(b *hclwrite.Block) bool { return b.Type() == kind })
		if !found {
			block = body.AppendNewBlock(kind, strings.Fields(strings.Trim(a.samples[at].value, `"`)))
		}
		body = block.Body()
		for _, other := range a.schemas[at].Names() {
			if !found && a.schemas[at].Attrs[other].Required {
				a.assign(body, at+"."+other)
			}
		}
	}
	return body
}

var labelsOfField = regexp.MustCompile(` "[^"]*"`)

// exists reports whether the field of an edit is a nested block, an attribute, or a key of one.
func (a *attributes) exists(block, field string) bool {
	name := block + "." + labelsOfField.ReplaceAllString(field, "")
	return a.schemas[name] != nil ||
		slices.ContainsFunc(a.paths, func(known string) bool { return strings.HasPrefix(name+".", known+".") })
}

func TestEveryAttributeHasASampleOrAnExcuse(t *testing.T) {
	a := readAttributes(t)
	for _, name := range a.paths {
		excuses := func(pattern string) bool {
			matches, _ := path.Match(pattern, name) // a malformed one excuses nothing
			return matches
		}
		if a.samples[name].value == "" && !slices.ContainsFunc(a.excused, excuses) {
			t.Errorf("testdata/attributes.txt lacks the line: %s = SAMPLE", name)
		}
	}
}

const sampledBlocks = `directory "data" {
  on   = host.a
  path = "/srv/data"
}
symlink "page" {
  on     = host.a
  path   = "/etc/page"
  target = "/etc/index.html"
}
user "shop" {
  on = host.a
}
group "staffers" {
  on = host.a
}
sysctl "swap" {
  on    = host.a
  name  = "vm.swappiness"
  value = "10"
}
locals {
  certificate = regex("(?s)^.*END CERTIFICATE-----\n", file("site.pem"))
  key         = trimprefix(file("site.pem"), local.certificate)
}`

// withOpenRoute makes room for samples: a block on one line takes only one attribute.
var withOpenRoute = in("", `{ host = "www.example.com" }`, "{\nhost = \"www.example.com\"\n}")

var daemonBlocks = []string{"mesos", "zookeeper", "marathon", "metronome"}

type plannedEdit struct{ Block, Field, Before, After string }

// editsOf returns the edits of the blocks of one type, and the errors. A refused plan has edits too.
func (w week) editsOf(kind, text string) (edits []plannedEdit, problems []string) {
	var out bytes.Buffer
	w.Run(world.Command{Name: "test", HCL: text, Args: []string{"plan", "-json"}}, nil, &out)
	for row := range strings.Lines(out.String()) {
		var line struct {
			Edit       plannedEdit
			Diagnostic struct{ Severity, Detail string }
		}
		if err := json.Unmarshal([]byte(row), &line); err != nil {
			w.t.Fatalf("%v: %s", err, row)
		}
		if strings.HasPrefix(line.Edit.Block, kind+".") {
			edits = append(edits, line.Edit)
		}
		if line.Diagnostic.Severity == "error" {
			problems = append(problems, line.Diagnostic.Detail)
		}
	}
	return edits, problems
}

func TestPlansNameEveryAttribute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, w := readAttributes(t), newWeek(t, hosts)
		schedule := in("", `{ cron = "0 2 * * *" }`, "{\ncron = \"0 2 * * *\"\n}")
		w.start = withOpenRoute(schedule(add(sampledBlocks)(w.start)))
		w.output(w.start, "apply", "-auto-approve")
		sampled := providers.Filter(a.paths, func(name string) bool { return a.samples[name].value != "" })
		for n := 0; n < len(sampled); n += sample.Stride(9) {
			a.requireLine(w, sampled[n])
			kind, _, _ := strings.Cut(sampled[n], ".")
			for _, renaming := range []string{kind + ".name", kind + ".path"} {
				if a.samples[renaming].value != "" && renaming != sampled[n] {
					a.requireLine(w, sampled[n], renaming)
				}
			}
		}
	})
}

// requireLine changes attributes, and looks for the first of them in the plan.
func (a *attributes) requireLine(w week, names ...string) {
	kind, _, _ := strings.Cut(names[0], ".")
	edits, problems := w.editsOf(kind, a.set(w.start, names...))
	a.t.Logf("%s: %q", names, edits)
	word := regexp.MustCompile(`\b` + a.samples[names[0]].word + `\b`)
	if !slices.ContainsFunc(edits, func(e plannedEdit) bool { return word.MatchString(e.Field + " " + e.After) }) {
		a.t.Errorf("%s: no edit has the attribute. Errors: %q", names, problems)
	}
	for _, e := range edits {
		if slices.Contains(daemonBlocks, kind) && !a.exists(kind, e.Field) && e.Field != a.samples[names[0]].moves {
			a.t.Errorf("%s: the block has no %s", names, e.Field)
		}
	}
}

// adopt reads the processes of the daemons, so what it gives back has reached them.
func TestAdoptGivesPlainAttributesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, w := readAttributes(t), newWeek(t, hosts)
		var plain []string
		for _, block := range append([]string{"mesos.masters", "mesos.agents"}, daemonBlocks...) {
			for _, s := range a.schemas[block].Settings("masters", "agents") {
				name := block + "." + s.Attribute
				if s.Plain && a.samples[name].value != "" && !a.samples[name].onlyPlanned {
					plain = append(plain, name)
				}
			}
		}
		for _, host := range []string{"a1", "a2"} {
			w.Write(host, map[string]string{"/usr/lib/idle.so": "a module"})
		}
		daemons, _, _ := strings.Cut(w.start, `proxy "edge"`)
		w.output(a.set(daemons, plain...), "apply", "-auto-approve")
		var out bytes.Buffer
		adopt := world.Command{Name: "test", Args: []string{"adopt", "-from=" + w.At.Inventory, "-limit=m1,a1,a2"}}
		if err := os.RemoveAll(w.At.Path(adopt)); err != nil {
			t.Fatal(err)
		}
		w.Run(adopt, nil, &out)
		text, err := os.ReadFile(filepath.Join(w.At.Path(adopt), "main.cf.hcl"))
		if err != nil {
			t.Fatalf("%v\n%s", err, &out)
		}
		for _, name := range plain {
			got, want := "", a.samples[name].value
			if attr := a.around(a.parse(string(text)), name).GetAttribute(path.Ext(name)[1:]); attr != nil {
				got = strings.TrimSpace(string(attr.Expr().BuildTokens(nil).Bytes()))
			}
			if got != want && !sameDuration(got, want) {
				t.Errorf("adopt gives %s = %s, want %s", name, got, want)
			}
		}
	})
}

func sameDuration(a, b string) bool {
	x, errA := providers.ParseDuration(strings.Trim(a, `"`))
	y, errB := providers.ParseDuration(strings.Trim(b, `"`))
	return errA == nil && errB == nil && x == y
}
