package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// end kills the processes that list finds, and repeats this until there are none, because a
// process may have been starting another one. busy means that there is a process that list
// can't identify yet, because it doesn't have its final arguments.
func end(ctx context.Context, what string, list func() (pids []int, busy bool, err error)) error {
	deadline := time.Now().Add(30 * time.Second)
	for {
		pids, busy, err := list()
		if err != nil || len(pids) == 0 && !busy {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("processes of %s did not end within 30 s: %v", what, pids)
		}
		var errs []error
		for _, pid := range pids {
			errs = append(errs, kill(pid))
		}
		if err := errors.Join(errs...); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// labProcesses lists the processes in a lab's control groups, and those that
// were started for one of its hosts but have not entered their group yet.
func labProcesses(name, dir string) ([]int, bool, error) {
	return processes(labGroups(name), filepath.Join(hostsDir(dir), "*"))
}

// hostProcesses is labProcesses for one host.
func hostProcesses(name, dir, host string) ([]int, bool, error) {
	return processes(hostGroups(name, host), hostDir(dir, host))
}

// processes lists those in control groups and those started for the hosts in
// the directories of a pattern. busy tells whether one of these is alive,
// including a process that has not yet become the program it is to be.
func processes(groups []string, hostDirs string) (pids []int, busy bool, err error) {
	// Look at the locks first, so that a process that ends in between is counted rather than
	// missed.
	locks, err := filepath.Glob(filepath.Join(hostDirs, "*.lock"))
	if err != nil {
		return nil, false, err
	}
	for _, l := range locks {
		held, err := lockHeld(l)
		if err != nil {
			return nil, false, err
		}
		busy = busy || held
	}
	if pids, err = groupProcesses(groups); err != nil {
		return nil, busy, err
	}
	more, err := started(func(argv []string) bool { return startedFor(argv, hostDirs) })
	pids = append(pids, more...)
	slices.Sort(pids)
	return slices.Compact(pids), busy, err
}

// started lists the other processes for whose arguments is returns true.
func started(is func(argv []string) bool) ([]int, error) {
	var pids []int
	lines, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		return nil, err
	}
	for _, file := range lines {
		data, err := os.ReadFile(file)
		if err != nil {
			continue // it ended
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err == nil && pid != os.Getpid() && is(strings.Split(string(data), "\x00")) {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// startedFor tells from its arguments whether a process was started by Up for a
// host whose directory matches a pattern: the supervisor's script, the
// container or virtual machine, or a relay.
func startedFor(argv []string, hostDirs string) bool {
	is := func(arg, file string) bool {
		ok, err := filepath.Match(filepath.Join(hostDirs, filepath.Base(file)), arg)
		return ok && err == nil
	}
	for i, a := range argv {
		root, container := strings.CutPrefix(a, "--directory=")
		switch {
		case i == 1 && argv[0] == "/bin/sh" && is(a, scriptPath("", "")),
			i > 0 && container && is(root, rootDir("", "")) && strings.HasSuffix(argv[0], "systemd-nspawn"),
			i > 0 && is(a, vmPath("", "")) && argv[i-1] == "-pidfile",
			i > 0 && is(a, relayConfigPath("", "")):
			return true
		}
	}
	return false
}

// running reports whether the supervisor of a host is alive.
func running(dir, host string) (bool, error) { return lockHeld(supervisorLock(dir, host)) }

// lockHeld tells whether a process that startDetached started with this lock is
// alive.
func lockHeld(path string) (bool, error) {
	f, err := os.Open(path)
	if os.IsNotExist(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	return owned(f)
}

// intact reports whether a host runs and needs no boot to be repaired: its setup was completed,
// its files and its network namespace are where the machine keeps them, and the host uses
// these.
func intact(ctx context.Context, s *State, h Host) (bool, error) {
	if up, err := running(s.Dir, h.Name); !up || err != nil {
		return false, err
	}
	if _, err := os.Stat(furnishedPath(s.Dir, h.Name)); err != nil {
		return false, nil
	}
	if !hasNamespace(s, h) {
		return false, nil
	}
	// While a boot is prepared, the host's first process isn't in its namespace and directory
	// yet.
	for limit := time.Now().Add(3 * time.Second); ; {
		pids, err := groupProcesses(hostGroups(s.Name, h.Name))
		if err != nil {
			return false, err
		}
		if s.driver(h).whole(s, h, pids) {
			return true, nil
		}
		if time.Now().After(limit) {
			return false, nil
		}
		select {
		case <-ctx.Done():
			return false, context.Cause(ctx)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// firstProcess finds the one that is process 1 of a container, but not of a
// container inside it, or returns 0.
func firstProcess(pids []int) int {
	for _, pid := range pids {
		if status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)); err == nil && isFirst(string(status)) {
			return pid
		}
	}
	return 0
}

// isFirst reads the line of /proc/PID/status with the process's number in each
// namespace, the reader's first.
func isFirst(status string) bool {
	for line := range strings.SplitSeq(status, "\n") {
		if f := strings.Fields(line); len(f) == 3 && f[0] == "NSpid:" {
			return f[2] == "1"
		}
	}
	return false
}

// sameAs tells whether an entry below /proc/PID is what the machine has at path.
func sameAs(pid int, entry, path string) bool {
	a, err := os.Stat(fmt.Sprintf("/proc/%d/%s", pid, entry))
	if err != nil {
		return false
	}
	b, err := os.Stat(path)
	return err == nil && os.SameFile(a, b)
}
