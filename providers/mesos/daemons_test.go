package mesos

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// processes simulates the daemons of a host. Their command lines are what the start wrapper makes
// of the files that exist when they start.
type processes struct {
	started    map[*conformance.Host]map[string]startedAs // a copy of a host goes its own way
	frameworks *int
	named      *map[string]string // principals of frameworks, where masters tell of them
}

type startedAs struct {
	at   time.Time
	args []string
	env  []string // NAME=value, of what switches TLS on
}

// speaks reports which connections a daemon accepts that was started with env.
func (s startedAs) speaks() (plain, tls bool) {
	tls = slices.Contains(s.env, "LIBPROCESS_SSL_ENABLED=true")
	return !tls || slices.Contains(s.env, "LIBPROCESS_SSL_SUPPORT_DOWNGRADE=true"), tls
}

// as is how a service that is up was started.
func (d *processes) as(h *conformance.Host, service string) startedAs {
	if d.started[h] == nil {
		d.started[h] = map[string]startedAs{}
	}
	s := d.started[h][service]
	if at := h.Services[service].Started; s.args == nil || !s.at.Equal(at) {
		s = startedAs{at: at, args: attrtest.Wrap(h, service)}
		for line := range strings.SplitSeq(h.Files["/etc/default/mesos"].Content, "\n") {
			if strings.HasPrefix(line, "LIBPROCESS_SSL_") {
				s.env = append(s.env, line)
			}
		}
		d.started[h][service] = s
	}
	return s
}

// at is the service that listens at the port of a URL.
func (d *processes) at(h *conformance.Host, in string) string {
	u, err := url.Parse(in)
	if err != nil {
		panic(err)
	}
	agent := "mesos-slave"
	if h.Services["mesos-agent"].Active == "active" {
		agent = "mesos-agent"
	}
	for service, usual := range map[string]string{"mesos-master": "5050", agent: "5051"} {
		for _, a := range d.as(h, service).args {
			if port, ok := strings.CutPrefix(a, "--port="); ok {
				usual = port
			}
		}
		if usual == u.Port() {
			return service
		}
	}
	return ""
}

func newDaemons() *processes {
	return &processes{started: map[*conformance.Host]map[string]startedAs{}, frameworks: new(int), named: &map[string]string{}}
}

func (d *processes) answer(h *conformance.Host, q plan.Query) any {
	up := func(s string) bool { return h.Services[s].Active == "active" }
	switch q := q.(type) {
	case steps.TCP:
		if up("zookeeper") {
			return steps.TCPFact{Open: true, Answer: []byte("Mode: standalone\n")}
		}
	case steps.Ask:
		if up("mesos-master") && q.Path == "/version" {
			return steps.HTTPFact{Status: 200, Body: []byte("{}")}
		}
		if up("mesos-master") && strings.Contains(q.Body, "GET_FRAMEWORKS") {
			var list []string
			for name, principal := range *d.named {
				if name == "forbidden" {
					return steps.HTTPFact{Status: 403}
				}
				list = append(list, fmt.Sprintf(`{"framework_info":{"id":{"value":%q},"name":%q,"principal":%q},"connected":true}`, name, name, principal))
			}
			return steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"type":"GET_FRAMEWORKS","get_frameworks":{"frameworks":[%s]}}`, strings.Join(list, ","))}
		}
	case steps.HTTP:
		service := d.at(h, q.URL)
		if plain, tls := d.as(h, service).speaks(); up(service) && (!plain && !q.TLS.TriesTLS() || !tls && strings.HasPrefix(q.URL, "https:")) {
			return steps.HTTPFact{Error: "can't talk to each other", Taken: true}
		}
		switch {
		case service == "mesos-master" && up(service):
			return steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"master/elected":1.0,"registrar/log/recovered":1.0,"master/frameworks_connected":%d.0}`, *d.frameworks)}
		case up(service):
			return steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1.0,"slave/recovery_errors":0.0,"slave/tasks_running":3.0}`)}
		}
	case steps.Process:
		if !strings.HasPrefix(q.Service, "mesos-") {
			return nil
		}
		if up(q.Or) {
			q.Service = q.Or
		}
		if !up(q.Service) {
			delete(d.started[h], q.Service)
			return steps.ProcessFact{}
		}
		s := d.as(h, q.Service)
		fact := steps.ProcessFact{PID: 4711, Args: s.args, Env: []string{"PATH"}}
		for _, e := range s.env {
			name, _, _ := strings.Cut(e, "=")
			fact.Env = append(fact.Env, name)
		}
		return fact
	}
	return nil
}
