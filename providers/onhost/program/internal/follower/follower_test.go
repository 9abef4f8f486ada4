package follower

import (
	"bufio"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// traffic sends requests on kept connections until the function that it returns is called.
func (r *rig) traffic(method string) (end func()) {
	var done atomic.Bool
	var clients sync.WaitGroup
	for range 2 {
		clients.Go(func() {
			for !done.Load() {
				if got, _ := r.ask(method + " http://web/"); !strings.HasPrefix(got, "200 ") {
					r.Errorf("a request failed: %s", got)
					return
				}
				sleep(r.Context(), tick/25)
			}
		})
	}
	end = func() { done.Store(true); clients.Wait() }
	r.Cleanup(end)
	return end
}

// hold starts a request that the task holds, and returns what lets it finish.
func (r *rig) hold(t *task, name string) (finish func()) {
	var request sync.WaitGroup
	request.Go(func() { r.want("POST http://web/hold", "200 "+name) })
	release := <-t.held
	return func() { close(release); request.Wait() }
}

func TestTasksComeAndGo(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c, platform := r.task("a"), r.task("b"), r.task("c"), r.platforms["old"]
	platform.set(appOf("/web", a))
	r.follow()
	r.route(web(to("old", "/web", 100)))
	worker, end, finish := r.worker(), r.traffic("POST"), r.hold(a, "a")

	next := appOf("/web", a, b, c)
	next.Endpoints[0].Ready, next.Endpoints[2].Ready = false, false
	next.Endpoints[1].Address = strings.Replace(next.Endpoints[1].Address, "127.0.0.1", "localhost", 1)
	platform.set(next)
	r.serves("b")
	r.until("a drain", func() bool { return r.status().Draining > 0 })
	finish()
	r.until("its end", func() bool { return r.status().Draining == 0 })
	end()

	// The last task ends before the platform names its successor.
	b.Close()
	var request sync.WaitGroup
	request.Go(func() { r.want("POST http://web/", "200 c") })
	r.until("the failure", func() bool { platform.set(next); return r.status().Routes[0].Down == 1 })
	platform.set(appOf("/web", c))
	request.Wait()
	platform.set(appOf("/web", a, c))
	r.serves("a", "c")
	if r.worker() != worker {
		t.Error("HAProxy was reloaded")
	}
}

func TestReloadsLoseNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.task("a"), r.task("b")
	r.platforms["old"].set(appOf("/web", a))
	r.follow()
	routes := []table.Route{web(to("old", "/web", 100))}
	routes[0].Listen = r.freePort()
	r.route(routes...)
	end, finish := r.traffic("POST"), r.hold(a, "a")
	var idle []func() string
	for _, port := range []int{r.settings.Port, routes[0].Listen} {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		r.must(err)
		defer conn.Close()
		idle = append(idle, func() string {
			fmt.Fprint(conn, "POST /echo HTTP/1.1\r\nHost: web\r\nX-Clusterform-Route: none\r\n\r\n")
			answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
			r.must(err)
			body, _ := io.ReadAll(answer.Body)
			return string(body)
		})
		idle[len(idle)-1]()
	}
	for i := range 3 {
		routes = append(routes, table.Route{Hosts: []string{fmt.Sprint("h", i)}, Backends: routes[0].Backends})
		r.route(routes...)
	}
	end()

	// Earlier workers still have connections, and hand late requests to the present one.
	r.platforms["old"].set(appOf("/web", b))
	r.until("a drain", func() bool { return r.status().Draining == 1 })
	for _, ask := range idle {
		if got := ask(); got != "b /echo [http]" {
			t.Errorf("on a connection from before the reloads: %s", got)
		}
	}
	finish()
}

// beforeReload is a log that calls a function when the follower announces a reload.
type beforeReload func()

func (do beforeReload) Write(line []byte) (int, error) {
	if strings.HasPrefix(string(line), "reloading") {
		do()
	}
	return len(line), nil
}

