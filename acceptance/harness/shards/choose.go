package shards

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The budgets of one run, in time on the clock.
const (
	// Deadline is when the whole run should end. It leaves a margin to the limit of 25 minutes.
	Deadline = 23 * time.Minute
	// rotationBudget excludes longer shards from the rotation.
	rotationBudget = 10 * time.Minute
	// changeBudget is for the suites that cover a change.
	changeBudget = 6 * time.Minute
	// overlap is how many parallel suites finish in the time of one: they mostly wait.
	overlap = 3
	// mostLines limits the weight of one changed file, so that a generated file doesn't decide.
	mostLines = 200
)

// A Reason says why a suite runs. Earlier reasons come first when time is short.
type Reason int

const (
	Required Reason = iota // in the core, or in the shard that was asked for
	Rotation
	Changed
)

// A Choice is a suite of one run.
type Choice struct {
	Suite
	Reason Reason
	Why    string // the changes that it covers
}

// Changes has the number of changed lines of each file.
type Changes map[string]int

// Shard chooses all suites of one shard.
func (t Table) Shard(name string, reason Reason) []Choice {
	var chosen []Choice
	for _, s := range t {
		if s.Shard == name {
			chosen = append(chosen, Choice{Suite: s, Reason: reason})
		}
	}
	return chosen
}

// Rotating lists the shards that are short enough to join a run.
func (t Table) Rotating() []string {
	return slices.DeleteFunc(t.Shards(), func(name string) bool {
		return name == Core || Estimate(t.Shard(name, Rotation)) > rotationBudget
	})
}

// Estimate is the time that suites take together, with empty caches.
func Estimate(chosen []Choice) (sum time.Duration) {
	longest, all := map[*Process]time.Duration{}, map[*Process]time.Duration{}
	for _, c := range chosen {
		longest[c.Process] = max(longest[c.Process], c.Takes)
		all[c.Process] += c.Takes
	}
	for p, takes := range all {
		if p.Parallel {
			takes = max(takes/overlap, longest[p])
		}
		sum += p.Setup + takes
	}
	return sum
}

// Choose returns the core, the shard in rotation, and the suites that cover most changes per minute.
// A changed file loses half of its weight with each chosen suite that covers it, which spreads
// the budget over a wide change. Suites that cover a change and exceed the budget are left.
func (t Table) Choose(rotation string, changes Changes) (chosen, left []Choice) {
	chosen = append(t.Shard(Core, Required), t.Shard(rotation, Rotation)...)
	limit := Estimate(chosen) + changeBudget
	weights := map[string]float64{}
	for file, lines := range changes {
		weights[file] = float64(min(max(lines, 1), mostLines))
	}
	files := map[Test][]string{}
	covered := func(s Suite) []string {
		key := Test{Package: s.Package, Name: s.Name}
		if _, ok := files[key]; !ok {
			files[key] = s.covered(changes)
		}
		return files[key]
	}
	weight := func(s Suite) (sum float64) {
		for _, file := range covered(s) {
			sum += weights[file]
		}
		return sum
	}
	discount := func(s Suite) {
		for _, file := range covered(s) {
			weights[file] /= 2
		}
	}
	for _, c := range chosen {
		discount(c.Suite)
	}
	rest := slices.DeleteFunc(slices.Clone(t), func(s Suite) bool {
		return s.Shard == Core || s.Shard == rotation || len(covered(s)) == 0
	})
	for len(rest) > 0 {
		best, most, sofar := 0, 0.0, Estimate(chosen)
		for i, s := range rest {
			// The extra minute keeps very short suites from crowding out the others.
			cost := Estimate(append(chosen, Choice{Suite: s})) - sofar + time.Minute
			if worth := weight(s) / cost.Minutes(); worth > most {
				best, most = i, worth
			}
		}
		c := Choice{rest[best], Changed, describe(covered(rest[best]))}
		rest = slices.Delete(rest, best, best+1)
		if Estimate(append(chosen, c)) > limit || c.Takes > changeBudget {
			left = append(left, c)
			continue
		}
		chosen = append(chosen, c)
		discount(c.Suite)
	}
	return chosen, left
}

// covered lists the changed files that can affect a suite. A directory doesn't cover the tests
// in it.
func (s Suite) covered(changes Changes) []string {
	var files []string
	for file := range changes {
		test := strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/")
		covers := func(p string) bool { return file == p || !test && strings.HasPrefix(file, p+"/") }
		if slices.ContainsFunc(s.Paths, covers) {
			files = append(files, file)
		}
	}
	slices.Sort(files)
	return files
}

func describe(files []string) string {
	if len(files) == 1 {
		return "covers " + files[0]
	}
	return fmt.Sprintf("covers %s and %d more", files[0], len(files)-1)
}
