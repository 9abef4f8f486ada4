//go:build linux

package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"runtime"
	"slices"
	"strconv"
	"syscall"
)

// This file follows the app with ptrace. A seccomp filter stops it only at calls with a path. Seccomp's
// own notifications aren't used: a signal makes the waiting call fail with EINTR.

// launcher is the name under which the tester installs the filter and becomes the app. Go can't run
// code between fork and exec.
const launcher = "clusterform-launcher"

// launch takes the app's path and its arguments. Descriptor 3 gets the step that failed, and its errno.
func launch(program string, args []string) {
	const report = 3
	runtime.LockOSThread()
	syscall.CloseOnExec(report)
	step, err := "filter", installFilter()
	if err == nil {
		step, err = "exec", syscall.Exec(program, args, os.Environ())
	}
	errno, _ := err.(syscall.Errno)
	fmt.Fprintln(os.NewFile(report, "report"), step, int(errno))
	os.Exit(1)
}

// untraceable says why the app wasn't started with a tracer. It may still start without one.
type untraceable struct{ error }

// startTraced starts a command, and records its accesses.
func (a *app) startTraced(cmd *exec.Cmd, to *trace) error {
	self, err := os.Executable()
	if err != nil {
		return untraceable{err}
	}
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	attributes := *cmd.SysProcAttr
	attributes.Ptrace = true
	first := &exec.Cmd{Path: self, Args: slices.Concat([]string{launcher, cmd.Path}, cmd.Args), Env: cmd.Env,
		Stdout: cmd.Stdout, Stderr: cmd.Stderr, ExtraFiles: []*os.File{w}, SysProcAttr: &attributes}
	started, ended := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread() // the tracer is a thread, not a process
		err := attach(first)
		if started <- err; err != nil {
			return
		}
		t := tracer{machine: machines[runtime.GOARCH], trace: to, threads: map[int]*thread{first.Process.Pid: {}}}
		t.run(first.Process.Pid, func(status syscall.WaitStatus) {
			a.state = exit(status)
			close(ended)
		})
	}()
	err = <-started
	w.Close()
	if err != nil {
		return untraceable{fmt.Errorf("the builder doesn't allow ptrace: %w", cmp.Or(errors.Unwrap(err), err))}
	}
	var step string
	var errno syscall.Errno
	report, _ := io.ReadAll(r) // a launcher that was killed shows as the app's status
	if _, err := fmt.Sscan(string(report), &step, &errno); err != nil {
		a.pid, a.ended = first.Process.Pid, ended
		return nil
	}
	<-ended
	if step == "filter" {
		return untraceable{fmt.Errorf("the builder doesn't allow seccomp filters: %w", errno)}
	}
	return errno
}

// attach starts the launcher, and lets it run with the options that its children inherit.
func attach(cmd *exec.Cmd) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	const options = syscall.PTRACE_O_TRACEFORK | syscall.PTRACE_O_TRACEVFORK | syscall.PTRACE_O_TRACECLONE |
		syscall.PTRACE_O_TRACEEXEC | syscall.PTRACE_O_TRACESYSGOOD | traceSeccomp | exitKill
	pid, _, err := await(cmd.Process.Pid)
	if err == nil {
		err = syscall.PtraceSetOptions(pid, options)
	}
	if err == nil {
		err = syscall.PtraceCont(pid, 0)
	}
	if err != nil {
		_ = cmd.Process.Kill() // it may be gone
		_ = cmd.Wait()
	}
	return err
}

// await waits for a thread that this thread traces; -1 stands for any.
func await(pid int) (int, syscall.WaitStatus, error) {
	for {
		var status syscall.WaitStatus
		id, err := syscall.Wait4(pid, &status, syscall.WALL|syscall.WNOTHREAD, nil)
		if err != syscall.EINTR {
			return id, status, err
		}
	}
}

type tracer struct {
	machine
	trace   *trace
	threads map[int]*thread
}

type thread struct {
	// last is its previous access.
	last *access
	// postponed are the registers of a call that waits for the end of an inserted one.
	postponed *registers
	// repeats is set while it makes the postponed call.
	repeats bool
}

// manyStops take about a second, which may make a test miss its timeout.
const manyStops = 50_000

// run serves all threads of the app until none is left. Requests to a thread fail if it was killed
// meanwhile, which the next wait reports.
func (t *tracer) run(main int, ended func(syscall.WaitStatus)) {
	for stops := 0; ; stops++ {
		id, status, err := await(-1)
		if err != nil {
			return
		}
		if stops == manyStops {
			t.trace.disturbed.Store(true)
		}
		if !status.Stopped() {
			delete(t.threads, id)
			if id == main {
				main = 0 // another process may get the number
				ended(status)
			}
			continue
		}
		th, known := t.threads[id]
		if !known {
			th = &thread{}
			t.threads[id] = th
		}
		signal := 0
		switch stop := status.StopSignal(); {
		case status.TrapCause() == eventSeccomp:
			t.enter(id, th)
		case status.TrapCause() == syscall.PTRACE_EVENT_EXEC:
			// A thread that executes a program gets the number of its process.
			if former, err := syscall.PtraceGetEventMsg(id); err == nil {
				delete(t.threads, int(former))
			}
			th = &thread{}
			t.threads[id] = th
		case status.TrapCause() > 0, !known && stop == syscall.SIGSTOP: // a new thread, or its parent
		case stop == syscall.SIGTRAP|0x80:
			t.repeat(id, th)
		default:
			signal = int(stop)
		}
		if th.postponed != nil {
			_ = syscall.PtraceSyscall(id, signal)
		} else {
			_ = syscall.PtraceCont(id, signal)
		}
	}
}

