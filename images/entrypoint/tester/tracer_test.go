//go:build linux

package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestMain lets the test's program stand for the launcher, and for an app with threads.
func TestMain(m *testing.M) {
	switch {
	case os.Args[0] == launcher:
		launch(os.Args[1], os.Args[2:])
	case len(os.Args) == 3 && os.Args[1] == "threads":
		useThreads(os.Args[2])
	default:
		os.Exit(m.Run())
	}
}

// useThreads hides its memory, as a server does that changes its user.
func useThreads(dir string) {
	runtime.LockOSThread()
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, 0, 0)
	done := make(chan error)
	go func() {
		descriptor, err := syscall.Open(dir, syscall.O_RDONLY, 0)
		_, _ = syscall.Openat(descriptor, "beside", syscall.O_RDONLY, 0)
		_, _ = net.Listen("unix", dir+"/sockets/a")
		done <- err
	}()
	fmt.Print(<-done)
}

func traced(t *testing.T, args ...string) (lines, output string, err error) {
	t.Helper()
	var out bytes.Buffer
	run := test{args: args, timeout: time.Minute, trace: &trace{}}
	err = run.run(&out)
	return string(run.trace.encode()), out.String(), err
}

func wantLines(t *testing.T, lines, dir string, want ...string) {
	t.Helper()
	for _, line := range want {
		if line = strings.ReplaceAll(line, "DIR", dir); !strings.Contains(lines, "\n"+line+"\n") {
			t.Errorf("the trace lacks %s:\n%s", line, lines)
		}
	}
}

func TestTraceFollowsChildren(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/script", []byte("#!/no/interpreter -x\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	lines, _, err := traced(t, "sh", "-c", `cd "$0"; (cat 'a
b' & wait); ./script; echo >logs/today; PATH=$0/one:$0/two; tool; true`, dir)
	if err != nil {
		t.Fatal(err)
	}
	wantLines(t, lines, dir, `dir true false "DIR"`, `open false false "DIR/a\nb"`, `exec true false "DIR/./script"`,
		`exec false false "/no/interpreter"`, `dir false false "DIR/logs"`,
		`stat false true "DIR/one/tool"`, `stat false true "DIR/two/tool"`)
}

func TestTraceFollowsThreadsWithHiddenMemory(t *testing.T) {
	dir := t.TempDir()
	lines, output, err := traced(t, os.Args[0], "threads", dir)
	if err != nil || !strings.HasPrefix(output, "<nil>") {
		t.Fatal(output, err)
	}
	wantLines(t, lines, dir, `open true false "DIR"`, `open false false "DIR/beside"`, `dir false false "DIR/sockets"`)
}

func TestTracingKeepsTheVerdict(t *testing.T) {
	broken := filepath.Join(t.TempDir(), "broken")
	if err := os.WriteFile(broken, []byte("#!/no/interpreter\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"sh", "-c", "exit 3"}, {"sh", "-c", "kill $$"}, {"sh", "-c", "trap 'exit 4' TRAP; kill -TRAP $$"},
		{broken}, {"no-such-program"}, {"/etc/passwd"},
	} {
		want := test{args: args, timeout: time.Minute}.run(io.Discard)
		if _, _, got := traced(t, args...); want == nil || fmt.Sprint(got) != want.Error() {
			t.Errorf("%q: %v, and without a tracer: %v", args, got, want)
		}
	}
}

// BenchmarkTrace reports how many times as long a test takes with a tracer. It leaves out the start of
// the container, which takes the same time in both.
func BenchmarkTrace(b *testing.B) {
	for name, args := range map[string][]string{
		"python":    {"python3", "-c", "import asyncio, http.server, json, sqlite3, unittest"},
		"processes": {"sh", "-c", "for i in $(seq 100); do cat /etc/passwd; done"},
		"only-stat": {"find", "/usr/share", "-size", "+1G"},
	} {
		b.Run(name, func(b *testing.B) {
			if _, err := exec.LookPath(args[0]); err != nil {
				b.Fatal(err)
			}
			measure := func(to *trace) time.Duration {
				began := time.Now()
				if err := (test{args: args, timeout: time.Minute, trace: to}).run(io.Discard); err != nil {
					b.Fatal(err)
				}
				return time.Since(began)
			}
			var with, without time.Duration
			for b.Loop() {
				without += measure(nil)
				with += measure(&trace{})
			}
			b.ReportMetric(float64(with)/float64(without), "traced/untraced")
			b.ReportMetric(without.Seconds()*1000/float64(b.N), "untraced-ms")
		})
	}
}
