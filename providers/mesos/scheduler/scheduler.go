// Package scheduler is a small Mesos framework: it runs one task on each of several agents, reports
// the outcome, and leaves nothing behind. A rollout uses it as a canary on an agent that has come
// back, and it can verify a whole cluster.
//
// It speaks the v1 scheduler HTTP API (Mesos docs/scheduler-http-api.md) in JSON.
// Requests go through a RoundTripper of the caller's, so that they can travel
// through a connection to a host of the cluster. The package knows of the masters
// what steps.API says, and must import neither steps/ssh nor other providers.
//
// Record framing is the 30 lines of record.go: the Go libraries for this API are archived, and
// depend on an obsolete generation of protocol buffers.
//
// Start reading at Run (run.go); loop.go is its event loop, Client below it the
// protocol.
package scheduler

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/steps"
)

const path = "/api/v1/scheduler"

// hops limits how often a request is redirected: around an election, a master that no longer leads
// may name the next one.
const hops = 4

// Client talks to the leading master.
type Client struct {
	// API says where the masters are, how they name each other in redirects,
	// and what authorises.
	API steps.API
	// HTTP carries requests; it must not follow redirects (a RoundTripper never
	// does). nil is http.DefaultTransport.
	HTTP http.RoundTripper
	// Timeout of each request, and for the beginning of each answer; 0 is 10 s.
	Timeout time.Duration

	mu   sync.Mutex
	last string // server that led
}

// Answer is a refusal: the status and what the master said.
type Answer struct {
	Server string
	Status int
	Text   string
}

func (a *Answer) Error() string {
	switch a.Status {
	case http.StatusUnauthorized:
		return fmt.Sprintf("%s rejects the scheduler's credential (401)", a.Server)
	case http.StatusForbidden:
		return fmt.Sprintf("%s forbids it: %s", a.Server, cmp.Or(a.Text, "403"))
	}
	return fmt.Sprintf("%s answered %d: %s", a.Server, a.Status, cmp.Or(a.Text, http.StatusText(a.Status)))
}

// NoLeader says that no master could be subscribed with now; trying again helps.
type NoLeader struct{ Reason string }

func (e *NoLeader) Error() string { return "no leading master: " + e.Reason }

// Refused is an ERROR event: the master does not have this framework.
type Refused struct{ Message string }

func (e *Refused) Error() string { return "the master rejects the framework: " + e.Message }

// Removed reports whether the framework was removed before: it cannot come back,
// and nothing is left of it.
func (e *Refused) Removed() bool { return strings.Contains(e.Message, "has been removed") }

func (c *Client) timeout() time.Duration { return cmp.Or(c.Timeout, 10*time.Second) }

func (c *Client) do(req *http.Request) (*http.Response, error) {
	if c.API.Authorization.IsSet() {
		req.Header.Set("Authorization", c.API.Authorization.Reveal())
	}
	return cmp.Or(c.HTTP, http.DefaultTransport).RoundTrip(req)
}

func text(r io.Reader) string {
	data, _ := io.ReadAll(io.LimitReader(r, 64<<10)) // what came is shown
	return strings.TrimSpace(string(data))
}

// servers are the masters, the last leader first.
func (c *Client) servers() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []string
	if c.last != "" {
		out = append(out, c.last)
	}
	for _, s := range c.API.Servers {
		if s.URL != c.last {
			out = append(out, s.URL)
		}
	}
	return out
}

// Version is the release of the first master that answers.
func (c *Client) Version(ctx context.Context) (string, error) {
	var last error
	for _, server := range c.servers() {
		var v struct{ Version string }
		if last = c.get(ctx, server+"/version", &v); last == nil {
			return v.Version, nil
		}
	}
	return "", &NoLeader{fmt.Sprint(last)}
}

func (c *Client) get(ctx context.Context, url string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout())
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := c.do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return &Answer{url, resp.StatusCode, text(resp.Body)}
	}
	return json.NewDecoder(resp.Body).Decode(into)
}

