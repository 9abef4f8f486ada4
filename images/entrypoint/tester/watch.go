//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// unsettled stands for the status of an app that is still busy at the time limit.
const unsettled = -1

// errUnsettled fails the step, so that the builder doesn't cache a run that proves nothing.
var errUnsettled = errors.New("the app is still busy at the time limit")

// watch starts the app and writes what happens to the report, without a verdict. The first line is the
// exit status, or 0 for an app that still runs, and the ports that it listens on. The end of the output follows.
func (t test) watch() error {
	var output tail
	status, ports := 1, ""
	if a, err := t.start(&output); err != nil {
		fmt.Fprintln(&output, err)
	} else {
		status = t.settle(a, othersWork)
		ports = strings.Join(listening(), " ")
		a.stop()
	}
	if status == unsettled {
		return errUnsettled
	}
	if status != 0 && t.disturbed() {
		return fmt.Errorf("the program ended with exit status %d", status)
	}
	first := strings.TrimSpace(fmt.Sprint(status, " ", ports))
	return os.WriteFile(t.report, fmt.Appendf(nil, "%s\n%s", first, output), 0o644)
}

// settle waits until the app ends or has been idle for long enough, and returns its status. A fixed
// time would pass an app that a busy builder hasn't finished loading.
func (t test) settle(a *app, busy func() bool) int {
	deadline := time.Now().Add(t.timeout)
	for idle := time.Duration(0); idle < t.idle; {
		if time.Now().After(deadline) {
			return unsettled
		}
		select {
		case <-a.ended:
			return a.state.status()
		case <-time.After(pause):
		}
		if !busy() {
			idle += pause
		}
	}
	return 0
}

// othersWork reports whether another process of the container is runnable, or waits for a disk or the tracer.
// Source: proc_pid_stat(5).
func othersWork() bool {
	own := fmt.Sprintf("/proc/%d/", os.Getpid())
	threads, _ := filepath.Glob("/proc/[0-9]*/task/*/stat") // the pattern is valid
	for _, file := range threads {
		if strings.HasPrefix(file, own) {
			continue
		}
		stat, _ := os.ReadFile(file) // the thread may be gone
		state := stat[bytes.LastIndexByte(stat, ')')+1:]
		if len(state) > 1 && strings.IndexByte("RDt", state[1]) >= 0 {
			return true
		}
	}
	return false
}

// tail keeps the end of an output.
type tail []byte

func (t *tail) Write(data []byte) (int, error) {
	const kept = 8 << 10
	all := append(*t, data...)
	*t = all[max(0, len(all)-kept):]
	return len(data), nil
}
