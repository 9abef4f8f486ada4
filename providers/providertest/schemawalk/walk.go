package schemawalk

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/overview"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// Edit is a line of a plan, as -json has it.
type Edit struct{ Block, Field, Before, After, Remark string }

// Planner returns the edits in the plan of a configuration, and its errors. A refused plan has edits too.
type Planner func(text string) (edits []Edit, problems []string)

// Walk plans each sample on a system that runs Start. check may have further demands on the edits for an attribute.
func (s *Samples) Walk(planOf Planner, check ...func(name string, e Edit)) {
	sampled := providers.Filter(s.Paths, func(name string) bool { return s.Of[name].Value != "" })
	for n := 0; n < len(sampled); n += sample.Stride(9) {
		name := sampled[n]
		kind, _, _ := strings.Cut(name, ".")
		edits := s.requireLine(planOf, name)
		for _, renaming := range []string{kind + ".name", kind + ".path"} {
			if s.Of[renaming].Value != "" && renaming != name && !slices.Contains(s.Of[name].without, renaming) {
				edits = append(edits, s.requireLine(planOf, name, renaming)...)
			}
		}
		for _, demand := range check {
			for _, e := range edits {
				demand(name, e)
			}
		}
	}
}

// requireLine changes attributes, and looks for the first of them in the edits of its type of block.
func (s *Samples) requireLine(planOf Planner, names ...string) []Edit {
	kind, _, _ := strings.Cut(names[0], ".")
	edits, problems := planOf(s.Set(s.Start, names...))
	edits = providers.Filter(edits, func(e Edit) bool { return strings.HasPrefix(e.Block, kind+".") })
	s.t.Logf("%s: %q %q", names, edits, problems)
	said := providers.Map(edits, func(e Edit) string { return e.Field + " " + e.After })
	if s.Of[names[0]].refused {
		said = append(said, problems...)
	}
	pattern := s.Of[names[0]].word
	if len(names) > 1 { // a plan that can't compare has the block as it is written
		pattern += "|" + path.Ext(names[0])[1:]
	}
	if word := regexp.MustCompile(`\b(` + pattern + `)\b`); !slices.ContainsFunc(said, word.MatchString) {
		s.t.Errorf("%s: no edit has the attribute. Errors: %q", names, problems)
	}
	return edits
}

// System is a double with the providers that work on it.
type System struct {
	T         *testing.T
	Providers []providers.Provider
	Lanes     plan.Lanes
	Hosts     map[string]string // addresses by name
	Dir       string            // of the configuration
	// Prepare may change a configuration before its plan. It may be nil.
	Prepare func(*plan.Desired)
}

// OnHosts returns the system of hosts in memory.
func OnHosts(t *testing.T, all []providers.Provider, hosts conformance.Hosts) System {
	s := System{T: t, Providers: all, Lanes: hosts, Hosts: map[string]string{}, Dir: t.TempDir()}
	for n, name := range slices.Sorted(maps.Keys(hosts)) {
		s.Hosts[name] = fmt.Sprint("10.0.0.", n+1)
	}
	return s
}

func (s System) plan(text string) (*planner.Plan, diag.List) {
	res, ds := conformance.Evaluate(s.T, s.Dir, s.Providers, s.Hosts, text)
	if ds.HasErrors() {
		return nil, ds
	}
	if s.Prepare != nil {
		s.Prepare(res.Desired)
	}
	return planner.Make(s.T.Context(), res.Desired, s.Lanes, plan.Options{Allow: plan.Dangers()})
}

// Apply carries out a configuration.
func (s System) Apply(text string) {
	s.T.Helper()
	p, ds := s.plan(text)
	if !ds.HasErrors() {
		_, ds = apply.Walk(s.T.Context(), p, s.Lanes, apply.Options{})
	}
	if ds.HasErrors() {
		s.T.Fatal(ds)
	}
}

// Edits is a Planner.
func (s System) Edits(text string) (edits []Edit, problems []string) {
	p, ds := s.plan(text)
	for _, d := range ds {
		if d.Severity == diag.Error {
			problems = append(problems, d.Detail)
		}
	}
	if p == nil {
		return nil, problems
	}
	if v := overview.Outline(p).Overview; v != nil {
		for _, b := range v.Blocks {
			for _, l := range b.Lines {
				edits = append(edits, Edit{string(b.Addr), l.Field, l.Before, l.After, l.Remark})
			}
		}
	}
	return edits, problems
}

// Samples returns those of the package.
func (s System) Samples() *Samples { return Read(s.T, File, s.Providers) }

// Walk applies the start of the package's samples, and walks them.
func (s System) Walk() {
	samples := s.Samples()
	s.Apply(samples.Start)
	if edits, problems := s.Edits(samples.Start); edits != nil || problems != nil {
		s.T.Fatalf("the start isn't applied: %q %q", edits, problems)
	}
	samples.Walk(s.Edits)
}
