package ssh

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// council is an API of two servers that announce names nobody can resolve. The
// first one leads once it has refused a few times.
type council struct {
	mu      sync.Mutex
	busy    int    // answers with 503 that are left
	value   string // what PUT wrote
	late    int    // readings after which a write shows
	reading int    // answers to "ready" with 503 that are left; -1: it has no such call, -2: it wants credentials
	puts    []string
	answer  int  // status of a PUT; 0 for 200
	lose    int  // answers to a PUT that are lost
	forget  bool // what is lost has no effect
	unled   bool // each server sends to itself, and none leads
	servers [2]*httptest.Server
}

func newCouncil(t *testing.T) *council {
	c := &council{}
	for i := range c.servers {
		c.servers[i] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.serve(i, w, r) }))
		t.Cleanup(c.servers[i].Close)
	}
	return c
}

const councilSecret = "Basic b3BzOnNlc2FtZS1vcGVu"

func (c *council) serve(i int, w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case r.URL.Path == "/redirect" && c.unled:
		w.Header().Set("Location", fmt.Sprintf("//server%d.example:1", i))
		w.WriteHeader(http.StatusTemporaryRedirect)
	case r.URL.Path == "/metrics" && c.unled:
		io.WriteString(w, `{"elected":0}`)
	case r.URL.Path == "/redirect":
		w.Header().Set("Location", "//server0.example:1")
		w.WriteHeader(http.StatusTemporaryRedirect)
	case r.URL.Path == "/metrics":
		fmt.Fprintf(w, `{"elected":%d}`, 1-i)
	case i != 0:
		w.Header().Set("Location", "//server0.example:1/api"+r.URL.Path)
		w.WriteHeader(http.StatusTemporaryRedirect)
	case r.URL.Path == "/ready" && c.reading != 0:
		status := http.StatusNotFound
		switch {
		case c.reading > 0:
			c.reading--
			status = http.StatusServiceUnavailable
		case c.reading == -2:
			status = http.StatusUnauthorized
		}
		w.WriteHeader(status)
	case r.URL.Path == "/ready":
	case r.Header.Get("Authorization") != councilSecret:
		w.WriteHeader(http.StatusUnauthorized)
	case c.busy > 0:
		c.busy--
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, "No leader elected")
	case r.Method == http.MethodGet && c.late > 0:
		c.late--
	case r.Method == http.MethodGet:
		io.WriteString(w, c.value)
	default:
		b, _ := io.ReadAll(r.Body)
		c.puts = append(c.puts, string(b))
		if c.answer != 0 {
			w.WriteHeader(c.answer)
			io.WriteString(w, "Weights must be positive")
			return
		}
		lost := c.lose > 0
		if !lost || !c.forget {
			c.value = string(b)
		}
		if lost {
			c.lose--
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusAccepted)
	}
}

func (c *council) set(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *council) api(redirect string) steps.API {
	return steps.API{Redirect: redirect, Authorization: secret.New(councilSecret), Servers: []steps.Server{
		{URL: c.servers[1].URL, Names: []string{"server1.example:1"}}, {URL: c.servers[0].URL, Names: []string{"Server0.example:1"}},
	}}
}

