package marathon

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// result is what one health check of a task has found so far.
type result struct {
	Alive        bool   `json:"alive"`
	Failures     int    `json:"consecutiveFailures"`
	FirstSuccess string `json:"firstSuccess,omitempty"`
	Instance     string `json:"instanceId"`
	LastFailure  string `json:"lastFailure,omitempty"`
	Cause        string `json:"lastFailureCause,omitempty"`
	LastSuccess  string `json:"lastSuccess,omitempty"`
}

// health watches one task.
type health struct {
	results []*result // one for each check; those of Mesos share one
	known   bool      // there was a first result
	stop    context.CancelFunc
}

func byMesos(c HealthCheck) bool {
	return c.Protocol == "COMMAND" || strings.HasPrefix(c.Protocol, "MESOS_")
}

func (i *instance) results() []*result {
	if i.health == nil || !i.health.known {
		return []*result{}
	}
	return i.health.results
}

// shown are the results that answers have. The real Marathon keeps those of checks by Mesos by
// instance: until a new task has a result of its own, it shows that of the previous task. After an
// update it shows both, until a reconciliation that this Marathon never makes.
func (i *instance) shown() []*result {
	if i.stale == nil || i.health == nil {
		return i.results()
	}
	list := slices.Clone(i.health.results)
	for n, c := range i.Spec.HealthChecks {
		if byMesos(c) && list[n].FirstSuccess == "" && list[n].Failures == 0 {
			list[n] = i.stale
		}
	}
	if i.staleVersion != i.Spec.Version && !slices.Contains(list, i.stale) {
		list = append(list, i.stale)
	}
	return list
}

// forMesos returns the first check by Mesos in the form of a task; nil if there is none.
func (i *instance) forMesos() *task.HealthCheck {
	at := slices.IndexFunc(i.Spec.HealthChecks, byMesos)
	if at < 0 {
		return nil
	}
	c := i.Spec.HealthChecks[at]
	out := &task.HealthCheck{Delay: float64(c.Delay), Interval: float64(c.Interval), Timeout: float64(c.Timeout),
		Grace: float64(c.Grace)}
	switch kind := strings.TrimPrefix(c.Protocol, "MESOS_"); kind {
	case "COMMAND":
		out.Type, out.Command = kind, &task.Command{Value: c.Command.Value}
	case "TCP":
		out.Type, out.TCP = kind, &task.Target{Port: c.port(i.Ports)}
	default:
		path := "/" + strings.TrimPrefix(c.Path, "/")
		out.Type, out.HTTP = "HTTP", &task.Target{Scheme: strings.ToLower(kind), Port: c.port(i.Ports), Path: path}
	}
	return out
}

// port returns the port that a check connects to, of a task with these ports.
func (c HealthCheck) port(ports []int) int {
	index := 0
	if c.PortIndex != nil {
		index = *c.PortIndex
	}
	switch {
	case c.Port != nil:
		return *c.Port
	case index < len(ports):
		return ports[index]
	}
	return 0
}

// healthy is 1 where all checks succeed, -1 where one fails, and 0 before the first
// result.
func (i *instance) healthy() int { return i.judged(i.results()) }

func (i *instance) judged(list []*result) int {
	switch {
	case len(list) == 0 || i.State != task.Running:
		return 0
	case slices.ContainsFunc(list, func(r *result) bool { return !r.Alive }):
		return -1
	}
	return 1
}

// serves reports whether an instance is healthy for a deployment. If the app has a health check
// by Mesos, only that one counts.
func (i *instance) serves(a *App) bool {
	if at := slices.IndexFunc(a.HealthChecks, byMesos); at >= 0 {
		return len(i.results()) > 0 && i.health.results[at].Alive
	}
	return i.healthy() > 0
}

func (i *instance) unwatch() {
	if i.health != nil {
		i.health.stop()
		i.health = nil
	}
}

