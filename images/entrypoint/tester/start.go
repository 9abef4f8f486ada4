//go:build linux

package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// app is the program under test.
type app struct {
	pid    int
	ended  chan struct{}
	state  exit // set when ended is closed
	pipe   *os.File
	copied chan struct{}
	output bytes.Buffer // complete when copied is closed
}

// capNetBindService lets a user listen on ports below 1024, as every user can in Docker 20.10 and
// containerd 2.0. Builders don't allow that. Source: linux/capability.h.
const capNetBindService = 10

func (t test) start(out io.Writer) (*app, error) {
	if len(t.args) == 0 {
		return nil, errors.New("the image has neither an entrypoint nor a command. Set command in the test")
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	cmd := exec.Command(t.args[0], t.args[1:]...)
	cmd.Stdout, cmd.Stderr = w, w
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if t.user != "" {
		who, err := lookUp(os.DirFS("/"), t.user)
		if err != nil {
			return nil, err
		}
		// Servers open /dev/stdout again, which only the owner of the pipe can do.
		if err := w.Chown(int(who.Uid), int(who.Gid)); err != nil {
			return nil, err
		}
		cmd.SysProcAttr.Credential = &who.Credential
		cmd.SysProcAttr.AmbientCaps = []uintptr{capNetBindService}
		cmd.Env = append(os.Environ(), "HOME="+cmp.Or(t.home, who.home))
	}
	a := &app{pipe: r, copied: make(chan struct{})}
	if err := a.start(cmd, t.trace); err != nil {
		return nil, notStarted(cmd.Path, err)
	}
	if t.contains != "" {
		out = io.MultiWriter(out, &a.output)
	}
	go func() {
		_, _ = io.Copy(out, r) // stop ends it
		close(a.copied)
	}()
	return a, nil
}

// start runs a command, with a tracer if there is a trace and the builder allows it.
func (a *app) start(cmd *exec.Cmd, to *trace) error {
	if to != nil && cmd.Err == nil {
		err := a.startTraced(cmd, to)
		if _, refused := errors.AsType[untraceable](err); !refused {
			return err
		}
		to.gap = err.Error()
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	a.pid, a.ended = cmd.Process.Pid, make(chan struct{})
	go func() {
		_ = cmd.Wait() // the state says the same
		a.state = exit(cmd.ProcessState.Sys().(syscall.WaitStatus))
		close(a.ended)
	}()
	return nil
}

// exit is how a process ended.
type exit syscall.WaitStatus

// status reports signals as shells do.
func (e exit) status() int {
	if w := syscall.WaitStatus(e); w.Signaled() {
		return 128 + int(w.Signal())
	}
	return syscall.WaitStatus(e).ExitStatus()
}

func (e exit) String() string {
	if w := syscall.WaitStatus(e); w.Signaled() {
		return "signal: " + w.Signal().String()
	}
	return "exit status " + strconv.Itoa(e.status())
}

func notStarted(program string, err error) error {
	if _, there := os.Stat(program); there == nil && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s can't start: its loader or interpreter is missing in the image", program)
	}
	return fmt.Errorf("%s can't start: %w", program, cmp.Or(errors.Unwrap(err), err))
}

// gracePeriod is Docker's default.
const gracePeriod = 10 * time.Second

// end stops the app as a platform does. It says what is wrong with that, or returns "".
func (a *app) end(signal syscall.Signal, limit time.Duration) string {
	if !handles(a.pid, signal) {
		return "has no handler for it, and process 1 then ignores a signal"
	}
	_ = syscall.Kill(a.pid, signal) // it may be gone
	select {
	case <-a.ended:
		return ""
	case <-time.After(limit):
		return fmt.Sprintf("still runs %v later", limit)
	}
}

// handles reports whether a process catches or blocks a signal. Source: proc_pid_status(5).
func handles(pid int, signal syscall.Signal) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	// A thread doesn't block the signals that it is waiting for.
	waitsIn, _ := os.ReadFile(fmt.Sprintf("/proc/%d/wchan", pid))
	for line := range strings.Lines(string(status)) {
		name, text, _ := strings.Cut(line, ":")
		mask, _ := strconv.ParseUint(strings.TrimSpace(text), 16, 64)
		if (name == "SigCgt" || name == "SigBlk") && mask>>(signal-1)&1 != 0 {
			return true
		}
	}
	return err != nil || signal == syscall.SIGKILL || bytes.Contains(waitsIn, []byte("sigtimedwait"))
}

// stop kills the app with its children, and waits for the rest of their output.
func (a *app) stop() {
	_ = syscall.Kill(-a.pid, syscall.SIGKILL) // they may be gone
	<-a.ended
	// A daemon leaves the process group, and keeps the pipe open.
	_ = a.pipe.SetReadDeadline(time.Now().Add(2 * time.Second))
	<-a.copied
}

// printed reports whether the output of the stopped app contains a text.
func (a *app) printed(text string) bool { return bytes.Contains(a.output.Bytes(), []byte(text)) }

type account struct {
	syscall.Credential
	home string
}

// lookUp resolves user or user:group as container engines do: a number needn't exist, and gets
// group 0. Source: the OCI image specification, "User".
func lookUp(root fs.FS, text string) (account, error) {
	user, group, hasGroup := strings.Cut(text, ":")
	who := account{home: "/"}
	uid, gid, name := user, "0", ""
	if row := find(rows(root, "etc/passwd", 6), user); row != nil {
		name, uid, gid, who.home = row[0], row[2], row[3], row[5]
	}
	groups := rows(root, "etc/group", 4)
	if hasGroup {
		gid = group
		if row := find(groups, group); row != nil {
			gid = row[2]
		}
	}
	var ok bool
	if who.Uid, ok = number(uid); !ok {
		return who, fmt.Errorf("the image has no user %q in /etc/passwd", user)
	}
	if who.Gid, ok = number(gid); !ok {
		return who, fmt.Errorf("the image has no group %q in /etc/group", gid)
	}
	for _, row := range groups {
		member := name != "" && slices.Contains(strings.Split(row[3], ","), name)
		if id, ok := number(row[2]); ok && member && !hasGroup {
			who.Groups = append(who.Groups, id)
		}
	}
	return who, nil
}

// rows returns the lines of a file of accounts that have enough fields.
func rows(root fs.FS, file string, fields int) (out [][]string) {
	text, _ := fs.ReadFile(root, file) // images needn't have it
	for line := range strings.Lines(string(text)) {
		if row := strings.Split(strings.TrimSpace(line), ":"); len(row) >= fields {
			out = append(out, row)
		}
	}
	return out
}

func find(rows [][]string, nameOrID string) []string {
	for _, row := range rows {
		if row[0] == nameOrID || row[2] == nameOrID {
			return row
		}
	}
	return nil
}

func number(text string) (uint32, bool) {
	n, err := strconv.ParseUint(text, 10, 32)
	return uint32(n), err == nil
}