func TestLeader(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]string{"tunnel": "", "curl": "AllowTcpForwarding no"} {
		for _, redirect := range []string{"/redirect", ""} {
			t.Run(name+redirect, func(t *testing.T) {
				t.Parallel()
				c := newCouncil(t)
				h := open(t, lanes(t, startSSHD(t, config).target(), Options{}))
				api := c.api(redirect)
				read := steps.Ask{API: api, Path: "/weights"}
				get := func() steps.HTTPFact {
					r, err := h.Read(testContext(t), []plan.Query{read})
					if err != nil {
						t.Fatal(err)
					}
					f, _ := read.In(r.Facts)
					return f
				}
				run := func(o steps.Call) plan.Outcome {
					begun := map[int]bool{}
					out, err := h.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{
						steps.Command{Label: "before", Script: ":"}, o, steps.Command{Label: "after", Script: ":"}}}}}, func(p plan.Progress) { begun[p.Op] = true })
					if err != nil {
						t.Fatal(err)
					}
					if out[0].Failed < 0 && len(begun) != 3 {
						t.Errorf("of three operations these are said to begin: %v", begun)
					}
					return out[0]
				}
				c.set(func() { c.busy = 2 })
				if f := get(); !strings.Contains(f.Error, "503: No leader elected") {
					t.Errorf("nobody leads: %+v", f)
				}
				c.set(func() { c.busy, c.late = 2, 2 })
				set := steps.Ask{API: api, Method: "PUT", Path: "/weights", Body: "prod=2"}
				put := steps.Call{What: "set it", Watch: []plan.Query{read}}
				put.Next = steps.Ensure(shows(read, "prod=2"), func(f plan.Facts) (steps.Ask, string) {
					a, _ := read.In(f)
					return set, a.Error
				})
				if o := run(put); o.Err != nil || o.Failed >= 0 {
					t.Fatalf("%+v", o)
				}
				if f := get(); string(f.Body) != "prod=2" {
					t.Errorf("%+v", f)
				}
				if o := run(put); o.Err != nil {
					t.Errorf("%+v", o)
				}
				c.set(func() {
					if len(c.puts) != 1 {
						t.Errorf("what is so already is sent again: %q", c.puts)
					}
				})
				c.set(func() { c.value, c.answer = "", 400 })
				if o := run(put); o.Failed != 1 || !strings.Contains(fmt.Sprint(o.Err), "the API answered 400: Weights must be positive") {
					t.Errorf("a refusal: %+v", o)
				}
				set.API.Authorization = secret.Text{}
				if o := run(put); o.Failed != 1 || !strings.Contains(fmt.Sprint(o.Err), "requires credentials") {
					t.Errorf("without credentials: %+v", o)
				}
				// A leader that is not among the servers gets no credentials.
				set.API.Servers = set.API.Servers[:1]
				other := steps.Call{What: "set it", Next: once(set), Timeout: time.Millisecond}
				if o := run(other); o.Failed != 1 || !strings.Contains(fmt.Sprint(o.Err), "isn't a declared server") {
					t.Errorf("an unknown leader: %+v", o)
				}
				// Nobody is there.
				set.API.Servers = []steps.Server{{URL: "http://" + refusingAddress(t)}}
				read.API.Servers, other.Next = set.API.Servers, once(set)
				if o := run(other); o.Failed != 1 || !strings.Contains(fmt.Sprint(o.Err), "no server accepted it") {
					t.Errorf("no server: %+v", o)
				}
				if f := get(); f.Error == "" {
					t.Errorf("no server: %+v", f)
				}
			})
		}
	}
}

// A leader that is still recovering answers as if there were nothing. So it is first asked
// whether it is ready, through any server, unless it doesn't know that call.
func TestReadyLeader(t *testing.T) {
	t.Parallel()
	c := newCouncil(t)
	c.value = "all of it"
	api := c.api("/redirect")
	api.Ready = steps.Readiness{Path: "/ready", Body: "{}"}
	asked := 0
	count := func(steps.HTTP) { asked++ }
	for _, x := range []struct {
		name              string
		reading, requests int
	}{
		{"ready", 0, 3},
		{"ready when the second server is asked", 1, 4},
		{"a version without the question", -1, 4},
	} {
		c.set(func() { c.reading = x.reading })
		asked = 0
		l := watched(t, count)
		if f, err := weights(t, l, api); err != nil || string(f.Body) != "all of it" || asked != x.requests {
			t.Errorf("%s: %+v %v after %d requests, want %d", x.name, f, err, asked, x.requests)
		}
		// The leader is known from then on, and asked before a server that may be dead.
		asked = 0
		if f, err := weights(t, l, api); err != nil || string(f.Body) != "all of it" || x.reading == 0 && asked != 2 {
			t.Errorf("%s, once more: %+v %v after %d requests", x.name, f, err, asked)
		}
	}
	c.set(func() { c.reading = 100 })
	if f, err := weights(t, watched(t, count), api); err == nil || !strings.Contains(err.Error(), "answered 503") {
		t.Errorf("never ready: %+v %v", f, err)
	}
}

// A leader that announces an undeclared name is found by its own metrics, once: from then on
// that name is known.
func TestLeaderOfAnotherName(t *testing.T) {
	t.Parallel()
	c := newCouncil(t)
	c.value, c.reading = "all of it", -2
	api := c.api("/redirect")
	for i := range api.Servers {
		api.Servers[i].Names = nil
	}
	api.Ready = steps.Readiness{Path: "/ready", Body: "{}"}
	looked := 0
	count := func(q steps.HTTP) {
		if strings.HasSuffix(q.URL, "/metrics") {
			looked++
		}
	}
	l := watched(t, count)
	if _, err := weights(t, l, api); err == nil || !strings.Contains(err.Error(), "isn't a declared server") {
		t.Errorf("a leader that nobody knows: %v", err)
	}
	api.Leads = steps.Metric{Path: "/metrics", Name: "elected"}
	for range 3 {
		if f, err := weights(t, l, api); err != nil || string(f.Body) != "all of it" || looked != 1 {
			t.Errorf("%+v %v, metrics were looked at %d times", f, err, looked)
		}
	}
}

