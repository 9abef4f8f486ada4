package follower

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// rigWith returns a rig whose follower runs with changed settings.
func rigWith(t testing.TB, change func(*table.Settings)) *rig {
	r := newRig(t)
	change(&r.settings)
	r.put(table.SettingsFile, r.settings)
	r.follow()
	return r
}

func routeFor(host, app string) table.Route {
	return table.Route{Hosts: []string{host}, Backends: []table.Backend{to("old", app, 100)}}
}

func TestWildcards(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.platforms["old"].set(appOf("/any", r.task("any")), appOf("/own", r.task("own")),
		r.labelled("closed", "closed.shop.test", "BACKEND_HEAD", "x"))
	r.follow()
	path, staff, secure := routeFor("path.shop.test", "/own"), routeFor("*.shop.test", "/own"), routeFor("*.bank", "/any")
	path.Paths, staff.Paths = []string{"/own"}, []string{"/staff"}
	staff.Login = strings.Split(annsLabel, ":")
	secure.HTTPSOnly = true
	r.route(routeFor("*.shop.test", "/any"), routeFor("own.shop.test", "/own"), path, staff, secure)
	for address, want := range map[string]string{"a.shop.test/": "200 any", "A-b.Shop.test.:80/": "200 any",
		"own.shop.test/": "200 own", "path.shop.test/own": "200 own", "path.shop.test/": "404",
		"closed.shop.test/": "404", "shop.test/": "404", "a.b.shop.test/": "404",
		"a.shop.test/staff": "401", "a.shop.test//staff": "400",
		"a.bank/x": fmt.Sprintf("308 https://a.bank:%d/x", r.settings.HTTPSPort)} {
		r.want("GET http://"+address, want)
	}

	r.route(path)
	r.until("the removal of the earlier map", func() bool {
		files, _ := filepath.Glob(r.root + table.StateDir + "/" + haproxy.FilePattern)
		return len(files) == 1
	})
}

func TestTimeoutOfARoute(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.task("a")
	r.platforms["old"].set(appOf("/web", a))
	r.follow()
	brief := routeFor("brief", "/web")
	brief.Timeout = 1
	r.route(routeFor("web", "/web"), brief)
	finish := r.hold(a, "a")
	go func() { <-a.held }()
	r.want("GET http://brief/hold", "504")
	finish()
}

func TestTLSToTasks(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	secure := func(name string) *task {
		s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			io.WriteString(w, name+" as "+q.TLS.ServerName)
		}))
		t.Cleanup(s.Close)
		return &task{Server: s}
	}
	a := secure("a")
	r.platforms["old"].set(appOf("/web", a))
	r.follow()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw}))
	good, other := routeFor("web", "/web"), routeFor("other", "/web")
	good.TaskTLS, other.TaskTLS = table.TaskTLS{CA: ca, Name: "example.com"}, table.TaskTLS{CA: ca, Name: "other.test"}
	r.route(good, other)
	r.serves("a as example.com")
	worker := r.worker()
	r.platforms["old"].set(appOf("/web", secure("b")))
	r.serves("b as example.com")
	r.want("GET http://other/", "503")
	if r.worker() != worker {
		t.Error("HAProxy was reloaded")
	}
}

// sendFrom sends a request for the host web from an address of the loopback interface, and returns the whole answer.
func (r *rig) sendFrom(address string, port int, before, path, headers string) string {
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	conn, err := from.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	r.must(err)
	defer conn.Close()
	fmt.Fprintf(conn, "%sGET %s HTTP/1.0\r\nHost: web\r\n%s\r\n", before, path, headers)
	answer, _ := io.ReadAll(conn) // a refused connection has none
	return string(answer)
}

func TestTrustedBalancers(t *testing.T) {
	t.Parallel()
	const balancer, stranger = "127.0.0.2", "127.0.0.3"
	r := rigWith(t, func(s *table.Settings) { s.Trusted = []string{balancer} })
	r.platforms["old"].set(appOf("/web", r.task("a")))
	office := routeFor("web", "/web")
	office.Allow, office.HTTPSOnly = []string{"192.0.2.0/24", "127.0.0.4"}, true
	r.route(office)
	for _, c := range [][4]string{
		{balancer, "192.0.2.7", "https", "a /echo [https]"},
		{balancer, "198.51.100.1, 192.0.2.7", "https", "a /echo [https]"},
		{balancer, "192.0.2.7", "http", " 308 "},
		{balancer, "192.0.2.7, 198.51.100.1", "https", " 403 "},
		{stranger, "192.0.2.7", "https", " 403 "},
		{"127.0.0.4", "198.51.100.1", "https", " 308 "},
	} {
		headers := fmt.Sprintf("X-Forwarded-For: %s\r\nX-Forwarded-Proto: %s\r\n", c[1], c[2])
		if got := r.sendFrom(c[0], r.settings.Port, "", "/echo", headers); !strings.Contains(got, c[3]) {
			t.Errorf("%q: %s", c, got)
		}
	}
}

