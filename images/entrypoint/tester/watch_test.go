//go:build linux

package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

func TestReport(t *testing.T) {
	for script, want := range map[string]string{"echo a": "0\na\n", "echo b >&2; exit 3": "3\nb\n", "kill $$": "143\n"} {
		start := test{args: []string{"sh", "-c", script}, idle: time.Minute, timeout: time.Minute,
			report: filepath.Join(t.TempDir(), "report")}
		if err := start.watch(); err != nil {
			t.Fatal(err)
		}
		// Here the ports are those of this machine.
		if got, err := os.ReadFile(start.report); regexp.MustCompile(` \d+`).ReplaceAllString(string(got), "") != want {
			t.Errorf("%s: %q, %v", script, got, err)
		}
	}
}

func TestOnlyIdleTimeCounts(t *testing.T) {
	start := test{args: []string{"sleep", "600"}, idle: 2 * pause, timeout: time.Minute}
	a, err := start.start(io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer a.stop()
	looks := 0
	status := start.settle(a, func() bool {
		looks++
		return looks <= 5
	})
	if status != 0 || looks != 7 {
		t.Errorf("status %d after %d looks", status, looks)
	}
}

func TestBusyAppGetsNoReport(t *testing.T) {
	start := test{args: []string{"sleep", "600"}, idle: time.Minute, timeout: pause,
		report: filepath.Join(t.TempDir(), "report")}
	if err := start.watch(); !errors.Is(err, errUnsettled) {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(start.report); err == nil {
		t.Error("there is a report")
	}
}
