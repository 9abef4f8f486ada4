package follower

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// health returns the condition that the health check answers with a status.
func (r *rig) health(status string) func() bool {
	return func() bool {
		got, _ := r.ask(fmt.Sprintf("GET http://127.0.0.1:%d/_haproxy_health_check", r.settings.HealthPort),
			"Connection", "close")
		return strings.HasPrefix(got, status)
	}
}

func TestHealthFailsUntilTheRoutesAreKnown(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	health := r.health
	r.platforms["old"].set()
	r.follow()
	r.route()
	r.until("a failing check", health("503"))
	r.platforms["old"].set(r.labelled("web", "web"))
	r.until("a passing check", health("200"))
	r.want("GET http://web/", "200 web")

	r.stop()
	r.platforms["old"].set()
	r.follow()
	r.route()
	if !health("200")() {
		t.Error("the check fails although the proxy has its last known servers")
	}
}

func TestDrainedProxyServesAndFailsItsCheck(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.task("a")
	r.platforms["old"].set(appOf("/web", a))
	r.follow()
	r.route(web(to("old", "/web", 100)))
	r.until("a passing check", r.health("200"))
	r.traffic("POST")
	finish := r.hold(a, "a")

	// A balancer may keep the connection of its checks.
	url := fmt.Sprintf("GET http://127.0.0.1:%d/_haproxy_health_check", r.settings.HealthPort)
	r.ask(url)
	marker := r.root + table.StateDir + "/" + table.DrainedFile
	r.must(os.WriteFile(marker, nil, 0o600))
	r.until("the status", func() bool { s := r.status(); return s.Drained && s.Connections > 0 })
	r.want(url, "503")
	finish()
	r.until("an idle moment", func() bool { return r.status().Connections == 0 })
	r.must(os.Remove(marker))
	r.until("a passing check", r.health("200"))
}

func TestTasksAreCheckedWhileTheirPlatformIsDown(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.task("a"), r.task("b")
	app := appOf("/web", a, b)
	app.Endpoints[0].Check, app.Endpoints[1].Check = "/health", "/health"
	r.platforms["old"].set(app)
	r.follow()
	r.route(web(to("old", "/web", 100)))
	r.platforms["old"].set()
	b.sick.Store(true)
	r.serves("a")
	b.sick.Store(false)
	r.serves("a", "b")
}

func TestReach(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	platform, dead := r.platforms["old"], r.task("dead")
	dead.Close()
	platform.set(appOf("/web", r.task("a")))
	r.follow()
	r.route(web(to("old", "/web", 100)))
	reach := func(patience time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		return Reach(ctx, r.options(), []table.Backend{{Platform: "old", App: "/web"}})
	}
	fails := func(why string) {
		t.Helper()
		r.until(why, func() bool {
			err := reach(time.Second)
			if err == nil {
				t.Fatalf("it succeeds; want %q", why)
			}
			return strings.Contains(err.Error(), why)
		})
	}
	platform.mu.Lock()
	platform.changed = nil // its events are late
	platform.mu.Unlock()
	platform.set(appOf("/web", dead))
	fails("connection refused")
	platform.set(appOf("/web", dead, r.task("b")))
	r.must(reach(reread - time.Second))
	platform.set()
	fails("can't read old")
}

func TestRepeats(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.task("a")
	app := appOf("/web", a)
	app.Labels = map[string]string{"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "labelled"}
	r.platforms["old"].set(app)
	r.follow()
	once := web(to("old", "/web", 100))
	once.Hosts, once.Once = []string{"once"}, true
	r.route(web(once.Backends...), once)
	for request, want := range map[string]int32{"GET http://web": 6, "POST http://web": 1, "GET http://once": 1,
		"GET http://labelled": 1} {
		r.want(request+"/crash", "502", "Connection", "close")
		if got := a.crashes.Swap(0); got != want {
			t.Errorf("%s reached tasks %d times", request, got)
		}
	}
}

func TestStickyConnectionsSurviveReloads(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	tasks := []*task{r.task("a"), r.task("b"), r.task("c"), r.task("d")}
	r.platforms["old"].set(appOf("/web", tasks[3]))
	r.follow()
	sticky := table.Route{Listen: r.freePort(), TCP: true, Sticky: true,
		Backends: []table.Backend{to("old", "/web", 100)}}
	r.route(sticky)
	r.platforms["old"].set(appOf("/web", tasks...))
	r.until("the tasks", func() bool { return r.status().Routes[0].Servers == 4 })
	chosen := func() (names string) {
		for i := range 20 {
			from := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 2, byte(i+1))}}
			c := http.Client{Transport: &http.Transport{DialContext: from.DialContext, DisableKeepAlives: true}}
			answer, err := c.Get(fmt.Sprintf("http://127.0.0.1:%d/", sticky.Listen))
			r.must(err)
			name, _ := io.ReadAll(answer.Body)
			answer.Body.Close()
			names += string(name)
		}
		return names
	}
	before := chosen()
	r.route(sticky, web(sticky.Backends...))
	if after := chosen(); after != before || strings.Trim(before, before[:1]) == "" {
		t.Errorf("the clients had %s, and have %s", before, after)
	}
}
