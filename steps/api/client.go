// Package api is the client for HTTP APIs: Mesos masters, Marathon, Metronome, Docker's socket and
// Kubernetes. It finds the server that leads, sends requests and opens streams, from a host or from
// the workstation, and carries out the calls and waits of a batch.
//
// Package steps describes an API (steps.API) and its requests (steps.Ask). A Route sends them from one
// place. Failover sends them from the first of several hosts that answers. Start reading at Route.
package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Client holds what a run learns about APIs, for all of its routes. The zero value is ready to use.
// It is safe for concurrent use.
type Client struct {
	// DialSocket connects to a unix socket on a host; nil if there are no hosts.
	DialSocket func(context.Context, steps.Socket) (net.Conn, error)
	// DialThere connects to an address through the host that has it; nil if there are no hosts.
	DialThere steps.Dial
	// Aside opens the lanes of steps.Delegate; nil if there are none.
	Aside Aside

	leaders leaders
	secrets secrets
	mutexes Mutexes
	sockets pool // on hosts: every route reaches them through the same connection
}

// ErrNoForwarding is the error of a dial through a host whose sshd forwards no connections.
var ErrNoForwarding = errors.New("the SSH server doesn't allow forwarding")

// NoLeader says that no server took a request, so it may be sent again.
type NoLeader string

func (e NoLeader) Error() string { return string(e) }

// Route reaches APIs from one place: a host, or the workstation.
type Route struct {
	*Client
	Host string // "" for the workstation
	Dial steps.Dial
	// Probe answers HTTP and TCP queries on the host, if Dial returns ErrNoForwarding. An error means
	// that the host is lost.
	Probe func(context.Context, []plan.Query) (plan.Facts, error)

	kept    pool
	detours sync.Map // the addresses that only DialThere has reached
}

// Start begins to answer HTTP, TCP and Ask queries, all at the same time. finish returns the answers.
// Only finish calls Probe, so the host's shell is free until then.
func (r *Route) Start(ctx context.Context, qs []plan.Query) (finish func() (plan.Facts, error)) {
	answers, errs := make([]any, len(qs)), make([]error, len(qs))
	var wg sync.WaitGroup
	slots := make(chan struct{}, 16) // sshd is no faster with more channels
	for i, q := range qs {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			answers[i], errs[i] = r.answer(ctx, q)
		})
	}
	return func() (plan.Facts, error) {
		wg.Wait()
		facts := plan.Facts{}
		var rest []plan.Query
		for i, q := range qs {
			switch {
			case errors.Is(errs[i], ErrNoForwarding):
				rest = append(rest, q)
			case errs[i] != nil:
				return nil, errs[i]
			default:
				facts[q.Key()] = answers[i]
			}
		}
		return facts, r.probeAll(ctx, rest, facts)
	}
}

// answer answers a query over connections of Dial.
func (r *Route) answer(ctx context.Context, q plan.Query) (any, error) {
	switch q := q.(type) {
	case steps.TCP:
		return askTCP(ctx, q, r.Dial)
	case steps.HTTP: // a health check must prove that the daemon accepts new connections
		return r.secrets.retrying(r.fetch(ctx))(q)
	case steps.Ask:
		kept := r.secrets.retrying(r.read(ctx, q.API))
		return asFact(r.leaders.lead(q, exchange{search: kept, send: kept, repeatable: true}))
	}
	return nil, fmt.Errorf("an API can't answer %s", q.Key())
}

// probeAll answers queries on the host: HTTP and TCP in one message, and each Ask in as many as its
// search for the leader takes.
func (r *Route) probeAll(ctx context.Context, qs []plan.Query, into plan.Facts) error {
	plain := slices.DeleteFunc(slices.Clone(qs), func(q plan.Query) bool { _, is := q.(steps.Ask); return is })
	var probed plan.Facts
	var err error
	if len(plain) > 0 {
		probed, err = r.Probe(ctx, plain)
	}
	for i := 0; i < len(qs) && err == nil; i++ {
		switch q := qs[i].(type) {
		case steps.Ask:
			probe := r.secrets.retrying(r.probe(ctx))
			into[q.Key()], err = asFact(r.leaders.lead(q, exchange{search: probe, send: probe, repeatable: true}))
		case steps.HTTP:
			first, _ := q.In(probed)
			into[q.Key()] = r.secrets.retry(q, first, r.probe(ctx))
		default:
			into[q.Key()] = probed[q.Key()]
		}
	}
	return err
}

