package api

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clusterform/clusterform/plan/debuglog"
	"github.com/clusterform/clusterform/steps"
)

const (
	maxBody   = 128 << 20 // the list of agents of a large cluster has tens of megabytes
	maxAnswer = 64 << 10  // of a TCP query

	httpTimeout = 5 * time.Second
	tcpTimeout  = 3 * time.Second
)

// requester sends one request to one server. An error means that the route can't send it this way;
// all other failures are facts.
type requester func(steps.HTTP) (steps.HTTPFact, error)

// pool has the transports of a route that keep their connections.
type pool struct{ transports sync.Map }

type poolKey struct {
	socket steps.Socket
	tls    steps.TLS
}

// Close ends the connections that the route keeps. The route can still be used.
func (r *Route) Close() error {
	for _, t := range r.kept.transports.Range {
		t.(*http.Transport).CloseIdleConnections()
	}
	return nil
}

// connected is the context key of a flag that is set when a server accepts the request's connection.
type connected struct{}

// transport returns the transport for a request.
func (r *Route) transport(q steps.HTTP, keep bool) (*http.Transport, error) {
	if q.Socket.Host == steps.OwnHost {
		q.Socket.Host = r.Host
	}
	key, kept := poolKey{q.Socket, q.TLS}, &r.kept
	if q.Socket.Host != "" {
		kept = &r.sockets
	}
	if t, ok := kept.transports.Load(key); ok && keep {
		return t.(*http.Transport), nil
	}
	t, err := Transport(key.tls, func(ctx context.Context, network, address string) (c net.Conn, err error) {
		switch {
		case key.socket.Path == "" && ctx.Value(toAPI{}) != nil:
			c, err = r.dialAPI(ctx, network, address)
		case key.socket.Path == "":
			c, err = r.Dial(ctx, network, address)
		case key.socket.Host == "":
			c, err = new(net.Dialer).DialContext(ctx, "unix", key.socket.Path)
		case r.DialSocket == nil:
			err = fmt.Errorf("no host %q is declared", key.socket.Host)
		default:
			c, err = r.DialSocket(ctx, key.socket)
		}
		if err == nil {
			ctx.Value(connected{}).(*atomic.Bool).Store(true)
		}
		return c, err
	})
	if err != nil {
		return nil, err
	}
	if t.DisableKeepAlives = !keep; !keep {
		return t, nil
	}
	if key.socket.Command != "" {
		t.MaxConnsPerHost = 4 // each may need one of the ten sessions that sshd allows
	}
	stored, _ := kept.transports.LoadOrStore(key, t)
	return stored.(*http.Transport), nil
}

// fetch sends each request over a new connection.
func (r *Route) fetch(ctx context.Context) requester {
	return func(q steps.HTTP) (steps.HTTPFact, error) { return r.roundTrip(ctx, q, false, nil) }
}

// roundTrip sends a request and reads its answer, unless takeOver is set and returns true. The only
// error is ErrNoForwarding.
func (r *Route) roundTrip(ctx context.Context, q steps.HTTP, keep bool,
	takeOver func(*http.Response) bool) (steps.HTTPFact, error) {
	limit := cmp.Or(q.Timeout, httpTimeout)
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) })
	defer timer.Stop()
	var accepted, ready atomic.Bool // a dial may outlast its request
	var secured atomic.Pointer[tls.Conn]
	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		conn, _ := got.Conn.(*tls.Conn)
		secured.Store(conn)
		ready.Store(true)
	}}
	res, err := r.do(httptrace.WithClientTrace(context.WithValue(ctx, connected{}, &accepted), trace), q, keep)
	if err == nil && takeOver != nil && takeOver(res) {
		return steps.HTTPFact{Status: res.StatusCode, Header: res.Header, Taken: true}, nil
	}
	defer cancel(nil)
	if errors.Is(err, ErrNoForwarding) && q.Socket.Path == "" {
		return steps.HTTPFact{}, ErrNoForwarding
	}
	if err != nil {
		f := steps.HTTPFact{Error: err.Error(), Taken: accepted.Load() || ready.Load()}
		f.Unsent = f.Taken && !ready.Load()
		_, f.Untrusted = errors.AsType[*tls.CertificateVerificationError](err)
		if f.Late = errors.Is(context.Cause(ctx), context.DeadlineExceeded); f.Late {
			f.Error = fmt.Sprintf("no answer within %s", limit)
		}
		return f, nil
	}
	defer res.Body.Close()
	f, err := factOf(res)
	if err != nil {
		f.Error = "the answer broke off: " + err.Error()
	}
	if conn := secured.Load(); conn != nil && q.TLS.Lenient {
		f.Certificates = presented(conn)
	}
	return f, nil
}

// do sends a request, and follows no redirect.
func (r *Route) do(ctx context.Context, q steps.HTTP, keep bool) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, q.Method, q.URL, strings.NewReader(q.Body))
	if err != nil {
		return nil, err
	}
	for name, value := range q.Headers {
		req.Header.Set(name, value)
	}
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host)
	if q.Authorization.IsSet() {
		req.Header.Set("Authorization", q.Authorization.Reveal())
	} else if user := req.URL.User; user != nil {
		password, _ := user.Password()
		req.SetBasicAuth(user.Username(), password)
	}
	if keep {
		// This isn't sent. It lets net/http repeat a POST if the server has closed the kept connection.
		req.Header["Idempotency-Key"] = nil
	}
	if q.TLS.Strict() && req.URL.Scheme != "https" {
		return nil, errPlaintext
	}
	t, err := r.transport(q, keep)
	if err != nil {
		return nil, err
	}
	return debuglog.RoundTrip(t, req, "from", cmp.Or(r.Host, "this machine"))
}

// factOf reads an answer. With an error, the body is incomplete.
func factOf(res *http.Response) (steps.HTTPFact, error) {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxBody))
	return steps.HTTPFact{Status: res.StatusCode, Header: res.Header, Body: body, Taken: true}.Keeping(), err
}

// askTCP answers a TCP query. The only error is ErrNoForwarding.
func askTCP(ctx context.Context, q steps.TCP, dial steps.Dial) (steps.TCPFact, error) {
	limit := cmp.Or(q.Timeout, tcpTimeout)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c, err := dial(ctx, "tcp", q.Address)
	if err != nil {
		if errors.Is(err, ErrNoForwarding) {
			return steps.TCPFact{}, err
		}
		if ctx.Err() != nil {
			err = fmt.Errorf("no connection within %s", limit)
		}
		return steps.TCPFact{Error: err.Error(), Refused: refused(err.Error()), Late: ctx.Err() != nil}, nil
	}
	defer c.Close()
	f := steps.TCPFact{Open: true}
	if q.Send == "" {
		return f, nil
	}
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	if _, err := io.WriteString(c, q.Send); err != nil {
		f.Error = err.Error()
		return f, nil
	}
	if f.Answer, err = io.ReadAll(io.LimitReader(c, maxAnswer)); err != nil || ctx.Err() != nil {
		f.Error = fmt.Sprintf("the answer didn't end within %s", limit)
		f.Late = len(f.Answer) == 0 && ctx.Err() != nil
	}
	return f, nil
}
