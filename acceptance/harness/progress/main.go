// Progress prints the lines of go test -json for a log without a terminal:
//
//	go test -json ./... | progress NEEDED
//
// It shows the result of each package, the output of failed tests, and every skip with its reason. A line comes with
// every test that took a while, and otherwise twice a minute, so that the log shows that the run goes on.
//
// Progress fails if a test did, if fewer than NEEDED test functions have ended, or if a process exited with status 0
// although its tests hadn't passed. With CI in the environment, it also fails if a test was skipped without an excuse.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
)

func main() {
	needed, err := strconv.Atoi(strings.Join(os.Args[1:], " "))
	if err != nil {
		fmt.Fprintln(os.Stderr, "usage: go test -json ... | progress NEEDED")
		os.Exit(2)
	}
	r := newRun(os.Stdout, time.Now())
	r.follow(os.Stdin, time.Tick(time.Second))
	if err := r.end(needed, os.Getenv("CI") != ""); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// follow reads events until there are no more. It prints other lines as they are.
func (r *run) follow(in io.Reader, tick <-chan time.Time) {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for text := bufio.NewReader(in); ; {
			line, err := text.ReadString('\n')
			if err != nil {
				return
			}
			lines <- line
		}
	}()
	for {
		select {
		case now := <-tick:
			r.tellRunning(now)
		case line, more := <-lines:
			if !more {
				return
			}
			var e event
			if json.Unmarshal([]byte(line), &e) != nil {
				e = event{Action: "build-output", Output: line}
			}
			r.see(e)
		}
	}
}
