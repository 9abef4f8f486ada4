package histories

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/clusterform/clusterform/acceptance/world"
	"github.com/clusterform/clusterform/providers"
	registry "github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
)

// These tests walk the schemas of the blocks that run in the world. Other packages walk theirs on their own doubles.

func readAttributes(t *testing.T) *schemawalk.Samples {
	return schemawalk.Read(t, schemawalk.File, registry.Providers())
}

var labelsOfField = regexp.MustCompile(` "[^"]*"`)

// exists reports whether the field of an edit is a nested block, an attribute, or a key of one.
func exists(a *schemawalk.Samples, block, field string) bool {
	name := block + "." + labelsOfField.ReplaceAllString(field, "")
	return a.Schemas[name] != nil ||
		slices.ContainsFunc(a.Paths, func(known string) bool { return strings.HasPrefix(name+".", known+".") })
}

func TestEveryAttributeHasASampleOrAnExcuse(t *testing.T) {
	all := []*schemawalk.Samples{readAttributes(t)}
	for _, packages := range []string{"../../providers/*/", "../../providers/*/*/"} {
		files, _ := filepath.Glob(packages + schemawalk.Files) // the pattern is valid
		for _, file := range files {
			all = append(all, schemawalk.Read(t, file, registry.Providers()))
		}
	}
	for _, name := range all[0].Paths {
		if !slices.ContainsFunc(all, func(a *schemawalk.Samples) bool { return a.Covers(name) }) {
			t.Errorf("no %s has the line: %s = SAMPLE", schemawalk.File, name)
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
` + keyPair

const keyPair = `locals {
  certificate = regex("(?s)^.*END CERTIFICATE-----\n", file("site.pem"))
  key         = trimprefix(file("site.pem"), local.certificate)
}`

// withOpenRoute makes room for samples: a block on one line takes only one attribute.
var withOpenRoute = in("", `{ host = "www.example.com" }`, "{\nhost = \"www.example.com\"\n}")

var daemonBlocks = []string{"mesos", "zookeeper", "marathon", "metronome"}

// editsOf is a schemawalk.Planner.
func (w week) editsOf(text string) (edits []schemawalk.Edit, problems []string) {
	var out bytes.Buffer
	w.Run(world.Command{Name: "test", HCL: text, Args: []string{"plan", "-json"}}, nil, &out)
	for row := range strings.Lines(out.String()) {
		var line struct {
			Edit       schemawalk.Edit
			Diagnostic struct{ Severity, Detail string }
		}
		if err := json.Unmarshal([]byte(row), &line); err != nil {
			w.t.Fatalf("%v: %s", err, row)
		}
		if line.Edit.Block != "" {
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
		a.Start = w.start
		a.Walk(w.editsOf, func(name string, e schemawalk.Edit) {
			kind, _, _ := strings.Cut(name, ".")
			if slices.Contains(daemonBlocks, kind) && !exists(a, kind, e.Field) && e.Field != a.Of[name].Moves {
				t.Errorf("%s: the block has no %s", name, e.Field)
			}
		})
	})
}

// adopt reads the processes of the daemons, so what it gives back has reached them.
func TestAdoptGivesPlainAttributesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, w := readAttributes(t), newWeek(t, hosts)
		var plain []string
		for _, block := range append([]string{"mesos.masters", "mesos.agents"}, daemonBlocks...) {
			for _, s := range a.Schemas[block].Settings("masters", "agents") {
				name := block + "." + s.Attribute
				if s.Plain && a.Of[name].Value != "" && !a.Of[name].OnlyPlanned {
					plain = append(plain, name)
				}
			}
		}
		for _, host := range []string{"a1", "a2"} {
			w.Write(host, map[string]string{"/usr/lib/idle.so": "a module"})
		}
		daemons, _, _ := strings.Cut(w.start, `proxy "edge"`)
		w.output(a.Set(daemons, plain...), "apply", "-auto-approve")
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
			if got, want := a.Written(string(text), name), a.Of[name].Value; got != want && !sameDuration(got, want) {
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
