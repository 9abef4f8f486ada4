package ssh

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	cryptossh "golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
	"github.com/clusterform/clusterform/steps/ssh/session"
)

var _ api.Caller = (*lane)(nil)

// Send implements api.Caller.
func (h *lane) Send(ctx context.Context, q steps.Ask) (steps.HTTPFact, error) {
	if _, err := h.current(ctx); err != nil {
		return steps.HTTPFact{}, err
	}
	return h.route.Send(ctx, q)
}

// Stream implements api.Caller.
func (h *lane) Stream(ctx context.Context, q steps.Ask) (*api.Stream, error) {
	if _, err := h.current(ctx); err != nil {
		return nil, err
	}
	return h.route.Stream(ctx, q)
}

// Dial connects to an address as seen from a host, through the connection of its lane. It is for
// protocols other than HTTP. Connections end with the lane at the latest.
func (l *Lanes) Dial(ctx context.Context, host, network, address string) (net.Conn, error) {
	h, err := l.open(ctx, host)
	if err != nil {
		return nil, err
	}
	c, err := h.forward(ctx, network, address)
	if err != nil {
		return nil, fmt.Errorf("through %s: %w", host, err)
	}
	return c, nil
}

// dialThere connects to an address through the host that is declared with it.
func (l *Lanes) dialThere(ctx context.Context, network, address string) (net.Conn, error) {
	host, err := l.hostAt(address)
	if err != nil {
		return nil, err
	}
	return l.Dial(ctx, host, network, address)
}

func (l *Lanes) hostAt(address string) (string, error) {
	name, _, _ := net.SplitHostPort(address) // without one, it matches no host
	l.mu.Lock()
	hosts := slices.DeleteFunc(slices.Sorted(maps.Keys(l.targets)), func(host string) bool {
		return cmp.Or(l.targets[host].Address, host) != name
	})
	l.mu.Unlock()
	if len(hosts) != 1 { // hosts behind different jump hosts may share an address
		return "", fmt.Errorf("no single host has the address %s", name)
	}
	return hosts[0], nil
}

// forward connects to an address as seen from the host.
func (h *lane) forward(ctx context.Context, network, address string) (net.Conn, error) {
	conn := h.connection()
	switch {
	case h.noForward.Load():
		return nil, api.ErrNoForwarding
	case conn == nil:
		return nil, errClosed
	}
	c, err := conn.Client.DialContext(ctx, network, address)
	refused, ok := errors.AsType[*cryptossh.OpenChannelError](err)
	switch {
	case err == nil && network != "unix":
		return hostConn{c, h, address}, nil
	case !ok:
		return c, err
	case refused.Reason == cryptossh.Prohibited || refused.Reason == cryptossh.UnknownChannelType:
		return nil, api.ErrNoForwarding
	}
	return nil, fmt.Errorf("cannot connect to %s: %s", address, cmp.Or(refused.Message, "refused"))
}

// curl answers HTTP and TCP queries with curl on the host, where sshd forwards nothing.
func (h *lane) curl(ctx context.Context, qs []plan.Query) (plan.Facts, error) {
	h.noForward.Store(true)
	m, limit, decode := api.Curl(qs)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	rs, err := h.do(ctx, "checking the network from there", nil, m, false, nil)
	if err != nil {
		return nil, err
	}
	return decode(rs), nil
}

// retryRefused repeats the queries whose secret was refused, with the credentials that the host's
// daemon was started with.
func (h *lane) retryRefused(ctx context.Context, qs []plan.Query, f plan.Facts) error {
	var refused, files []plan.Query
	requests := map[string]steps.HTTP{} // by the path of their credentials
	for _, q := range qs {
		request, _ := q.(steps.HTTP)
		if ask, ok := q.(steps.Ask); ok {
			request = ask.Request("")
		}
		path := request.Credentials
		if answer, _ := f[q.Key()].(steps.HTTPFact); path == "" || answer.Status != http.StatusUnauthorized {
			continue
		}
		refused = append(refused, q)
		if _, read := h.credentials.LoadOrStore(path, true); !read {
			files, requests[path] = append(files, steps.File{Path: path, Content: 1 << 20}), request
		}
	}
	if len(files) > 0 {
		got, err := h.shell(ctx, files)
		if err != nil {
			return err
		}
		for _, q := range files {
			path := q.(steps.File).Path
			file, _ := q.(steps.File).In(got.Facts)
			h.all.client.Learn(requests[path], file.Content)
		}
	}
	again, err := h.route.Read(ctx, refused)
	maps.Copy(f, again.Facts)
	return err
}

// DialSocket connects to a unix socket on a host. sshd opens it as the login user. If that fails, the
// socket's command connects instead, with sudo where the host has that.
func (l *Lanes) DialSocket(ctx context.Context, s steps.Socket) (net.Conn, error) {
	if err := l.guard(ctx, s); err != nil {
		return nil, err
	}
	c, err := l.Dial(ctx, s.Host, "unix", s.Path)
	if err == nil || s.Command == "" {
		return c, err
	}
	stdin, in := io.Pipe()
	out, stdout := io.Pipe()
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	mark := session.Nonce()
	go func() {
		var stderr bytes.Buffer
		line := "sh -c " + steps.Quote("echo "+mark+"; exec "+s.Command)
		status, err := l.Execute(life, s.Host, line, Terminal{In: stdin, Out: stdout, Err: &stderr})
		if status != 0 {
			err = fmt.Errorf("%s failed on %s with status %d: %s", s.Command, s.Host, status, lastLine(stderr.String()))
		}
		stdout.CloseWithError(err)
		stdin.CloseWithError(err)
	}()
	conn := &commandConn{out: bufio.NewReader(out), in: in, end: func() { end(); in.Close(); out.Close() }}
	defer context.AfterFunc(ctx, conn.end)()
	if err := skipTo(conn.out, mark); err != nil {
		conn.end()
		return nil, err
	}
	return conn, nil
}

// guard runs the Guard of a socket. Connections that are made at the same time share one run, since
// sshd allows only ten sessions.
func (l *Lanes) guard(ctx context.Context, s steps.Socket) error {
	if s.Guard == "" {
		return nil
	}
	_, err, _ := l.guards.Do(s.Host+"\x00"+s.Guard, func() (any, error) {
		var out bytes.Buffer
		t := Terminal{In: strings.NewReader(""), Out: io.Discard, Err: &out}
		status, err := l.Execute(ctx, s.Host, "sh -c "+steps.Quote("exec >&2; "+s.Guard), t)
		if status != 0 {
			err = errors.New(lastLine(out.String()))
		}
		return nil, err
	})
	return err
}

// commandConn is a connection over the standard input and output of a command.
type commandConn struct {
	out *bufio.Reader
	in  io.WriteCloser
	end func()
}

func (c *commandConn) Read(p []byte) (int, error)  { return c.out.Read(p) }
func (c *commandConn) Write(p []byte) (int, error) { return c.in.Write(p) }
func (c *commandConn) CloseWrite() error           { return c.in.Close() }
func (c *commandConn) Close() error                { c.end(); return nil }

func (*commandConn) LocalAddr() net.Addr              { return &net.UnixAddr{} }
func (*commandConn) RemoteAddr() net.Addr             { return &net.UnixAddr{} }
func (*commandConn) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (*commandConn) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (*commandConn) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
