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
// if it can end by the deadline. No suite runs before another process with a better reason, so
// none has to leave time for later ones.
func Schedule(chosen []Choice, deadline time.Time) []Batch {
	// The parallel process is the last of the required ones, so that further suites can join it.
	rank := func(c Choice) int {
		if c.Reason == Required && !c.Parallel {
			return -1
		}
		return int(c.Reason)
	}
	chosen = slices.Clone(chosen)
	slices.SortStableFunc(chosen, func(a, b Choice) int { return cmp.Compare(rank(a), rank(b)) })
	var groups [][]Choice
	for _, c := range chosen {
		at := len(groups) - 1
		for at >= 0 && groups[at][0].Process != c.Process && groups[at][0].Reason == c.Reason {
			at--
		}
		if at < 0 || groups[at][0].Process != c.Process || !c.Parallel && groups[at][0].Reason != c.Reason {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], c)
	}
	var batches []Batch
	for _, g := range groups {
		b := Batch{Package: g[0].Package}
		for _, c := range g {
			b.Tests = append(b.Tests, c.Name)
			if c.Parallel && c.Reason != Required {
				b.Turns = append(b.Turns, Turn{c.Name, deadline.Add(-reserve(c.Takes))})
			}
		}
		switch first := g[0]; {
		case first.Reason == Required:
		case first.Parallel: // its suites decide one by one
			b.Latest = slices.MaxFunc(b.Turns, func(x, y Turn) int { return x.Latest.Compare(y.Latest) }).Latest
		default:
			b.Latest = deadline.Add(-first.Setup - reserve(Estimate(g)-first.Setup))
		}
		batches = append(batches, b)
	}
	return batches
}
