// Progress passes on what a test runner prints, and says in between which tests run, how
// many of them are done, and for how long that has been going on:
//
//	gotestsum --jsonfile FILE ... | progress FILE TOTAL NEEDED
//
// FILE has the lines of go test -json, and may still be missing; TOTAL is the number of
// test functions. A line comes with every test that took a while, and otherwise twice a
// minute, so that a log without a terminal shows that the run goes on. What the runner
// prints last stays the last line.
//
// Progress fails if fewer than NEEDED test functions have ended, or if a process exited with status 0
// although its tests hadn't passed. With CI in the environment, it also fails if a test was skipped
// without an excuse.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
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

func main() {
	var total, needed int
	if _, err := fmt.Sscan(strings.Join(os.Args[min(2, len(os.Args)):], " "), &total, &needed); err != nil {
		fmt.Fprintln(os.Stderr, "usage: progress FILE TOTAL NEEDED")
		os.Exit(2)
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	pass(os.Stdin, os.Stdout, &events{name: os.Args[1]}, newRun(total, time.Now()), tick.C)
	if err := verify(os.Args[1], needed, os.Getenv("CI") != ""); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// verify looks for tests that didn't run.
func verify(file string, needed int, inCI bool) error {
	r := newRun(needed, time.Time{})
	(&events{name: file}).each(func(e []byte) { r.event(e) })
	if len(r.ended) < needed {
		return fmt.Errorf("only %d of %d tests have ended", len(r.ended), needed)
	}
	if packages := unfinished(&events{name: file}); len(packages) > 0 {
		return fmt.Errorf("these packages exited without passing their tests; check TestMain and calls of Exit: %s",
			strings.Join(packages, ", "))
	}
	if skipped := unexcused(&events{name: file}); inCI && len(skipped) > 0 {
		return fmt.Errorf("CI must not skip these tests; add a missing tool to acceptance/check:\n  %s",
			strings.Join(skipped, "\n  "))
	}
	return nil
}

// unfinished lists the packages that have no result. If a process exits with status 0 during a test, go test
// succeeds, and reports the result of the package as that of the test. It also succeeds if TestMain doesn't call
// m.Run or drops its result, so a pass only counts after the line PASS, which m.Run prints. A package without test
// files is skipped, or, with coverage, has a line that begins with its name instead of "ok".
func unfinished(from *events) []string {
	started := map[string]bool{}
	from.each(func(line []byte) {
		var e event
		if json.Unmarshal(line, &e) != nil || e.Test != "" {
			return
		}
		switch {
		case e.Action == "start":
			started[e.Package] = true
		case e.Action == "fail", e.Action == "skip", e.Output == "PASS\n",
			strings.HasPrefix(e.Output, "\t"+e.Package+"\t\tcoverage: "):
			delete(started, e.Package)
		}
	})
	return slices.Sorted(maps.Keys(started))
}

// pass copies lines until there are no more. It handles new events before it prints a line,
// because the runner writes an event before it prints the line about it.
func pass(in io.Reader, out io.Writer, from *events, r *run, tick <-chan time.Time) {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for text := bufio.NewReader(in); ; {
			line, err := text.ReadString('\n')
			if line != "" {
				lines <- line
			}
			if err != nil {
				return
			}
		}
	}()
	say := func(text string) {
		if text != "" {
			fmt.Fprintln(out, text)
		}
	}
	for {
		select {
		case line, more := <-lines:
			if !more {
				return
			}
			from.each(func(e []byte) { say(r.event(e)) })
			io.WriteString(out, line)
		case now := <-tick:
			from.each(func(e []byte) { say(r.event(e)) })
			say(r.quiet(now))
		}
	}
}

// events is a file that grows.
type events struct {
	name string
	in   *bufio.Reader
	part []byte // of a line that is not complete
}

// each calls see for the lines that have come since.
func (e *events) each(see func([]byte)) {
	if e.in == nil {
		f, err := os.Open(e.name)
		if err != nil {
			return // the first event creates the file
		}
		e.in = bufio.NewReader(f)
	}
	for {
		text, err := e.in.ReadBytes('\n')
		if e.part = append(e.part, text...); err != nil {
			return
		}
		see(e.part)
		e.part = nil
	}
}

// event is what is read of a line of go test -json.
type event struct {
	Time                          time.Time
	Action, Package, Test, Output string
}

// run is what is known of a test run. Only test functions count; of their subtests the one
// that began last is named.
type run struct {
	began, said time.Time
	total       int
	running     map[string]time.Time // when each began
	part        map[string]string    // its subtest
	ended       map[string]string    // pass, fail or skip
}

func newRun(total int, now time.Time) *run {
	return &run{began: now, said: now, total: total, running: map[string]time.Time{}, part: map[string]string{}, ended: map[string]string{}}
}

// event takes in a line, and returns what there is to say about it.
func (r *run) event(line []byte) string {
	var e event
	if json.Unmarshal(line, &e) != nil || e.Test == "" {
		return ""
	}
	test, part, isPart := strings.Cut(e.Test, "/")
	name := path.Base(e.Package) + "." + test
	if isPart {
		if e.Action == "run" {
			part, _, _ = strings.Cut(part, "/")
			r.part[name] = "/" + part
		}
		return ""
	}
	// The output "--- PASS" comes when a test ends, but the event "pass" only with the next
	// line.
	if how, over := strings.CutPrefix(e.Output, "--- "); over {
		how, _, _ = strings.Cut(how, ":")
		e.Action = strings.ToLower(how)
	}
	since, runs := r.running[name]
	_, over := r.ended[name]
	switch e.Action {
	case "run":
		r.running[name] = e.Time
	case "pause":
		delete(r.running, name)
	case "output":
		// Paused tests print nothing, so output means that the test runs again.
		if !runs && !over && !strings.HasPrefix(e.Output, "=== ") {
			r.running[name] = e.Time
		}
	case "pass", "fail", "skip":
		delete(r.running, name)
		r.ended[name] = e.Action
		if took := e.Time.Sub(since); runs && (e.Action == "fail" || took >= worthALine) {
			return r.say(e.Time, fmt.Sprintf("%s %sed after %s", name, e.Action, took.Round(time.Second)))
		}
	}
	return ""
}

// quiet returns the running tests if nothing was printed for a while.
func (r *run) quiet(now time.Time) string {
	if now.Sub(r.said) < silence {
		return ""
	}
	var names []string
	for n, since := range r.running {
		names = append(names, fmt.Sprintf("%s%s for %s", n, r.part[n], now.Sub(since).Round(time.Second)))
	}
	if slices.Sort(names); len(names) == 0 {
		names = []string{"no test runs, packages are compiled"}
	}
	return r.say(now, strings.Join(names, ", "))
}

func (r *run) say(now time.Time, what string) string {
	r.said = now
	done, skipped := 0, 0
	for _, how := range r.ended {
		if how == "skip" {
			skipped++
		} else {
			done++
		}
	}
	return fmt.Sprintf("%7s  %d of %d tests  %s", now.Sub(r.began).Round(time.Second), done, r.total-skipped, what)
}
