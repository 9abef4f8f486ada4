package survey

import (
	"cmp"
	"fmt"
	"net"

	"github.com/clusterform/clusterform/plan"
	hidden "github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/state"
	"github.com/clusterform/clusterform/steps"
)

// api is the operator API of the masters. clusterform asks as a principal that agents accept over
// HTTP.
func (c *running) api() (m operator.Masters) {
	m.API = operator.API()
	for _, d := range c.all() {
		if login := d.login(); login.IsSet() {
			m.API.Authorization = login
		}
	}
	for _, d := range c.masters {
		m.API.TLS = d.tls()
		at := net.JoinHostPort(d.listens(c.s), d.port)
		m.API.Servers = append(m.API.Servers, steps.Server{URL: "http://" + at, Names: []string{at, net.JoinHostPort(d.hostname, d.port)}})
	}
	return m
}

// listens is the address of a daemon.
func (d *liveDaemon) listens(s *providers.Survey) string {
	ip, _, _ := s.IPv4(s.Hosts[d.host].Address)
	return cmp.Or(d.ip, ip)
}

// tls returns the settings for a TLS connection to a daemon.
func (d *liveDaemon) tls() (out steps.TLS) {
	for _, prefix := range []string{"LIBPROCESS_SSL_", "SSL_"} {
		if cert := d.file(d.env[prefix+"CERT_FILE"]); cert != "" {
			out = steps.TLS{CA: cmp.Or(d.file(d.env[prefix+"CA_FILE"]), cert), Certificate: cert, Key: hidden.New(d.file(d.env[prefix+"KEY_FILE"]))}
			out.Lenient = true
			break
		}
	}
	return out
}

// askMasters asks each daemon about itself, and the leading master of each cluster for what only it
// knows, through the host of the first master. Their certificates and credentials are known by now.
func askMasters(s *providers.Survey) map[string][]plan.Query {
	out := map[string][]plan.Query{}
	for _, c := range clusters(s) {
		for _, d := range c.all() {
			out[d.host] = append(out[d.host], d.endpoint(s, "/flags"), d.endpoint(s, "/version"))
		}
		if len(c.masters) > 0 {
			m, first := c.api(), c.masters[0].host
			out[first] = append(append(out[first], state.AskRoles(m)...), state.AskReserved(m), askFrameworks(m))
		}
	}
	return out
}

func askFrameworks(m operator.Masters) steps.Ask { return m.Get("GET_FRAMEWORKS") }

// Framework is one that is registered with the masters.
type Framework struct {
	Name string
	URL  string // of its pages, "" for none
	Via  string // a host of these masters
}

// Frameworks returns those of all clusters whose masters have answered.
func Frameworks(s *providers.Survey) (out []Framework) {
	for _, c := range clusters(s) {
		var answer struct {
			Get struct {
				Frameworks []struct {
					Info struct {
						Name string
						URL  string `json:"webui_url"`
					} `json:"framework_info"`
				}
			} `json:"get_frameworks"`
		}
		if len(c.masters) == 0 {
			continue
		}
		via := c.masters[0].host
		operator.Read(s.Facts[via], askFrameworks(c.api()), &answer)
		for _, f := range answer.Get.Frameworks {
			out = append(out, Framework{Name: f.Info.Name, URL: f.Info.URL, Via: via})
		}
	}
	return out
}

// keeps are the blocks of what the masters keep: roles with their weights and quotas, and
// reservations.
func (c *running) keeps(b *providers.Body, m operator.Masters) {
	f := c.s.Facts[c.masters[0].host]
	roles, err := state.ReadRoles(f, m)
	if err != nil {
		c.notes = append(c.notes, fmt.Sprintf("Weights, quotas and reservations are missing here, because the masters didn't report them: %v.", err))
		return
	}
	agents := map[string]string{}
	for _, d := range c.agents {
		agents[net.JoinHostPort(d.listens(c.s), d.port)] = d.host
	}
	own := ""
	for _, x := range b.Blocks {
		if v, set := x.Body.Attrs["operator"]; set && x.Type == "authentication" {
			own = v.Value.AsString()
		}
	}
	reserved, notes := state.Reserved(f, m, agents, own)
	c.notes = append(c.notes, notes...)
	b.Blocks = append(append(b.Blocks, roles.Blocks(c.version)...), reserved...)
}