// watch checks a running task until it ends. All checks are made from here: those
// of Mesos, which the real agent makes inside the container, go to the task's host
// too, and commands run on this one, with HOST and the ports in their environment.
func (m *Marathon) watch(i *instance, a *App) {
	if i.health != nil {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	h := &health{stop: stop}
	i.health = h
	var shared *result
	for _, c := range a.HealthChecks {
		r := &result{Instance: "instance [" + i.ID + "]"}
		if byMesos(c) && shared != nil {
			h.results = append(h.results, shared)
			continue
		}
		if byMesos(c) {
			shared = r
		}
		h.results = append(h.results, r)
		go m.repeat(ctx, i, c, r)
	}
	if len(a.ReadinessChecks) > 0 && !i.Ready {
		go m.await(ctx, i, a.ReadinessChecks[0])
	}
}

func sleep(ctx context.Context, seconds int) bool {
	return endpoint.Sleep(ctx, time.Duration(max(seconds, 1))*time.Second)
}

// repeat makes one check again and again.
func (m *Marathon) repeat(ctx context.Context, i *instance, c HealthCheck, r *result) {
	started := time.Now()
	if byMesos(c) && c.Delay > 0 && !sleep(ctx, c.Delay) {
		return
	}
	m.mu.Lock()
	host, ports, env := i.Host, i.Ports, i.environment()
	if byMesos(c) && i.IP != "" {
		host = i.IP
	}
	m.mu.Unlock()
	for {
		err := m.probe(ctx, c, host, ports, env)
		if ctx.Err() != nil {
			return
		}
		m.mu.Lock()
		m.checked(i, c, r, err, time.Since(started) < time.Duration(c.Grace)*time.Second)
		m.mu.Unlock()
		if !sleep(ctx, c.Interval) {
			return
		}
	}
}

// checked records one result. Failures only count after the task was healthy or its grace
// period is over. Too many in a row end the task.
func (m *Marathon) checked(i *instance, c HealthCheck, r *result, err error, grace bool) {
	if i.health == nil || !slices.Contains(i.health.results, r) {
		return // of a task that has ended
	}
	before := i.healthy()
	i.health.known = true
	now := stamp(time.Now())
	if err == nil {
		r.Alive, r.Failures, r.LastSuccess = true, 0, now
		if r.FirstSuccess == "" {
			r.FirstSuccess = now
		}
	} else {
		r.Alive = false
		if !grace || r.FirstSuccess != "" {
			r.Failures++
			r.LastFailure, r.Cause = now, err.Error()
		}
	}
	if r.Failures > 0 && (r.Failures >= c.MaxFailures && c.MaxFailures > 0 || c.MaxFailures == 0 && byMesos(c)) && !i.Gone {
		m.emit("unhealthy_instance_kill_event", info.Object{{Name: "appId", Value: i.App}, {Name: "taskId", Value: i.task()}, {Name: "instanceId", Value: i.ID},
			{Name: "version", Value: i.Version}, {Name: "reason", Value: r.Cause}, {Name: "host", Value: i.Host}, {Name: "slaveId", Value: i.Agent}})
		m.failed(i, "Task was killed since health check failed. Reason: "+r.Cause)
		m.failures[i.App].State = task.Killed
		m.kill(i)
	}
	if i.healthy() != before {
		m.emitHealth(i)
		m.advance()
	}
}

// plain doesn't verify the certificates of services.
var plain = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

func get(ctx context.Context, url string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	resp, err := plain.Do(req)
	if err != nil {
		return 0, err
	}
	resp.Body.Close()
	return resp.StatusCode, nil
}

// probe makes one check once.
func probe(ctx context.Context, c HealthCheck, host string, ports []int, env []string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(max(c.Timeout, 1))*time.Second)
	defer cancel()
	if c.Protocol == "COMMAND" {
		cmd := exec.CommandContext(ctx, "/bin/sh", "-c", c.Command.Value)
		cmd.Env = append(cmd.Environ(), env...)
		return cmd.Run()
	}
	at := net.JoinHostPort(host, itoa(c.port(ports)))
	if strings.HasSuffix(c.Protocol, "TCP") {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", at)
		if err == nil {
			conn.Close()
		}
		return err
	}
	scheme := strings.ToLower(strings.TrimPrefix(c.Protocol, "MESOS_"))
	status, err := get(ctx, scheme+"://"+at+"/"+strings.TrimPrefix(c.Path, "/"))
	if err == nil && (status < 200 || status >= 400) {
		err = fmt.Errorf("%d %s", status, http.StatusText(status))
	}
	return err
}

// await makes a readiness check until it succeeds.
func (m *Marathon) await(ctx context.Context, i *instance, c Readiness) {
	m.mu.Lock()
	at := slices.Index(i.Spec.portNames(), c.PortName)
	url := ""
	if at >= 0 && at < len(i.Ports) {
		url = strings.ToLower(c.Protocol) + "://" + net.JoinHostPort(i.Host, itoa(i.Ports[at])) + c.Path
	}
	m.mu.Unlock()
	for {
		once, cancel := context.WithTimeout(ctx, time.Duration(c.Timeout)*time.Second)
		status, err := get(once, url)
		cancel()
		if err == nil && slices.Contains(c.ReadyCodes, status) {
			m.mu.Lock()
			defer m.mu.Unlock()
			if ctx.Err() == nil {
				i.Ready = true
				m.store("state/instance/"+i.ID, i)
				m.advance()
			}
			return
		}
		if !sleep(ctx, c.Interval) {
			return
		}
	}
}