// Masters before 1.0 send to themselves while none leads, and answer whatever is asked.
func TestNobodyLeads(t *testing.T) {
	t.Parallel()
	c := newCouncil(t)
	c.value, c.reading, c.unled = "nothing", -1, true
	api := c.api("/redirect")
	api.Ready, api.Leads = steps.Readiness{Path: "/ready", Body: "{}"}, steps.Metric{Path: "/metrics", Name: "elected"}
	count := func(steps.HTTP) {}
	l := watched(t, count)
	if f, err := weights(t, l, api); err == nil || !strings.Contains(err.Error(), "does not lead") {
		t.Errorf("%+v %v", f, err)
	}
	c.set(func() { c.unled = false })
	if f, err := weights(t, l, api); err != nil || string(f.Body) != "nothing" {
		t.Errorf("%+v %v", f, err)
	}
}

// A call that is taken and has no effect is made once more.
func TestCallAgain(t *testing.T) {
	t.Parallel()
	c := newCouncil(t)
	h := open(t, lanes(t, startSSHD(t, "").target(), Options{}))
	read := steps.Ask{API: c.api("/redirect"), Path: "/weights"}
	set := steps.Ask{API: read.API, Method: "PUT", Path: "/weights", Body: "2"}
	put := steps.Call{What: "set it", Retry: time.Millisecond, Watch: []plan.Query{read}}
	put.Next = steps.Ensure(func(plan.Facts) (bool, string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.puts) > 1, fmt.Sprintf("it was asked for %d times", len(c.puts))
	}, set.Always)
	out, err := h.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{put}}}}, func(plan.Progress) {})
	if err != nil || out[0].Failed >= 0 {
		t.Errorf("%+v %v", out, err)
	}
	put.Timeout = time.Millisecond
	for _, anyway := range []bool{false, true} {
		put.Next = func(_ plan.Facts, t steps.Turn) steps.Move { return steps.Move{Done: t.Expired && anyway} }
		out, err := h.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{put}}}}, func(plan.Progress) {})
		if err != nil || (out[0].Failed < 0) != anyway {
			t.Errorf("it goes on anyway: %v, %+v %v", anyway, out, err)
		}
	}
}

// A call whose answer is lost is made again where it had no effect, and only there.
func TestLostAnswer(t *testing.T) {
	t.Parallel()
	h := open(t, lanes(t, startSSHD(t, "").target(), Options{}))
	for forget, calls := range map[bool]int{false: 1, true: 2} {
		c := newCouncil(t)
		c.lose, c.forget = 1, forget
		read := steps.Ask{API: c.api("/redirect"), Path: "/weights"}
		set := steps.Ask{API: read.API, Method: "PUT", Path: "/weights", Body: "2"}
		put := steps.Call{What: "set it", Watch: []plan.Query{read}, Next: steps.Ensure(shows(read, "2"), set.Always)}
		out, err := h.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{put}}}}, func(plan.Progress) {})
		c.set(func() {
			if err != nil || out[0].Failed >= 0 || len(c.puts) != calls {
				t.Errorf("forget %v: %d calls, %+v %v", forget, len(c.puts), out, err)
			}
		})
	}
}

// once sends a request and is done.
func once(q steps.Ask) steps.Next {
	return func(_ plan.Facts, t steps.Turn) steps.Move {
		if t.Sent > 0 {
			return steps.Move{Done: true}
		}
		return steps.Move{Send: &q}
	}
}

// shows holds when a query is answered with a body.
func shows(q steps.Ask, body string) steps.Condition {
	return func(f plan.Facts) (bool, string) {
		a, _ := q.In(f)
		return string(a.Body) == body, fmt.Sprintf("it is %q", a.Body)
	}
}

// watched is a route that shows each request to a function.
func watched(t *testing.T, see func(steps.HTTP)) *api.Route {
	return &api.Route{
		Client: new(api.Client),
		Dial:   func(context.Context, string, string) (net.Conn, error) { return nil, api.ErrNoForwarding },
		Probe: func(_ context.Context, qs []plan.Query) (plan.Facts, error) {
			see(qs[0].(steps.HTTP))
			f, err := direct(t, qs[0].(steps.HTTP))
			return plan.Facts{qs[0].Key(): f}, err
		},
	}
}

func weights(t *testing.T, r *api.Route, of steps.API) (steps.HTTPFact, error) {
	return r.Send(t.Context(), steps.Ask{API: of, Path: "/weights"})
}
