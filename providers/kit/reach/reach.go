// Package reach finds out whether daemons can connect to each other. The provider of each
// daemon knows which servers it needs, on which ports. This package explains what a failed
// connection means, which is the same for all.
//
// It must import nothing of the project but plan and steps. Start reading at Ports.
package reach

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Server is an address that others connect to.
type Server struct {
	Address string // host:port
	Host    string // declared host that serves there, "" for one that isn't declared
	What    string // "master"
	// Site is the host name and the path that an advertised server answers HTTP requests for; "" for none.
	Site string
	// Restricted says that the site turns some clients away on purpose.
	Restricted bool
	// Apps get the requests for the site. There are none while it can't connect to any task.
	Apps []plan.Addr
	// InUse says that its users get good answers now.
	InUse bool
}

// Route is the Kind of the reports about what the users of a route get.
const Route = "route"

// Request returns our own request for the site. It changes nothing.
func (s Server) Request(timeout time.Duration) steps.HTTP {
	host, path, _ := strings.Cut(s.Site, "/")
	return steps.HTTP{Method: http.MethodHead, URL: "http://" + s.Address + "/" + path,
		Headers: map[string]string{"Host": host}, Timeout: timeout}
}

// Status sends that request, and returns the status of its answer; 0 for none.
func (s Server) Status(ctx context.Context, via http.RoundTripper) int {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	q := s.Request(0)
	request, err := http.NewRequestWithContext(ctx, q.Method, q.URL, nil)
	if err != nil {
		return 0
	}
	request.Host = q.Headers["Host"]
	answer, err := via.RoundTrip(request)
	if err != nil {
		return 0
	}
	answer.Body.Close()
	return answer.StatusCode
}

// IsError reports whether that request has failed. With 501, the app only doesn't know its method.
func IsError(status int) bool {
	return status >= http.StatusInternalServerError && status != http.StatusNotImplemented
}

// Advertiser is a plan.StatusReporter that tells clients where to connect. A server without a Host is on the
// resource's own host, and its Address has only the port. Nothing need listen there at the moment.
type Advertiser interface {
	Advertised(plan.Input) []Server
}

// Proxy is the plan.Report.Service of the daemons that serve routes on a host.
func Proxy(host string) string { return "proxy@" + host }

// Ports are the addresses on which a daemon listens, and those that it connects to. Its host
// tests both: a server that only its own host can reach is behind a firewall.
type Ports struct {
	Listens []string // host:port
	Needs   []Server
}

// StatusQueries ask for all of them.
func (p Ports) StatusQueries() []plan.Query {
	var qs []plan.Query
	for _, a := range p.Listens {
		qs = append(qs, steps.TCP{Address: a})
	}
	for _, s := range p.Needs {
		qs = append(qs, steps.TCP{Address: s.Address})
	}
	return qs
}

// Status reports a connection for each server that is needed. A port on which nothing
// listens yet is fine where the server's host answers.
func (p Ports) Status(in plan.Input) []plan.Report {
	var out []plan.Report
	done := slices.Clone(p.Listens)
	for _, s := range p.Needs {
		q := steps.TCP{Address: s.Address}
		f, asked := q.In(in.Facts)
		if !asked || slices.Contains(done, s.Address) || s.Host != "" && in.Lanes[s.Host] == nil {
			continue // an unreachable host is reported by itself
		}
		done = append(done, s.Address)
		r := plan.Report{Kind: "connection", Name: "to " + s.String(), Peers: []string{s.Host}}
		if problem, remedy := s.why(f, serves(q, in.Lanes)); problem != "" {
			r.Findings = []plan.Finding{{Problem: problem, Remedy: remedy}}
			if !f.Refused && !endedAtOnce(f) {
				r.Findings[0].Symptom = plan.Unreachable
			}
		}
		out = append(out, r)
	}
	return out
}

func (s Server) String() string {
	if s.Host == "" {
		return fmt.Sprintf("%s (%s)", s.Address, s.What)
	}
	return fmt.Sprintf("%s (%s on %s)", s.Address, s.What, s.Host)
}

// why says what is wrong with a connection, "" for nothing. served: another host could
// connect.
func (s Server) why(f steps.TCPFact, served bool) (problem, remedy string) {
	test := "To test it from there: nc -vz " + portOf(s.Address)
	switch {
	case f.Open, f.Refused && !served && s.Host != "":
		return "", ""
	case endedAtOnce(f):
		return "the server ends the connection at once", "This host may hold more connections than the server allows " +
			"one client. Stop the program that has them: clusterform exec -limit=" + linux.OwnHost +
			" -- ss -tnp dst " + s.Address
	case f.Refused && !served:
		return "nothing listens on this port", "Start the server, or correct its address in the configuration. " + test
	case f.Refused:
		return "refused, although others can connect", "A firewall rejects these hosts: allow the port in the firewall of the server (sudo nft list ruleset). " + test
	}
	return f.Error, "Check the address, and allow the port in the firewalls between these hosts. " + test
}

// endedAtOnce reports whether the server has reset a connection before sshd saw it open.
func endedAtOnce(f steps.TCPFact) bool {
	return !f.Open && (strings.Contains(f.Error, "Broken pipe") || strings.Contains(f.Error, "reset by peer"))
}

// serves says that somebody could connect.
func serves(q steps.TCP, lanes map[string]plan.Facts) bool {
	for _, f := range lanes {
		if t, _ := q.In(f); t.Open {
			return true
		}
	}
	return false
}

// portOf is an address as nc takes it.
func portOf(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host + " " + port
}
