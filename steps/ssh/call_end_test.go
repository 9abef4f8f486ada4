package ssh

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A call whose purpose isn't reached in time fails. A state that holds only for a moment doesn't count.
func TestCallSettles(t *testing.T) {
	t.Parallel()
	c := newCouncil(t)
	h := open(t, lanes(t, startSSHD(t, "").target(), Options{}))
	read := steps.Ask{API: c.api("/redirect"), Path: "/app"}
	put := func(body string) steps.Ask {
		return steps.Ask{API: read.API, Method: "PUT", Path: "/app", Body: body, ContentType: "application/json"}
	}
	calls := 0
	const settle = 300 * time.Millisecond
	done := func(f plan.Facts) (bool, string) {
		a, _ := read.In(f)
		calls++
		return string(a.Body) == "new" && calls%2 == 0, fmt.Sprintf("%q comes and goes", a.Body)
	}
	call := steps.Call{What: "deploy it", Watch: []plan.Query{read}, Timeout: 2 * time.Second}
	call.Next = func(f plan.Facts, t steps.Turn) steps.Move {
		m := steps.Ensure(done, put("new").Always)(f, t)
		m.Settle = settle
		return m
	}
	run := func(o steps.Call) plan.Outcome {
		out, err := h.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{o}}}}, func(plan.Progress) {})
		if err != nil {
			t.Fatal(err)
		}
		return out[0]
	}
	if o := run(call); o.Failed != 0 || !strings.Contains(fmt.Sprint(o.Err), `"new" comes and goes`) {
		t.Errorf("%+v", o)
	}
	c.set(func() { c.value = "old" })
	began := time.Now()
	done = shows(read, "new")
	if o := run(call); o.Err != nil || time.Since(began) < settle {
		t.Errorf("after %s: %+v", time.Since(began), o)
	}
	c.set(func() {
		if c.value != "new" {
			t.Errorf("the API has %q", c.value)
		}
	})
}

// A stop ends the wait for a call, or for its turn, immediately.
func TestCallStopped(t *testing.T) {
	t.Parallel()
	c := newCouncil(t)
	h := open(t, lanes(t, startSSHD(t, "").target(), Options{}))
	read := steps.Ask{API: c.api("/redirect"), Path: "/app"}
	holds, ended := make(chan struct{}), make(chan struct{})
	holder := steps.Call{Mutex: "taken", Next: func(plan.Facts, steps.Turn) steps.Move {
		close(holds)
		<-ended
		return steps.Move{Done: true}
	}}
	defer close(ended)
	go h.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Ops: []plan.Operation{holder}}}}, ignore)
	<-holds
	for _, alone := range []string{"", "taken"} {
		call := steps.Call{What: "deploy it", Watch: []plan.Query{read}, Timeout: time.Hour, Mutex: alone,
			Next: steps.Ensure(shows(read, "never"), steps.Ask{API: read.API, Method: "PUT", Path: "/app"}.Always)}
		stop := make(chan struct{})
		press := sync.OnceFunc(func() { close(stop) })
		b := plan.Batch{Stop: stop, Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{call}}}}
		out, err := h.Run(testContext(t), b, func(p plan.Progress) {
			if p.Waiting != "" || alone != "" {
				press()
			}
		})
		if err != nil || !strings.Contains(fmt.Sprint(out[0].Err), "stopped while waiting") {
			t.Errorf("%+v %v", out, err)
		}
	}
}

// A server that passes requests on answers with an error page while nobody leads, and with
// nothing but a status when the leader ends. That is waited for, as 503 is.
func TestErrorPageOfProxy(t *testing.T) {
	t.Parallel()
	var busy atomic.Int32
	busy.Store(3)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch busy.Add(-1) {
		case 2: // as Metronome does
			w.WriteHeader(http.StatusInternalServerError)
			fmt.Fprint(w, `{"requestPath": "/app"}`)
		case 1:
			w.WriteHeader(http.StatusInternalServerError)
		case 0:
			w.WriteHeader(http.StatusBadGateway)
			fmt.Fprint(w, "\n<html><body>Connection to leader refused.</body></html>")
		}
	}))
	t.Cleanup(s.Close)
	h := open(t, lanes(t, startSSHD(t, "").target(), Options{}))
	proxy := steps.API{Proxied: true, Servers: []steps.Server{{URL: s.URL}}}
	put := steps.Call{What: "deploy it", Next: once(steps.Ask{API: proxy, Method: "PUT", Path: "/app"})}
	out, err := h.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{put}}}}, func(plan.Progress) {})
	if err != nil || out[0].Err != nil || busy.Load() >= 0 {
		t.Errorf("%+v %v", out, err)
	}
}
