package dial

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// command runs a ProxyCommand and is the connection to it.
func command(line string) (*proxyConn, error) {
	shell := cmp.Or(os.Getenv("SHELL"), "/bin/sh")
	// exec, so that ending the shell ends the command.
	cmd := exec.Command(shell, "-c", "exec "+line)
	c := &proxyConn{cmd: cmd}
	cmd.Stderr = &c.tail
	// A ^C at the terminal is this program's to handle.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	if c.in, err = cmd.StdinPipe(); err != nil {
		return nil, &proxyError{err}
	}
	if c.out, err = cmd.StdoutPipe(); err != nil {
		return nil, &proxyError{err}
	}
	if err := cmd.Start(); err != nil {
		return nil, &proxyError{err}
	}
	return c, nil
}

type proxyError struct{ err error }

func (e *proxyError) Error() string { return "the ProxyCommand didn't start: " + e.err.Error() }
func (e *proxyError) Unwrap() error { return e.err }

// proxyConn is a process as a connection. It has no deadlines; whoever waits
// too long closes it.
type proxyConn struct {
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  io.ReadCloser
	tail tail
	once sync.Once
	// answered says that Read has returned.
	answered atomic.Bool
}

// exitError carries what the command wrote before its output ended.
type exitError struct {
	err  error
	text string
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

func (c *proxyConn) Read(b []byte) (int, error) {
	n, err := c.out.Read(b)
	c.answered.Store(true)
	return c.ended(n, err)
}

func (c *proxyConn) Write(b []byte) (int, error) { return c.ended(c.in.Write(b)) }

// ended adds what the command said on its standard error; that comes through
// another pipe, so a moment is given to it.
func (c *proxyConn) ended(n int, err error) (int, error) {
	if err == nil {
		return n, nil
	}
	for range 10 {
		if c.tail.text() != "" {
			break
		}
		time.Sleep(5 * time.Millisecond)
	}
	if errors.Is(err, os.ErrClosed) {
		err = net.ErrClosed
	}
	return n, &exitError{err, c.tail.text()}
}

func (c *proxyConn) Close() error {
	c.once.Do(func() {
		c.in.Close()
		c.out.Close()
		_ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGHUP) // with what it started
		_ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGCONT)
		go c.cmd.Wait()
	})
	return nil
}

type proxyAddr struct{}

func (proxyAddr) Network() string { return "proxycommand" }
func (proxyAddr) String() string  { return "proxycommand" }

func (c *proxyConn) LocalAddr() net.Addr              { return proxyAddr{} }
func (c *proxyConn) RemoteAddr() net.Addr             { return proxyAddr{} }
func (c *proxyConn) SetDeadline(time.Time) error      { return nil }
func (c *proxyConn) SetReadDeadline(time.Time) error  { return nil }
func (c *proxyConn) SetWriteDeadline(time.Time) error { return nil }

// tail keeps the last bytes written to it.
type tail struct {
	mu sync.Mutex
	b  []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, b...)
	t.b = t.b[max(0, len(t.b)-1000):]
	return len(b), nil
}

func (t *tail) text() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.b)
}
