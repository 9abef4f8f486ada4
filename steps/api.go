package steps

import (
	"encoding/base64"
	"net/url"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// API is an HTTP API of one or more servers. One of them leads, and the others redirect to it.
// The leader is found when the API is asked, not when a plan is made.
type API struct {
	Servers []Server
	// Redirect is a path that every server answers with a redirect to the
	// leader, such as /redirect. With "" any server may be asked, and a
	// redirect is followed.
	Redirect string
	// Leads identifies the leader when a redirect names it by a name that no server is declared
	// with, or when the servers don't know the Ready call; its zero value asks nothing.
	Leads Metric
	// Ready is asked before anything else; its zero value asks nothing. A leader that
	// has just been elected may answer other questions as if there were nothing to
	// tell, and take changes that are based on such an answer.
	Ready Readiness
	// Proxied says that every server passes requests on to the leader. While none leads, they may
	// answer with an error page (HTML) instead of 503, or with an empty 500 when the leader ends
	// over a request; errors of the leader itself are JSON with a message.
	Proxied bool `json:",omitempty"`
	TLS     TLS
	// Authorization is the value of the header of that name (see Basic). It
	// is sent to the servers named here and to nobody else.
	Authorization secret.Text
	// Credentials is like HTTP.Credentials, on the host that asks.
	Credentials string `json:"-"`
}

// Readiness is a call (POST, JSON) that the leader answers with 200 once it has recovered its
// state, and with 503 until then. Other servers redirect to the leader. Any other answer says
// nothing: it comes from a version without the call, or from servers that require credentials
// for it.
type Readiness struct{ Path, Body string }

// Metric is a number that each server shows of itself, in a JSON object at Path: 1 on the
// one that leads.
type Metric struct{ Path, Name string }

// Server is one server of an API.
type Server struct {
	URL string // http://10.0.0.11:5050, as seen from the lane's host
	// Names are host:port as it announces itself in redirects.
	Names []string
}

// Basic is the value of an Authorization header for a name and a password.
func Basic(name string, password secret.Text) secret.Text {
	return secret.New("Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+password.Reveal())))
}

// Find returns the URL of the server that a redirect's Location is about:
// //host:port/path, with or without a scheme. A location without a host, or that
// of a server that is not among the API's, is not found.
func (a API) Find(location string) (string, bool) {
	u, err := url.Parse(location)
	if err != nil || u.Host == "" {
		return "", false
	}
	for _, s := range a.Servers {
		if own, err := url.Parse(s.URL); err == nil && strings.EqualFold(own.Host, u.Host) {
			return s.URL, true
		}
		for _, n := range s.Names {
			if strings.EqualFold(n, u.Host) {
				return s.URL, true
			}
		}
	}
	return "", false
}

// Ask asks the leader of an API for a document. Where none leads, or nobody
// answers, the fact's Error says so.
type Ask struct {
	API         API
	Method      string // GET when empty
	Path        string // with its query, as of the server's root
	Body        string
	ContentType string
	Timeout     time.Duration // of each request; 0 means 5 s
}

func (q Ask) Key() string {
	urls := make([]string, len(q.API.Servers))
	for i, s := range q.API.Servers {
		urls[i] = s.URL
	}
	return "ask:" + strings.Join(urls, ",") + ":" + q.Method + ":" + q.Path + ":" + q.Body
}
func (q Ask) In(f plan.Facts) (HTTPFact, bool) { return fact[HTTPFact](q, f) }

// Request returns the query to send to one of the servers.
func (q Ask) Request(server string) HTTP {
	h := HTTP{Method: q.Method, URL: server + q.Path, Body: q.Body, TLS: q.API.TLS, Authorization: q.API.Authorization, Timeout: q.Timeout}
	if q.ContentType != "" {
		h.Headers = map[string]string{"Content-Type": q.ContentType, "Accept": "application/json"}
	}
	return h
}

// Call makes a change through an API: it sends Request to the leader. While
// nobody leads, or the leader has not finished recovering (503), or the one that
// is said to lead cannot be connected to, it asks again until Timeout; an answer
// is final. Any status but 2xx and those of OK is a failure, whose text is the
// API's.
//
// Done, if set, judges the answers of Queries: before the call, which is skipped if all is well
// already, and after it, until all is well. So a call whose answer was lost can be made again,
// and the step waits for a call that was only accepted (202).
//
// Without a Request, the step only waits for Done, and Again sends what Instead returns.
type Call struct {
	What    string // "set the weight of role prod to 2"
	Request Ask
	OK      []int
	Queries []plan.Query
	Done    func(plan.Facts) (ok bool, last string)
	// Fill returns, from the answers of Queries, replacements for texts in the body, such as an
	// identifier that did not exist when the plan was made. The call waits until nothing is
	// missing.
	Fill    func(plan.Facts) (replace map[string]string, missing string)
	Timeout time.Duration // 0 means 1 min, and again for Done
	// Again repeats the call whenever Done hasn't held for that long; 0 for calls that need not
	// be repeated.
	Again time.Duration
	// Instead returns, from the answers of Queries, what Again sends in place of the call; ok
	// is false to send nothing. May be nil.
	Instead func(plan.Facts) (q Ask, ok bool)
	// Anyway lets the step succeed even if Done doesn't hold in time. The step still waits for
	// a leader that takes the call.
	Anyway bool
	// Settle is how long Done must hold without a break after the call; 0 for a moment.
	Settle time.Duration
	// Undo returns the call that takes this one back, when Done doesn't hold in time. It can ask
	// the API what to go back to. Without Undo, or if it returns nil, things stay as they are. The
	// step fails in either case, and counts as rolled back when the Done of that call holds.
	Undo func(ask func(...plan.Query) (plan.Facts, error)) (*Call, error)
	// Release returns, from the answers of Queries, a request that frees the calls that a failed
	// one still blocks, such as those that share a deployment with it. It is sent when Done doesn't
	// hold in time and nothing is undone; ok is false if there is nothing to do.
	Release func(plan.Facts) (q Ask, ok bool)
	// List, if not 0, says that the body of Request is a JSON list. Calls of a batch
	// that differ only in these are sent as one request with the items of all, at most List at
	// a time, except those with Anyway or Alone. The step waits for each call separately, and
	// undoes those that fail when the others are done.
	List int
	// Shared replaces Queries for calls that are sent as one: one question about all instead of
	// one about each. Empty if Queries will do.
	Shared []plan.Query
	Hint   string // shown after a time-out
	// Alone names what the call reads and writes as a whole, such as a schedule:
	// calls with the same name are made one after the other, Queries and Fill
	// included. "" for a call that may be made at any time.
	Alone string
}

func (o Call) Describe() string { return o.What }

// Complete returns the request with the replacements of Fill.
func (o Call) Complete(replace map[string]string) Ask { return o.Request.Filled(replace) }

// Filled returns the request with values in place of the placeholders in its body.
func (q Ask) Filled(replace map[string]string) Ask {
	for from, to := range replace {
		q.Body = strings.ReplaceAll(q.Body, from, to)
	}
	return q
}

// Sends reports whether the call has a request.
func (o Call) Sends() bool { return len(o.Request.API.Servers) > 0 }

// Succeeded reports whether a status is success.
func (o Call) Succeeded(status int) bool {
	if status >= 200 && status < 300 {
		return true
	}
	for _, s := range o.OK {
		if s == status {
			return true
		}
	}
	return false
}
