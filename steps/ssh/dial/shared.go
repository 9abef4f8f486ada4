package dial

import (
	"context"

	"golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/steps/ssh/config"
	"github.com/clusterform/clusterform/steps/ssh/control"
)

// borrow gives a connection through the one that a running OpenSSH client shares at the host's
// ControlPath, or that an earlier run kept, so that nobody logs in again; nil when there is none
// that can be used.
func (d *Dialer) borrow(ctx context.Context, h *host) *Conn {
	if h.Own {
		return nil
	}
	for _, path := range []string{config.SharedAt(ctx, h.query(), h.set.ControlPath), d.keep.socket(h)} {
		if path == "" {
			continue
		}
		if c := d.borrowAt(ctx, h, path); c != nil {
			return c
		}
	}
	return nil
}

func (d *Dialer) borrowAt(ctx context.Context, h *host, path string) *Conn {
	ctx, cancel := context.WithTimeout(ctx, h.timeout)
	defer cancel()
	raw, key, err := control.Connect(ctx, path)
	if err != nil {
		return nil
	}
	conn := newConn(h, raw)
	conn.Borrowed = true
	c, chans, reqs, err := ssh.NewClientConn(conn.wire, h.addr(), &ssh.ClientConfig{
		// Nothing leaves this program here, so the fastest method does.
		KeyExchanges: []string{ssh.KeyExchangeCurve25519},
		User:         h.user(), HostKeyCallback: ssh.FixedHostKey(key)})
	if err != nil {
		raw.Close()
		return nil
	}
	conn.serve(c, chans, reqs, h)
	return conn
}
