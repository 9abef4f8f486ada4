package table

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// FuzzLabels compiles an app with any labels, one NAME=VALUE on each line. Whoever may deploy an app writes
// them, so the proxy must get only valid routes, and none if a label isn't understood.
func FuzzLabels(f *testing.F) {
	const routed = "HAPROXY_GROUP=external\nHAPROXY_0_VHOST=shop.example.com,www.example.com\n"
	for _, more := range []string{"", "HAPROXY_0_PATH=/api /v2", "HAPROXY_0_AUTH=realm:user:$6$salt$hash",
		"HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL=10.0.0.0/8 ::1", "HAPROXY_0_HTTP_BACKEND_REDIR=/",
		"HAPROXY_0_PORT=99999", "HAPROXY_0_BACKEND_HEAD=backend {backend}", "traefik.frontend.rule=Host:a.example.com"} {
		f.Add(routed + more)
	}
	f.Fuzz(func(t *testing.T, text string) {
		a := feed.App{Name: "/shop", Wanted: 1, Ports: []feed.Port{{Service: 10000}}, Labels: map[string]string{}}
		for line := range strings.SplitSeq(text, "\n") {
			name, value, _ := strings.Cut(line, "=")
			a.Labels[name] = value
		}
		c := Compiler{Groups: []string{"external"}, App: func(Backend) feed.App { return a }}
		c.Labelled("marathon.main", a)
		refusal := c.ReadLabels(a.Labels, 0, 10000).Refusal()
		for _, r := range c.Routes() {
			if r.Closed {
				continue
			}
			if err := r.Check(); err != nil {
				t.Errorf("the route %s is invalid: %v", r.Name(), err)
			}
			if refusal != nil {
				t.Errorf("%s is served, although %v", r.Name(), refusal)
			}
		}
	})
}
