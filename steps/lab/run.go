package lab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// run runs a command of the machine and returns its standard output. A command
// that fails, or takes longer than allowed, gives an error with the last lines
// it wrote. It gets a termination signal so that it can clean up, and the same
// signal when this process is killed.
func run(ctx context.Context, limit time.Duration, stdin, name string, args ...string) (string, error) {
	return runUntil(ctx, limit, syscall.SIGTERM, stdin, name, args...)
}

// runUntil is run with another signal to end the command with.
func runUntil(ctx context.Context, limit time.Duration, end syscall.Signal, stdin, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %s", limit))
	defer cancel()
	cmd := exec.CommandContext(ctx, locate(name), args...)
	cmd.Env = append(os.Environ(), "PATH="+searchPath, "LC_ALL=C.UTF-8", "LANGUAGE=", "DEBIAN_FRONTEND=noninteractive")
	cmd.Dir = "/"
	cmd.Stdin = strings.NewReader(stdin)
	var out, all bytes.Buffer
	var mu sync.Mutex
	cmd.Stdout = tee{&mu, []*bytes.Buffer{&out, &all}}
	cmd.Stderr = tee{&mu, []*bytes.Buffer{&all}}
	dieTogether(cmd, end)
	cmd.Cancel = func() error { return cmd.Process.Signal(end) }
	cmd.WaitDelay = 10 * time.Second
	err := cmd.Run()
	if err == nil {
		return out.String(), nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	shown := name + " " + strings.Join(args, " ")
	if len(shown) > 200 {
		shown = shown[:200] + "…"
	}
	if tail := lastLines(all.String(), 12); tail != "" {
		return out.String(), fmt.Errorf("%s: %w; it wrote:\n%s", shown, err, tail)
	}
	return out.String(), fmt.Errorf("%s: %w", shown, err)
}

// searchPath is where commands are looked for: root's own path, which a path
// kept by sudo or su may lack parts of.
const searchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// locate finds a command of the machine, or returns its name.
func locate(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	for _, dir := range filepath.SplitList(searchPath) {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return path
		}
	}
	return name
}

// installed tells whether a command is there.
func installed(name string) bool { return filepath.IsAbs(locate(name)) }

// tee writes to two buffers. The lock is for the second, which standard output
// and standard error, copied by two goroutines, share.
type tee struct {
	mu   *sync.Mutex
	bufs []*bytes.Buffer
}

func (t tee) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, b := range t.bufs {
		b.Write(p)
	}
	return len(p), nil
}

// lastLines returns up to n last lines, indented.
func lastLines(s string, n int) string {
	lines := strings.Split(strings.TrimRight(s, "\n\r \t"), "\n")
	if len(lines) > n {
		lines = lines[len(lines)-n:]
	}
	for i, l := range lines {
		lines[i] = "    " + strings.TrimRight(l, "\r")
	}
	return strings.TrimRight(strings.Join(lines, "\n"), " \n")
}