// Subscribe subscribes with the leader, whichever master that is. It tries each master once: a
// *NoLeader error says that none leads yet, other errors are final. A framework with an id is one
// that comes back.
func (c *Client) Subscribe(ctx context.Context, f message.Framework) (*Stream, error) {
	call := Call{Type: "SUBSCRIBE", Framework: f.ID, Subscribe: &Subscribe{Framework: f, Force: true}}
	body, err := json.Marshal(call)
	if err != nil {
		return nil, err
	}
	reason := "no master is known"
	for _, server := range c.servers() {
		for range hops {
			s, to, err := c.subscribe(ctx, server, body)
			var a *Answer
			switch {
			case s != nil:
				c.mu.Lock()
				c.last = server
				c.mu.Unlock()
				return s, nil
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case errors.As(err, &a) && a.Status != http.StatusServiceUnavailable:
				return nil, err
			case err != nil:
				reason = err.Error()
			}
			if to == "" {
				break
			}
			reason, server = fmt.Sprintf("%s says that %s leads", server, to), to
		}
	}
	return nil, &NoLeader{reason}
}

// subscribe asks one server: the result is a stream, another server to ask, or an
// error.
func (c *Client) subscribe(ctx context.Context, server string, body []byte) (*Stream, string, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	late := time.AfterFunc(c.timeout(), func() { cancel(fmt.Errorf("no answer within %s", c.timeout())) })
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, server+path, bytes.NewReader(body))
	if err != nil {
		cancel(nil)
		return nil, "", err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Accept", "application/json")
	resp, err := c.do(req)
	inTime := late.Stop()
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		cancel(nil)
		return nil, "", fmt.Errorf("%s: %w", server, err)
	}
	if resp.StatusCode == http.StatusOK && inTime {
		return newStream(ctx, cancel, c, server, resp), "", nil
	}
	defer cancel(nil)
	defer resp.Body.Close()
	switch {
	case resp.StatusCode == http.StatusOK:
		return nil, "", fmt.Errorf("%s answered too late", server)
	case resp.StatusCode != http.StatusTemporaryRedirect:
		return nil, "", &Answer{server, resp.StatusCode, text(resp.Body)}
	}
	location := resp.Header.Get("Location")
	to, ok := c.API.Find(location)
	if !ok {
		return nil, "", fmt.Errorf("%s redirects to %q, which isn't a declared master", server, location)
	}
	return nil, to, nil
}

// Stream is a subscription.
type Stream struct {
	// Events ends with the subscription; Err says why then.
	Events <-chan Event
	// Framework is the id, known from the first event on.
	Framework string

	c      *Client
	server string
	id     string // of this stream
	ctx    context.Context
	cancel context.CancelCauseFunc
	err    error // valid when Events is closed
}

// silence is how many heartbeats may be missed.
const silence = 5

func newStream(ctx context.Context, cancel context.CancelCauseFunc, c *Client, server string, resp *http.Response) *Stream {
	events := make(chan Event)
	s := &Stream{Events: events, c: c, server: server, id: resp.Header.Get("Mesos-Stream-Id"), ctx: ctx, cancel: cancel}
	go s.read(resp.Body, events)
	return s
}

// Err says why the events ended.
func (s *Stream) Err() error { return s.err }

// Close ends the subscription; the framework stays registered.
func (s *Stream) Close() {
	s.cancel(errors.New("closed"))
	for range s.Events { // the reader ends before Close does
	}
}

func (s *Stream) read(body io.ReadCloser, events chan<- Event) {
	defer close(events)
	defer body.Close()
	limit := silence * 15 * time.Second // until the master says how often it beats
	quiet := time.AfterFunc(limit, func() { s.cancel(errors.New("the master stopped answering")) })
	defer quiet.Stop()
	in := newRecords(body)
	for {
		rec, err := in.next()
		var e Event
		if err == nil {
			err = json.Unmarshal(rec, &e)
		}
		if err != nil {
			s.err = err
			if cause := context.Cause(s.ctx); cause != nil {
				s.err = cause
			}
			s.cancel(nil)
			return
		}
		if h := e.Subscribed; h != nil {
			if h.Heartbeat > 0 {
				limit = time.Duration(silence * h.Heartbeat * float64(time.Second))
			}
			s.Framework = h.Framework.Value
		}
		quiet.Reset(limit)
		select {
		case events <- e:
		case <-s.ctx.Done():
		}
	}
}

// Call sends a call of this subscription. The master only says that it took it.
func (s *Stream) Call(ctx context.Context, c Call) error {
	c.Framework = message.ID{Value: s.Framework}
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.c.timeout())
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.server+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if s.id != "" { // not before 0.26
		req.Header.Set("Mesos-Stream-Id", s.id)
	}
	resp, err := s.c.do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", c.Type, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%s: %w", c.Type, &Answer{s.server, resp.StatusCode, text(resp.Body)})
	}
	return nil
}
