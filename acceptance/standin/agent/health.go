package agent

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"os/exec"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// check runs the health check of a task until ctx ends, and sends each change of its result.
// Failures before the first success don't count during the grace period. Unlike the real executor,
// this one leaves it to the framework to kill a task that fails too often.
func (p *process) check(ctx context.Context, c task.HealthCheck, env []string, changes chan<- bool) {
	seconds := func(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }
	started, known, healthy := time.Now(), false, false
	for pause := seconds(c.Delay); ; pause = seconds(max(c.Interval, 1)) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		once, cancel := context.WithTimeout(ctx, seconds(max(c.Timeout, 1)))
		ok := p.passes(once, c, env)
		cancel()
		if known && ok == healthy || !known && !ok && time.Since(started) < seconds(c.Grace) {
			continue
		}
		known, healthy = true, ok
		select {
		case changes <- ok:
		case <-ctx.Done():
		}
	}
}

// passes makes one check. Tasks have no network of their own here, so it goes to the agent's address.
func (p *process) passes(ctx context.Context, c task.HealthCheck, env []string) bool {
	host, _, _ := net.SplitHostPort(p.env["MESOS_AGENT_ENDPOINT"])
	switch {
	case c.Command != nil:
		cmd := exec.CommandContext(ctx, "/bin/sh", "-c", c.Command.Value)
		cmd.Env, cmd.Dir = env, p.env["MESOS_SANDBOX"]
		return cmd.Run() == nil
	case c.TCP != nil:
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(c.TCP.Port)))
		return err == nil && conn.Close() == nil
	case c.HTTP != nil:
		url := c.HTTP.Scheme + "://" + net.JoinHostPort(host, strconv.Itoa(c.HTTP.Port)) + c.HTTP.Path
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return false
		}
		// Like the real check, this one doesn't verify certificates.
		once := http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		resp, err := once.RoundTrip(req)
		return err == nil && resp.Body.Close() == nil && resp.StatusCode < 400
	}
	return false
}