// probe sends requests with Probe.
func (r *Route) probe(ctx context.Context) requester {
	return func(q steps.HTTP) (steps.HTTPFact, error) {
		facts, err := r.Probe(ctx, []plan.Query{q})
		f, _ := q.In(facts)
		return f, err
	}
}

// asFact turns the lack of a leader into an answer.
func asFact(f steps.HTTPFact, err error) (steps.HTTPFact, error) {
	if none, ok := errors.AsType[NoLeader](err); ok {
		return steps.HTTPFact{Error: none.Error()}, nil
	}
	return f, err
}

// Read answers HTTP, TCP and Ask queries.
func (r *Route) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	facts, err := r.Start(ctx, qs)()
	return plan.Reading{Facts: facts}, err
}

// Send sends a request that changes something, and never repeats one that a server may have received.
// It returns a NoLeader if none has. The request gets a new connection: after a failure on a kept
// one, nobody could tell whether it arrived.
func (r *Route) Send(ctx context.Context, q steps.Ask) (steps.HTTPFact, error) {
	ctx = context.WithValue(ctx, toAPI{}, true)
	search, send := r.secrets.retrying(r.read(ctx, q.API)), r.secrets.retrying(r.fetch(ctx))
	f, err := r.leaders.lead(q, exchange{search: search, send: send})
	if errors.Is(err, ErrNoForwarding) {
		probe := r.secrets.retrying(r.probe(ctx))
		return r.leaders.lead(q, exchange{search: probe, send: probe})
	}
	return f, err
}

// Stream is an answer that arrives over time, such as events or logs. If the server has switched
// protocols (101), as for exec, the stream can also be written.
type Stream struct {
	Header http.Header
	io.ReadCloser
}

var errReadOnly = errors.New("the API didn't upgrade the connection, so the stream is read-only")

func (s *Stream) Write(p []byte) (int, error) {
	if w, ok := s.ReadCloser.(io.Writer); ok {
		return w.Write(p)
	}
	return 0, errReadOnly
}

// CloseWrite ends the input of the other side. The stream can still be read.
func (s *Stream) CloseWrite() error {
	if w, ok := s.ReadCloser.(interface{ CloseWrite() error }); ok {
		return w.CloseWrite()
	}
	return errReadOnly
}

// Stream sends a request to the leader, and returns its answer unread. The request's timeout applies
// until the headers arrive. The stream ends with the context at the latest.
func (r *Route) Stream(ctx context.Context, q steps.Ask) (*Stream, error) {
	var stream *Stream
	ctx = context.WithValue(ctx, toAPI{}, true)
	open := func(q steps.HTTP) (steps.HTTPFact, error) {
		return r.roundTrip(ctx, q, false, func(res *http.Response) bool {
			if res.StatusCode == http.StatusSwitchingProtocols || res.StatusCode/100 == 2 {
				stream = &Stream{res.Header, res.Body}
			}
			return stream != nil
		})
	}
	x := exchange{search: r.secrets.retrying(r.read(ctx, q.API)), send: r.secrets.retrying(open)}
	x.repeatable = q.Method == "" || q.Method == http.MethodGet
	switch f, err := r.leaders.lead(q, x); {
	case err != nil:
		return nil, err
	case f.Error != "":
		return nil, errors.New(f.Error)
	case stream == nil:
		return nil, errors.New(refusal(q, f))
	}
	context.AfterFunc(ctx, func() { _ = stream.Close() }) // net/http no longer watches an upgraded connection
	return stream, nil
}

// Vantage returns a place from which calls and waits read and send with these functions.
func (c *Client) Vantage(read func(context.Context, []plan.Query) (plan.Reading, error),
	send func(context.Context, steps.Ask) (steps.HTTPFact, error)) Vantage {
	return Vantage{Read: read, Send: send, Mutexes: &c.mutexes, Aside: c.Aside}
}
