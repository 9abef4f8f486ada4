// Package shards reads the table of acceptance suites, acceptance/suites.txt, and groups
// them into calls of go test.
package shards

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// File is the table's path in the project.
const File = "acceptance/suites.txt"

// These shards have names instead of numbers.
const (
	First = "first" // belongs to the README's check, and needs neither Java nor Docker
	Core  = "core"  // belongs to every run in CI
	Short = "short" // belongs to every run in CI: one suite for each system that the core lacks
)

// A Process is one run of a package's tests.
type Process struct {
	Package  string        // a directory of the project
	Setup    time.Duration // before the first test, with empty caches
	Parallel bool          // its suites run at the same time
}

// A Suite is a test function behind the build tag acceptance.
type Suite struct {
	*Process
	Name, Shard string
	Takes       time.Duration
	Paths       []string // files and directories that it covers
}

// A Table lists all suites.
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
		case len(f) < 4 || !slices.Contains([]string{First, Core, Short}, f[0]) && number(f[0]) < 1:
			err = fmt.Errorf("expected %q, with a number, %s, %s or %s as SHARD", "SHARD MINUTES TEST PATH...",
				First, Core, Short)
		case table.Find(process.Package, f[2]) != nil:
			err = fmt.Errorf("%s already has a row", f[2])
		default:
			s := Suite{Process: process, Shard: f[0], Name: f[2], Paths: f[3:]}
			s.Takes, err = minutes(f[1])
			table = append(table, s)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", File, i+1, err)
		}
	}
	return table, nil
}

func minutes(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text + "m")
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("%q is not a positive number of minutes", text)
	}
	return d, nil
}

// number is 0 for a shard that has no number.
func number(shard string) int {
	n, _ := strconv.Atoi(shard)
	return n
}

// Find returns the row of a test, or nil.
func (t Table) Find(pkg, name string) *Suite {
	i := slices.IndexFunc(t, func(s Suite) bool { return s.Package == pkg && s.Name == name })
	if i < 0 {
		return nil
	}
	return &t[i]
}

// Shards lists the names of the shards: the words, then the numbers in order.
func (t Table) Shards() []string {
	var names []string
	for _, s := range t {
		names = append(names, s.Shard)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(number(a)-number(b), cmp.Compare(a, b)) })
	return slices.Compact(names)
}
