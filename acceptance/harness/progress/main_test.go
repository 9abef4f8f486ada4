package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

var start = time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)

// at is an event of a test some seconds after the start.
func at(seconds int, action, test, output string) string {
	return fmt.Sprintf(`{"Time":%q,"Action":%q,"Package":"example.com/x/acceptance","Test":%q,"Output":%q}`, start.Add(time.Duration(seconds)*time.Second).Format(time.RFC3339Nano), action, test, output)
}

func TestRun(t *testing.T) {
	r := newRun(4, start)
	for _, step := range []struct {
		line string // of the event, or
		now  int    // the second at which nothing comes
		want string
	}{
		{line: at(1, "run", "TestShort", "")},
		{line: at(2, "pass", "TestShort", "")},
		{line: at(2, "run", "TestLeftOut", "")},
		{line: at(2, "skip", "TestLeftOut", "")},
		{line: at(3, "run", "TestA", "")},
		{line: at(3, "pause", "TestA", "")},
		{line: at(3, "run", "TestB", "")},
		{line: at(3, "pause", "TestB", "")},
		{line: at(4, "cont", "TestA", "")},
		{line: at(4, "output", "TestA", "=== CONT  TestA\n")},
		{line: at(5, "output", "TestA", "its turn came\n")},
		{line: at(6, "run", "TestA/part", "")},
		{line: at(6, "run", "TestA/part/of_it", "")},
		{line: at(7, "fail", "TestA/part", "")},
		{line: "not an event"},
		{now: 29},
		{now: 31, want: "    31s  1 of 3 tests  acceptance.TestA/part for 26s"},
		{now: 60},
		{line: at(65, "output", "TestA", "--- PASS: TestA (60.00s)\n"), want: "   1m5s  2 of 3 tests  acceptance.TestA passed after 1m0s"},
		{line: at(66, "pass", "TestA", "")},
		{now: 95, want: "  1m35s  2 of 3 tests  no test runs, packages are compiled"},
		{line: at(96, "output", "TestB", "its turn came\n")},
		{line: at(97, "fail", "TestB", ""), want: "  1m37s  3 of 3 tests  acceptance.TestB failed after 1s"},
	} {
		got := ""
		if step.line != "" {
			got = r.event([]byte(step.line))
		} else {
			got = r.quiet(start.Add(time.Duration(step.now) * time.Second))
		}
		if got != step.want {
			t.Errorf("%+v\ngot  %q", step, got)
		}
	}
}

// An event may come in parts, and after the first line. What the runner prints last is
// the last line.
func TestPass(t *testing.T) {
	name := filepath.Join(t.TempDir(), "events")
	in, runner := io.Pipe()
	out, printed := io.Pipe()
	tick := make(chan time.Time)
	go func() {
		pass(in, printed, &events{name: name}, newRun(1, start), tick)
		printed.Close()
	}()
	lines := bufio.NewScanner(out)
	want := func(line string) {
		t.Helper()
		if !lines.Scan() || lines.Text() != line {
			t.Errorf("%q, want %q", lines.Text(), line)
		}
	}
	write := func(text string) {
		t.Helper()
		f, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err == nil {
			_, err = f.WriteString(text)
		}
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	io.WriteString(runner, "building\n")
	want("building")
	began := at(1, "run", "TestA", "")
	write(began[:20])
	tick <- start
	write(began[20:] + "\n")
	tick <- start.Add(40 * time.Second)
	want("    40s  0 of 1 tests  acceptance.TestA for 39s")
	write(at(50, "pass", "TestA", "") + "\n")
	go func() {
		io.WriteString(runner, "DONE 1 tests\n")
		runner.Close()
	}()
	want("    50s  1 of 1 tests  acceptance.TestA passed after 49s")
	want("DONE 1 tests")
	if lines.Scan() {
		t.Errorf("after the last line: %q", lines.Text())
	}
}

func TestTestsThatDidNotRun(t *testing.T) {
	var lines []string
	for _, c := range []struct{ test, end, says string }{
		{"TestShell/dash", "skip", "dash is not installed"},
		{"TestLater", "skip", "flaky"},
		{"TestKernel", "skip", "no tmpfs can be mounted"},
		{"TestMessage", "pass", "git is missing"},
	} {
		lines = append(lines, at(1, "output", c.test, "    a_test.go:1: "+c.says+"\n"),
			at(1, "output", c.test, "--- SKIP: "+c.test+" (0.00s)\n"), at(1, c.end, c.test, ""))
	}
	name := filepath.Join(t.TempDir(), "events")
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := []string{"acceptance.TestShell/dash: a_test.go:1: dash is not installed",
		"acceptance.TestLater: a_test.go:1: flaky"}
	if got := unexcused(&events{name: name}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if verify(name, 3, false) != nil || verify(name, 4, false) == nil || verify(name, 3, true) == nil {
		t.Error("want a failure only for a missing test, and for the skips in CI")
	}
}

func TestPackagesThatOnlySeemToPass(t *testing.T) {
	says := func(text string) string { return at(1, "output", "", text+"\n") }
	began, passed := at(1, "run", "TestA", ""), at(1, "pass", "", "")
	for _, c := range []struct {
		name   string
		events []string
		passes bool
	}{
		{"success", []string{began, at(1, "pass", "TestA", ""), says("PASS"), passed}, true},
		{"no test files", []string{at(1, "skip", "", "")}, true},
		{"no test files, with coverage",
			[]string{says("\texample.com/x/acceptance\t\tcoverage: 0.0% of statements"), passed}, true},
		{"TestMain runs nothing, with coverage",
			[]string{says("ok  \texample.com/x/acceptance\t0.1s\tcoverage: 0.0% of statements"), passed}, false},
		{"exit during a test", []string{began, at(1, "pass", "TestA", "")}, false},
		{"TestMain runs nothing", []string{says("ok"), passed}, false},
		{"TestMain drops the result", []string{began, at(1, "fail", "TestA", ""), says("FAIL"), passed}, false},
	} {
		name := filepath.Join(t.TempDir(), "events")
		text := at(1, "start", "", "") + "\n" + strings.Join(c.events, "\n") + "\n"
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := verify(name, 0, false); (err == nil) != c.passes {
			t.Errorf("%s: got %v", c.name, err)
		}
	}
}
