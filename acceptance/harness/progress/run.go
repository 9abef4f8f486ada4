package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
)

const (
	// worthALine is how long a test must take for its end to be reported.
	worthALine = 15 * time.Second
	// silence is the longest time without a line.
	silence = 30 * time.Second
)

// event is what is read of a line of go test -json.
type event struct {
	Time                          time.Time
	Action, Package, Test, Output string
	Key, Value                    string // of an attribute
}

// action counts the wait of a suite in its queue as a pause; see suite.InTurn.
func (e event) action() string {
	switch {
	case e.Key != "queue":
		return e.Action
	case e.Value == "waiting":
		return "pause"
	}
	return "cont"
}

// test is a test function that hasn't ended.
type test struct {
	since time.Time // zero while it waits for its turn
	// until is when it printed its result. go test holds the event back until another test of the package prints.
	until   time.Time
	subtest string // the one that began last
	output  []event
}

// process is the run of a package's tests.
type process struct {
	tests  map[string]*test
	output strings.Builder // outside of tests
	// passed says that the testing package has printed its verdict, or that there is nothing to test.
	passed bool
}

// run is what is known of a call of go test.
type run struct {
	out         io.Writer
	began, said time.Time
	processes   map[string]*process
	ended       map[string]int // test functions by result: pass, fail or skip
	failed      []string       // packages
	skips       []skip
}

func newRun(out io.Writer, now time.Time) *run {
	return &run{out: out, began: now, said: now, processes: map[string]*process{}, ended: map[string]int{}}
}

func (r *run) see(e event) {
	if e.Package == "" { // from the compiler
		fmt.Fprint(r.out, e.Output)
		return
	}
	p := r.processes[e.Package]
	if p == nil {
		p = &process{tests: map[string]*test{}}
		r.processes[e.Package] = p
	}
	if e.Test == "" {
		r.seePackage(p, e)
	} else {
		r.seeTest(p, e)
	}
}

// seePackage forgets a package when it has a result. go test also succeeds if a process exits with status 0 during a
// test, or if TestMain drops the result of m.Run. So a pass only counts after the line PASS, which m.Run prints.
func (r *run) seePackage(p *process, e event) {
	p.output.WriteString(e.Output)
	withoutTests := strings.HasPrefix(e.Output, "\t"+e.Package+"\t\tcoverage: ")
	p.passed = p.passed || e.Output == "PASS\n" || withoutTests
	switch {
	case strings.HasPrefix(e.Output, "ok  \t"):
		fmt.Fprint(r.out, e.Output)
	case e.Action == "fail":
		r.failed = append(r.failed, e.Package)
		r.printRest(e.Package)
	case e.Action == "skip", e.Action == "pass" && p.passed:
		delete(r.processes, e.Package)
	}
}

// printRest prints what a package has left, such as the output of a test that timed out.
func (r *run) printRest(pkg string) {
	p := r.processes[pkg]
	for _, name := range slices.Sorted(maps.Keys(p.tests)) {
		r.print(p.tests[name].output)
	}
	fmt.Fprint(r.out, p.output.String())
	delete(r.processes, pkg)
}

func (r *run) print(output []event) {
	for _, e := range output {
		fmt.Fprint(r.out, e.Output)
	}
}

func (r *run) seeTest(p *process, e event) {
	function, subtest, isSubtest := strings.Cut(e.Test, "/")
	t := p.tests[function]
	if t == nil {
		t = &test{}
		p.tests[function] = t
	}
	name := path.Base(e.Package) + "." + e.Test
	switch e.action() {
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			t.output = append(t.output, e)
		}
		if !isSubtest && strings.HasPrefix(e.Output, "--- ") {
			t.until = e.Time
		}
	case "run", "cont":
		if isSubtest {
			t.subtest = "/" + strings.Split(subtest, "/")[0]
		} else {
			t.since = e.Time
		}
	case "pause":
		if !isSubtest {
			t.since = time.Time{}
		}
	case "pass", "fail", "skip":
		if e.Action == "skip" {
			r.skips = append(r.skips, skip{name, lastMessage(t.output, e.Test)})
		}
		if !isSubtest {
			delete(p.tests, function)
			r.endTest(name, t, e)
		} else if e.Action != "fail" {
			t.output = slices.DeleteFunc(t.output, func(line event) bool { return line.Test == e.Test })
		}
	}
}

func (r *run) endTest(name string, t *test, e event) {
	r.ended[e.Action]++
	took := cmp.Or(t.until, e.Time).Sub(t.since).Round(time.Second)
	switch {
	case e.Action == "fail":
		r.print(t.output)
		r.say(e.Time, fmt.Sprintf("%s failed after %s", name, took))
	case e.Action == "pass" && took >= worthALine:
		r.say(e.Time, strings.TrimSuffix(fmt.Sprintf("%s passed after %s: %s", name, took, phases(t.output)), ": "))
	}
}

// phases returns the times that a suite has logged; see suite/phases.go.
func phases(output []event) string {
	for _, e := range output {
		if _, times, found := strings.Cut(e.Output, ": phases: "); found {
			return strings.TrimSpace(times)
		}
	}
	return ""
}

// tellRunning names the running tests if nothing was said for a while.
func (r *run) tellRunning(now time.Time) {
	if now.Sub(r.said) < silence {
		return
	}
	var names []string
	for pkg, p := range r.processes {
		for name, t := range p.tests {
			if !t.since.IsZero() && t.until.IsZero() {
				since := now.Sub(t.since).Round(time.Second)
				names = append(names, fmt.Sprintf("%s.%s%s for %s", path.Base(pkg), name, t.subtest, since))
			}
		}
	}
	if slices.Sort(names); len(names) == 0 {
		names = []string{"no test runs, packages are compiled"}
	}
	r.say(now, strings.Join(names, ", "))
}

func (r *run) say(now time.Time, what string) {
	r.said = now
	ended := r.ended["pass"] + r.ended["fail"]
	fmt.Fprintf(r.out, "%7s  %d tests  %s\n", now.Sub(r.began).Round(time.Second), ended, what)
}

// end prints the summary, and returns the reasons for which the run has failed.
func (r *run) end(needed int, inCI bool) error {
	var errs []error
	unfinished := slices.Sorted(maps.Keys(r.processes))
	for _, pkg := range unfinished {
		r.printRest(pkg)
		errs = append(errs, fmt.Errorf("%s exited without passing its tests; check TestMain and calls of Exit", pkg))
	}
	for _, s := range r.skips {
		fmt.Fprintf(r.out, "skipped %s: %s\n", s.test, s.reason)
		if inCI && !excuses.MatchString(s.reason) {
			const remedy = "add a missing tool to .ci/stage or the suite's row"
			errs = append(errs, fmt.Errorf("CI must not skip %s; %s", s.test, remedy))
		}
	}
	passed, failed, skipped := r.ended["pass"], r.ended["fail"], r.ended["skip"]
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", passed, failed, skipped)
	if len(r.failed) > 0 {
		errs = append(errs, fmt.Errorf("tests failed in %s", strings.Join(r.failed, ", ")))
	}
	if ended := passed + failed + skipped; ended < needed {
		errs = append(errs, fmt.Errorf("only %d of %d tests have ended", ended, needed))
	}
	return errors.Join(errs...)
}
