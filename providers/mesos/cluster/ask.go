package cluster

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// Metrics asks a daemon for its metrics, from its own host. Followers answer for themselves, and
// the answer tells more than /health, which always returns 200. The timeout is long, because a
// daemon that is busy, or that others query too, would otherwise be taken for one that is down.
func (c *Cluster) Metrics(n Node) steps.HTTP {
	q := c.MetricsAt(c.OwnURL(n))
	q.Credentials, q.Daemon = CredentialsPath, process.Listener{Service: c.Service(n)}
	if !slices.Contains(c.Masters.Nodes, n) {
		q.Credentials = httpCredentialsPath
	}
	return q
}

// MetricsAt asks a daemon that need no longer be declared.
func (c *Cluster) MetricsAt(url string) steps.HTTP {
	return steps.HTTP{URL: url + operator.MetricsPath, TLS: c.TLS.client, Authorization: c.access.operator, Timeout: 15 * time.Second}
}

// VersionOf asks a daemon which version it is.
func (c *Cluster) VersionOf(n Node) steps.HTTP {
	q := c.Metrics(n)
	q.URL = c.OwnURL(n) + "/version"
	return q
}

// Servers lists what every daemon and framework of the cluster connects to.
func (c *Cluster) Servers() []reach.Server {
	out := slices.Clone(c.Election.Servers)
	for _, n := range c.Masters.Nodes {
		out = append(out, reach.Server{Address: net.JoinHostPort(n.Reached(c.Masters.Flags)), Host: n.Host.Name, What: "master"})
	}
	return out
}

// URL is the address at which others reach a daemon.
func (c *Cluster) URL(n Node) string {
	scheme := "http"
	if c.TLS.On && !c.TLS.downgrade {
		scheme = "https"
	}
	return fmt.Sprintf("%s://%s:%d", scheme, n.IP, n.Port)
}

// OwnURL is the address at which a daemon is asked about itself, from its own host. It works
// whether the daemon uses TLS at the moment or not (see steps.TLS), since the declared TLS may not
// be applied yet.
func (c *Cluster) OwnURL(n Node) string { return fmt.Sprintf("http://%s:%d", n.IP, n.Port) }

// Service is the unit of a daemon.
func (c *Cluster) Service(n Node) string {
	if slices.Contains(c.Masters.Nodes, n) {
		return c.Masters.Service
	}
	return cmp.Or(c.services[n], process.AgentService)
}

// API is the operator API of the masters. Followers redirect to the leader under the name that it
// announces (Mesos docs/high-availability.md). That name need not resolve or be declared: without
// the flag hostname it is what DNS returns for the leader's address.
func (c *Cluster) API() steps.API {
	a := operator.API()
	a.TLS, a.Authorization, a.Credentials = c.TLS.client, c.access.operator, CredentialsPath
	for _, n := range c.Masters.Nodes {
		ip, port := n.Reached(c.Masters.Flags)
		a.Servers = append(a.Servers, steps.Server{URL: c.URL(n), Names: []string{net.JoinHostPort(n.Hostname, port), net.JoinHostPort(ip, port)}})
	}
	return a
}

// Leader is the master that leads, as it is declared.
func (c *Cluster) Leader() operator.Masters {
	return operator.Masters{API: c.API(), Timeout: c.Masters.Start}
}

// RunningLeader is the same for questions only. Masters answer these also before the declared TLS
// is applied.
func (c *Cluster) RunningLeader() operator.Masters {
	m := c.Leader()
	for i, n := range c.Masters.Nodes {
		m.API.Servers[i].URL = c.OwnURL(n)
	}
	return m
}

// Closed reports whether the operator API requires credentials.
func (c *Cluster) Closed() bool {
	return c.Masters.On("authenticate_http_readwrite", "authenticate_http")
}

// AcceptsOperator reports whether the masters accept clusterform's requests.
func (c *Cluster) AcceptsOperator() bool {
	return !c.Election.Standalone && (!c.Closed() || c.access.operator.IsSet())
}