// A task on the proxy's host can take a port after the follower has found it free.
func TestPortTakenDuringAReload(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.platforms["old"].set(appOf("/web", r.task("a")))
	site := web(to("old", "/web", 100))
	r.follow()
	r.route(site)
	r.stop()

	taken := table.Route{Listen: r.freePort(), TCP: true, Backends: site.Backends}
	r.log = beforeReload(func() {
		if l, err := net.Listen("tcp", haproxy.Listener(r.settings, taken)); err == nil {
			r.Cleanup(func() { l.Close() })
		}
	})
	r.put(table.TableFile, table.Table{site, taken, routeFor("new", "/web")})
	r.follow()
	r.until("the other routes", func() bool {
		s := r.status()
		return s.Error == "" && strings.Contains(s.Waiting[taken.Name()], "in use")
	})
	r.want("GET http://web/", "200 a")
	r.want("GET http://new/", "200 a")
}

func TestSharesAndShifts(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	old, dead := r.task("old"), r.task("dead")
	dead.Close()
	r.platforms["old"].set(appOf("/web", old))
	r.platforms["new"].set(appOf("web", dead))
	r.follow()
	r.route(web(to("old", "/web", 100)))
	end := r.traffic("POST")

	// The previous back end stays while the new one is unreachable, also after a restart.
	r.put(table.TableFile, []table.Route{web(to("new", "web", 100))})
	for range 2 {
		r.until("the reason", func() bool { return strings.Contains(r.status().Waiting["web/"], "connection refused") })
		r.serves("old")
		r.stop()
		r.follow()
	}
	r.platforms["new"].set(appOf("web", r.task("new"), r.task("new"), r.task("new")))
	r.serves("new")
	end()

	r.route(web(to("old", "/web", 90), to("new", "web", 10)))
	if got := r.count(400); got["new"] < 30 || got["new"] > 50 || len(got) != 2 {
		t.Errorf("10%% are %v", got)
	}
	r.route(web(to("old", "/web", 100), to("new", "web", 0)))
	r.serves("old")
	r.platforms["old"].set(appOf("/web"))
	r.serves("new")

	// Two back ends arrive at once.
	r.platforms["old"].set(appOf("/a", r.task("a")), appOf("/b", r.task("b")))
	r.route(web(to("old", "/a", 50), to("old", "/b", 50)))
	r.serves("a", "b")
}

// One apply may take a platform from the proxy and move its apps.
func TestPlatformLeavesBeforeItsRoutes(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.platforms["old"].set(appOf("/web", r.task("old")))
	r.platforms["new"].set(appOf("web", r.task("new")))
	r.follow()
	r.route(web(to("old", "/web", 100)))
	r.traffic("POST")
	r.stop()
	r.put(table.PlatformsFile, []feed.Access{{Name: "new", Kind: "memory"}})
	r.follow()
	r.route(web(to("old", "/web", 100)))
	r.serves("old")
	r.route(web(to("new", "web", 100)))
	r.serves("new")
}

func TestLastKnownServers(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.platforms["old"].set(appOf("/web", r.task("a")))
	r.follow()
	r.route(web(to("old", "/web", 100)))
	r.platforms["old"].set(appOf("/web", r.task("b")))
	r.serves("b")
	r.platforms["old"].set()
	down := func() bool {
		p := r.status().Platforms
		return len(p) > 0 && p[0].Error == "no leader" && !p[0].Read.IsZero()
	}
	r.until("the status", down)

	r.stop()
	r.stopProxy()
	r.startProxy()
	r.serves("b")
	r.follow()
	r.until("the status after a restart", down)
	r.serves("b")
	r.must(Check(r.root + table.StatusPath))

	// A port that another program takes while HAProxy is down costs only its own route.
	other := table.Route{Listen: r.freePort(), TCP: true, Backends: []table.Backend{to("old", "/web", 100)}}
	r.route(web(other.Backends...), other)
	r.stopProxy()
	l, err := net.Listen("tcp", haproxy.Listener(r.settings, other))
	r.must(err)
	r.must(os.RemoveAll(string(r.master())))
	r.until("the reason", func() bool { return len(r.status().Waiting) == 1 })
	r.startProxy()
	r.serves("b")
	l.Close()
	r.route(web(other.Backends...), other)

	r.put(table.TableFile, `[{"hosts": ["a b"]}]`)
	r.until("a refusal", func() bool { return Check(r.root+table.StatusPath) != nil })
	r.serves("b")
}

