package ssh

import (
	"context"
	"fmt"
	"io"
	"net"

	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh/dial"
)

// Listen accepts connections that programs on a host make to a port of its loopback interface.
// The listener ends with the connection to the host, or with one of its own, which Close ends. Its error
// is steps.ErrNoPort if sshd doesn't allow it. Listen must not be called while the lane is at work.
func (l *Lanes) Listen(ctx context.Context, name string) (net.Listener, error) {
	h, err := l.open(ctx, name)
	if err != nil {
		return nil, err
	}
	if _, err := h.current(ctx); err != nil {
		return nil, err
	}
	conn := h.connection()
	var own *dial.Conn
	if conn.Borrowed { // ssh doesn't share forwarded ports
		if own, err = h.dial(ctx, true); err != nil {
			return nil, err
		}
		conn = own
	}
	at, err := conn.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		if own != nil {
			own.Close()
		}
		if cause := conn.Cause(); cause != nil || !conn.Alive() {
			return nil, h.broken(conn, "opening a port", err)
		}
		return nil, fmt.Errorf("%s: %w (%w)", h.name, steps.ErrNoPort, err)
	}
	return listener{at, own}, nil
}

// listener closes the connection that was made for it.
type listener struct {
	net.Listener
	own *dial.Conn
}

// Accept returns connections that support deadlines, which those of package ssh don't: without
// them, an HTTP server blocks when a client sends its next request early.
func (l listener) Accept() (net.Conn, error) {
	far, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	near, end := net.Pipe()
	go func() {
		_, _ = io.Copy(end, far)
		end.Close()
	}()
	go func() {
		_, _ = io.Copy(far, end)
		far.Close()
	}()
	return near, nil
}

func (l listener) Close() error {
	if l.own != nil {
		return l.own.Close()
	}
	return l.Listener.Close()
}
