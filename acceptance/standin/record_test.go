package standin_test

import (
	"go/ast"
	"go/parser"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// recordFile has what the real programs answered in the scenarios of TestRecord. Its first lines describe the format.
const recordFile = "testdata/record.txtar"

// Parts of the record that aren't scenarios.
const (
	programsPart   = "programs"
	unobservedPart = "not observed"
	differingPart  = "differences"
)

// facts are values by name, of one source at one time. One that the answer lacks is missing here too.
type facts map[string]string

const missing = "-"

// An observation is everything that one source answered in one scene.
type observation struct {
	fault  bool
	source string
	facts  facts
}

type record struct{ *txtar.Archive }

func readRecord(t *testing.T) record { return readRecordAt(t, recordFile) }

func readRecordAt(t *testing.T, file string) record {
	t.Helper()
	archive, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return record{archive}
}

// paragraphs returns those of a part: the scenes of a scenario, or the gaps with their reasons.
func (r record) paragraphs(part string) []string {
	at := slices.IndexFunc(r.Files, func(f txtar.File) bool { return f.Name == part })
	if at < 0 {
		return nil
	}
	return strings.Split(strings.TrimSpace(string(r.Files[at].Data)), "\n\n")
}

// observations reads all scenes, and fills in the facts that they leave out as unchanged.
func (r record) observations() (out []observation) {
	for _, f := range r.Files {
		if f.Name == programsPart || f.Name == unobservedPart || f.Name == differingPart {
			continue
		}
		fault, known := false, map[string]facts{}
		for line := range strings.Lines(string(f.Data)) {
			text := strings.TrimSpace(line)
			switch {
			case strings.HasPrefix(line, "    "):
				name, value, _ := strings.Cut(text, " = ")
				out[len(out)-1].facts.set(name, value)
			case strings.HasPrefix(line, "  "):
				source := strings.TrimSuffix(text, ": as before")
				now := facts{}
				maps.Copy(now, known[source])
				out, known[source] = append(out, observation{fault, source, now}), now
			case text != "":
				fault = strings.HasPrefix(text, "fault: ")
			}
		}
	}
	return out
}

// set changes a fact. One that is missing has no members either.
func (f facts) set(name, value string) {
	if f[name] = value; value == missing {
		maps.DeleteFunc(f, func(other, _ string) bool { return isIn(other, name) })
	}
}

func isIn(name, object string) bool { return strings.HasPrefix(name+".", object+".") }

// answered reports whether the facts besides the status are those of this scene.
func (f facts) answered() bool { return f["status"] == "" || f["status"][0] == '2' }

// gaps are the patterns of the facts that no scenario shows. They are the indented words of their part.
func (r record) gaps() (out []string) {
	for _, p := range r.paragraphs(unobservedPart) {
		for line := range strings.Lines(p) {
			if strings.HasPrefix(line, "  ") {
				out = append(out, strings.Split(strings.TrimSpace(line), ", ")...)
			}
		}
	}
	return out
}

// within reports whether a name, or an object that it is a member of, matches a pattern with stars.
func within(name, pattern string) bool {
	if !strings.Contains(pattern, "*") {
		return isIn(name, pattern)
	}
	expr := "^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, `[^.]*`) + `(\.|$)`
	return regexp.MustCompile(expr).MatchString(name)
}

// outside returns the names of a read that are in no gap.
func (r read) outside(gaps []string) []string {
	names := r.names
	if r.kind == ofStatus || r.kind == ofExit {
		names = []string{r.String()}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(gaps, func(gap string) bool { return within(name, gap) })
	})
}

