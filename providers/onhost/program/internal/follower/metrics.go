package follower

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// HAProxy's exporter knows only its own names of back ends and servers. The follower passes its answers on, and adds
// the labels route, app and platform.

// snapshot is what the last sync leaves for requests of metrics.
type snapshot struct {
	status table.Status
	// labels has those to add, by HAProxy's labels proxy and server as it writes them.
	labels map[string]string
}

func (f *follower) snapshot(c haproxy.Config) *snapshot {
	s := &snapshot{status: f.status, labels: map[string]string{}}
	for _, r := range c.Routes {
		proxy, route := fmt.Sprintf("proxy=%q", haproxy.Backend(r)), fmt.Sprintf(",route=%q", r.Name())
		s.labels[proxy] = route
		for _, side := range f.sides(r.Backends) {
			labels := fmt.Sprintf("%s,app=%q,platform=%q", route, side.App, side.Platform)
			if len(r.Backends) == 1 {
				s.labels[proxy] = labels
			}
			for _, address := range side.ready {
				s.labels[fmt.Sprintf("%s,server=%q", proxy, haproxy.ServerName(address))] = labels
			}
		}
	}
	return s
}

func (o Options) metricsSocket() string {
	return filepath.Join(filepath.Dir(o.StatusPath), "metrics.sock")
}

// serveMetrics answers the requests that HAProxy gets on the port for metrics.
func (f *follower) serveMetrics() (io.Closer, error) {
	os.Remove(f.metricsSocket()) // of a follower that was killed
	l, err := net.Listen("unix", f.metricsSocket())
	if err != nil {
		return nil, err
	}
	exporter := &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", f.socket("exporter"))
		}}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if err := f.metrics.Load().answer(w, q, exporter); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})}
	go server.Serve(l)
	return server, os.Chmod(f.metricsSocket(), 0o660) // for HAProxy's group
}

// sample matches the start of a line about a back end or a server.
var sample = regexp.MustCompile(`^haproxy_(?:backend|server)_\w+\{(proxy="[^"]*"(,server="[^"]*")?)`)

func (s *snapshot) answer(w http.ResponseWriter, q *http.Request, exporter http.RoundTripper) error {
	if s == nil {
		return errors.New("the follower is starting")
	}
	ask, err := http.NewRequestWithContext(q.Context(), http.MethodGet, "http://haproxy/metrics?"+q.URL.RawQuery, nil)
	if err != nil {
		return err
	}
	answer, err := exporter.RoundTrip(ask)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("HAProxy's exporter answers %s", answer.Status)
	}
	w.Header().Set("Content-Type", answer.Header.Get("Content-Type"))
	lines := bufio.NewScanner(answer.Body)
	for lines.Scan() {
		line := lines.Text()
		if m := sample.FindStringSubmatch(line); m != nil {
			labels, known := s.labels[m[1]]
			if !known && m[2] != "" { // this server is no ready task
				continue
			}
			line = m[0] + labels + strings.TrimPrefix(line, m[0])
		}
		io.WriteString(w, line+"\n")
	}
	if lines.Err() != nil {
		panic(http.ErrAbortHandler) // a part must not pass for the whole
	}
	s.own(w)
	return nil
}

// own writes what only the follower knows.
func (s *snapshot) own(w io.Writer) {
	gauge := func(name, help string) string {
		name = "clusterform_proxy_" + name
		fmt.Fprintf(w, "# HELP %s %s\n# TYPE %[1]s gauge\n", name, help)
		return name
	}
	number := map[bool]int{true: 1}
	name := gauge("platform_up", "Whether the last read of a platform succeeded.")
	for _, p := range s.status.Platforms {
		fmt.Fprintf(w, "%s{platform=%q} %d\n", name, p.Name, number[p.Error == ""])
	}
	name = gauge("in_force", "Whether HAProxy serves all routes as they are declared.")
	fmt.Fprintln(w, name, number[s.status.Error == "" && len(s.status.Waiting) == 0])
	name = gauge("problems", "Number of problems with labels and addresses of apps.")
	fmt.Fprintln(w, name, len(s.status.Problems))
}
