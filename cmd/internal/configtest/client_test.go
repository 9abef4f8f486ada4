package configtest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// The first answer of each case is the one before the run. 0 stands for a refused connection.
func TestRequestsAreJudgedByTheAnswerBefore(t *testing.T) {
	for _, c := range []struct {
		answers []int
		failed  int
		gap     float64
	}{
		{[]int{200, 200, 301, 429, 200}, 0, 0},
		{[]int{200, 200, 503, 0, 404, 200, 500, 200}, 4, 4},
		{[]int{404, 404, 200, 403, 503}, 2, 2},
		{[]int{500, 500, 502, 500}, 1, 2},
		{[]int{503, 503, 404, 200}, 1, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			next := 0
			w := &watch{ask: func(context.Context) (int, error) {
				time.Sleep(time.Second)
				if next++; c.answers[next-1] == 0 {
					return 0, errors.New("refused")
				}
				return c.answers[next-1], nil
			}}
			w.begin(t.Context(), time.Second, 0)
			for range c.answers[1:] {
				w.askOnce(t.Context())
			}
			if w.seen.Failed != c.failed || w.seen.Gap != c.gap || w.silent != (c.answers[0] == 503) {
				t.Errorf("%v: %+v", c.answers, w.seen)
			}
		})
	}
}

func TestOnlyAnEffectOnTheWayExcusesFailures(t *testing.T) {
	_, res := adapted(t, cluster+`
proxy "edge" {
  on        = host.m1
  port      = 8000
  platforms = [marathon.main]
}
app "web" {
  for_each = toset(["shop", "blog"])
  platform = marathon.main
  command  = "serve"
  port "http" {
    route { host = "${each.key}.example.com" }
  }
}`, isolated)
	route, _ := providers.First(app.Routes(res.Desired.Resources), func(r app.Routed) bool {
		return r.App == `app.web["shop"]`
	})
	way, _ := routeTarget(res, route, time.Second)
	c := &client{watches: []*watch{{target: way}}}
	c.watches[0].failures = []time.Time{time.Now()}
	for effect, excuses := range map[string]bool{
		`downtime|app.web["shop"]`:               true,
		`downtime|app.web["blog"]`:               false,
		`restarts|app.web["shop"]`:               false,
		`weakens|app.web["shop"]`:                false,
		`downtime|proxy.edge`:                    true,
		`downtime|service.database`:              false,
		`kills|tasks of mesos.prod`:              true,
		`kills|tasks of app.web["blog"]`:         false,
		`closes|http://shop.example.com:8000/`:   true,
		`closes|http://shop.example.com:8000/a`:  false,
		`protects|http://shop.example.com:8000/`: true,
		`closes|port 8000`:                       true,
		`closes|port 80`:                         false,
		`closes|all routes of proxy.edge`:        true,
	} {
		kind, object, _ := strings.Cut(effect, "|")
		got := c.report([]planfile.Impact{{Kind: plan.EffectKind(kind), Object: object}}, res, &stepTimes{})[0]
		if (got.Unannounced == 0) != excuses {
			t.Errorf("%s: %+v", effect, got)
		}
	}
}

func TestDowntimeCoversDependantsWhileItLasts(t *testing.T) {
	_, res := adapted(t, cluster+`
app "db" {
  platform = marathon.main
  command  = "store"
}
app "api" {
  platform = marathon.main
  command  = "serve"
  after    = [app.db]
}
app "web" {
  platform = marathon.main
  command  = "serve"
  after    = [app.api]
}
app "blog" {
  platform = marathon.main
  command  = "serve"
}`, isolated)
	down := time.Now()
	steps := &stepTimes{spans: map[plan.Addr][]span{"app.db": {{down, down.Add(time.Minute)}}}}
	failures := []time.Time{down.Add(-time.Second), down.Add(time.Second), down.Add(time.Minute), down.Add(time.Hour)}
	for addr, want := range map[plan.Addr]int{"app.db": 0, "app.api": 2, "app.web": 2, "app.blog": 4} {
		r, _ := providers.First(res.Desired.Resources, func(r *plan.Resource) bool { return r.Addr == addr })
		c := &client{watches: []*watch{{app: r, failures: failures}}}
		got := c.report([]planfile.Impact{{Kind: planfile.Downtime, Object: "app.db"}}, res, steps)[0]
		if got.Unannounced != want {
			t.Errorf("%s: %+v", addr, got)
		}
	}
}

func TestHostsInLabelsAreAskedWhereAProxyServesThem(t *testing.T) {
	_, res := adapted(t, cluster+`
proxy "edge" {
  on        = host.m1
  groups    = ["external"]
  platforms = [marathon.main]
}
app "web" {
  for_each = toset(["external", "internal"])
  platform = marathon.main
  command  = "serve"
  labels   = { HAPROXY_GROUP = each.key, HAPROXY_1_VHOST = "${each.key}.example.com", HAPROXY_1_PATH = "/shop" }
  port "admin" {}
  port "http" {}
}`, isolated)
	var asked []string
	for _, route := range app.LabelledRoutes(res.Desired.Resources) {
		if way, served := routeTarget(res, route, time.Second); served {
			asked = append(asked, way.via)
		}
	}
	if !slices.Equal(asked, []string{"http://external.example.com/shop"}) {
		t.Errorf("the client asks %q", asked)
	}
}

func TestConnectionThatEndsAtOnceFails(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	if err := connect(t.Context(), server.Listener.Addr().String(), time.Minute, askEvery); err != nil {
		t.Error(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			c.Close()
		}
	}()
	if connect(t.Context(), l.Addr().String(), time.Minute, time.Minute) == nil {
		t.Error("a proxy without a task counts as an answer")
	}
}

func TestHeadersAreSentAndKeepRedirectsFromBeingFollowed(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/old" {
			http.Redirect(w, r, "/", http.StatusFound)
		}
		fmt.Fprint(w, r.Host, " ", r.Header.Get("Authorization"))
	}))
	defer server.Close()
	const headers = `{"host": "web.example.com", "Authorization": "Basic eA=="}`
	ask := func(path, headers string) string {
		v := get(t.Context(), question{key: server.URL + path, headers: headers}, time.Minute)
		return short(v.GetAttr("status")) + short(v.GetAttr("headers")) + short(v.GetAttr("body"))
	}
	want(t, ask("/", headers), `"web.example.com Basic eA=="`)
	want(t, ask("/old", headers), `302{`, `"location":"/"`)
	want(t, ask("/old", ""), `200{`)
}

func TestAllKindsOfEffectsAreKnown(t *testing.T) {
	constant := regexp.MustCompile(`EffectKind += "([^"]+)"`)
	var kinds []string
	for _, dir := range []string{"../../../plan", "../../../providers"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			for _, m := range constant.FindAllSubmatch(text, -1) {
				kinds = append(kinds, string(m[1]))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if kinds = providers.SortedSet(kinds); !slices.Equal(kinds, vocabularies["plan.effects.*.kind"]) {
		t.Errorf("vocabularies must have these kinds: %q", kinds)
	}
}