// failingFacts lists the facts that a source gave with one value in health, and with another under a fault. A member
// may fail by being there or not, but a metric or a flag must have two values. An error status only counts for the
// outermost members.
func failingFacts(all []observation) (names []string) {
	for _, well := range all {
		for _, ill := range all {
			if well.fault || !ill.fault || well.source != ill.source || !well.facts.answered() {
				continue
			}
			either := maps.Clone(well.facts)
			maps.Copy(either, ill.facts)
			for name := range either {
				a, b := well.facts[name], ill.facts[name]
				if !ill.facts.answered() {
					if strings.Contains(name, ".") {
						continue
					}
					b = ""
				}
				needsBoth := strings.Contains(name, "/") || a+b == "true" || a+b == "false"
				if a != b && (a != "" && b != "" || !needsBoth) {
					names = append(names, name)
				}
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// uncovered returns the reads that lack a failing case.
func uncovered(reads []read, all []observation) []read {
	failing := failingFacts(all)
	return slices.DeleteFunc(slices.Clone(reads), func(r read) bool {
		if r.kind == ofMember || r.kind == ofMetric {
			return slices.ContainsFunc(r.names, func(name string) bool {
				return slices.ContainsFunc(failing, func(fact string) bool { return within(fact, name) })
			})
		}
		return slices.ContainsFunc(all, r.seenIn)
	})
}

// seenIn reports whether an observation has a word, a status or an exit code.
func (r read) seenIn(o observation) bool {
	ofMarathon := strings.HasPrefix(o.source, "marathon")
	switch r.kind {
	case ofStatus:
		return o.facts["status"] == r.names[0] && (r.program == "" || ofMarathon == (r.program == "marathon"))
	case ofExit:
		return o.facts["exit"] == r.names[0] && ofMarathon
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(o.facts)), func(value string) bool {
		return slices.Contains(strings.FieldsFunc(value, func(c rune) bool { return c == ' ' || c == ',' }), r.names[0])
	})
}

// TestReadsHaveFailingCases fails if the product relies on a fact that nobody saw fail on the real programs.
func TestReadsHaveFailingCases(t *testing.T) {
	t.Parallel()
	r := readRecord(t)
	open, gaps := uncovered(productReads(t), r.observations()), r.gaps()
	for _, read := range open {
		if len(read.outside(gaps)) > 0 {
			t.Errorf("%s: %s has no failing case in %s", read.at, read, recordFile)
		}
	}
	if t.Failed() {
		t.Log(`Run TestRecord on the real programs, with a new scene if none changes the fact. ` +
			`If it can't be observed, give the reason in the part "not observed".`)
	}
	for _, gap := range gaps {
		if !slices.ContainsFunc(open, func(r read) bool { return len(r.outside([]string{gap})) < len(r.names) }) {
			t.Errorf("%s: the product doesn't read %s, or it has a failing case. Remove it from %q", recordFile, gap,
				unobservedPart)
		}
	}
}

// The finder and the judgement, on code and a record of their own.
func TestUncovered(t *testing.T) {
	const code = `package p
var causes = []struct{ status int }{{status: 106}, {status: 110}}
func decode(body []byte, into any)
func DecodePart[T any](body []byte) (v T) { return v }
func gate(answer struct{ Status int; Body []byte }, metrics map[string]float64) bool {
	var list struct {
		Slaves []struct {
			Active, Connected bool
			Unused            string
			Drain             struct{ State string } ` + "`json:\"drain_info\"`" + `
		}
	}
	decode(answer.Body, &list)
	for _, state := range []string{"running", "killing"} {
		_ = metrics["slave/tasks_"+state]
	}
	_ = DecodePart[struct{ Leader string }](answer.Body).Leader
	a := list.Slaves[0]
	return answer.Status != 401 && answer.Status != 503 && a.Active && a.Connected && metrics["slave/registered"] == 1 &&
		a.Drain.State != "DRAINING" && a.Drain.State != "DRAINED"
}`
	const scenes = `-- one --
well: it runs
  master
    status = 200
    slaves.active = true
    slaves.connected = true
    slave/registered = 1
    slave/tasks_killing = 0
    slave/tasks_running = 1

fault: it is drained
  master
    slaves.active = false
    slaves.connected = -
    slaves.drain_info.state = DRAINED
    slave/tasks_running = 0

fault: no leader
  master
    status = 503
  marathon process
    exit = 106
`
	f := newFinder()
	file, err := parser.ParseFile(f.fset, "providers/p.go", code, 0)
	if err == nil {
		_, err = new(types.Config).Check("p", f.fset, []*ast.File{file}, f.info)
	}
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, f.visit)
	var got []string
	for _, r := range uncovered(f.found(), record{txtar.Parse([]byte(scenes))}.observations()) {
		got = append(got, r.String())
	}
	slices.Sort(got)
	want := []string{"DRAINING", "exit 110", "leader", "slave/registered", "slave/tasks_killing", "slaves.connected",
		"status 401"}
	if !slices.Equal(got, want) {
		t.Errorf("without a failing case: %q, want %q", got, want)
	}
}
