package ssh

import (
	"context"

	"github.com/clusterform/clusterform/steps/api"
	"github.com/clusterform/clusterform/steps/ssh/dial"
	"github.com/clusterform/clusterform/steps/ssh/session"
)

// Aside implements api.Aside with a second shell, which holds no lock.
func (l *Lanes) Aside(ctx context.Context, name string) (api.Worker, func(), error) {
	h, err := l.open(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	h.mu.Lock()
	side := &lane{all: l, name: name, target: h.target, count: h.count, conn: h.conn, second: true}
	h.mu.Unlock()
	side.route = &api.Route{Client: &l.client, Host: name, Dial: side.forward, Probe: side.curl}
	var done func()
	if side.sess, side.conn, done, err = side.secondShell(ctx); err != nil {
		return nil, nil, err
	}
	return side, func() {
		side.route.Close()
		side.sess.Close() // after a prompt for sudo, it isn't the one that done closes
		done()
	}, nil
}

// DelegateTo lets operations of hosts work on other lanes than hosts, too. It must come before any batch.
func (l *Lanes) DelegateTo(all api.Aside) { l.client.Aside = all }

// secondShell starts another shell on this connection or, if sshd allows only one session, on a
// second connection.
func (h *lane) secondShell(ctx context.Context) (*session.Session, *dial.Conn, func(), error) {
	conn := h.connection()
	if conn != nil {
		if sess, err := session.Start(ctx, conn.Client, h.elevation(conn)); err == nil {
			return sess, conn, func() { sess.Close() }, nil
		}
	}
	second, err := h.dial(ctx, true)
	if err != nil {
		return nil, nil, nil, err
	}
	sess, err := session.Start(ctx, second.Client, h.elevation(second))
	if err != nil {
		second.Close()
		return nil, nil, nil, h.broken(second, "starting a shell", err)
	}
	return sess, second, func() { sess.Close(); second.Close() }, nil
}