// enter records the call that a thread is about to make.
func (t *tracer) enter(id int, th *thread) {
	var r registers
	if transfer(getRegisterSet, id, generalRegisters, &r, 8*t.registers) != nil {
		return
	}
	i := slices.IndexFunc(calls, func(c call) bool { return c.number() == r[t.number] })
	if i < 0 {
		return
	}
	c, repeats := calls[i], th.repeats
	th.repeats = false
	if c.kind == debugs {
		t.trace.disturbed.Store(true)
		return
	}
	dir, address := atWorkingDirectory, r[t.arguments[0]]
	if c.at {
		dir, address = int(int32(address)), r[t.arguments[1]]
	} else if c.kind == binds {
		address = r[t.arguments[1]]
	}
	if address == 0 {
		return
	}
	file, err := readPath(id, uintptr(address), c.kind)
	if err != nil && !repeats {
		t.makeReadable(id, th, r)
	}
	if file == "" {
		return
	}
	if !path.IsAbs(file) {
		base, err := directoryOf(id, dir)
		if err != nil {
			return
		}
		file = base + "/" + file
	}
	mayCreate := c.kind == opens && c.flags != 0 && r[t.arguments[c.flags]]&syscall.O_CREAT != 0
	if mayCreate || c.kind == creates || c.kind == binds {
		t.trace.add(enters, parentOf(file), nil)
		c.kind = examines
	}
	th.last = t.trace.add(c.kind, file, th.last)
}

// makeReadable has a thread call prctl before its own call. After a process changes its user, Linux
// hides its memory from tracers without CAP_SYS_PTRACE, until it declares itself dumpable.
func (t *tracer) makeReadable(id int, th *thread, r registers) {
	inserted := r
	inserted[t.number] = syscall.SYS_PRCTL
	inserted[t.arguments[0]], inserted[t.arguments[1]] = syscall.PR_SET_DUMPABLE, 1
	if t.numberSet != 0 && transfer(setRegisterSet, id, t.numberSet, &registers{syscall.SYS_PRCTL}, 4) != nil {
		return
	}
	if transfer(setRegisterSet, id, generalRegisters, &inserted, 8*t.registers) == nil {
		th.postponed = &r
		t.trace.disturbed.Store(true)
	}
}

// repeat sets a thread back to the instruction of its postponed call.
func (t *tracer) repeat(id int, th *thread) {
	if r := th.postponed; r != nil {
		r[t.request] = r[t.number]
		r[t.counter] -= t.instruction
		_ = transfer(setRegisterSet, id, generalRegisters, r, 8*t.registers)
		th.postponed, th.repeats = nil, true
	}
}

// readPath reads a path from the memory of a thread; for binds, that in the address of a socket.
func readPath(id int, address uintptr, k kind) (string, error) {
	if k == binds {
		var family [2]byte
		_, err := syscall.PtracePeekData(id, address, family[:])
		if err != nil || binary.NativeEndian.Uint16(family[:]) != syscall.AF_UNIX {
			return "", err
		}
		address += uintptr(len(family))
	}
	var text []byte
	var buffer [8]byte
	for len(text) < syscall.PathMax {
		word := buffer[address%8:] // the next word may be in a page that doesn't exist
		if _, err := syscall.PtracePeekData(id, address, word); err != nil {
			return "", err
		}
		part, _, ends := bytes.Cut(word, []byte{0})
		if text = append(text, part...); ends {
			return string(text), nil
		}
		address += uintptr(len(word))
	}
	return "", nil
}

// directoryOf returns the path of a thread's descriptor, or its working directory.
func directoryOf(id, descriptor int) (string, error) {
	process := "/proc/" + strconv.Itoa(id)
	link := process + "/cwd"
	if descriptor != atWorkingDirectory {
		link = process + "/fd/" + strconv.Itoa(descriptor)
	}
	dir, err := os.Readlink(link)
	var owner syscall.Stat_t
	if !os.IsPermission(err) || syscall.Stat(process, &owner) != nil {
		return dir, err
	}
	// Without CAP_SYS_PTRACE, even root must have the ids of the process. They apply to this thread only.
	become := func(uid, gid int) {
		_ = syscall.Setfsgid(gid) // these calls report no errors
		_ = syscall.Setfsuid(uid)
		raiseCapabilities() // it must also have those of the process, and has lost some with its id
	}
	become(int(owner.Uid), int(owner.Gid))
	defer become(os.Geteuid(), os.Getegid())
	return os.Readlink(link)
}
