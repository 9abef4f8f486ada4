package steps

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// DirectLane is the name of the lane that reaches APIs from the workstation. A resource on it needs no
// host, and sets NotAHost. No host can have this name.
const DirectLane = "(workstation)"

// API is an HTTP API of one or more servers. The server that leads is found when the API is asked,
// not when a plan is made.
type API struct {
	Servers []Server
	// Redirect is a path that every server answers with a redirect to the
	// leader, such as /redirect. With "" the servers are tried in order, and a
	// redirect is followed. Leads and Ready apply only with a Redirect.
	Redirect string
	// Leads identifies the leader when a redirect names it by a name that no server is declared
	// with, or when the servers don't know the Ready call; its zero value asks nothing.
	Leads Metric
	// Ready is asked before anything else; its zero value asks nothing. A leader that
	// has just been elected may answer other questions as if there were nothing to
	// tell, and take changes that are based on such an answer.
	Ready Readiness
	// Serves is a path that a server must answer before it gets the request; "" asks nothing. It is
	// for requests that a server outside the cluster answers too, with its own state.
	Serves string `json:",omitempty"`
	// Proxied says that every server passes requests on to the leader. While none leads, they may
	// answer with an error page (HTML) instead of 503, or with an empty 500 when the leader ends
	// over a request; errors of the leader itself are JSON with a message.
	Proxied bool `json:",omitempty"`
	TLS     TLS
	// Authorization is the value of the header of that name (see Basic and Bearer). It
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
	// Socket, if set, replaces the address in URL, which then only names the server: http://m1.
	Socket Socket `json:",omitzero"`
}

// OwnHost, as the host of a socket, is the host that asks. No host can have this name.
const OwnHost = "(own host)"

// Socket is a unix socket.
type Socket struct {
	Host string // a declared host, or OwnHost; "" for the workstation
	Path string
	// Command connects its standard input and output to the socket: "docker system dial-stdio". It
	// runs on the host, with sudo, if sshd can't open the socket as the login user. May be "".
	Command string
	// Guard is a command that must succeed before each connection, because systemd starts a stopped
	// service when somebody connects to its socket. Its output says why it fails. May be "".
	Guard string `json:",omitempty"`
}

// TLS is how a client verifies servers and identifies itself. The zero value trusts the roots of the
// system. Any other value allows only https URLs, unless it is Lenient.
type TLS struct {
	CA string // PEM text of the authorities to trust, instead of those of the system
	// CAFiles, with Lenient, adds the CAs that only the hosts have: paths, separated by spaces.
	// They are read on the host that asks, or else on that of the server; see HostConn.
	CAFiles string `json:",omitempty"`
	// Certificate and Key are PEM text, for servers that require a client certificate. The key is
	// part of no fact's key, and on a host it travels through pipes only.
	Certificate string
	Key         secret.Text
	// ServerName is the name that the server's certificate must have, if not that in the URL. It has
	// no effect on hosts whose sshd forwards nothing.
	ServerName string `json:",omitempty"`
	// Lenient, with a CA, accepts what Mesos clusters need. Names and dates of certificates aren't
	// checked: daemons share one that need not have their addresses, and an expired one must be
	// replaced through the same connection. For http URLs, the client tries TLS and falls back to
	// plaintext, since a daemon may accept only one of them while its cluster switches.
	Lenient bool `json:"-"`
}

// TriesTLS reports whether the client begins with TLS also for an http URL.
func (t TLS) TriesTLS() bool { return t.Lenient && t.CA+t.CAFiles != "" }

// HostConn is a connection that a host has made.
type HostConn interface {
	// Authorities returns the text of TLS.CAFiles. Unless fresh is set, it may be from an earlier call.
	Authorities(ctx context.Context, files string, fresh bool) (string, error)
}

// Strict reports whether plaintext is forbidden.
func (t TLS) Strict() bool { return !t.Lenient && t != TLS{} }

// Bearer is the value of an Authorization header for a token.
func Bearer(token secret.Text) secret.Text { return secret.New("Bearer " + token.Reveal()) }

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
	Headers     map[string]string `json:",omitempty"`
	Timeout     time.Duration     // of each request; 0 means 5 s
	// IfForbidden is the remedy after a 403, for APIs that mean a missing right by that status.
	IfForbidden string `json:"-"`
}

func (q Ask) Key() string {
	urls := make([]string, len(q.API.Servers))
	for i, s := range q.API.Servers {
		urls[i] = s.URL
	}
	key := "ask:" + strings.Join(urls, ",") + ":" + q.Method + ":" + q.Path + ":" + q.Body
	if len(q.Headers) > 0 {
		key += ":" + fmt.Sprint(q.Headers) // sorted by name
	}
	return key
}
func (q Ask) In(f plan.Facts) (HTTPFact, bool) { return fact[HTTPFact](q, f) }

// Request returns the query to send to one of the servers.
func (q Ask) Request(server string) HTTP {
	h := HTTP{Method: q.Method, URL: server + q.Path, Body: q.Body, Headers: q.Headers, Timeout: q.Timeout,
		TLS: q.API.TLS, Authorization: q.API.Authorization, Credentials: q.API.Credentials}
	if q.ContentType != "" {
		h.Headers = map[string]string{"Content-Type": q.ContentType, "Accept": "application/json"}
		maps.Copy(h.Headers, q.Headers)
	}
	if i := slices.IndexFunc(q.API.Servers, func(s Server) bool { return s.URL == server }); i >= 0 {
		h.Socket = q.API.Servers[i].Socket
	}
	return h
}

// Denied reports whether the server rejects the client's credentials, or finds that it lacks a right.
func (f HTTPFact) Denied() bool { return f.Status == 401 || f.Status == 403 }

// Succeeded reports whether the status is 2xx.
func (f HTTPFact) Succeeded() bool { return f.Status >= 200 && f.Status < 300 }
