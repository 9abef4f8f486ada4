package dial

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// attend lets a ProxyCommand ask at the terminal until its host answers. The command has its own process group, so
// the kernel stops it when it asks. It then gets the terminal, as a job does from a shell.
func (a *attempt) attend(ctx context.Context, c *proxyConn) {
	pid, poll := c.cmd.Process.Pid, time.Tick(10*time.Millisecond)
	pending := func() bool {
		select {
		case <-poll:
		case <-ctx.Done():
		}
		return ctx.Err() == nil && !c.answered.Load()
	}
	for status := syscall.WaitStatus(0); !status.Stopped(); {
		if !pending() {
			return
		} else if _, err := syscall.Wait4(pid, &status, syscall.WNOHANG|syscall.WUNTRACED, nil); err != nil {
			return
		}
	}
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return
	}
	defer tty.Close()
	if !a.takeTurn() {
		c.Close()
		return
	}
	a.timer.Stop()
	defer a.timer.Reset(a.h.login())
	select {
	case a.d.terminal <- struct{}{}:
		defer func() { <-a.d.terminal }()
	case <-ctx.Done():
		return
	}
	fd, own := int(tty.Fd()), syscall.Getpgrp()
	if front, _ := unix.IoctlGetInt(fd, unix.TIOCGPGRP); front != own {
		return // this program runs in the background
	}
	signal.Ignore(syscall.SIGTTOU) // or taking it back would stop this program
	_ = unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, pid)
	defer unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, own)
	for pending() {
		_ = syscall.Kill(-pid, syscall.SIGCONT) // also after a ^Z
	}
}
