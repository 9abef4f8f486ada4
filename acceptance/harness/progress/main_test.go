package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const pkg = "example.com/x/acceptance"

var start = time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)

// at is an event some seconds after the start.
func at(second int, action, test string) event {
	return event{Time: start.Add(time.Duration(second) * time.Second), Action: action, Package: pkg, Test: test}
}

func says(test, line string) event {
	return event{Time: start, Action: "output", Package: pkg, Test: test, Output: line + "\n"}
}

// play passes events through JSON, as go test does.
func play(r *run, events ...event) {
	var lines strings.Builder
	for _, e := range events {
		_ = json.NewEncoder(&lines).Encode(e) // an event is plain data
	}
	r.follow(strings.NewReader(lines.String()), nil)
}

func TestLog(t *testing.T) {
	var out strings.Builder
	r := newRun(&out, start)
	r.follow(strings.NewReader("not an event\n"), nil)
	play(r, event{Action: "build-output", Output: "a.go:1: warning\n"},
		at(1, "run", "TestShort"), says("TestShort", "quiet"), at(2, "pass", "TestShort"),
		at(3, "run", "TestA"), at(3, "pause", "TestA"), at(3, "run", "TestB"), at(3, "pause", "TestB"),
		at(5, "cont", "TestA"), at(6, "run", "TestA/part/of_it"))
	r.tellRunning(start.Add(29 * time.Second))
	r.tellRunning(start.Add(31 * time.Second))
	play(r, says("TestA", "    lab.go:1: phases: booting 2s"), at(65, "pass", "TestA"))
	r.tellRunning(start.Add(95 * time.Second))
	play(r, at(96, "cont", "TestB"), says("TestB", "=== CONT  TestB"), says("TestB/good", "hidden"),
		at(96, "pass", "TestB/good"), says("TestB/bad", "the reason"), at(96, "fail", "TestB/bad"),
		at(97, "fail", "TestB"),
		at(98, "run", "TestHangs"), says("TestHangs", "panic: test timed out"), says("", "FAIL"), at(99, "fail", ""))
	if err := r.end(1, false); !strings.Contains(fmt.Sprint(err), "tests failed in "+pkg) {
		t.Errorf("the run ends with %v", err)
	}
	const want = `not an event
a.go:1: warning
    31s  1 tests  acceptance.TestA/part for 26s
   1m5s  2 tests  acceptance.TestA passed after 1m0s: booting 2s
  1m35s  2 tests  no test runs, packages are compiled
the reason
  1m37s  3 tests  acceptance.TestB failed after 1s
panic: test timed out
FAIL
2 passed, 1 failed, 0 skipped
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
}

func TestSuiteRunsFromItsTurnToItsResult(t *testing.T) {
	queue := func(second int, test, state string) event {
		e := at(second, "attr", test)
		e.Key, e.Value = "queue", state
		return e
	}
	var out strings.Builder
	r := newRun(&out, start)
	play(r, at(1, "run", "TestA"), queue(1, "TestA", "waiting"), at(1, "run", "TestB"), queue(1, "TestB", "waiting"),
		queue(30, "TestA", "running"))
	r.tellRunning(start.Add(40 * time.Second))
	result := at(50, "output", "TestA")
	result.Output = "--- PASS: TestA (49.00s)\n"
	play(r, result, at(58, "pass", "TestA"))
	const want = "    40s  0 tests  acceptance.TestA for 10s\n    58s  1 tests  acceptance.TestA passed after 20s\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestVerdict(t *testing.T) {
	began, good, passed := at(1, "run", "TestA"), at(1, "pass", "TestA"), at(1, "pass", "")
	skipped := func(reason string) []event {
		return []event{began, says("TestA/dash", "    a_test.go:1: "+reason),
			says("TestA/dash", "--- SKIP: TestA/dash"), at(1, "skip", "TestA/dash"), good, says("", "PASS"), passed}
	}
	withoutDash := skipped("dash is not installed")
	const unfinished = "exited without passing"
	for name, c := range map[string]struct {
		events []event
		needed int
		inCI   bool
		want   string
	}{
		"success":                   {[]event{began, good, says("", "PASS"), passed}, 1, true, "<nil>"},
		"a missing test":            {[]event{began, good, says("", "PASS"), passed}, 2, true, "only 1 of 2"},
		"a missing tool":            {withoutDash, 1, false, "<nil>"},
		"a missing tool in CI":      {withoutDash, 1, true, "must not skip acceptance.TestA/dash"},
		"an excuse":                 {skipped("no tmpfs can be mounted"), 1, true, "<nil>"},
		"no test files":             {[]event{at(1, "skip", "")}, 0, true, "<nil>"},
		"only coverage":             {[]event{says("", "\t"+pkg+"\t\tcoverage: 0.0%"), passed}, 0, true, "<nil>"},
		"exit during a test":        {[]event{began, good}, 0, true, unfinished},
		"TestMain runs nothing":     {[]event{says("", "ok  \t"+pkg+"\tcoverage: 0.0%"), passed}, 0, true, unfinished},
		"TestMain drops the result": {[]event{began, at(1, "fail", "TestA"), passed}, 0, true, unfinished},
	} {
		r := newRun(new(strings.Builder), start)
		play(r, c.events...)
		if err := r.end(c.needed, c.inCI); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}
