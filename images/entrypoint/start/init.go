//go:build linux

package start

import (
	"os"
	"os/signal"
	"syscall"
	"unsafe"
)

// supervise starts the entrypoint again as a child, passes signals on to it, reaps orphans, and exits as the child
// does. Linux ignores a signal for process 1 unless that handles it, which most apps don't.
func supervise() {
	signals, deaths := make(chan os.Signal, 64), make(chan os.Signal, 1)
	signal.Notify(signals)
	signal.Notify(deaths, syscall.SIGCHLD) // apart, so that a flood of other signals can't displace it
	// These select the other processes of the container for kill(2): all, or in a test those of this group.
	others, sys := -1, &syscall.SysProcAttr{Setpgid: true, Foreground: hasTerminal()}
	if os.Getpid() != 1 {
		const becomeSubreaper = 36 // linux/prctl.h
		_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, becomeSubreaper, 1, 0)
		others, sys = 0, nil
	}
	child, status := spawn(os.Args[1:], sys), 0
	var passed [65]bool
	for {
		select {
		case s := <-signals:
			number := s.(syscall.Signal)
			if number == syscall.SIGCHLD || child == 0 {
				continue
			}
			passed[number] = true
			if syscall.Kill(child, number) == syscall.EPERM {
				say("the app has switched to another user, and gets no signals without the capability KILL. " +
					"Add that, or set init = false in the image")
			}
		case <-deaths:
			for {
				var end syscall.WaitStatus
				pid, err := again(func() (int, error) {
					return syscall.Wait4(-1, &end, syscall.WNOHANG|syscall.WUNTRACED, nil)
				})
				if err != 0 {
					syscall.Exit(status)
				}
				if pid == 0 {
					break
				}
				if pid == child && end.StopSignal() == syscall.SIGTSTP {
					_ = syscall.Kill(-child, syscall.SIGCONT) // no shell could undo ^Z
				}
				if pid != child || end.Stopped() {
					continue
				}
				if child, status = 0, exitCode(end); !end.Signaled() || !passed[end.Signal()] {
					syscall.Exit(status)
				}
				// A shell dies of the signal, and doesn't pass it on. What it has started keeps the grace period.
				_ = syscall.Kill(others, end.Signal()) // there may be none
			}
		}
	}
}

// hasTerminal reports whether the input is the controlling terminal, whose keys the app must get.
func hasTerminal() bool {
	var group int32
	_, _, err := syscall.RawSyscall(syscall.SYS_IOCTL, 0, syscall.TIOCGPGRP, uintptr(unsafe.Pointer(&group)))
	return err == 0
}
