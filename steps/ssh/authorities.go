package ssh

import (
	"context"
	"io"
	"net"
	"strings"

	"github.com/clusterform/clusterform/steps"
)

// hostConn is a TCP connection from a host.
type hostConn struct {
	net.Conn
	from *lane
	to   string
}

var _ steps.HostConn = hostConn{}

// CloseWrite is that of an SSH channel.
func (c hostConn) CloseWrite() error { return c.Conn.(interface{ CloseWrite() error }).CloseWrite() }

func (c hostConn) Authorities(ctx context.Context, files string, fresh bool) (string, error) {
	if text, known := c.from.authorities.Load(files); known && !fresh {
		return text.(string), nil
	}
	lanes := c.from.all
	text, err := lanes.concatenate(ctx, c.from.name, files)
	if server, unknown := lanes.hostAt(c.to); err == nil && text == "" && unknown == nil {
		text, err = lanes.concatenate(ctx, server, files)
	}
	if err == nil {
		c.from.authorities.Store(files, text)
	}
	return text, err
}

// concatenate returns the contents of the files that a host has. It needs a session of its own, because the host's shell
// may be waiting for the connection. Connections that are made at the same time share one.
func (l *Lanes) concatenate(ctx context.Context, host, files string) (string, error) {
	text, err, _ := l.guards.Do(host+"\x00"+files, func() (any, error) {
		var out strings.Builder
		_, err := l.Execute(ctx, host, "cat "+files, Terminal{In: strings.NewReader(""), Out: &out, Err: io.Discard})
		return out.String(), err
	})
	return text.(string), err
}
