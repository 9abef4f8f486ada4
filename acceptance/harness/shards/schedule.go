package shards

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Batch is one call of go test.
type Batch struct {
	Package string
	Tests   []string
	// Latest is the last moment to begin the batch. It is zero if the batch has a required suite.
	Latest time.Time
	// Turns are the suites of a parallel batch that only run if time is left.
	Turns Turns
}

// A Turn is the last moment to begin a suite.
type Turn struct {
	Name   string
	Latest time.Time
}

// Turns are in order of priority. They reach the test process in the variable TurnsVariable.
type Turns []Turn

const TurnsVariable = "CLUSTERFORM_ACCEPTANCE_TURNS"

func (ts Turns) String() string {
	var fields []string
	for _, t := range ts {
		fields = append(fields, fmt.Sprintf("%s=%d", t.Name, t.Latest.Unix()))
	}
	return strings.Join(fields, ",")
}

// ParseTurns reads the result of Turns.String.
func ParseTurns(text string) (Turns, error) {
	var ts Turns
	for _, field := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) {
		name, number, _ := strings.Cut(field, "=")
		seconds, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%s: expected TEST=SECONDS, got %q", TurnsVariable, field)
		}
		ts = append(ts, Turn{name, time.Unix(seconds, 0)})
	}
	return ts, nil
}

// reserve is the time that is kept for work that is expected to take d: machines differ.
func reserve(d time.Duration) time.Duration { return d * 3 / 2 }

// Schedule orders the chosen suites so that a slow machine drops the least important ones. No
// suite is ever cut short, because that would hide one that hangs. Instead, a suite only begins
// if it can end by the deadline. Batches of required suites only come first: what they really
// took is then known, and needs no reserve.
func Schedule(chosen []Choice, deadline time.Time) []Batch {
	chosen = slices.Clone(chosen)
	slices.SortStableFunc(chosen, func(a, b Choice) int { return cmp.Compare(a.Reason, b.Reason) })
	var groups [][]Choice
	for _, c := range chosen {
		i := slices.IndexFunc(groups, func(g []Choice) bool {
			return g[0].Process == c.Process && (c.Parallel || g[0].Reason == c.Reason)
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], c)
	}
	slices.SortStableFunc(groups, func(a, b []Choice) int {
		return cmp.Or(cmp.Compare(a[0].Reason, b[0].Reason), cmp.Compare(a[len(a)-1].Reason, b[len(b)-1].Reason))
	})
	needs := func(g []Choice) time.Duration { return g[0].Setup + reserve(Estimate(g)-g[0].Setup) }
	var batches []Batch
	for i, g := range groups {
		b := Batch{Package: g[0].Package}
		if g[0].Reason != Required {
			b.Latest = deadline.Add(-needs(g))
		}
		for _, c := range g {
			b.Tests = append(b.Tests, c.Name)
			if !c.Parallel || c.Reason == Required {
				continue
			}
			latest := deadline.Add(-reserve(c.Takes))
			for _, later := range groups[i+1:] {
				if later[0].Reason < c.Reason {
					latest = latest.Add(-needs(later))
				}
			}
			b.Turns = append(b.Turns, Turn{c.Name, latest})
		}
		batches = append(batches, b)
	}
	return batches
}