func TestProxyProtocol(t *testing.T) {
	t.Parallel()
	const balancer, stranger = "127.0.0.2", "127.0.0.3"
	r := rigWith(t, func(s *table.Settings) { s.Trusted, s.ProxyProtocol = []string{balancer}, true })
	r.platforms["old"].set(appOf("/web", r.task("a")))
	office := routeFor("web", "/web")
	office.Allow = []string{"192.0.2.0/24"}
	tcp := table.Route{Listen: r.freePort(), TCP: true, Allow: office.Allow, Backends: office.Backends}
	r.route(office, tcp)
	for _, c := range []struct {
		from, client string
		port         int
		path, want   string
	}{
		{balancer, "192.0.2.7", r.settings.Port, "/header?X-Forwarded-For", "a [192.0.2.7]"},
		{balancer, "192.0.2.7", r.settings.Port, "/echo", "a /echo [http]"},
		{balancer, "198.51.100.1", r.settings.Port, "/", " 403 "},
		{stranger, "192.0.2.7", r.settings.Port, "/", " 400 "},
		{balancer, "192.0.2.7", tcp.Listen, "/", " 200 "},
		{balancer, "198.51.100.1", tcp.Listen, "/", ""},
	} {
		// Only an earlier worker may name the back end or the protocol.
		got := r.sendFrom(c.from, c.port, "PROXY TCP4 "+c.client+" 127.0.0.1 40000 80\r\n", c.path,
			"X-Clusterform-Route: none\r\nX-Forwarded-Proto: https\r\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%v: %s", c, got)
		}
	}
	if !r.health("200")() {
		t.Error("the health check fails")
	}
}

func TestOwnLines(t *testing.T) {
	t.Parallel()
	r := rigWith(t, func(s *table.Settings) {
		s.Lines = table.Lines{Global: "hard-stop-after 24h", Defaults: "timeout tunnel 8h\n",
			Frontend: "http-request deny if { path /secret }", Backend: "http-request set-header X-Edge %b"}
	})
	r.platforms["old"].set(appOf("/web", r.task("a")))
	route := routeFor("web", "/web")
	r.route(route)
	r.want("GET http://web/secret", "403")
	r.want("GET http://web/header?X-Edge", "200 a ["+haproxy.Backend(route)+"]")

	// HAProxy keeps its configuration if it refuses a line, and its servers still change.
	r.stop()
	r.settings.Lines.Backend = "no-such-keyword"
	r.put(table.SettingsFile, r.settings)
	r.follow()
	r.until("the refusal", func() bool {
		return strings.Contains(fmt.Sprint(Check(r.root+table.StatusPath)), "unknown keyword 'no-such-keyword'")
	})
	r.platforms["old"].set(appOf("/web", r.task("b")))
	r.serves("b")
	r.stopProxy()
	r.startProxy()
	r.want("GET http://web/secret", "403")
}

func TestConnectionsToALaterTask(t *testing.T) {
	t.Parallel()
	for line, wantReuse := range map[string]bool{"": false, "option http-keep-alive": true} {
		r := rigWith(t, func(s *table.Settings) { s.Lines.Backend = line })
		r.platforms["old"].set(appOf("/web", r.task("a")))
		r.route(routeFor("web", "/web"))
		worker := r.worker()
		r.platforms["old"].set(appOf("/web", r.task("b")))
		r.serves("b")

		const requests = 20
		peers := map[string]bool{}
		for range requests {
			peer, _ := r.ask("GET http://web/peer")
			peers[peer] = true
		}
		if reused := len(peers) < requests/2; reused != wantReuse {
			t.Errorf("with the line %q, %d requests used %d connections", line, requests, len(peers))
		}
		if r.worker() != worker {
			t.Error("HAProxy was reloaded for the new task")
		}
	}
}

func TestMetrics(t *testing.T) {
	t.Parallel()
	r := rigWith(t, func(s *table.Settings) { s.MetricsPort = s.HealthPort })
	r.platforms["old"].set(appOf("/web", r.task("old")))
	r.platforms["new"].set(appOf("web", r.task("new")))
	r.route(web(to("old", "/web", 50), to("new", "web", 50)))
	counts := r.count(10)
	got, _ := r.ask(fmt.Sprintf("GET http://127.0.0.1:%d/metrics", r.settings.MetricsPort))
	for _, want := range []string{
		fmt.Sprintf(`,route="web/",app="/web",platform="old",code="2xx"} %d`, counts["old"]),
		fmt.Sprintf(`,route="web/",app="web",platform="new",code="2xx"} %d`, counts["new"]),
		`,route="web/",code="2xx"} 10`, `clusterform_proxy_platform_up{platform="old"} 1`,
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("%s is missing in %.300s", want, got)
		}
	}
	if strings.Contains(got, `server="wait"`) || !r.health("200")() {
		t.Error("the metrics have a server that is no task, or the health check fails")
	}
}

func TestAccessLogHasEveryRequest(t *testing.T) {
	t.Parallel()
	r := rigWith(t, func(s *table.Settings) { s.AccessLog = true })
	r.platforms["old"].set(appOf("/web", r.task("a")))
	r.route(routeFor("web", "/web"))
	var clients sync.WaitGroup
	for range 10 {
		clients.Go(func() { r.count(200, "X-Forwarded-For", "192.0.2.7") })
	}
	clients.Wait()
	r.until("the lines", func() bool {
		text, _ := os.ReadFile(r.root + "/access.log")
		return strings.Count(string(text), `{web|192.0.2.7} "GET / HTTP/1.1"`) == 2000
	})
}

// counted is a platform that counts its reads.
type counted struct {
	memory
	reads int
}

func (c *counted) Read(context.Context) ([]feed.App, error) {
	c.reads++
	return nil, nil
}

func TestSteadyEventsDontOverloadAPlatform(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		source := &counted{}
		p := &platform{source: source, again: make(chan struct{}, 1)}
		go func() {
			for sleep(ctx, 10*time.Millisecond) {
				p.changed()
			}
		}()
		p.read(ctx, make(chan answer, 1000))
		if source.reads < 40 || source.reads > 51 {
			t.Errorf("%d reads in 10 s", source.reads)
		}
	})
}
