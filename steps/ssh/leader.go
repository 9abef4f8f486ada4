package ssh

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// requester sends one HTTP request as seen from the host. An error means that the lane
// cannot ask this way.
type requester func(steps.HTTP) (steps.HTTPFact, error)

// forwarded requests through the SSH connection.
func forwarded(ctx context.Context, dialer dialFunc) requester {
	return func(q steps.HTTP) (steps.HTTPFact, error) { return askHTTP(ctx, q, dialer) }
}

// curl requests with curl on the host, where forwarding is forbidden. What is
// sent, credentials included, travels on its standard input.
func (h *lane) curl(ctx context.Context) requester {
	if h.machine != nil {
		return h.machine.Request
	}
	return func(q steps.HTTP) (steps.HTTPFact, error) {
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second+orTime(q.Timeout, 5*time.Second))
		defer cancel()
		m := steps.Message{Items: []steps.Item{{Name: "curl " + q.URL, Script: curlHTTP(q)}}}
		rs, err := h.do(ctx, "checking the network from there", nil, m, false, nil)
		if err != nil {
			return steps.HTTPFact{}, err
		}
		return curlHTTPFact(q, rs[0]), nil
	}
}

// hops bounds how often a request is sent on: a leader that is just elected may
// be named by one that is just deposed.
const hops = 4

// leaders remembers the last leader of each API, by the API's first server. Otherwise each
// request would first wait for a server that is down.
type leaders struct {
	mu   sync.Mutex
	last map[string]string
	// names are those that servers announce and are not declared with, by URL.
	names map[string]string
}

func (l *leaders) led(a steps.API, server string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last == nil {
		l.last = map[string]string{}
	}
	l.last[a.Servers[0].URL] = server
}

// announces remembers the name that a server has in a redirect.
func (l *leaders) announces(server, location string) {
	if u, err := url.Parse(location); err == nil && u.Host != "" {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.names == nil {
			l.names = map[string]string{}
		}
		l.names[server] = u.Host
	}
}

// servers are those of an API, the one that led last before the others, with all names
// that are known.
func (l *leaders) servers(a steps.API) []steps.Server {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(a.Servers) == 0 {
		return nil
	}
	out, last := slices.Clone(a.Servers), l.last[a.Servers[0].URL]
	if at := slices.IndexFunc(out, func(s steps.Server) bool { return s.URL == last }); at > 0 {
		out[0], out[at] = out[at], out[0]
	}
	for i, s := range out {
		if name := l.names[s.URL]; name != "" {
			out[i].Names = append(slices.Clone(s.Names), name)
		}
	}
	return out
}

// lead sends a request to the leader of an API. A notLed error means that nobody
// took it; another one, that the lane cannot ask this way.
func (l *leaders) lead(q steps.Ask, request requester) (steps.HTTPFact, error) {
	a := q.API
	q.API.Servers = l.servers(a)
	server, err := l.leaderOf(q, request)
	if err != nil {
		return steps.HTTPFact{}, err
	}
	f, at, err := follow(q, server, request)
	if err == nil {
		l.led(a, at)
	}
	return f, err
}

// follow sends a request to a server, and on to where it is sent from there. at is the
// server that answered.
func follow(q steps.Ask, server string, request requester) (f steps.HTTPFact, at string, err error) {
	for range hops {
		f, err := request(q.Request(server))
		switch {
		case err != nil:
			return f, server, err
		case f.Error != "" && (!f.Taken || f.Unsent): // the server cannot have seen it
			return f, server, api.NoLeader(server + ": " + f.Error)
		case f.Status == http.StatusServiceUnavailable:
			return f, server, api.NoLeader(fmt.Sprintf("%s answered 503: %s", server, cmp.Or(text(f.Body), "it is not ready")))
		case q.API.Proxied && f.Status >= 500 && !explained(f.Body):
			return f, server, api.NoLeader(fmt.Sprintf("%s answered %d: it doesn't know the leader", server, f.Status))
		case !redirects(f.Status):
			return f, server, nil
		}
		if server, err = named(q.API, server, f.Location); err != nil {
			return f, server, err
		}
	}
	return steps.HTTPFact{}, server, api.NoLeader("the servers redirect to each other, and none answers")
}

