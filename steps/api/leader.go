package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// exchange is how a request reaches its leader.
type exchange struct {
	search, send requester // for finding the leader, and for the request itself
	// repeatable says that the request may go to the next server although one may have received it.
	repeatable bool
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
	names  map[string]string
	silent sync.Map // the addresses of servers that have hung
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
	slices.SortStableFunc(out, l.silentLast)
	for i, s := range out {
		if name := l.names[s.URL]; name != "" {
			out[i].Names = append(slices.Clone(s.Names), name)
		}
	}
	return out
}

// lead sends a request to the leader of an API. It returns a NoLeader if no server took it.
func (l *leaders) lead(q steps.Ask, x exchange) (f steps.HTTPFact, err error) {
	declared := q.API
	q.API.Servers = l.servers(declared)
	candidates := q.API.Servers
	if q.API.Redirect != "" {
		leader, err := l.leaderOf(q, x.search)
		if err != nil {
			return f, err
		}
		candidates = []steps.Server{{URL: leader}}
	}
	err = NoLeader("the API has no servers")
	for _, s := range candidates {
		if q.API.Serves != "" {
			if probe, _ := x.search(plain(q, q.API.Serves).Request(s.URL)); !probe.Succeeded() {
				err = NoLeader(s.URL + ": " + cmp.Or(probe.Error, refusal(q, probe)))
				continue
			}
		}
		answer, at, failed := follow(q, s.URL, x.send)
		if failed == nil && answer.Error == "" {
			l.led(declared, at)
			return answer, nil
		}
		if _, unsent := errors.AsType[NoLeader](failed); !unsent && (failed != nil || !x.repeatable) {
			return answer, failed
		}
		if answer.Status != 0 || f.Status == 0 { // a server that answers gives the better reason
			f, err = answer, failed
		}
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
			return f, server, NoLeader(server + ": " + f.Error)
		case f.Status == http.StatusServiceUnavailable:
			return f, server, NoLeader(server + " answered 503: " + cmp.Or(excerpt(f.Body), "it is not ready"))
		case q.API.Proxied && f.Status >= 500 && !explained(f.Body):
			return f, server, NoLeader(fmt.Sprintf("%s answered %d: it doesn't know the leader", server, f.Status))
		case !redirects(f.Status):
			return f, server, nil
		}
		if server, err = named(q.API, server, f.Header.Get("Location")); err != nil {
			return f, server, err
		}
	}
	return steps.HTTPFact{}, server, NoLeader("the servers redirect to each other, and none answers")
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
		var none NoLeader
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
		redirect := plain(q, q.API.Redirect).Request(s.URL)
		redirect.Authorization = secret.Text{}
		f, err := request(redirect)
		switch {
		case err != nil:
			return "", err
		case f.Error != "":
			last = s.URL + ": " + f.Error
		case redirects(f.Status):
			leader, err := named(q.API, s.URL, f.Header.Get("Location"))
			if err == nil {
				return leader, nil
			}
			if leads(q, s.URL, request) {
				l.announces(s.URL, f.Header.Get("Location"))
				return s.URL, nil
			}
			last = err.Error()
		default:
			last = fmt.Sprintf("%s answered %d: %s", s.URL, f.Status, cmp.Or(excerpt(f.Body), "nothing more"))
		}
	}
	return "", NoLeader(last)
}

// plain returns a GET request to the same API.
func plain(q steps.Ask, path string) steps.Ask {
	return steps.Ask{API: q.API, Path: path, Timeout: q.Timeout}
}

// leads says that a server shows of itself that it is the leader.
func leads(q steps.Ask, server string, request requester) bool {
	if q.API.Leads == (steps.Metric{}) {
		return false
	}
	f, err := request(plain(q, q.API.Leads.Path).Request(server))
	var shown map[string]float64
	return err == nil && f.Status == http.StatusOK && json.Unmarshal(f.Body, &shown) == nil && shown[q.API.Leads.Name] == 1
}

// readyLeader finds the leader by way of one server, and makes sure that it is ready.
// It is "" when the answer does not tell; old says that the server has no such call.
func readyLeader(q steps.Ask, server string, request requester) (leader string, old bool, err error) {
	if q.API.Ready == (steps.Readiness{}) {
		return "", false, nil
	}
	ready := plain(q, q.API.Ready.Path)
	ready.Method, ready.Body, ready.ContentType = http.MethodPost, q.API.Ready.Body, "application/json"
	f, leader, err := follow(ready, server, request)
	switch {
	case err != nil:
		return "", false, err
	case f.Error != "":
		return "", false, NoLeader(leader + ": " + f.Error)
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
	return "", NoLeader(from + " redirects to " + cmp.Or(location, "nobody") + ", which isn't a declared server")
}
