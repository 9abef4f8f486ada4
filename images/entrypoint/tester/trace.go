//go:build linux

package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
)

// access is a path that the app has used. Its links and ".." aren't resolved.
type access struct {
	kind kind
	path string
	// found says that it existed at the first use.
	found bool
	// searched says that it was one of several directories in which the app tried a name.
	searched bool
}

// trace has each access once, in the order of first use.
type trace struct {
	mu       sync.Mutex
	accesses []*access
	known    map[[2]string]*access
	size     int
	// gap says why the trace is empty or incomplete.
	gap string
	// disturbed is set if the app may behave differently without a tracer.
	disturbed atomic.Bool
}

// largestTrace stays below the size of a message that builders send.
const largestTrace = 3 << 20

// kernels are the directories that no image provides.
var kernels = []string{"/proc/", "/sys/", "/dev/"}

// add records an access. last is the previous one of its thread, and may be nil.
func (t *trace) add(k kind, file string, last *access) *access {
	a, isNew := t.record(k, file, last)
	if !isNew || k != executes || !a.found {
		return a
	}
	if raisesPrivileges(file) {
		t.disturbed.Store(true)
	}
	// The kernel opens the interpreter without a system call.
	if program := interpreterOf(file); path.IsAbs(program) {
		t.add(executes, program, nil)
	}
	return a
}

func (t *trace) record(k kind, file string, last *access) (a *access, isNew bool) {
	if slices.ContainsFunc(kernels, func(dir string) bool { return strings.HasPrefix(file, dir) }) {
		return nil, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	key := [2]string{string(k), file}
	if a = t.known[key]; a == nil {
		const perLine = 20
		if t.size += len(file) + perLine; t.size > largestTrace {
			t.gap = fmt.Sprintf("it uses more than %d paths", len(t.accesses))
			return nil, false
		}
		if t.known == nil {
			t.known = map[[2]string]*access{}
		}
		a, isNew = &access{kind: k, path: file, found: syscall.Access(file, syscall.F_OK) == nil}, true
		t.known[key], t.accesses = a, append(t.accesses, a)
	}
	if last != nil && !last.found && last.path != file && path.Base(last.path) == path.Base(file) {
		last.searched, a.searched = true, !a.found
	}
	return a, isNew
}

// encode returns the gap in the first line, and a line for each access.
func (t *trace) encode() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := []byte(t.gap + "\n")
	for _, a := range t.accesses {
		text = fmt.Appendf(text, "%s %t %t %q\n", a.kind, a.found, a.searched, a.path)
	}
	return text
}

// parentOf is path.Dir without its cleaning, which is wrong for ".." after a link.
func parentOf(file string) string {
	dir, _ := path.Split(strings.TrimRight(file, "/"))
	return "/" + strings.Trim(dir, "/")
}

// raisesPrivileges reports whether a program needs what Linux denies to traced processes.
func raisesPrivileges(program string) bool {
	info, err := os.Stat(program)
	_, noCapabilities := syscall.Getxattr(program, "security.capability", nil)
	return err == nil && info.Mode()&(fs.ModeSetuid|fs.ModeSetgid) != 0 || noCapabilities == nil
}

// interpreterOf returns the program in the first line of a script, or "".
func interpreterOf(script string) string {
	f, err := os.OpenFile(script, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	start := make([]byte, 256) // the limit of Linux
	n, _ := f.Read(start)
	line, _, _ := strings.Cut(string(start[:n]), "\n")
	if words := strings.Fields(strings.TrimPrefix(line, "#!")); strings.HasPrefix(line, "#!") && len(words) > 0 {
		return words[0]
	}
	return ""
}
