package mesos

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// MaxLogLevel is the highest level of messages that daemons have (VLOG).
const MaxLogLevel = 3

// Endpoint is a daemon of a configuration, for requests outside of plans.
type Endpoint struct {
	Host    string
	Service string     // mesos-master, mesos-slave
	ask     steps.HTTP // its metrics, with everything it takes to be answered
}

// Endpoints are the daemons among resources, in their order.
func Endpoints(rs []*plan.Resource) []Endpoint {
	var out []Endpoint
	for _, r := range rs {
		if g, ok := r.Spec.(gate); ok {
			out = append(out, Endpoint{Host: r.Lane, Service: g.wait.Logs, ask: g.own})
		}
	}
	return out
}

// LogLevel raises the log level of a daemon for a limited time. Afterwards the daemon returns to
// the level that it started with (Mesos docs/logging.md). Each daemon has to be asked itself. The
// request changes only what the running process logs, and nothing on the host.
func (e Endpoint) LogLevel(level int, d time.Duration) steps.HTTP {
	q := e.LogLevelIs()
	v := url.Values{"level": {strconv.Itoa(level)}, "duration": {fmt.Sprintf("%dsecs", int(d.Seconds()))}}
	q.Method, q.URL = "POST", q.URL+"?"+v.Encode()
	return q
}

// LogLevelIs asks for the level.
func (e Endpoint) LogLevelIs() steps.HTTP {
	q := e.ask
	q.URL = strings.TrimSuffix(q.URL, operator.MetricsPath) + "/logging/toggle"
	return q
}

// LogLevelAnswer reads the answer to either.
func (e Endpoint) LogLevelAnswer(f steps.HTTPFact) (string, error) {
	body := strings.TrimSpace(string(f.Body))
	var text string
	if json.Unmarshal([]byte(body), &text) == nil {
		body = text
	}
	switch {
	case f.Error != "":
		return "", fmt.Errorf("the daemon %s doesn't answer: %s", e.Service, f.Error)
	case f.Status == 401:
		return "", fmt.Errorf("the daemon %s requires authentication: set operator in the authentication block to a credential that it accepts", e.Service)
	case f.Status == 403:
		return "", fmt.Errorf("the daemon %s doesn't allow this principal to change the log level: its acl blocks must allow set_log_level, and get_endpoints for /logging/toggle", e.Service)
	case f.Status == 400 && body != "":
		return "", fmt.Errorf("the daemon %s rejected the request: %s", e.Service, strings.TrimSuffix(body, "."))
	case f.Status != 200:
		return "", fmt.Errorf("the daemon %s answered with HTTP status %d", e.Service, f.Status)
	}
	return body, nil
}
