package configtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// target is one way to an app. Its addresses are always those of the test's hosts.
type target struct {
	app *plan.Resource
	via string // for people
	// names are what effects call the things on that way.
	names []string
	// ask sends one request. A connection without HTTP has the status 0.
	ask func(context.Context) (status int, err error)
}

// targetsOf returns the routes of all apps, and the tasks of those to which no route for HTTP lets everybody
// through. On a route for TCP, a proxy holds the connection while it waits for a task.
func targetsOf(ctx context.Context, s *run.Session, timeout time.Duration) (all []target) {
	res := s.Config()
	open := map[plan.Addr]bool{}
	for _, r := range append(app.Routes(res.Desired.Resources), app.LabelledRoutes(res.Desired.Resources)...) {
		if t, served := routeTarget(res, r, timeout); served {
			all = append(all, t)
			open[r.App] = open[r.App] || len(r.Hosts) > 0 && r.Login == nil && len(r.Allow) == 0
		}
	}
	for _, r := range res.Desired.Resources {
		urls, hasTasks := providers.First(res.Deferred, func(d eval.Deferred) bool {
			return d.Addr == r.Addr && d.Attr == app.URLsAttribute
		})
		if _, isApp := r.Spec.(app.Resource); !isApp || !hasTasks || open[r.Addr] {
			continue
		}
		if t := (&tasks{session: s, urls: urls, timeout: timeout}); t.refresh(ctx) {
			all = append(all, target{app: r, via: "its tasks", ask: t.ask})
		}
	}
	slices.SortStableFunc(all, func(a, b target) int { return cmp.Compare(a.app.Addr, b.app.Addr) })
	return all
}

// routeTarget asks the proxies of a route in turn. Like a load balancer, it tries the next if one doesn't answer.
func routeTarget(res *eval.Result, route app.Routed, timeout time.Duration) (t target, served bool) {
	var asks []func(context.Context) (int, error)
	for _, r := range res.Desired.Resources {
		router, is := r.Spec.(app.Router)
		serves := func(b table.Backend) bool {
			return router.Serves(b.Platform, route.Declared) && router.Excludes(b.Labels, b.Index) == nil
		}
		if !is || !slices.ContainsFunc(route.Backends, serves) {
			continue
		}
		settings, proxy := router.Settings(), res.Hosts[r.Lane].Address
		e := entranceOf(route.Route, settings)
		t.via = e.String()
		t.names = append(t.names, r.Addr.Block(), fmt.Sprint("port ", e.port), app.Spell(route.Name(), settings))
		asks = append(asks, func(ctx context.Context) (int, error) { return e.ask(ctx, proxy, timeout) })
	}
	turn := 0
	t.app, t.ask = route.Resources[0], func(ctx context.Context) (status int, err error) {
		for range asks {
			turn++
			if status, err = asks[turn%len(asks)](ctx); err == nil {
				break
			}
		}
		return status, err
	}
	return t, asks != nil
}

// entrance is where a proxy offers a route. One for TCP has only a port.
type entrance struct {
	scheme, host, path string
	port               int
}

func entranceOf(r table.Route, proxy table.Settings) entrance {
	if len(r.Hosts) == 0 {
		return entrance{port: r.Listen}
	}
	e := entrance{"http", strings.Replace(r.Hosts[0], "*", "client", 1), r.Prefixes()[0], proxy.Port}
	if r.HTTPSOnly {
		e.scheme, e.port = "https", proxy.HTTPSPort
	}
	return e
}

func (e entrance) String() string {
	if e.host == "" {
		return fmt.Sprint("port ", e.port)
	}
	return e.scheme + "://" + e.host + e.path
}

func (e entrance) ask(ctx context.Context, proxy string, timeout time.Duration) (int, error) {
	address := net.JoinHostPort(proxy, strconv.Itoa(e.port))
	if e.host == "" {
		return 0, connect(ctx, address, timeout, askEvery)
	}
	answer, _, err := request(ctx, e.scheme+"://"+address+e.path, map[string]string{"Host": e.host}, false, timeout)
	if answer == nil { // a stream whose body doesn't end has answered too
		return 0, err
	}
	return answer.StatusCode, nil
}

var errClosed = errors.New("the connection was closed without an answer")

// connect opens a connection, and waits a moment for its end: proxies accept one even if no task is behind them.
func connect(ctx context.Context, address string, timeout, moment time.Duration) error {
	c, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	if err = c.SetReadDeadline(time.Now().Add(moment)); err == nil {
		_, err = c.Read(make([]byte, 1))
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// tasks reaches an app as a client with service discovery does: it asks the platform again if no known task answers.
type tasks struct {
	session   *run.Session
	urls      eval.Deferred
	timeout   time.Duration
	addresses []string
}

// refresh reads the first port of each task, and reports whether there is one.
func (t *tasks) refresh(ctx context.Context) bool {
	list, known := t.session.Attribute(ctx, t.urls)
	if !known {
		return false
	}
	t.addresses = nil
	for _, v := range list.AsValueSlice() {
		u, err := url.Parse(v.AsString())
		for _, h := range t.session.Config().Hosts {
			if err == nil && h.Is(u.Hostname()) {
				t.addresses = append(t.addresses, net.JoinHostPort(h.Address, u.Port()))
			}
		}
	}
	return t.addresses != nil
}

func (t *tasks) ask(ctx context.Context) (int, error) {
	err := t.connect(ctx)
	if err != nil && t.refresh(ctx) {
		err = t.connect(ctx)
	}
	return 0, err
}

func (t *tasks) connect(ctx context.Context) error {
	err := errors.New("no task runs")
	for _, address := range t.addresses {
		if err = connect(ctx, address, t.timeout, askEvery); err == nil {
			break
		}
	}
	return err
}

// failsRequests has the kinds of effects that announce failed requests.
var failsRequests = map[plan.EffectKind]bool{planfile.Downtime: true, planfile.Kills: true, plan.Stops: true,
	plan.Closes: true, plan.Protects: true, plan.Breaks: true}

// effectsAmong returns those that are about the target. planned may have another block for its app.
func (t target) effectsAmong(effects []planfile.Impact, planned *eval.Result) []planfile.Impact {
	names := append([]string{string(t.app.Addr), t.app.Addr.Block(), t.app.Words.Name}, t.names...)
	var apps []string
	for _, r := range planned.Desired.Resources {
		if _, isApp := r.Spec.(app.Resource); !isApp {
			continue
		}
		if apps = append(apps, string(r.Addr), r.Addr.Block()); r.Words.Name == t.app.Words.Name {
			names = append(names, string(r.Addr))
		}
	}
	return providers.Filter(effects, func(x planfile.Impact) bool {
		killsAny := x.Kind == planfile.Kills && !mentions(x.Object, apps) // the tasks of agents
		return killsAny || mentions(x.Object, names)
	})
}

// mentions reports whether one of some names is among the words of a text.
func mentions(text string, names []string) bool {
	text = " " + strings.ReplaceAll(text, ", ", " ") + " "
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(text, " "+name+" ") })
}