// explained reports whether an error is the leader's own, which gives a reason in JSON. A
// server that can't reach the leader answers with a page (Marathon) or the path alone
// (Metronome).
func explained(body []byte) bool {
	var e struct{ Message json.RawMessage }
	return json.Unmarshal(body, &e) == nil && e.Message != nil
}

// leaderOf finds the leader by asking the servers in order.
func (l *leaders) leaderOf(q steps.Ask, request requester) (string, error) {
	last := "the API has no servers"
	for _, s := range q.API.Servers {
		leader, old, err := readyLeader(q, s.URL, request)
		var none api.NoLeader
		switch {
		case errors.As(err, &none):
			last = none.Error()
			continue
		case err != nil || leader != "":
			return leader, err
		case old && q.API.Leads != (steps.Metric{}):
			// Masters before 1.0 send to themselves while none leads.
			if leads(q, s.URL, request) {
				return s.URL, nil
			}
			last = s.URL + " does not lead"
			continue
		}
		if q.API.Redirect == "" {
			if len(q.API.Servers) == 1 {
				return s.URL, nil
			}
		}
		path := cmp.Or(q.API.Redirect, "/")
		f, err := request(steps.HTTP{URL: s.URL + path, TLS: q.API.TLS, Timeout: q.Timeout})
		switch {
		case err != nil:
			return "", err
		case f.Error != "":
			last = s.URL + ": " + f.Error
		case q.API.Redirect == "":
			return s.URL, nil // it answers: a redirect will be followed
		case redirects(f.Status):
			leader, err := named(q.API, s.URL, f.Location)
			if err == nil {
				return leader, nil
			}
			if leads(q, s.URL, request) {
				l.announces(s.URL, f.Location)
				return s.URL, nil
			}
			last = err.Error()
		default:
			last = fmt.Sprintf("%s answered %d: %s", s.URL, f.Status, cmp.Or(text(f.Body), "nothing more"))
		}
	}
	return "", api.NoLeader(last)
}

// leads says that a server shows of itself that it is the leader.
func leads(q steps.Ask, server string, request requester) bool {
	if q.API.Leads == (steps.Metric{}) {
		return false
	}
	f, err := request(steps.Ask{API: q.API, Path: q.API.Leads.Path, Timeout: q.Timeout}.Request(server))
	var shown map[string]float64
	return err == nil && f.Status == http.StatusOK && json.Unmarshal(f.Body, &shown) == nil && shown[q.API.Leads.Name] == 1
}

// readyLeader finds the leader by way of one server, and makes sure that it is ready.
// It is "" when the answer does not tell; old says that the server has no such call.
func readyLeader(q steps.Ask, server string, request requester) (leader string, old bool, err error) {
	if q.API.Ready == (steps.Readiness{}) {
		return "", false, nil
	}
	ready := steps.Ask{API: q.API, Method: http.MethodPost, Path: q.API.Ready.Path, Body: q.API.Ready.Body, ContentType: "application/json", Timeout: q.Timeout}
	f, leader, err := follow(ready, server, request)
	switch {
	case err != nil:
		return "", false, err
	case f.Error != "":
		return "", false, api.NoLeader(leader + ": " + f.Error)
	case f.Status != http.StatusOK:
		return "", f.Status == http.StatusNotFound, nil
	}
	return leader, false, nil
}

func redirects(status int) bool {
	switch status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return true
	}
	return false
}

// named maps a redirect onto the servers that are known: credentials go nowhere
// else, and the names that servers announce need not resolve here.
func named(a steps.API, from, location string) (string, error) {
	if s, ok := a.Find(location); ok {
		return s, nil
	}
	return "", api.NoLeader(fmt.Sprintf("%s redirects to %s, which isn't a declared server", from, cmp.Or(location, "nobody")))
}

// ask answers an Ask. Its error means that forwarding is prohibited, or
// that the lane is lost; everything else is a fact.
func (l *leaders) ask(q steps.Ask, request requester) (steps.HTTPFact, error) {
	f, err := l.lead(q, request)
	var none api.NoLeader
	if errors.As(err, &none) {
		return steps.HTTPFact{Error: none.Error()}, nil
	}
	return f, err
}