// certificate lets the proxy serve HTTPS.
func (r *rig) certificate() {
	secure := httptest.NewTLSServer(nil)
	secure.Close()
	key, _ := x509.MarshalPKCS8PrivateKey(secure.TLS.Certificates[0].PrivateKey)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	r.put("certificates/0.pem", string(certificate)+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
}

func TestKindsOfRoutes(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.certificate()
	a, b := r.task("a"), r.task("b")
	r.platforms["old"].set(appOf("/a", a), appOf("/b", b), appOf("/web", a))
	r.follow()
	toA, toB, tcp := []table.Backend{to("old", "/a", 100)}, []table.Backend{to("old", "/b", 100)}, r.freePort()
	sticky := web(to("old", "/web", 100))
	sticky.Sticky = true
	r.route(sticky, table.Route{Hosts: []string{"shop"}, Redirects: []string{"www.shop"}, Backends: toA},
		table.Route{Hosts: []string{"shop"}, Paths: []string{`/it's#"$HOME\%[x]}`, "/it's"}, Backends: toB},
		table.Route{Hosts: []string{"bank"}, HTTPSOnly: true, Backends: toA},
		table.Route{Listen: tcp, TCP: true, Sticky: true, Backends: toB})

	r.want("GET http://SHOP.:80/echo", "200 a /echo [http]", "X-Forwarded-Proto", "https")
	r.want("GET https://shop/echo", "200 a /echo [https]")
	r.want("GET http://shop/it's/more", "200 b")
	r.want("GET http://other/", "404")
	r.want("GET http://www.shop/x?y", fmt.Sprintf("308 http://shop:%d/x?y", r.settings.Port))
	r.want("GET https://www.shop/", fmt.Sprintf("308 https://shop:%d/", r.settings.HTTPSPort))
	r.want("POST http://bank/x", fmt.Sprintf("308 https://bank:%d/x", r.settings.HTTPSPort))
	r.want("GET https://bank/", "200 a")
	r.want(fmt.Sprintf("GET http://127.0.0.1:%d/echo", tcp), "200 b /echo []")
	got, _ := r.ask(fmt.Sprintf("GET http://127.0.0.1:%d/_haproxy_health_check", r.settings.HealthPort))
	if got[:3] != "200" {
		t.Errorf("health: %s", got)
	}

	// A server that was added at run time has its cookie, and a client whose task is gone gets another.
	r.platforms["old"].set(appOf("/web", b))
	r.serves("b")
	_, header := r.ask("GET http://web/")
	cookie, _, _ := strings.Cut(header.Get("Set-Cookie"), ";")
	r.platforms["old"].set(appOf("/web", a, b))
	r.serves("a", "b")
	if got := r.count(6, "Cookie", cookie); got["b"] != 6 {
		t.Errorf("with %q: %v", cookie, got)
	}
	r.platforms["old"].set(appOf("/web", a))
	r.serves("a")
	r.want("GET http://web/", "200 a", "Cookie", cookie)
}

func TestLabels(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	service := r.freePort()
	labelled := func(name string, port int, labels ...string) feed.App {
		a := appOf(name, r.task(name))
		a.Ports[0].Service, a.Labels = port, map[string]string{"HAPROXY_GROUP": "internal,external"}
		for pair := range slices.Chunk(labels, 2) {
			a.Labels["HAPROXY_0_"+pair[0]] = pair[1]
		}
		return a
	}
	busy := r.task("another program")
	apps := []feed.App{
		labelled("web", service, "VHOST", "web,Web.example.com", "BALANCE", "leastconn",
			"HTTP_BACKEND_REVPROXY_PATH", "$HOME"),
		labelled("api", 0, "VHOST", "web", "PATH", "-i /api /v2", "HTTP_BACKEND_PROXYPASS_PATH", "/v2"),
		labelled("first", 0, "VHOST", "web", "PATH", "/v", "BACKEND_WEIGHT", "-1"),
		labelled("login", 0, "VHOST", "login", "AUTH", "Our staff:ann:"+annsHash, "HTTP_BACKEND_REDIR", "/a%20'b"),
		labelled("closed", 0, "VHOST", "closed", "BACKEND_NETWORK_ALLOWED_ACL", "10.0.0.0/8 ::1"),
		labelled("staff", 0, "VHOST", "web.example.com", "PATH", "-i /staff", "AUTH", "Staff:ann:"+annsHash),
		labelled("hidden", 0, "VHOST", "hidden", "GROUP", "internal"),
		labelled("off", 0, "VHOST", "off", "ENABLED", "false"),
		labelled("text", 0, "VHOST", "text", "AUTH", "a:b:c\n  use_backend x"),
		labelled("busy", 0, "VHOST", "busy", "PORT", busy.URL[strings.LastIndexByte(busy.URL, ':')+1:]),
	}
	r.platforms["old"].set(apps...)
	r.follow()
	r.until("the routes", func() bool { return len(r.status().Routes) > 0 })
	r.platforms["old"].set(append(apps, labelled("a-newcomer", 0, "VHOST", "web"))...)
	r.until("the clash", func() bool { return len(r.status().Problems) == 4 })

	login := "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:secret"))
	r.want("GET http://web/", "200 web")
	r.want("GET http://web.example.com/", "200 web")
	r.want(fmt.Sprintf("GET http://127.0.0.1:%d/echo", service), "200 web /echo [http]")
	r.want("GET http://web/API/echo", "200 api /API/echo [http]")
	r.want("GET http://web/v2/echo", "200 api /echo [http]")
	r.want("GET http://web/v1", "200 web")
	r.want("GET http://login/x", "401")
	r.want("GET http://login/x", "200 login", "Authorization", login)
	r.want("GET http://login/", "301 /a%20'b", "Authorization", login)
	r.want("GET http://closed/", "403")
	for path, want := range map[string]string{"/staff": "401", "//Staff": "400", "/%73taff": "400",
		"/a/%2e%2e/staff": "400", "//a%2Fb": "200 web"} {
		r.want("GET http://web.example.com"+path, want)
	}
	r.want("GET http://busy/", "200 busy")
	for _, host := range []string{"hidden", "off", "text"} {
		r.want("GET http://"+host+"/", "404")
	}
	for i, want := range []string{"a-newcomer on old doesn't get web/, which belongs to web on old",
		"address already in use", "text on old has no route", `ignores: ["HAPROXY_0_HTTP_BACKEND_REVPROXY_PATH"]`} {
		if got := r.status().Problems[i]; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	// A route block takes the address when its app can serve.
	dead := r.task("dead")
	dead.Close()
	r.platforms["new"].set(appOf("next", dead))
	r.put(table.TableFile, []table.Route{web(to("new", "next", 100))})
	r.until("the reason", func() bool { return strings.Contains(r.status().Waiting["web/"], "refused") })
	r.want("GET http://web/", "200 web")
	r.platforms["new"].set(appOf("next", r.task("next")))
	r.serves("next")
}

// annsHash is from: openssl passwd -5 -salt salt secret
const annsHash = "$5$salt$kpa26zwgX83BPSR8d7w93OIXbFt/d3UOTZaAu5vsTM6"

func TestWeightsFollowSharesNotTasks(t *testing.T) {
	for _, c := range []struct {
		share        float64
		tasks, other int
	}{{1, 1, 1}, {1, 100, 2}, {10, 3, 50}, {50, 1, 200}, {99, 200, 1}} {
		sides := []side{{Share: c.share}, {Share: 100 - c.share}}
		for i := range c.tasks + c.other {
			s := &sides[min(1, i/c.tasks)]
			s.ready = append(s.ready, fmt.Sprint(i))
		}
		own, total := 0.0, 0.0
		for address, weight := range weights(sides) {
			if total += float64(weight); slices.Contains(sides[0].ready, address) {
				own += float64(weight)
			}
			if weight < 1 || weight > maxWeight {
				t.Errorf("%v: the weight %d", c, weight)
			}
		}
		if math.Abs(100*own/total-c.share) > 0.25 {
			t.Errorf("%v: %g of %g", c, own, total)
		}
	}
}
