// Package shards reads the table of acceptance suites, acceptance/suites.txt, chooses the suites of a run, and groups
// them into calls of go test.
package shards

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// File is the table's path in the project.
const File = "acceptance/suites.txt"

// A Process is one run of a package's tests.
type Process struct {
	Package  string        // a directory of the project
	Setup    time.Duration // before the first test, with empty caches
	Parallel bool          // its suites run at the same time
}

// A Suite is a test function behind the build tag acceptance.
type Suite struct {
	*Process
	Name   string
	Takes  time.Duration
	Paths  []string // files and directories that it covers
	Always bool     // it belongs to every run in CI
	Tools  []string // packages that this machine needs for it, such as deb:age or conda:syft
}

// A Table lists suites.
type Table []Suite

// Load reads the table of the project in the directory root.
func Load(root string) (Table, error) {
	text, err := os.ReadFile(filepath.Join(root, File))
	if err != nil {
		return nil, err
	}
	return parse(string(text))
}

func parse(text string) (Table, error) {
	var table Table
	var process *Process
	for i, line := range strings.Split(text, "\n") {
		var err error
		switch f := strings.Fields(line); {
		case len(f) == 0 || strings.HasPrefix(f[0], "#"):
		case f[0] == "in" && (len(f) == 3 || len(f) == 4 && f[3] == "parallel"):
			process = &Process{Package: f[1], Parallel: len(f) == 4}
			process.Setup, err = minutes(f[2])
		case process == nil || f[0] == "in":
			err = fmt.Errorf("expected %q", "in PACKAGE MINUTES [parallel]")
		case len(f) < 3:
			err = fmt.Errorf("expected %q", "MINUTES TEST PATH...")
		case table.Find(process.Package, f[1]) != nil:
			err = fmt.Errorf("%s already has a row", f[1])
		default:
			s := suiteOf(process, f[1], f[2:])
			s.Takes, err = minutes(f[0])
			table = append(table, s)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", File, i+1, err)
		}
	}
	return table, nil
}

func suiteOf(p *Process, name string, words []string) Suite {
	s := Suite{Process: p, Name: name}
	for _, word := range words {
		switch {
		case word == "always":
			s.Always = true
		case strings.HasPrefix(word, "deb:"), strings.HasPrefix(word, "conda:"):
			s.Tools = append(s.Tools, word)
		default:
			s.Paths = append(s.Paths, word)
		}
	}
	return s
}

func minutes(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text + "m")
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("%q is not a positive number of minutes", text)
	}
	return d, nil
}

// WithMinutes returns the text of a table with another time for a suite.
func WithMinutes(text []byte, name string, takes time.Duration) []byte {
	row := regexp.MustCompile(`(?m)^[0-9.]+ +` + regexp.QuoteMeta(name) + ` `)
	return row.ReplaceAllLiteral(text, fmt.Appendf(nil, "%-4.1f %s ", max(takes.Minutes(), 0.1), name))
}

// Find returns the row of a test, or nil.
func (t Table) Find(pkg, name string) *Suite {
	i := slices.IndexFunc(t, func(s Suite) bool { return s.Package == pkg && s.Name == name })
	if i < 0 {
		return nil
	}
	return &t[i]
}

// Where returns the suites that a function accepts.
func (t Table) Where(accepts func(Suite) bool) Table {
	return slices.DeleteFunc(slices.Clone(t), func(s Suite) bool { return !accepts(s) })
}

// Has reports whether a suite is in the table.
func (t Table) Has(s Suite) bool { return t.Find(s.Package, s.Name) != nil }

// Names lists the test functions.
func (t Table) Names() []string {
	return t.collect(func(s Suite) []string { return []string{s.Name} })
}

// Packages lists the directories of the suites.
func (t Table) Packages() []string {
	return t.collect(func(s Suite) []string { return []string{s.Package} })
}

// Tools lists the packages that the suites need from a source: deb or conda.
func (t Table) Tools(source string) []string {
	return t.collect(func(s Suite) (names []string) {
		for _, tool := range s.Tools {
			if name, found := strings.CutPrefix(tool, source+":"); found {
				names = append(names, name)
			}
		}
		return names
	})
}

// collect lists the words of all suites in order, each once.
func (t Table) collect(of func(Suite) []string) (words []string) {
	for _, s := range t {
		for _, word := range of(s) {
			if !slices.Contains(words, word) {
				words = append(words, word)
			}
		}
	}
	return words
}
