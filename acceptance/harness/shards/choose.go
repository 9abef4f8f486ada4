package shards

import (
	"slices"
	"strings"
	"time"
)

// overlap is how many parallel suites finish in the time of one: they mostly wait.
const overlap = 3

// Changes are the paths of changed files.
type Changes []string

// Shard returns the suites of some shards.
func (t Table) Shard(names ...string) Table {
	return slices.DeleteFunc(slices.Clone(t), func(s Suite) bool { return !slices.Contains(names, s.Shard) })
}

// Rotating lists the shards that take turns in CI: all with a number.
func (t Table) Rotating() []string {
	return slices.DeleteFunc(t.Shards(), func(name string) bool { return number(name) == 0 })
}

// Batches returns the suites of each call of go test. All parallel suites share the last one: they need both
// processors, while other work can run beside the others.
func (t Table) Batches() (batches []Table) {
	var parallel Table
	var last *Process
	for _, s := range t {
		switch {
		case s.Parallel:
			parallel = append(parallel, s)
		case s.Process == last:
			batches[len(batches)-1] = append(batches[len(batches)-1], s)
		default:
			batches = append(batches, Table{s})
			last = s.Process
		}
	}
	if parallel != nil {
		batches = append(batches, parallel)
	}
	return batches
}

// Estimate is the time that the suites take together, with empty caches.
func (t Table) Estimate() (sum time.Duration) {
	for _, batch := range t.Batches() {
		var longest, all time.Duration
		for _, s := range batch {
			longest = max(longest, s.Takes)
			all += s.Takes
		}
		if batch[0].Parallel {
			all = max(all/overlap, longest)
		}
		sum += batch[0].Setup + all
	}
	return sum
}

// Covering returns the suites that a change can affect.
func (t Table) Covering(changes Changes) Table {
	return slices.DeleteFunc(slices.Clone(t), func(s Suite) bool { return !s.covers(changes) })
}

// covers reports whether one of the files is in a suite's paths. A directory doesn't cover the tests in it.
func (s Suite) covers(changes Changes) bool {
	for _, file := range changes {
		test := strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/")
		has := func(p string) bool { return file == p || !test && strings.HasPrefix(file, p+"/") }
		if slices.ContainsFunc(s.Paths, has) {
			return true
		}
	}
	return false
}

// Names lists the test functions.
func (t Table) Names() []string {
	var names []string
	for _, s := range t {
		names = append(names, s.Name)
	}
	return names
}

// Packages lists the directories of the suites.
func (t Table) Packages() []string {
	var dirs []string
	for _, s := range t {
		dirs = append(dirs, s.Package)
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
