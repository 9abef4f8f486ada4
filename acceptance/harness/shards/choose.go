package shards

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
)

const (
	// Limit is the time of a shard, and so the most that one suite may take.
	Limit = 12 * time.Minute
	// Budget is the time for the suites in a run of CI.
	Budget = 8 * time.Minute
)

// overlap is how many parallel suites finish in the time of one: they mostly wait.
const overlap = 2

// Batches returns the suites of each call of go test. All parallel suites share the last one: they need both
// processors, while other work can run beside the others.
func (t Table) Batches() (batches []Table) {
	var parallel Table
	for _, s := range t {
		i := slices.IndexFunc(batches, func(b Table) bool { return b[0].Process == s.Process })
		switch {
		case s.Parallel:
			parallel = append(parallel, s)
		case i >= 0:
			batches[i] = append(batches[i], s)
		default:
			batches = append(batches, Table{s})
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

// fits reports whether there is time for one more suite.
func (t Table) fits(s Suite, limit time.Duration) bool {
	return append(slices.Clip(t), s).Estimate() <= limit
}

// Shards cuts the table into parts that each take at most Limit.
func (t Table) Shards() (shards []Table) {
	for _, s := range t {
		if last := len(shards) - 1; last >= 0 && shards[last].fits(s, Limit) {
			shards[last] = append(shards[last], s)
		} else {
			shards = append(shards, Table{s})
		}
	}
	return shards
}

// A Change is what a run of CI tests.
type Change struct {
	Changed, All []string // files
	// Turn chooses the shard at which the search for further suites begins.
	Turn int
}

// Due fills a budget. First come the suites that always run, then those that cover the change, and then the others
// in turn. The one that covers it best runs even if it takes longer. leftOut are those that cover it, and don't fit.
func (t Table) Due(c Change, budget time.Duration) (chosen, leftOut Table) {
	chosen = t.Where(func(s Suite) bool { return s.Always })
	covering, extended := t.covering(c), budget
	if len(covering) > 0 {
		// The minute is for short suites that share a long setup with it.
		extended = max(budget, slices.Concat(chosen, covering[:1]).Estimate()+time.Minute)
	}
	for _, s := range covering {
		if chosen.fits(s, extended) {
			chosen = append(chosen, s)
		} else {
			leftOut = append(leftOut, s)
		}
	}
	shards := t.Shards()
	first := c.Turn % len(shards)
	for _, s := range slices.Concat(slices.Concat(shards[first:], shards[:first])...) {
		if !chosen.Has(s) && chosen.fits(s, budget) {
			chosen = append(chosen, s)
		}
	}
	return chosen, leftOut
}

// covering returns the suites that a change adds to a run: the narrowest paths first, and of those the shortest.
func (t Table) covering(c Change) Table {
	widths := map[string]int{}
	for _, s := range t {
		widths[s.Name] = c.narrowestPath(s)
	}
	suites := t.Where(func(s Suite) bool { return !s.Always && widths[s.Name] != uncovered })
	slices.SortStableFunc(suites, func(a, b Suite) int {
		return cmp.Or(cmp.Compare(widths[a.Name], widths[b.Name]), cmp.Compare(a.Setup+a.Takes, b.Setup+b.Takes))
	})
	return suites
}

const uncovered = math.MaxInt

// narrowestPath counts the files in the smallest of a suite's paths that has a changed one.
func (c Change) narrowestPath(s Suite) int {
	width := uncovered
	for _, p := range s.Paths {
		if filesIn(p, c.Changed) > 0 {
			width = min(width, filesIn(p, c.All))
		}
	}
	return width
}

// filesIn counts the files that a path covers. A directory doesn't cover the tests in it.
func filesIn(path string, files []string) (n int) {
	dir := path + "/"
	for _, file := range files {
		isTest := strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/")
		if file == path || !isTest && strings.HasPrefix(file, dir) {
			n++
		}
	}
	return n
}
