package dial

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
)

// Conn is an authenticated connection.
type Conn struct {
	*ssh.Client
	Host string // name, user, address, for messages
	User string
	// Borrowed: another program logged in, and may have taken all sessions there are.
	Borrowed bool

	wire     *wire
	distance time.Duration // to connect to the host took; 0 for a host behind others
	gone     chan struct{} // closed when the connection has ended
	cause    atomic.Pointer[error]
}

func newConn(h *host, raw net.Conn) *Conn {
	return &Conn{Host: h.String(), User: h.user(), wire: newWire(raw), gone: make(chan struct{})}
}

// serve begins to use what the handshake gave.
func (c *Conn) serve(conn ssh.Conn, chans <-chan ssh.NewChannel, reqs <-chan *ssh.Request, h *host) {
	c.Client = ssh.NewClient(conn, chans, reqs)
	go func() {
		_ = conn.Wait()
		close(c.gone)
	}()
	go c.watch(h.alive, h.aliveMax)
}

// Bytes counts what went over the wire.
func (c *Conn) Bytes() (in, out int64) { return c.wire.in.Load(), c.wire.out.Load() }

// Cause says why the connection was given up, nil when it was not: keep-alives
// that were not answered.
func (c *Conn) Cause() error {
	if p := c.cause.Load(); p != nil {
		return *p
	}
	return nil
}

// Alive reports whether the connection has not ended, as far as is known.
func (c *Conn) Alive() bool {
	select {
	case <-c.gone:
		return false
	default:
		return true
	}
}

// watch sends a keep-alive request whenever nothing was heard for a while, and closes the
// connection when no answer comes.
func (c *Conn) watch(every time.Duration, tries int) {
	t := time.NewTimer(every)
	defer t.Stop()
	quiet := func() time.Duration { return time.Since(time.Unix(0, c.wire.last.Load())) }
	for {
		select {
		case <-c.gone:
			return
		case <-t.C:
		}
		if q := quiet(); q < every {
			t.Reset(every - q)
			continue
		}
		answered := make(chan error, 1)
		go func() {
			_, _, err := c.Client.SendRequest("keepalive@openssh.com", true, nil)
			answered <- err
		}()
		limit := every * time.Duration(tries)
		for wait := limit; wait > 0; {
			select {
			case <-answered: // an error means closed, which the next round sees
				wait = 0
			case <-c.gone:
				return
			case <-time.After(wait):
				// The answer may be behind an upload, on a slow line.
				if wait = limit - quiet(); wait > 0 {
					continue
				}
				err := fmt.Errorf("%s hasn't answered for %s", c.Host, (every + limit).Round(time.Second))
				c.cause.Store(&err)
				c.Close()
				return
			}
		}
		t.Reset(every)
	}
}

// wire counts bytes and remembers when the host was last heard. It buffers
// reads: the version line is asked for byte by byte.
type wire struct {
	net.Conn
	buf           *bufio.Reader
	in, out, last atomic.Int64
	barred        atomic.Bool // the host said notAllowed
}

// notAllowed is what sshd says since OpenSSH 9.8 (sshd.c, drop_connection) before it closes a
// connection because of MaxStartups or PerSourcePenalties.
const notAllowed = "Not allowed at this time"

func newWire(c net.Conn) *wire {
	w := &wire{Conn: c}
	w.buf = bufio.NewReaderSize(readFunc(w.read), 32<<10)
	return w
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(b []byte) (int, error) { return f(b) }

func (w *wire) Read(b []byte) (int, error) { return w.buf.Read(b) }

func (w *wire) read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if w.in.Add(int64(n)) == int64(n) && strings.HasPrefix(string(b[:min(n, len(notAllowed))]), notAllowed) {
		w.barred.Store(true)
	}
	w.last.Store(time.Now().UnixNano())
	return n, err
}

func (w *wire) Write(b []byte) (int, error) {
	n, err := w.Conn.Write(b)
	w.out.Add(int64(n))
	return n, err
}
