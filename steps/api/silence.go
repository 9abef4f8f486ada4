package api

import (
	"context"
	"errors"
	"net"
	"net/url"
	"time"

	"github.com/clusterform/clusterform/steps"
)

// A server of an API may be silent because the asking host is cut off from it, or because it hangs. Neither should cost
// a request its whole timeout, if another way or another server answers.

// slow is the time after which a connection or a request gets a second try beside the first.
const slow = 2 * time.Second

// toAPI is the context key of a request to an API. Other requests test the way itself, so they take no detour.
type toAPI struct{}

// dialAPI connects to a server of an API, through the server's own host if there is no answer otherwise.
func (r *Route) dialAPI(ctx context.Context, network, address string) (net.Conn, error) {
	if r.DialThere == nil || r.Host == "" {
		return r.Dial(ctx, network, address)
	}
	type attempt struct {
		conn   net.Conn
		err    error
		detour bool
	}
	over, results := make(chan struct{}), make(chan attempt)
	defer close(over)
	try := func(dial steps.Dial, detour bool) {
		conn, err := dial(ctx, network, address)
		select {
		case results <- attempt{conn, err, detour}:
		case <-over:
			if err == nil {
				conn.Close()
			}
		}
	}
	go try(r.Dial, false)
	wait := slow
	if _, known := r.detours.Load(address); known {
		wait = 0
	}
	defer time.AfterFunc(wait, func() { try(r.DialThere, true) }).Stop()
	for {
		switch a := <-results; {
		case !a.detour:
			return a.conn, a.err
		case a.err == nil:
			r.detours.Store(address, true)
			return a.conn, nil
		}
	}
}

var errHangs = errors.New("it answers nothing")

// read sends requests that may be repeated. If the API has other servers, it gives up early on one that also ignores a
// probe. That server is then asked last, and with the whole timeout.
func (r *Route) read(ctx context.Context, a steps.API) requester {
	ctx = context.WithValue(ctx, toAPI{}, true)
	return func(q steps.HTTP) (steps.HTTPFact, error) {
		u, err := url.Parse(q.URL)
		if err != nil || len(a.Servers) < 2 || q.Socket.Path != "" || r.leaders.isSilent(u.Host) {
			return r.roundTrip(ctx, q, true, nil)
		}
		ctx, giveUp := context.WithCancelCause(ctx)
		defer giveUp(nil)
		defer time.AfterFunc(slow, func() {
			probe, _ := askTCP(ctx, steps.Probe(q.URL), r.dialAPI)
			if probe.Late && ctx.Err() == nil {
				r.leaders.silent.Store(u.Host, true)
				giveUp(errHangs)
			}
		}).Stop()
		f, err := r.roundTrip(ctx, q, true, nil)
		if f.Error != "" && errors.Is(context.Cause(ctx), errHangs) {
			f.Late, f.Error = true, errHangs.Error()
		}
		return f, err
	}
}

func (l *leaders) isSilent(address string) bool {
	_, is := l.silent.Load(address)
	return is
}

// silentLast compares servers for their order.
func (l *leaders) silentLast(a, b steps.Server) int {
	rank := func(s steps.Server) int {
		if u, err := url.Parse(s.URL); err == nil && l.isSilent(u.Host) {
			return 1
		}
		return 0
	}
	return rank(a) - rank(b)
}
